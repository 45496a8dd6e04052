/* SPDX-License-Identifier: Apache-2.0 */
#include "model/node_drain.h"

#include "base/text.h"
#include "model/annotations.h"

#include <string.h>

/* Only flags and addresses follow a space, so the name of a Pod or an interface cannot match. */
bool state_drains_on_cordon(const struct object *configuration_state)
{
    const char *report = label_find(&configuration_state->meta.annotations, ANNOTATION_INTERFACES);

    return report != NULL && strstr(report, " " REPORT_DRAINS_ON_CORDON) != NULL;
}

/* A report is deleted with its Pod, and that must not end a drain. All speakers should have the
 * same setting, so the others stand in for it. */
static bool drains_on_cordon(struct store *store, const char *node)
{
    const struct object_list states = store_list(store, OBJ_CONFIGURATION_STATE);
    bool any = false;

    for (size_t i = 0; i < states.count; i++) {
        const struct meta *m = &states.items[i]->meta;

        if (str_eq(label_find(&m->labels, LABEL_STATE_NODE), node) &&
            label_find(&m->annotations, ANNOTATION_INTERFACES) != NULL)
            return state_drains_on_cordon(states.items[i]);
        any = any || state_drains_on_cordon(states.items[i]);
    }
    return any;
}

enum node_drain node_drain_in(struct store *store, const struct object *node)
{
    return node_drain_of(&node->node,
                         node->node.is_cordoned && drains_on_cordon(store, node->meta.name));
}
