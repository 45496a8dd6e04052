/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The peers of the engine: their configuration, how a change of it is applied, and the listeners
 * for connections that peers open. Sessions are in bgp_session.c, connections in bgp_conn.c.
 */
#include "bgp/bgp.h"

#include "base/mem.h"
#include "base/system.h"
#include "bgp/bgp_int.h"
#include "net/tcp.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

DEFINE_CLEANUP(struct bgp, bgp_free);

/* --- connections that peers open --- */

#define STRANGER_INTERVAL_NS (10 * NS_PER_SEC)

/* The peer has a password, but the kernel lacks its key: signatures would not be checked. */
static bool lacks_key(const struct bgp_session *s)
{
    return s->options.password[0] != '\0' && !ip_eq(s->listen_key, s->address);
}

static bool is_from(const struct bgp_session *s, const struct bgp_listener *l, struct ip ip,
                    uint32_t scope)
{
    if (!ip_eq(s->address, ip) || strcmp(s->options.key.vrf, l->vrf) != 0 || lacks_key(s))
        return false;
    return !ip_is_link_local(ip) || s->ifindex == scope;
}

/* Finds the peer of a new connection. If several have that address, selects the one whose source
 * address is the local address of the connection, preferably one without a session. */
static struct bgp_session *find_peer(const struct bgp_listener *l, int fd, struct ip ip,
                                     uint32_t scope)
{
    const struct bgp *b = l->engine;
    struct ip local = endpoint_local(fd).ip;
    struct bgp_session *found = NULL;

    for (size_t i = 0; i < b->session_count; i++) {
        struct bgp_session *s = b->sessions[i];
        struct ip source = s->options.key.source;

        if (!is_from(s, l, ip, scope) || (source.family != IP_NONE && !ip_eq(source, local)))
            continue;
        if (found == NULL || (found->up && !s->up))
            found = s;
    }
    return found;
}

