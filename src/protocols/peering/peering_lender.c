/* SPDX-License-Identifier: Apache-2.0 */
/* Leaves sessions to the speaker of this host, and tells it our routes: see peering_share.h. */
#include "base/log.h"
#include "net/local_socket.h"
#include "peering/peering_int.h"

#include <errno.h>

enum { ROUTES_MAX = 64 };

static const char lent[] = "the speaker on this node has the session, and announces our routes";
static const char barred[] = "the speaker on this node has the session, with other settings";
static const char on_trial[] = "the session is left to the speaker on this node";

static void warn_once(struct peering *peering, const char *why)
{
    if (!peering->share.has_warned)
        log_warn("BGP sessions cannot be shared with the speaker on this node",
                 F_S("event", "sessionNotShared"), F_S("reason", why));
    peering->share.has_warned = true;
}

static void connect_link(struct peering *peering)
{
    struct share_link *l = &peering->share.links[0];
    int fd;

    if (l->is_open || peering->peer_count == 0 ||
        mono_before(mono_now(), peering->share.connects_at))
        return;
    fd = local_socket_connect(SHARE_SOCKET);
    if (fd == -EACCES)
        warn_once(peering, "a process of another user listens at @" SHARE_SOCKET
                           ", or a security policy forbids the connection");
    if (fd < 0)
        return;
    share_link_open(l, peering, fd);
    l->proves = true;
}

/* --- which process has a session --- */

static enum share_stance owner_stance(const struct peering *peering, const struct peering_peer *p,
                                      struct mono now)
{
    const struct share_link *l = &peering->share.links[0];
    const struct share_message heard = share_link_heard(l, now);
    const struct share_session *s = share_find(&heard, share_id(p));

    /* A peer's first dial waits for the answer: with graceful restart, a router would end the
     * owner's session for it. */
    if (l->is_open && l->arena == NULL && (p->id < 0 || p->share.state == SHARE_STATE_TRIAL))
        return SHARE_DIALS;
    return s != NULL ? s->stance : SHARE_ABSENT;
}

static void log_change(const struct peering_peer *p, const struct share_fsm *before)
{
    if (p->share.state == SHARE_STATE_LENT && before->state != SHARE_STATE_LENT)
        log_info(lent, F_S("event", "sessionShared"), F_S("name", p->cfg->name));
    if (p->share.failures > before->failures)
        log_warn("the speaker on this node got no session; taking it back, and trying again later",
                 F_S("event", "sessionNotShared"), F_S("name", p->cfg->name));
}

void lender_place(struct peering *peering)
{
    struct mono now = mono_now();

    connect_link(peering);
    for (size_t i = 0; i < peering->peer_count; i++) {
        struct peering_peer *p = peering->peers[i];
        const struct share_fsm before = p->share;
        const struct share_facts facts = {
            .session_owner = owner_stance(peering, p, now),
            .has_session = share_stance_of(peering, p) == SHARE_ESTABLISHED,
            .node = (unsigned)peering->node_index,
        };

        share_fsm_step(&p->share, &facts, now);
        log_change(p, &before);
        share_note_differs(p, facts.session_owner == SHARE_DIFFERS ||
                                  facts.session_owner == SHARE_OCCUPIES);
        p->deferred = !share_fsm_defers(&p->share)           ? NULL
                      : p->share.state == SHARE_STATE_LENT   ? lent
                      : p->share.state == SHARE_STATE_BARRED ? barred
                                                             : on_trial;
    }
}

/* --- our routes --- */

static void list_routes(struct share_session *s, const struct peering *peering,
                        const struct peering_peer *p, struct arena *a)
{
    struct prefix prefixes[ROUTES_MAX];
    size_t count = peering_prefixes(peering, &(struct peering_range){0}, prefixes, ROUTES_MAX);
    struct share_route *routes = arena_calloc(a, count, sizeof(*routes));

    s->routes = routes;
    for (size_t i = 0; i < count; i++) {
        const struct bgp_attrs *attrs = NULL;

        (void)bgp_rib_peer_route(peering->rib, (uint32_t)p->id, prefixes[i],
                                 &attrs); /* in any state */
        if (attrs != NULL)
            routes[s->route_count++] = (struct share_route){
                .prefix = prefixes[i],
                .local_pref = attrs->local_pref,
                .med = attrs->med,
                .prepend = attrs->prepend,
                .weight = attrs->weight,
                .communities = attrs->communities,
                .community_count = attrs->community_count,
            };
    }
}

static void send_state(struct peering *peering)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct share_session *sessions = arena_calloc(a, peering->peer_count, sizeof(*sessions));
    struct share_message m = {.sessions = sessions};
    bool are_few = peering_prefix_count(peering) <= ROUTES_MAX;

    for (size_t i = 0; are_few && i < peering->peer_count; i++) {
        const struct peering_peer *p = peering->peers[i];

        if (p->id < 0)
            continue;
        sessions[m.count] = (struct share_session){
            .id = share_id(p),
            .settings = share_settings(p),
            .stance = share_fsm_defers(&p->share) ? SHARE_DEFERS : share_stance_of(peering, p),
            .bfd = peering_peer_bfd(p),
        };
        list_routes(&sessions[m.count++], peering, p, a);
    }
    if (!share_link_send(&peering->share.links[0], &m, mono_now()) || !are_few)
        warn_once(peering,
                  "this process has more than 64 routes, or too many peers and communities");
}

void lender_turn(void *arg)
{
    struct peering *peering = arg;

    if (share_link_read(&peering->share.links[0], mono_now()) < 0) {
        /* Not a new connection at once: the session owner may close each of them. */
        peering->share.connects_at = mono_add(mono_now(), SHARE_TICK_NS / 2);
    }
    peering_peers_tell(peering);
    if (peering->share.links[0].is_open && peering->parting.count == 0)
        send_state(peering);
    if (peering->peer_count > 0)
        share_schedule(peering);
}
