/* SPDX-License-Identifier: Apache-2.0 */
#include "peering/choice_fsm.h"

#include <stddef.h>

static bool choice_eq(const struct choice *a, const struct choice *b)
{
    return ip_eq(a->gateway, b->gateway) && a->ifindex == b->ifindex && ip_eq(a->source, b->source);
}

void choice_fsm_step(struct choice_fsm *f, const struct choice *found, bool is_established,
                     struct mono now)
{
    if (is_established && found->missing != NULL) {
        f->due = (struct mono){0};
    } else if (!is_established || choice_eq(found, &f->in_use) || mono_is_due(f->due, now)) {
        *f = (struct choice_fsm){.in_use = *found};
    } else if (!mono_is_set(f->due)) {
        f->due = mono_add(now, CHOICE_HOLD_NS);
    }
}