/* Resets the connection. */
static void refuse_stranger(struct bgp *b, int fd_take, struct endpoint from)
{
    const struct linger reset = {.l_onoff = 1};

    /* If this fails, the connection stays in TIME-WAIT: no harm. */
    (void)setsockopt(fd_take, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    close(fd_take);
    b->strangers++;
    if (log_limit_pass(&b->limit_stranger, mono_now().ns, STRANGER_INTERVAL_NS))
        log_debug("connection refused: no peer has that address",
                  F_S("from", endpoint_format(from).s), F_U("so_far", b->strangers));
}

static int accept_one(void *arg, int listener)
{
    struct bgp_listener *l = arg;
    struct endpoint from;
    struct bgp_session *s;
    uint32_t scope;
    int fd = tcp_accept(listener, &from, &scope);

    if (fd < 0)
        return fd;
    s = find_peer(l, fd, from.ip, scope);
    if (s == NULL)
        refuse_stranger(l->engine, fd, from);
    else
        bgp_session_accept(s, fd);
    return 0;
}

/* --- listeners and their keys --- */

static struct bgp_listener *listener_find(const struct bgp *b, const char *vrf,
                                          enum ip_family family)
{
    struct bgp_listener *l = b->listeners;

    while (l != NULL && (l->family != family || strcmp(l->vrf, vrf) != 0))
        l = l->next;
    return l;
}

NODISCARD static int listener_add(struct bgp *b, const char *vrf, uint32_t vrf_ifindex,
                                  enum ip_family family, struct err *err)
{
    struct endpoint at = {.ip = {.family = family}, .port = b->options.listen_port};
    struct bgp_listener *l;
    int fd = tcp_listen(at, vrf, err);

    if (fd < 0)
        return fd;
    l = xcalloc(1, sizeof(*l));
    l->engine = b;
    l->fd = fd;
    l->family = family;
    l->vrf_ifindex = vrf_ifindex;
    (void)snprintf(l->vrf, sizeof(l->vrf), "%s", vrf); /* an interface of that name was found */
    listener_start(&l->accepts, &(struct listener_options){
                                    .base = b->options.base,
                                    .priority = LOOP_PRIORITY_WORK,
                                    .fd = fd,
                                    .what = "BGP",
                                    .accept = accept_one,
                                    .arg = l,
                                });
    l->next = b->listeners;
    b->listeners = l;
    return 0;
}

/* Opens the listeners of the default VRF. */
NODISCARD static int bgp_listener_open(struct bgp *b, struct err *err)
{
    int r;

    if (b->options.listen_port == 0)
        return 0;
    r = listener_add(b, "", 0, IP_V4, err);
    if (r < 0)
        return r;
    r = listener_add(b, "", 0, IP_V6, err);
    if (r != -EAFNOSUPPORT)
        return r;
    err_done(err); /* the host has no IPv6 */
    return 0;
}

static void listener_free(struct bgp_listener *l)
{
    listener_stop(&l->accepts);
    close(l->fd);
    free(l);
}

/* Its MD5 keys go with it. */
static void listener_remove(struct bgp *b, struct bgp_listener *l)
{
    struct bgp_listener **at = &b->listeners;

    for (size_t i = 0; i < b->session_count; i++) {
        struct bgp_session *s = b->sessions[i];

        if (s->listen_key.family == l->family && strcmp(s->options.key.vrf, l->vrf) == 0)
            s->listen_key = (struct ip){0};
    }
    while (*at != l)
        at = &(*at)->next;
    *at = l->next;
    listener_free(l);
}

/* The VRF may not exist yet: after a failure the next bgp_listener_sync tries again. */
static void listen_in_vrf(struct bgp *b, const struct bgp_peer_options *o, enum ip_family family)
{
    const char *vrf = o->key.vrf;
    struct bgp_listener *l = listener_find(b, vrf, family);
    struct err err = {0};

    if (vrf[0] == '\0' || (l != NULL && l->vrf_ifindex == o->vrf_ifindex))
        return;
    if (l != NULL)
        listener_remove(b, l);
    if (listener_add(b, vrf, o->vrf_ifindex, family, &err) < 0)
        log_warn("cannot listen for BGP peers", F_S("vrf", vrf), F_S("error", err_text(&err)));
    err_done(&err);
}

static struct bgp_listener *listener_of(const struct bgp_session *s, struct ip address)
{
    if (address.family == IP_NONE)
        return NULL;
    return listener_find(s->engine, s->options.key.vrf, address.family);
}

/* Removes the MD5 key of the peer. */
static void bgp_listener_forget(struct bgp_session *s)
{
    const struct bgp_listener *l = listener_of(s, s->listen_key);

    if (l != NULL && tcp_listen_md5(l->fd, s->listen_key, s->ifindex, "") < 0)
        log_warn("cannot remove the TCP MD5 key of a peer", F_S("peer", bgp_session_peer(s).s));
    s->listen_key = (struct ip){0};
}

static void session_end(struct bgp_session *s)
{
    bgp_listener_forget(s);
    bgp_session_free(s);
}

static void set_key(struct bgp_session *s)
{
    const struct bgp_listener *l = listener_of(s, s->address);
    int r;

    if (l == NULL || s->options.password[0] == '\0')
        return;
    r = tcp_listen_md5(l->fd, s->address, s->ifindex, s->options.password);
    if (r >= 0) {
        s->listen_key = s->address;
        return;
    }
    bgp_listener_forget(s);
    log_error("cannot set the TCP MD5 key: connections of the peer are refused",
              F_S("peer", bgp_session_peer(s).s), F_S("error", strerror(-r)));
}

/* Opens listeners in the VRFs of the peers, and sets the MD5 keys of all listeners. */
static void bgp_listener_sync(struct bgp *b)
{
    if (b->options.listen_port == 0 || b->stopped)
        return;
    for (size_t i = 0; i < b->session_count; i++) {
        struct bgp_session *s = b->sessions[i];

        if (s->options.refused != NULL)
            continue;
        listen_in_vrf(b, &s->options, IP_V4);
        listen_in_vrf(b, &s->options, IP_V6);
        set_key(s);
    }
}

static void bgp_listener_done(struct bgp *b)
{
    while (b->listeners != NULL) {
        struct bgp_listener *l = b->listeners;

        b->listeners = l->next;
        listener_free(l);
    }
}

/* --- finding the session of a peer --- */

static bool same_peer(const struct bgp_peer_key *a, const struct bgp_peer_key *b)
{
    return ip_eq(a->address, b->address) && strcmp(a->interface, b->interface) == 0 &&
           strcmp(a->vrf, b->vrf) == 0;
}

static bool same_key(const struct bgp_peer_key *a, const struct bgp_peer_key *b)
{
    return a->port == b->port && ip_eq(a->source, b->source) && same_peer(a, b);
}

/* Returns NULL if there is no session with that name. */
static struct bgp_session *bgp_session_find(const struct bgp *b, const char *name)
{
    size_t from = 0, to = b->session_count;

    while (from < to) {
        size_t middle = from + (to - from) / 2;
        int order = strcmp(name, b->sessions[middle]->options.name);

        if (order == 0)
            return b->sessions[middle];
        if (order < 0)
            to = middle;
        else
            from = middle + 1;
    }
    return NULL;
}

/* The session with the same key; first tries that of the same name, which nearly always matches. */
static struct bgp_session *find_key(const struct bgp *b, const struct bgp_peer_options *o)
{
    struct bgp_session *named = bgp_session_find(b, o->name);

    if (named != NULL && !named->kept && same_key(&named->options.key, &o->key))
        return named;
    for (size_t i = 0; i < b->session_count; i++)
        if (!b->sessions[i]->kept && same_key(&b->sessions[i]->options.key, &o->key))
            return b->sessions[i];
    return NULL;
}

/* The session of that name with the same peer, but another port or source address. */
static struct bgp_session *find_changed(const struct bgp *b, const struct bgp_peer_options *o)
{
    struct bgp_session *named = bgp_session_find(b, o->name);

    if (named == NULL || named->kept || !same_peer(&named->options.key, &o->key))
        return NULL;
    return named;
}

typedef struct bgp_session *(*find_fn)(const struct bgp *b, const struct bgp_peer_options *o);

/* Looks for the sessions that are missing in `ret`, and marks those found as `kept`. */
static void match(struct bgp *b, struct bgp_session **ret, find_fn find,
                  const struct bgp_peer_options *peers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ret[i] != NULL)
            continue;
        ret[i] = find(b, &peers[i]);
        if (ret[i] != NULL)
            ret[i]->kept = true;
    }
}

