/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ends BFD sessions only after the routers have closed the BGP connections that we ended.
 *
 * A NOTIFICATION can be overtaken by AdminDown, or by the first BFD packet of the process that gets
 * the session next. BIRD takes either for a failure, and then refuses this node for a minute. So
 * that process is told nothing meanwhile (peering_share.h).
 */
#include "peering/peering_int.h"

#include <stdlib.h>

#define POLL_NS (10 * NS_PER_MS)
#define WAIT_MAX_NS NS_PER_SEC

static void on_due(void *arg)
{
    struct peering *peering = arg;
    struct parting *g = &peering->parting;

    if (bgp_is_closing(peering->bgp) && mono_before(mono_now(), g->until)) {
        timer_in(&g->due, POLL_NS);
        return;
    }
    while (g->count > 0)
        bfd_leave(g->users[--g->count]);
    share_note(peering);
}

void parting_init(struct peering *peering)
{
    timer_init(&peering->parting.due, peering->options.base, LOOP_PRIORITY_USUAL, on_due, peering);
}

void parting_add(struct peering *peering, struct bfd_user *user_take)
{
    struct parting *g = &peering->parting;

    bfd_mute(user_take);
    g->users = array_grow(g->users, &g->cap, g->count + 1, sizeof(struct bfd_user *));
    g->users[g->count++] = user_take;
    g->until = mono_add(mono_now(), WAIT_MAX_NS);
    timer_in(&g->due, POLL_NS);
}

void parting_done(struct peering *peering)
{
    timer_stop(&peering->parting.due);
    free(peering->parting.users); /* the engine frees its users */
}
