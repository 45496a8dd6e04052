/* SPDX-License-Identifier: Apache-2.0 */
/* Input: an IP packet that passed the kernel's filter. The copy that is forwarded to another node
 * must have the same meaning. */
#include "announce/path_mtu_wire.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    uint8_t message[PATH_MTU_MESSAGE_MAX];
    struct wr w = wr_to(message, sizeof(message));
    struct path_mtu_error e, again;

    if (path_mtu_read(&e, bytes, len) < 0)
        return 0;
    path_mtu_write_message(&w, &e);
    if (w.bad || path_mtu_read_message(&again, w.start, w.len) < 0 ||
        !ip_eq(e.router, again.router) || !ip_eq(e.address, again.address) || e.mtu != again.mtu ||
        e.quoted_len != again.quoted_len || memcmp(e.quoted, again.quoted, e.quoted_len) != 0)
        abort();
    return 0;
}
