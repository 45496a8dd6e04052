/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Configures the peers in the BGP and BFD engines, and connects their events with the other files
 * of this module (see peering_int.h).
 */
#include "peering/peering.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/mono.h"
#include "base/text.h"
#include "net/privileges.h"
#include "peering/peering_int.h"

#include <linux/capability.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { BOOT_S = 120 };

/* --- events --- */

static int name_cmp(const void *key, const void *item)
{
    const struct peering_peer *const *p = item;

    return strcmp(key, (*p)->cfg->name);
}

static struct peering_peer *find_peer(const struct peering *r, const char *name)
{
    struct peering_peer **p = NULL;

    if (r->peer_count > 0)
        p = bsearch(name, r->peers, r->peer_count, sizeof(*r->peers), name_cmp);
    return p != NULL ? *p : NULL;
}

static void on_bgp_event(void *arg, enum bgp_event event, const char *peer, const char *text)
{
    const struct timeval at_once = {0};
    struct peering *r = arg;
    struct peering_peer *p = find_peer(r, peer);

    if (r->options.event != NULL)
        r->options.event(r->options.arg, event, peer, text);
    if (p == NULL)
        return;
    peering_unnumbered_on_event(r, p, event);
    returns_on_event(r, event);
    if (event == BGP_PEER_UP || event == BGP_PEER_DOWN)
        share_note(r);
    if (event == BGP_PEER_DOWN && p->bfd != NULL && !peering_peer_has_bfd(p))
        (void)event_add(&r->settle, &at_once); /* fails only without memory */
}

/* Sets the timer for the end of the next grace period of an address or a route. */
static void arm_settle(struct peering *r)
{
    struct mono at = r->host.settles_at;
    struct timeval tv;

    for (size_t i = 0; i < r->peer_count; i++)
        at = mono_earlier(at, r->peers[i]->way.until);
    if (!mono_is_set(at)) {
        event_del(&r->settle);
        return;
    }
    tv = delay_from_ns(mono_sub(at, mono_now()));
    (void)event_add(&r->settle, &tv); /* fails only without memory */
}

static void place_peers(struct peering *r)
{
    if (peering_peers_place(r))
        route_groups_renew(r);
    returns_renew(r);
    arm_settle(r);
}

static void on_settled(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    peering_on_interfaces(arg);
}

static void on_routes(void *arg)
{
    place_peers(arg);
}

/* --- creation --- */

uint64_t peering_privileges(uint16_t listen_port, bool return_path)
{
    bool listens_low = listen_port > 0 && listen_port < IPPORT_RESERVED;

    return CAPS_BIT(CAP_NET_RAW) | (listens_low ? CAPS_BIT(CAP_NET_BIND_SERVICE) : 0) |
           (return_path && caps_has(CAP_NET_ADMIN) ? CAPS_BIT(CAP_NET_ADMIN) : 0);
}

/*
 * Whether this may be the first process since the boot: then the forwarding state was not preserved
 * (F bit, RFC 4724). That is assumed within two minutes of the boot, which needs no file on the
 * node.
 */
static bool has_just_booted(void)
{
    struct timespec t;

    return clock_gettime(CLOCK_BOOTTIME, &t) == 0 && t.tv_sec < BOOT_S;
}

static uint64_t seed_of(const char *node)
{
    return hash_text(HASH_START, node) ^ (uint64_t)mono_now().ns;
}

static void share_init(struct peering *r)
{
    bool lends = r->options.role == PEERING_LENDER;

    evtimer_assign(&r->share.turn, r->options.base, lends ? lender_turn : carrier_turn, r);
    r->share.place = lends ? lender_place : carrier_place;
    r->share.has_ended = r->options.role == PEERING_ALONE;
}

int peering_new(struct peering **ret, const struct peering_options *options, struct err *err)
{
    CLEANUP(peering_freep) struct peering *r = xcalloc(1, sizeof(*r));
    struct bgp_options bgp = {
        .base = options->base,
        .seed = seed_of(options->node),
        .restarted = true, /* the R bit does no harm on the very first start */
        .listen_port = options->listen_port,
        .event = on_bgp_event,
        .arg = r,
    };
    int code;

    r->options = *options;
    r->options.node = r->node = xstrdup(options->node);
    r->node_index = -1;
    /* This file exists if the kernel has l3mdev, which VRF devices need. */
    r->has_vrfs = access("/proc/sys/net/ipv4/tcp_l3mdev_accept", F_OK) == 0;
    r->has_md5 = bgp_has_passwords();
    route_groups_init(r);
    evtimer_assign(&r->settle, options->base, on_settled, r);
    peering_unnumbered_init(r);
    returns_init(r);
    parting_init(r);
    share_init(r);
    r->forwarding = !has_just_booted();
    code = routes_new(&r->routes, options->base, on_routes, r, err);
    if (code >= 0)
        code = bgp_new(&r->bgp, &bgp, err);
    if (code < 0)
        return code;
    r->rib = bgp_routes(r->bgp);
    peering_on_interfaces(r);
    *ret = TAKE(r);
    return 0;
}

