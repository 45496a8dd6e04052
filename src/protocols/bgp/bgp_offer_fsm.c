/* SPDX-License-Identifier: Apache-2.0 */
#include "bgp/bgp_offer_fsm.h"

/* Most routers close the connection of an unknown neighbor, and a second one of a known neighbor. A
 * close is therefore weak evidence, and plain OPENs become ever rarer while they do not help. */
#define WAIT_FIRST_NS (2 * NS_PER_SEC)
#define WAIT_MAX_NS (64 * NS_PER_SEC)
/* After we have closed a connection, a router may close ours for a while. GoBGP does so for 5 s. */
#define IDLE_HOLD_NS (7 * NS_PER_SEC)

bool bgp_offer_is_refusal(const struct bgp_error *e)
{
    return e->code == BGP_ERR_OPEN &&
           (e->subcode == BGP_OPEN_MALFORMED || e->subcode == BGP_OPEN_UNKNOWN_PARAMETER ||
            e->subcode == BGP_OPEN_NO_CAPABILITY);
}

void bgp_offer_on_refusal(struct bgp_offer *o, bool was_plain)
{
    o->is_plain = !was_plain;
    if (was_plain) /* the capabilities are not the cause */
        o->has_heard_peer = false;
}

void bgp_offer_on_close(struct bgp_offer *o, struct mono now, bool was_plain)
{
    if (was_plain || !mono_is_set(o->guess_at)) {
        o->wait_ns = o->wait_ns == 0            ? WAIT_FIRST_NS
                     : o->wait_ns < WAIT_MAX_NS ? 2 * o->wait_ns
                                                : WAIT_MAX_NS;
        o->guess_at = mono_add(now, o->wait_ns);
    }
    if (was_plain || mono_is_due(o->guess_at, now))
        bgp_offer_on_refusal(o, was_plain);
}

bool bgp_offer_on_open(struct bgp_offer *o, struct mono now, bool was_plain,
                       const struct bgp_capabilities *theirs)
{
    const bool is_news = !o->has_heard_peer;

    o->has_heard_peer = true;
    if (!was_plain || !is_news || !(theirs->refresh || theirs->graceful || theirs->v4_over_v6))
        return true;
    o->is_plain = false;
    o->guess_at = mono_add(now, IDLE_HOLD_NS);
    return false;
}
