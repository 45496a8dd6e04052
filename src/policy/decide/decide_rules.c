/* SPDX-License-Identifier: Apache-2.0 */
/* Which features and election rules all live speakers have in common. */
#include "decide/decide_int.h"

struct features decide_features(const struct decide_world *w)
{
    struct features all = {0};
    bool any = false;

    if (w->facts != NULL)
        return w->facts->features;
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        const struct decide_node *n = &w->nodes[i];
        uint32_t implied = n->report == REPORT_RECEIVED ? CAPABILITY(FEATURE_INTERFACES) : 0;

        if (n->liveness != NODE_ALIVE)
            continue;
        features_add_speaker(&all, w->cfg->nodes.items[i], n->capabilities | implied);
        any = true;
    }
    return any ? all : (struct features){.inactive = CAPABILITIES_ALL};
}

/* All speakers must come to the same result, so this uses only what each has reported to all
 * others.
 */
enum l2_rules decide_l2_rules(const struct decide_world *w)
{
    bool any = false;

    if (w->facts != NULL)
        return w->facts->rules;
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        const struct decide_node *n = &w->nodes[i];

        if (n->liveness == NODE_ALIVE && n->report == REPORT_MISSING)
            return L2_RULES_METALLB;
        any = any || n->report == REPORT_RECEIVED;
    }
    return any && feature_is_active(decide_features(w), FEATURE_INTERFACES) ? L2_RULES_REACH
                                                                            : L2_RULES_PLAIN;
}
