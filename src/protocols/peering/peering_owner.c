/* SPDX-License-Identifier: Apache-2.0 */
/* Announces the routes of other processes of this host: see peering_share.h. */
#include "base/log.h"
#include "net/held_addresses.h"
#include "net/local_socket.h"
#include "peering/peering_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define EXPECT_NS (3 * SHARE_TICK_NS)

static const char expected[] = "waiting for `steellb run` on this node, which may have the session";
static const char taken[] = "`steellb run` on this node has the session, and will hand it over";
static const char kept[] = "`steellb run` on this node has the session, with other settings";

/* --- connections --- */

/* A free link, or else one on which no trusted process has spoken; NULL if there is none. */
static struct share_link *find_room(struct share *s)
{
    struct share_link *found = NULL;

    for (size_t i = 0; i < SHARE_LINKS; i++) {
        if (!s->links[i].is_open)
            return &s->links[i];
        if (s->links[i].arena == NULL)
            found = &s->links[i];
    }
    return found;
}

static int accept_one(void *arg, int listener)
{
    struct peering *peering = arg;
    struct share_link *l = find_room(&peering->share);
    int fd = l != NULL ? accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK) : -1;

    if (fd < 0)
        return l != NULL ? -errno : -EUSERS;
    share_link_close(l);
    share_link_open(l, peering, fd);
    /* The client's first message is read before another client can replace it. */
    listener_pause(&peering->share.accept, 0);
    return -EAGAIN;
}

/* If a process of this host holds addresses, it may be a lender. The first dial then waits until
 * that process has had time to connect. */
static void start_listening(struct peering *peering)
{
    struct share *s = &peering->share;
    struct ip held[HELD_ADDRESSES_MAX];
    int fd;

    if (s->is_listening || peering->peer_count == 0)
        return;
    fd = local_socket_listen(SHARE_SOCKET);
    if (fd < 0) {
        if (!s->has_warned)
            log_warn("BGP sessions cannot be shared with `steellb run` on this node; trying again",
                     F_S("socket", "@" SHARE_SOCKET), F_S("error", strerror(-fd)));
        s->has_warned = true;
        return;
    }
    listener_start(&s->accept, &(struct listener_options){
                                   .base = peering->options.base,
                                   .priority = LOOP_PRIORITY_WORK,
                                   .fd = fd,
                                   .what = "@" SHARE_SOCKET,
                                   .accept = accept_one,
                                   .arg = peering,
                               });
    s->is_listening = true;
    if (!s->has_warned && held_addresses_list(held) > 0) /* else it has dialled already */
        s->expects_until = mono_add(mono_now(), EXPECT_NS);
}

static void read_links(struct peering *peering, struct mono now)
{
    for (size_t i = 0; i < SHARE_LINKS; i++) {
        int code = share_link_read(&peering->share.links[i], now);

        if ((code == -EACCES || code == -EBADMSG) &&
            log_limit_pass(&peering->share.refusals, now.ns, 60 * NS_PER_SEC))
            log_warn("the routes of another process on this node are refused",
                     F_S("reason", code == -EACCES ? "it is not root, and has not shown NET_RAW"
                                                   : "its message cannot be read"));
    }
}

/* --- which process has a session --- */

/* A process that lacks the password of a session must not get routes into it. */
static bool can_carry(const struct peering_peer *p, const struct share_session *theirs)
{
    for (size_t i = 0; i < theirs->route_count; i++) {
        if (!peer_carries(p->cfg, theirs->routes[i].prefix.addr.family))
            return false;
    }
    return theirs->settings == share_settings(p);
}

static enum share_stance stance_for(const struct peering *peering, const struct peering_peer *p,
                                    const struct share_session *theirs)
{
    enum share_stance own = share_stance_of(peering, p);

    if (can_carry(p, theirs))
        return own;
    return own == SHARE_ESTABLISHED ? SHARE_OCCUPIES : SHARE_DIFFERS;
}

