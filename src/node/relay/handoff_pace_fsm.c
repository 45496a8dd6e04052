/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_pace_fsm.h"

#include "relay/handoff_fsm.h"

/* The shortest pause between passes. The pause doubles while they achieve nothing. */
#define PAUSE_MIN_NS (250 * NS_PER_MS)
#define PAUSE_MAX_NS (8 * NS_PER_SEC)
#define LEAVING_PAUSE_NS (50 * NS_PER_MS)
/* Time for routers to follow a move, and for a peer to ask twice for a lost confirmation. */
#define QUIET_NS (5 * HANDOFF_REPEAT_NS / 2)
#define EXIT_NS (500 * NS_PER_MS)

/* A pass without progress adds this many times its listing time to the pause, because it reads all
 * of conntrack. */
enum { LIST_FACTOR = 10 };

bool handoff_pace_may_offer(const struct handoff_pace *p, struct mono now)
{
    return !mono_is_set(p->deadline) || mono_sub(p->deadline, now) > HANDOFF_OFFER_NS + EXIT_NS;
}

struct mono handoff_pace_hurry(struct handoff_pace *p, struct mono now)
{
    p->pause_ns = 0;
    return mono_is_set(p->deadline) ? now : mono_add(now, PAUSE_MIN_NS);
}

struct mono handoff_pace_on_obstacle(struct mono now)
{
    return mono_add(now, PAUSE_MAX_NS);
}

struct mono handoff_pace_on_moved(struct handoff_pace *p, struct mono now)
{
    p->has_moved = true;
    p->changed = now;
    return mono_add(p->deadline, -EXIT_NS);
}

struct mono handoff_pace_on_pass(struct handoff_pace *p, struct mono now, struct handoff_pass pass)
{
    if (pass.has_progress)
        p->changed = now;
    if (p->has_moved && mono_sub(pass.began, p->changed) >= QUIET_NS &&
        !(pass.needs_retry && handoff_pace_may_offer(p, now)))
        return (struct mono){0};
    if (mono_is_set(p->deadline))
        return mono_add(now, LEAVING_PAUSE_NS);
    p->pause_ns = pass.has_progress || p->pause_ns == 0 ? PAUSE_MIN_NS
                  : 2 * p->pause_ns < PAUSE_MAX_NS      ? 2 * p->pause_ns
                                                        : PAUSE_MAX_NS;
    return mono_add(now, p->pause_ns + (pass.has_progress ? 0 : LIST_FACTOR * pass.list_ns));
}