/* --- a new list of peers --- */

static bool source_differs(const struct bgp_session *s, const struct bgp_peer_options *o)
{
    if (ip_eq(s->options.key.source, o->key.source) || o->key.source.family == IP_NONE)
        return false;
    for (int c = 0; c < BGP_SIDES; c++)
        if (s->conn[c] != NULL && !ip_eq(endpoint_local(s->conn[c]->fd).ip, o->key.source))
            return true;
    return false;
}

static bool needs_reset(const struct bgp_session *s, const struct bgp_peer_options *o)
{
    bool dialled = s->conn[BGP_SIDE_OUT] != NULL && !s->up;
    bool is_new_vrf = s->options.vrf_ifindex != 0 && o->vrf_ifindex != 0 &&
                      s->options.vrf_ifindex != o->vrf_ifindex;

    return bgp_fsm_needs_reset(s->fsm, &o->fsm) || is_new_vrf ||
           strcmp(s->options.password, o->password != NULL ? o->password : "") != 0 ||
           (dialled && s->options.key.port != o->key.port) || source_differs(s, o);
}

static void change_ttl(struct bgp_session *s, const struct bgp_peer_options *o)
{
    if (s->options.ttl == o->ttl && s->options.min_ttl == o->min_ttl)
        return;
    for (int c = 0; c < BGP_SIDES; c++)
        if (s->conn[c] != NULL && tcp_set_ttl(s->conn[c]->fd, o->ttl, o->min_ttl) < 0)
            log_warn("cannot change the TTL of the session", F_S("peer", bgp_session_peer(s).s));
}

static void change(struct bgp_session *s, const struct bgp_peer_options *o)
{
    const struct bgp_error changed = bgp_error_of(BGP_ERR_CEASE, BGP_CEASE_CHANGED);
    bool reset = needs_reset(s, o);
    struct bgp_peer_options old = s->options;

    change_ttl(s, o);
    if (str_empty(o->password))
        bgp_listener_forget(s); /* a new key replaces the old one in bgp_listener_sync */
    bgp_peer_options_copy(&s->options, o);
    bgp_peer_options_done(&old);
    bgp_fsm_change(s->fsm, mono_now(), &s->options.fsm);
    if (reset)
        bgp_session_reset(s, &changed);
}

/* Stops all sessions before it frees one: the owner may look at peers in its event callback. */
static void end_missing(struct bgp *b)
{
    size_t left = 0;

    for (size_t i = 0; i < b->session_count; i++) {
        struct bgp_session *s = b->sessions[i];
        struct bgp_error gone =
            bgp_error_cease(BGP_CEASE_DECONFIGURED, NULL, bgp_session_needs_hard_reset(s));

        if (!s->kept)
            bgp_session_stop(s, &gone);
    }
    for (size_t i = 0; i < b->session_count; i++) {
        if (b->sessions[i]->kept)
            b->sessions[left++] = b->sessions[i];
        else
            session_end(b->sessions[i]);
    }
    b->session_count = left;
}

static struct bgp_session *begin(struct bgp *b, const struct bgp_peer_options *o)
{
    for (uint32_t id = 0; id < BGP_PEERS_MAX; id++)
        if (!b->ids[id])
            return bgp_session_new(b, id, o);
    log_error("too many BGP peers", F_S("peer", o->name), F_U("limit", BGP_PEERS_MAX));
    return NULL;
}

