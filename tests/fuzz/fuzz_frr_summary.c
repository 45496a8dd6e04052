/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the output of vtysh's `show bgp vrf all summary json`. Each neighbor that is read has a
 * number or null. */
#include "fuzz.h"

#include "adopt/adopt_sessions.h"
#include "base/mem.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(xfreep) char *text = xstrndup(len > 0 ? (const char *)bytes : "", len);
    json_t *sessions = adopt_sessions_of_summary(text), *sent;
    const char *neighbor;

    json_object_foreach(sessions, neighbor, sent)
    {
        assert(json_is_integer(sent) || json_is_null(sent));
    }
    json_decref(sessions);
    return 0;
}