static void place_peer(struct peering *peering, struct peering_peer *p, struct mono now)
{
    const char *deferred = mono_before(now, peering->share.expects_until) ? expected : NULL;
    bool differs = false;

    p->lent_bfd = (struct bfd_params){0};
    for (size_t i = 0; i < SHARE_LINKS; i++) {
        const struct share_message heard = share_link_heard(&peering->share.links[i], now);
        const struct share_session *s = heard.count > 0 ? share_find(&heard, share_id(p)) : NULL;

        if (s == NULL)
            continue;
        differs = differs || !can_carry(p, s);
        if (s->bfd.multiplier != 0 && can_carry(p, s))
            p->lent_bfd = s->bfd;
        deferred = s->stance != SHARE_ESTABLISHED ? NULL : differs ? kept : taken;
    }
    p->deferred =
        share_stance_of(peering, p) == SHARE_DIALS ? deferred : NULL; /* a session stays */
    share_note_differs(p, differs);
}

void session_owner_place(struct peering *peering)
{
    struct mono now;

    start_listening(peering);
    now = mono_now();
    for (size_t i = 0; i < peering->peer_count; i++)
        place_peer(peering, peering->peers[i], now);
}

/* --- the routes of a lender --- */

struct ads {
    struct bgp_ad *items;
    size_t count, cap;
};

static void add_ads(struct ads *ads, const struct peering_peer *p, const struct share_session *s,
                    struct arena *a)
{
    const char **name = arena_memdup(a, &p->cfg->name, sizeof(*name));

    for (size_t i = 0; i < s->route_count; i++) {
        const struct share_route *route = &s->routes[i];
        struct bgp_adv *adv = arena_alloc(a, sizeof(*adv));

        *adv = (struct bgp_adv){
            .local_pref = route->local_pref,
            .med = route->med,
            .as_path_prepend = route->prepend,
            .communities = route->communities,
            .community_count = route->community_count,
            .peers = {.items = name, .count = 1},
        };
        ads->items = array_grow(ads->items, &ads->cap, ads->count + 1, sizeof(*ads->items));
        ads->items[ads->count++] =
            (struct bgp_ad){.prefix = route->prefix, .adv = adv, .weight = route->weight};
    }
}

static int by_prefix(const void *x, const void *y)
{
    return prefix_cmp(((const struct bgp_ad *)x)->prefix, ((const struct bgp_ad *)y)->prefix);
}

/* Puts the routes, with the link as their holder, and answers. */
static void serve(struct peering *peering, struct share_link *l, struct mono now)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct share_message heard = share_link_heard(l, now);
    struct share_session *sessions = arena_calloc(a, peering->peer_count, sizeof(*sessions));
    struct share_message answer = {.sessions = sessions};
    struct ads ads = {0};

    for (size_t i = 0; heard.count > 0 && i < peering->peer_count; i++) {
        const struct peering_peer *p = peering->peers[i];
        const struct share_session *s = share_find(&heard, share_id(p));

        if (s == NULL || p->id < 0)
            continue;
        sessions[answer.count++] =
            (struct share_session){.id = s->id, .stance = stance_for(peering, p, s)};
        if (s->settings == share_settings(p))
            add_ads(&ads, p, s, a);
    }
    if (ads.count > 1)
        qsort(ads.items, ads.count, sizeof(*ads.items), by_prefix);
    peering_put(peering, l, ads.items, ads.count, false);
    free(ads.items);
    if (l->arena != NULL && peering->parting.count == 0)
        (void)share_link_send(l, &answer, now); /* no longer than the lender's message */
}

void session_owner_turn(void *arg)
{
    struct peering *peering = arg;
    struct share *s = &peering->share;
    struct mono now = mono_now();
    bool is_busy =
        mono_before(now, s->expects_until) || (!s->is_listening && peering->peer_count > 0);

    read_links(peering, now);
    peering_peers_tell(peering);
    for (size_t i = 0; i < SHARE_LINKS; i++) {
        serve(peering, &s->links[i], now);
        is_busy = is_busy || s->links[i].is_open;
    }
    if (is_busy)
        share_schedule(peering);
}
