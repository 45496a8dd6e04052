/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the annotation with a speaker's interfaces, which anyone with write access to the object
 * can change. */
#include "decide/decide.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

#define NAMESPACE "metallb-system"

static void require(bool ok)
{
    if (!ok)
        abort();
}

static struct object *state_of(const uint8_t *bytes, size_t len, const char *name)
{
    struct object *o = object_new(OBJ_CONFIGURATION_STATE, NAMESPACE, name);
    struct arena *a = object_arena(o);
    struct label *label = arena_alloc(a, sizeof(*label)), *note = arena_alloc(a, sizeof(*note));

    *label = (struct label){"metallb.io/node-name", "oak"};
    *note = (struct label){ANNOTATION_INTERFACES, arena_strndup(a, (const char *)bytes, len)};
    o->meta.labels = (struct label_set){label, 1};
    o->meta.annotations = (struct label_set){note, 1};
    return o;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const char *node = "oak", *interface = "eth0";
    struct l2_adv adv = {.interfaces = {&interface, 1}};
    struct l2_attachment att = {.adv = &adv};
    struct pool pool = {.name = "p", .l2 = &att, .l2_count = 1};
    struct snapshot cfg = {.nodes = {&node, 1}, .pools = &pool, .pool_count = 1};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(store_freep) struct store *s = store_new();
    struct decide_world w;

    store_put_take(s, state_of(bytes, len, "one"));
    store_put_take(s, state_of(bytes, len / 2, "two")); /* for the same node */
    w = decide_world_from(s, &cfg, NAMESPACE, a);
    require(w.nodes[0].report == REPORT_RECEIVED);
    for (size_t i = 0; i < w.nodes[0].address_count; i++) {
        struct host_ip h = w.nodes[0].addresses[i];

        require(h.ip.family != IP_NONE && h.len <= ip_bits(h.ip.family));
    }
    for (size_t i = 0; i < w.nodes[0].interfaces.count; i++)
        require(*w.nodes[0].interfaces.items[i] != '\0');
    return 0;
}