static int by_name(const void *a, const void *b)
{
    const struct bgp_session *const *x = a, *const *y = b;

    return strcmp((*x)->options.name, (*y)->options.name);
}

/*
 * Changes all sessions before it starts one: the listeners have their keys before a peer connects,
 * and names are unique again.
 */
void bgp_set_peers(struct bgp *b, const struct bgp_peer_options *peers, size_t count)
{
    struct bgp_session **now = xcalloc(count + 1, sizeof(struct bgp_session *));
    size_t used = 0;

    for (size_t i = 0; i < b->session_count; i++)
        b->sessions[i]->kept = false;
    match(b, now, find_key, peers, count);
    match(b, now, find_changed, peers, count);
    end_missing(b);
    for (size_t i = 0; i < count; i++) {
        if (now[i] != NULL)
            change(now[i], &peers[i]);
        else
            now[i] = begin(b, &peers[i]);
        if (now[i] != NULL)
            now[used++] = now[i];
    }
    free(b->sessions);
    b->sessions = now;
    b->session_count = used;
    qsort(b->sessions, used, sizeof(struct bgp_session *), by_name);
    bgp_listener_sync(b);
    for (size_t i = 0; i < used && !b->stopped; i++) {
        if (b->sessions[i]->kept)
            bgp_session_check_reachable(b->sessions[i]);
        else
            bgp_session_start(b->sessions[i]);
    }
}

/* --- shutdown --- */

bool bgp_is_closing(const struct bgp *b)
{
    return b->linger_count > 0;
}

/* All connections have ended, or the time is over. */
static void on_shutdown(evutil_socket_t, short, void *arg)
{
    struct bgp *b = arg;
    void (*done)(void *arg) = b->shutdown_done;

    event_del(&b->shutdown_event);
    b->shutdown_done = NULL;
    if (done != NULL)
        done(b->shutdown_arg);
}

/* A peer with graceful restart keeps the routes if the connection closes without a NOTIFICATION
 * (RFC 4724). Send it the latest state first: it gets no update until we are back. To remove the
 * routes, RFC 8538 requires a Hard Reset. */
static void shut_session(struct bgp_session *s, enum bgp_shutdown how, const char *text)
{
    struct bgp_error why;

    if (how == BGP_SHUTDOWN_RESTART && bgp_session_is_retained(s)) {
        bgp_send_last(s);
        bgp_session_stop(s, NULL);
        return;
    }
    why = bgp_error_cease(BGP_CEASE_SHUTDOWN, text, bgp_session_needs_hard_reset(s));
    bgp_session_stop(s, &why);
}

void bgp_shutdown(struct bgp *b, enum bgp_shutdown how, const char *text, void (*done)(void *arg),
                  void *arg)
{
    const struct timeval limit = {.tv_sec = SHUTDOWN_S};

    b->stopped = true;
    bgp_listener_done(b);
    for (size_t i = 0; i < b->session_count; i++)
        shut_session(b->sessions[i], how, text);
    b->shutdown_done = done;
    b->shutdown_arg = arg;
    event_add(&b->shutdown_event, &limit);
    if (b->linger_count == 0)
        event_active(&b->shutdown_event, EV_TIMEOUT, 0);
}

/* --- creation --- */

bool bgp_has_passwords(void)
{
    return tcp_has_md5();
}

struct bgp *bgp_free(struct bgp *b)
{
    if (b == NULL)
        return NULL;
    b->shutdown_done = NULL;
    bgp_listener_done(b);
    for (size_t i = 0; i < b->session_count; i++)
        session_end(b->sessions[i]);
    bgp_conn_done(b);
    event_del(&b->flush);
    event_del(&b->shutdown_event);
    bgp_rib_free(b->rib);
    free(b->sessions);
    free(b->addresses);
    free(b);
    return NULL;
}

int bgp_new(struct bgp **ret, const struct bgp_options *options, struct err *err)
{
    CLEANUP(bgp_freep) struct bgp *b = xcalloc(1, sizeof(*b));
    int r;

    b->options = *options;
    b->random = options->seed;
    b->started = mono_now();
    b->rib = bgp_rib_new();
    evtimer_assign(&b->shutdown_event, options->base, on_shutdown, b);
    bgp_send_init(b);
    bgp_conn_init(b, &bgp_session_conns);
    r = bgp_listener_open(b, err);
    if (r < 0)
        return r;
    *ret = TAKE(b);
    return 0;
}

