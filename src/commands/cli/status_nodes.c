/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/status_nodes.h"

#include "base/text.h"
#include "model/json_text.h"

static const json_t *find_member(const json_t *status, const char *node)
{
    const json_t *members = json_object_get(status, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        if (str_eq(json_member_text(json_array_get(members, i), "node"), node))
            return json_array_get(members, i);
    }
    return NULL;
}

enum tri status_sees(const json_t *status, const char *node)
{
    if (str_eq(json_member_text(status, "node"), node) ||
        json_is_true(json_object_get(find_member(status, node), "alive")))
        return TRI_TRUE;
    return json_object_get(status, "members") != NULL ? TRI_FALSE : TRI_ABSENT;
}

static void add_cut_off(struct decide_node *node, const json_t *networks, struct arena *a)
{
    struct prefix *all = arena_calloc(a, json_array_size(networks), sizeof(*all));

    node->cut_off = all;
    node->cut_off_count = 0;
    for (size_t i = 0; i < json_array_size(networks); i++) {
        const char *text = json_string_value(json_array_get(networks, i));

        node->cut_off_count += text != NULL && prefix_parse(&all[node->cut_off_count], text);
    }
}

static void add_unreachable(struct decide_node *node, const char *name, const json_t *entries,
                            struct arena *a)
{
    struct unreachable *all = arena_calloc(a, json_array_size(entries), sizeof(*all));

    node->unreachable = all;
    node->unreachable_count = 0;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        struct unreachable *u = &all[node->unreachable_count];

        u->port = (uint16_t)json_integer_value(json_object_get(entry, "port"));
        node->unreachable_count += str_eq(json_member_text(entry, "node"), name) &&
                                   prefix_parse(&u->prefix, json_member_text(entry, "network"));
    }
}

enum tri status_is_active(const json_t *status, enum feature feature)
{
    const json_t *features = json_object_get(status, "features");

    for (size_t i = 0; i < json_array_size(features); i++) {
        const json_t *f = json_array_get(features, i);

        if (str_eq(json_member_text(f, "name"), feature_name(feature)))
            return json_is_true(json_object_get(f, "active")) ? TRI_TRUE : TRI_FALSE;
    }
    return TRI_ABSENT;
}

void status_know_node(const json_t *status, const char *name, struct decide_node *node,
                      struct arena *a)
{
    add_cut_off(node, json_object_get(find_member(status, name), "noCarrier"), a);
    node->weak_cut_off = json_array_size(json_object_get(find_member(status, name), "lastResort"));
    add_unreachable(node, name, json_object_get(status, "unreachable"), a);
    if (status_is_active(status, FEATURE_DRAIN) == TRI_TRUE)
        node->capabilities |= CAPABILITY(FEATURE_DRAIN);
    if (status_sees(status, name) != TRI_FALSE)
        return;
    node->liveness = NODE_NO_SPEAKER;
    node->liveness_detail = "it is no live member";
}
