/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the log of a MetalLB speaker in native mode. Each peer that is read is an IP address. */
#include "fuzz.h"

#include "adopt/adopt_native.h"
#include "base/mem.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(xfreep) char *text = xstrndup(len > 0 ? (const char *)bytes : "", len);
    json_t *sessions = adopt_native_sessions_in_log(text), *state;
    const char *peer;
    struct ip ip;

    json_object_foreach(sessions, peer, state)
    {
        assert(ip_parse(&ip, peer));
    }
    json_decref(sessions);
    return 0;
}
