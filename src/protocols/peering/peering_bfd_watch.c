/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports a BGP session whose BFD session is not up. BGP does not wait for BFD, so nothing else
 * would show that the router needs the whole hold time to notice a failure of this node.
 *
 * It polls, because a BFD session that never comes up has no events.
 */
#include "base/log.h"
#include "peering/peering_int.h"

#define POLL_NS NS_PER_SEC
#define PATIENCE_NS (30 * NS_PER_SEC)

static const char *cause_of(const struct peering_peer *p, const struct bfd_view *v)
{
    if (p->bfd == NULL)
        return "this node cannot start BFD, as its log explains";
    if (peering_peer_is_beyond_bfd(p))
        return "the peer is not on a connected network, so BFD needs ebgpMultiHop";
    if (v->refused_ttl != 0)
        return "the TTL of the router's BFD packets is too low";
    if (v->state == BFD_INIT)
        return "the router does not hear this node, so check the firewalls for BFD's UDP port";
    return "this node hears no running BFD session, so enable BFD for it on the router, and check "
           "the firewalls";
}

static void tell(const struct peering_peer *p, enum bgp_event event, const char *text)
{
    const struct peering_options *o = &p->peering->options;

    if (o->event != NULL)
        o->event(o->arg, event, p->cfg->name, text);
}

static void report(const struct peering_peer *p, const struct bfd_view *v)
{
    CLEANUP(xfreep)
    char *text = xasprintf("BGP is established, but BFD is not up: %s", cause_of(p, v));

    log_warn("BGP is established, but BFD is not up", F_S("event", "bfdNotUp"),
             F_S("name", p->cfg->name), F_S("error", cause_of(p, v)));
    tell(p, BGP_PEER_NO_BFD, text);
}

static bool is_established(const struct peering_peer *p)
{
    struct bgp_peer_view v;

    return bgp_peer_view(p->peering->bgp, p->cfg->name, &v) && v.state == BGP_STATE_ESTABLISHED;
}

static void check_peer(struct peering_peer *p, struct mono now)
{
    const bool lacked_bfd = p->lacks_bfd;
    struct bfd_view v = {0};
    const bool is_up = p->bfd != NULL && bfd_view(p->bfd, &v) && v.state == BFD_UP;

    if (is_up || !peering_peer_has_bfd(p) || !is_established(p))
        p->bfd_due = (struct mono){0};
    else if (!mono_is_set(p->bfd_due))
        p->bfd_due = mono_add(now, PATIENCE_NS);
    p->lacks_bfd = mono_is_due(p->bfd_due, now);
    if (p->lacks_bfd && !lacked_bfd)
        report(p, &v);
    else if (!p->lacks_bfd && lacked_bfd)
        tell(p, BGP_PEER_STATE, "");
}

static void on_poll(void *arg)
{
    struct peering *peering = arg;

    for (size_t i = 0; i < peering->peer_count; i++) {
        check_peer(peering->peers[i], mono_now());
        bfd_watch_add(peering->peers[i]);
    }
}

void bfd_watch_init(struct peering *peering)
{
    timer_init(&peering->bfd_watch, peering->options.base, LOOP_PRIORITY_WORK, on_poll, peering);
}

void bfd_watch_add(const struct peering_peer *p)
{
    if (peering_peer_has_bfd(p) && !timer_is_pending(&p->peering->bfd_watch))
        timer_in(&p->peering->bfd_watch, POLL_NS);
}
