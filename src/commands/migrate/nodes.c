/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the nodes that announce now, and what a speaker needs to run on each of them. */
#include "migrate/cilium.h"

#include <string.h>

static bool is_selected(const struct move *m, const json_t *node)
{
    const char *key;
    json_t *o;

    json_object_foreach(m->objects, key, o)
    {
        const json_t *selectors = json_at(o, "spec.nodeSelectors");
        const char *kind = json_text_at(o, "kind");

        if (!str_eq(kind, "L2Advertisement") && !str_eq(kind, "BGPPeer"))
            continue;
        for (size_t i = 0; i == 0 || i < json_array_size(selectors); i++) {
            if (cilium_matches(json_array_get(selectors, i), json_at(node, "metadata.labels")))
                return true;
        }
    }
    return false;
}

static bool is_down(const json_t *node)
{
    const json_t *conditions = json_at(node, "status.conditions");

    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const json_t *c = json_array_get(conditions, i);

        if (str_eq(json_text_at(c, "type"), "Ready"))
            return !str_eq(json_text_at(c, "status"), "True");
    }
    return false;
}

/* Does the taint keep a speaker off its node? Those that Kubernetes sets do not count: they are
 * temporary, or every DaemonSet tolerates them. */
static bool repels(const json_t *taint)
{
    static const char own[] = "node.kubernetes.io/";

    return !str_eq(json_text_at(taint, "effect"), "PreferNoSchedule") &&
           strncmp(json_text_at(taint, "key"), own, strlen(own)) != 0;
}

static bool agrees(const json_t *toleration, const json_t *taint, const char *field)
{
    const char *wanted = json_text_at(toleration, field);

    return str_empty(wanted) || str_eq(wanted, json_text_at(taint, field));
}

static bool tolerates(const json_t *tolerations, const json_t *taint)
{
    for (size_t i = 0; i < json_array_size(tolerations); i++) {
        const json_t *t = json_array_get(tolerations, i);

        if (agrees(t, taint, "key") && agrees(t, taint, "effect") &&
            (str_eq(json_text_at(t, "operator"), "Exists") ||
             str_eq(json_text_at(t, "value"), json_text_at(taint, "value"))))
            return true;
    }
    return false;
}

static bool announces(const struct move *m, const json_t *node)
{
    const json_t *taints = json_at(node, "spec.taints");

    if (json_object_get(m->leaves, json_text_at(node, "metadata.name")) != NULL)
        return true;
    if (str_eq(json_member_text(json_at(node, "metadata.labels"), "kubernetes.io/os"), "windows"))
        return false;
    for (size_t i = 0; m->old_pod != NULL && i < json_array_size(taints); i++) {
        const json_t *taint = json_array_get(taints, i);

        if (repels(taint) && !tolerates(json_at(m->old_pod, "tolerations"), taint))
            return false;
    }
    return is_selected(m, node);
}

static void add_tolerations(struct move *m, const json_t *taints)
{
    for (size_t i = 0; i < json_array_size(taints); i++) {
        const json_t *taint = json_array_get(taints, i);
        const char *key = json_text_at(taint, "key");
        const bool is_in_chart = str_eq(json_text_at(taint, "effect"), "NoSchedule") &&
                                 (str_eq(key, "node-role.kubernetes.io/control-plane") ||
                                  str_eq(key, "node-role.kubernetes.io/master"));

        if (repels(taint) && !is_in_chart && !tolerates(m->tolerations, taint))
            json_array_append_new(m->tolerations,
                                  json_pack("{s:s, s:s}", "key", key, "operator", "Exists"));
    }
}

void move_fit_nodes(struct move *m)
{
    for (size_t i = 0; i < json_array_size(m->all_nodes); i++) {
        const json_t *node = json_array_get(m->all_nodes, i);
        const char *name = json_text_at(node, "metadata.name");

        if (!announces(m, node) || (m->changes_type && is_down(node)))
            continue;
        if (is_down(node)) {
            move_note(m,
                      "node %s is not ready, and the steps leave it out: when it is back, see that "
                      "a speaker runs there, and end what is left of the announcements of %s",
                      name, m->from);
            continue;
        }
        add_tolerations(m, json_at(node, "spec.taints"));
        if (m->changes_type) /* no step ends an announcer */
            continue;
        json_object_set_new(m->announcers, name, json_true());
        if (m->is_installed && json_object_get(m->speakers, name) == NULL)
            move_lose(m,
                      "node %s can announce now, and has no speaker: change speaker.tolerations or "
                      "speaker.nodeSelector in SteelLB's Helm values",
                      name);
    }
}