struct peering *peering_free(struct peering *r)
{
    if (r == NULL)
        return NULL;
    share_end(r);
    returns_done(r);
    route_groups_done(r);
    peering_peers_done(r);
    parting_done(r);
    bfd_engine_free(r->bfd);
    ra_free(r->ra);
    bgp_free(r->bgp);
    routes_free(r->routes);
    peering_unnumbered_done(r);
    if (event_initialized(&r->settle))
        event_del(&r->settle);
    host_done(&r->host);
    for (size_t i = 0; i < r->id_count; i++)
        free(r->ids[i].vrf);
    free(r->ids);
    snapshot_unref(r->cfg);
    free(r->node);
    free(r);
    return NULL;
}

/* --- configuration, interfaces, shutdown --- */

void peering_set_config(struct peering *r, struct snapshot *cfg, int node, struct ip node_v4,
                        struct ip node_v6)
{
    struct snapshot *old = r->cfg; /* peers point into it until peering_peers_set */

    r->cfg = snapshot_ref(cfg);
    r->node_index = node;
    r->node_v4 = node_v4;
    bgp_set_node_v6(r->bgp, node_v6);
    peering_peers_set(r);
    snapshot_unref(old);
    route_groups_renew(r);
    returns_renew(r);
    arm_settle(r);
}

void peering_on_interfaces(struct peering *r)
{
    if (host_read(&r->host, r->options.interfaces, mono_now()))
        bgp_set_addresses(r->bgp, r->host.addresses, r->host.address_count);
    place_peers(r);
}

void peering_complete(struct peering *r)
{
    bgp_routes_complete(r->bgp);
}

static void on_bgp_ended(void *arg)
{
    struct peering *r = arg;

    if (r->bfd != NULL)
        bfd_admin_down(r->bfd);
    share_end(r); /* not earlier: peering_parting.c */
    r->shutdown_done(r->shutdown_arg);
}

/*
 * If BFD just stopped, the peers would detect a failure and remove the routes that graceful restart
 * keeps. So it ends with AdminDown; but only after the peers have closed their BGP connections,
 * since FRR treats AdminDown as a failure while it has a BGP session.
 */
void peering_shutdown(struct peering *r, enum bgp_shutdown how, const char *text,
                      void (*done)(void *arg), void *arg)
{
    r->shutdown_done = done;
    r->shutdown_arg = arg;
    /* Graceful restart must not keep the routes of a lender, which may be ending too. */
    for (size_t i = 0; i < SHARE_LINKS; i++)
        peering_drop(r, &r->share.links[i]);
    bgp_shutdown(r->bgp, how, text, on_bgp_ended, r);
    share_stop(r);
}

/* --- queries --- */

struct peer_walk {
    const struct peering *peering;
    peering_view_fn fn;
    void *arg;
};

static void view_peer(void *arg, const struct bgp_peer_view *bgp)
{
    const struct peer_walk *w = arg;
    const struct peering_peer *p = find_peer(w->peering, bgp->name);
    struct peering_peer_view v = {.bgp = *bgp};

    if (p != NULL) {
        v.has_bfd = p->bfd != NULL && peering_peer_has_bfd(p) && bfd_view(p->bfd, &v.bfd);
        if (bgp->state != BGP_STATE_ESTABLISHED && peering_peer_is_far(w->peering, p))
            v.hint = "the peer is not on a connected network and ebgpMultiHop is false";
        v.returns_same_way = p->cfg->returns_same_way;
        v.return_obstacle = p->return_obstacle;
    }
    w->fn(w->arg, &v);
}

void peering_each_peer(const struct peering *r, peering_view_fn fn, void *arg)
{
    struct peer_walk w = {.peering = r, .fn = fn, .arg = arg};

    bgp_each_peer(r->bgp, view_peer, &w);
}

void peering_each_bfd_drop(const struct peering *r, bfd_drop_fn fn, void *arg)
{
    if (r->bfd != NULL)
        bfd_engine_each_drop(r->bfd, fn, arg);
}
