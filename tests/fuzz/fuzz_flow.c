/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the payload of a ctnetlink message. A decoded flow has both of its addresses. */
#include "netfilter/conntrack_wire.h"

#include "fuzz.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct flow f;

    if (flow_decode(&f, rd_from(bytes, len)) &&
        (f.path.ip.family == IP_NONE || f.path.endpoint.family == IP_NONE))
        abort();
    return 0;
}
