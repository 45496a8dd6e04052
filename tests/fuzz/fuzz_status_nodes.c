/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the status of a speaker, as JSON. Only valid subnets are read from it, and a node is dead
 * only if the speaker does not see it. */
#include "cli/status_nodes.h"

#include "fuzz.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *status = json_loadb((const char *)bytes, len, 0, NULL);
    struct decide_node node = {.liveness = NODE_ALIVE};
    struct plan_options how = {0};

    status_take_input(&how, status, a);
    how.node_known(how.arg, "oak", &node, a);
    assert((node.liveness == NODE_ALIVE) == (status_sees(status, "oak") != TRI_FALSE));
    for (size_t i = 0; i < node.cut_off_count; i++)
        assert(node.cut_off[i].addr.family != IP_NONE);
    for (size_t i = 0; i < node.unreachable_count; i++)
        assert(node.unreachable[i].prefix.addr.family != IP_NONE);
    for (size_t i = 0; i < how.agreed->count; i++)
        assert(how.agreed->items[i].count > 0);
    json_decref(status);
    return 0;
}
