/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a manifest of kube-vip. If it is accepted, manifests can be made from it. */
#include "fuzz.h"

#include "base/mem.h"
#include "control_plane/control_plane_change.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *words = arena_new();
    CLEANUP(change_done) struct change change = {0};
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text manifests = {0};
    CLEANUP(input_bytes_done)
    struct input_bytes file = input_bytes_borrow("fuzz", (const char *)bytes, len);
    struct control_plane c = {.words = words, .from = "fuzz", .probe_interval = "1s"};

    if (change_read(&change, &c, &file, &err) < 0)
        return 0;
    assert(c.ips.count > 0 && c.port_count > 0);
    assert(c.router_count == 0 || c.local_as != 0);
    control_plane_add_manifests(&manifests, &c);
    return 0;
}
