/* SPDX-License-Identifier: Apache-2.0 */
#include "owners.h"

#include "base/text.h"
#include "verdict.h"
#include "wire.h"

static unsigned noted[ADDRESSES_MAX];

bool owners_apply(const struct step *s)
{
    bool notes = str_eq(s->target, "note");

    if (!str_eq(s->verb, "owners") || (!notes && !str_eq(s->target, "same")))
        return false;
    for (size_t i = 0; i < wire_count(); i++) {
        unsigned nodes = wire_at(i)->nodes[LAYER2];

        if (notes)
            noted[i] = nodes;
        else if (nodes != noted[i])
            verdict_fail("N3-not-back", "%s is on %s, and was on %s", ip_format(wire_at(i)->ip).s,
                         nodes_format(nodes).s, nodes_format(noted[i]).s);
    }
    return true;
}
