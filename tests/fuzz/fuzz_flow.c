/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the payload of a ctnetlink message, or a group of flows. A decoded flow has both of its
 * addresses, and a group encodes to the same bytes. */
#include "requests/conntrack_wire.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(wr_done) struct wr again = wr_growing();
    struct rd r = rd_from(bytes, len);
    const struct flow_group g = flow_group_read(&r);
    CLEANUP(netlink_writer_done) struct netlink_writer request = {0};
    struct flow f;

    if (!r.bad) {
        flow_group_write(&again, &g);
        if (again.len != len - r.left || memcmp(again.start, bytes, again.len) != 0)
            abort();
    }
    if (!flow_decode(&f, rd_from(bytes, len)))
        return 0;
    if (f.path.ip.family == IP_NONE || f.path.endpoint.family == IP_NONE)
        abort();
    flow_write_request(&request, 0, rd_from(bytes, len), f.expires_s);
    return 0;
}