/* --- addresses of this host, reachability of peers --- */

int bgp_peer_id(const struct bgp *b, const char *name)
{
    const struct bgp_session *s = bgp_session_find(b, name);

    return s != NULL ? (int)s->id : -1;
}

static void choose_next_hops(struct bgp *b)
{
    for (size_t i = 0; i < b->session_count; i++)
        bgp_session_choose_next_hops(b->sessions[i], false);
}

void bgp_set_addresses(struct bgp *b, const struct bgp_local_address *addresses, size_t count)
{
    free(b->addresses);
    b->addresses = xcalloc(count + 1, sizeof(*b->addresses));
    if (count > 0)
        memcpy(b->addresses, addresses, count * sizeof(*b->addresses));
    b->address_count = count;
    choose_next_hops(b);
}

void bgp_set_node_v6(struct bgp *b, struct ip node_v6)
{
    if (ip_eq(b->options.node_v6, node_v6))
        return;
    b->options.node_v6 = node_v6;
    choose_next_hops(b);
}

void bgp_peer_found(struct bgp *b, const char *name, struct ip address, uint32_t ifindex)
{
    struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL || (ip_eq(s->address, address) && s->ifindex == ifindex))
        return;
    /* The present connections lead to the old address. */
    bgp_listener_forget(s);
    s->address = (struct ip){0};
    bgp_session_check_reachable(s);
    s->address = address;
    s->ifindex = ifindex;
    bgp_listener_sync(b);
    bgp_session_check_reachable(s);
}

void bgp_peer_blocked(struct bgp *b, const char *name, const char *why)
{
    struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL || s->blocked == why)
        return;
    s->blocked = why;
    bgp_session_check_reachable(s);
}

void bgp_peer_bfd(struct bgp *b, const char *name, bool up)
{
    struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL)
        return;
    bgp_fsm_bfd(s->fsm, mono_now(), up);
    bgp_session_act(s);
}

void bgp_peer_mute(struct bgp *b, const char *name, bool is_muted)
{
    struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL || bgp_fsm_is_muted(s->fsm) == is_muted)
        return;
    bgp_fsm_mute(s->fsm, is_muted);
    bgp_routes_changed(b);
}

void bgp_peer_link_back(struct bgp *b, const char *name)
{
    struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL)
        return;
    bgp_fsm_link_back(s->fsm, mono_now());
    bgp_session_act(s);
}

/* --- routes --- */

struct bgp_rib *bgp_routes(struct bgp *b)
{
    return b->rib;
}

/* --- views --- */

static struct bgp_peer_view view_of(const struct bgp_session *s)
{
    struct bgp_peer_view v = {
        .name = s->options.name,
        .id = s->id,
        .key = s->options.key,
        .address = s->address,
        .ifindex = s->ifindex,
        .state = bgp_fsm_state(s->fsm),
        .since = bgp_fsm_since(s->fsm),
        .next_dial = bgp_fsm_next_dial(s->fsm),
        .agreement = bgp_fsm_agreement(s->fsm),
        .options = &s->options.fsm,
        .counts = bgp_fsm_counts(s->fsm),
        .routes = bgp_rib_peer_counts(s->engine->rib, s->id),
        .updates_sent = s->updates_sent,
        .end_of_rib_sent = s->end_of_rib_sent,
        .last_error = bgp_session_error(s),
        .last_sent = s->last_sent,
        .last_received = s->last_received,
    };

    if (s->options.refused == NULL) /* the state machine also knows of a failed dial */
        v.last_end = bgp_fsm_last_end(s->fsm);
    v.last_end.source = s->dialled_from;
    if (!s->up)
        return v;
    if (s->conn[s->up_on] != NULL) {
        v.local = endpoint_local(s->conn[s->up_on]->fd).ip;
        v.awaits_ack = system_tcp_awaits_ack(s->conn[s->up_on]->fd);
    }
    memcpy(v.next_hop, s->path.next_hop, sizeof(v.next_hop));
    memcpy(v.no_next_hop, s->no_next_hop, sizeof(v.no_next_hop));
    return v;
}

void bgp_each_peer(const struct bgp *b, bgp_view_fn fn, void *arg)
{
    for (size_t i = 0; i < b->session_count; i++) {
        struct bgp_peer_view v = view_of(b->sessions[i]);

        fn(arg, &v);
    }
}

bool bgp_peer_view(const struct bgp *b, const char *name, struct bgp_peer_view *ret)
{
    const struct bgp_session *s = bgp_session_find(b, name);

    if (s == NULL)
        return false;
    *ret = view_of(s);
    return true;
}
