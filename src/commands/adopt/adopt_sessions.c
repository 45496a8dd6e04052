/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_sessions.h"

#include "adopt/adopt_frr_k8s.h"
#include "adopt/adopt_native.h"
#include "base/duration.h"
#include "base/text.h"
#include "cli/pod_exec.h"
#include "model/json_text.h"
#include "model/problem.h"
#include "plan/plan_frr.h"

#include <errno.h>
#include <string.h>

/* How long sessions must last. A router may reset a new one when it replaces its BFD session. */
#define STEADY_NS (2500 * NS_PER_MS)
/* The wait with --force for a missing session, and for one whose state cannot be read. */
#define BLIND_NS (30 * NS_PER_SEC)

/* --- the sessions of FRR --- */

/* The key of a session: its neighbor, with any VRF but the default one. */
static const char *session_key(const char *neighbor, const char *vrf, struct arena *a)
{
    return str_empty(vrf) || str_eq(vrf, "default")
               ? neighbor
               : arena_printf(a, "%s in VRF %s", neighbor, vrf);
}

static void add_neighbors(json_t *sessions, json_t *neighbors, const char *vrf, struct arena *a)
{
    const char *name;
    json_t *n;

    json_object_foreach(neighbors, name, n)
    {
        const char *key = session_key(frr_neighbor_name(name, "", a), vrf, a);
        json_int_t sent =
            json_integer_value(json_object_get(sessions, key)) +
            (uint32_t)json_integer_value(json_object_get(n, "pfxSnt")); /* cannot overflow */

        json_object_set_new(sessions, key,
                            str_eq(json_member_text(n, "state"), "Established") ? json_integer(sent)
                                                                                : json_null());
    }
}

json_t *adopt_sessions_of_summary(const char *text)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *begin = strchr(text, '{'), *vrf_name, *family_name; /* warnings may come first */
    json_t *vrfs = begin != NULL ? json_loads(begin, 0, NULL) : NULL, *sessions, *vrf, *family;

    if (vrfs == NULL)
        return NULL;
    sessions = json_object();
    json_object_foreach(vrfs, vrf_name, vrf)
    {
        json_object_foreach(vrf, family_name, family)
        {
            add_neighbors(sessions, json_object_get(family, "peers"), vrf_name, a);
        }
    }
    json_decref(vrfs);
    return sessions;
}

static json_t *ask_vtysh(const struct adopt_change *c, const char *namespace, const char *pod)
{
    static const char *const command[] = {"-c", "show bgp vrf all summary json"};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(object_freep) struct object *o = object_new(OBJ_POD, namespace, pod);
    CLEANUP(err_done) struct err ignored = {0}; /* the caller does without */
    CLEANUP(text_done) struct text out = {0};
    const struct pod_command what = {"frr", "vtysh", command, ARRAY_SIZE(command)};

    if (pod_exec_read(&out, pod_exec_argv_of(o, &c->access, &what, a), &ignored) < 0)
        return NULL;
    return adopt_sessions_of_summary(text_str(&out));
}

/* The number of prefixes is not known, and counts as 1. */
static void take_state(void *by_node, json_t *state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const json_t *status = json_object_get(state, "status");
    const char *node = json_member_text(status, "node"), *peer = json_member_text(status, "peer");
    char *address = arena_strdup(a, peer);
    bool is_up = str_eq(json_member_text(status, "bgpStatus"), "Established");
    struct ip ip;

    for (char *at = strchr(address, '-'); at != NULL; at = strchr(at, '-'))
        *at = ':'; /* an IPv6 address is written as in a label */
    if (json_object_get(by_node, node) == NULL)
        json_object_set_new(by_node, node, json_object());
    json_object_set_new(
        json_object_get(by_node, node),
        session_key(frr_neighbor_name(ip_parse(&ip, address) ? address : peer, "", a),
                    json_member_text(status, "vrf"), a),
        is_up ? json_integer(1) : json_null());
}

/* Where FRR runs. */
struct frr_source {
    const char *namespace;
    struct adopt_pods own;         /* of frr-k8s */
    const struct adopt_pods *pods; /* those, or the speakers */
    json_t *states;                /* {node: sessions} by BGPSessionStates; NULL without the kind */
};

static void frr_source_done(struct frr_source *f)
{
    adopt_pods_done(&f->own);
    json_decref(f->states);
}

NODISCARD static int frr_source_read(struct frr_source *f, const struct adopt_change *c,
                                     const struct adopt_pods *speakers, struct err *err)
{
    CLEANUP(err_done) struct err ignored = {0};
    CLEANUP(xfreep) char *path = NULL;

    *f = (struct frr_source){.namespace = c->namespace, .pods = speakers};
    if (c->frr_k8s == NULL)
        return 0;
    f->namespace = json_member_text(json_object_get(c->frr_k8s, "metadata"), "namespace");
    f->pods = &f->own;
    f->states = json_object();
    path =
        xasprintf("/apis/frrk8s.metallb.io/v1beta1/namespaces/%s/bgpsessionstates", f->namespace);
    if (sync_api_each(c->api, path, take_state, f->states, &ignored) < 0)
        json_decref(TAKE(f->states));
    return adopt_frr_k8s_pods(&f->own, c, err);
}

/* Returns what adopt_sessions_of_summary does; none while FRR is not ready. NULL: not known.
 * `*ret_is_sampled`, unless NULL, is set if they are those of BGPSessionStates. */
static json_t *frr_sessions(const struct adopt_change *c, const struct frr_source *f,
                            const char *node, bool *ret_is_sampled)
{
    const struct adopt_pod *p = adopt_pods_find(f->pods, node);
    json_t *sessions;

    if (p == NULL || p->trouble != NULL)
        return json_object();
    sessions = ask_vtysh(c, f->namespace, p->name);
    if (sessions != NULL || f->states == NULL)
        return sessions;
    if (ret_is_sampled != NULL)
        *ret_is_sampled = true;
    sessions = json_object_get(f->states, node);
    return sessions != NULL ? json_incref(sessions) : json_object();
}

/* --- what a node lacks --- */

/* The sessions that nodes should have. */
struct expected {
    struct input in;
    struct arena *arena;
    json_t *saved; /* of the speakers' DaemonSet */
    bool has_frr_k8s;
};

static void expected_done(struct expected *e)
{
    input_done(&e->in);
    arena_free(e->arena);
    json_decref(e->saved);
}

NODISCARD static int expected_read(struct expected *e, const struct adopt_change *c,
                                   const json_t *daemon_set, struct err *err)
{
    e->arena = arena_new();
    e->saved = workload_saved(daemon_set);
    e->has_frr_k8s = c->frr_k8s != NULL;
    return adopt_input_read(&e->in, c, err);
}

static const char *neighbor_of(const struct peer *peer, struct arena *a)
{
    const char *name = peer->address.family != IP_NONE ? arena_strdup(a, ip_format(peer->address).s)
                                                       : peer->interface;

    return session_key(name, peer->vrf, a);
}

static bool is_peer_of(const struct snapshot *cfg, const struct peer *peer, const char *node)
{
    int index = snapshot_node_index(cfg, node);

    return index >= 0 && bitset_has(&peer->nodes, (size_t)index);
}

/* The next peer from index *at on with which the node should have a session, or NULL. */
static const struct peer *next_peer(const struct expected *e, const char *node, size_t *at)
{
    const struct snapshot *cfg = e->in.plan->cfg;

    if (e->has_frr_k8s && frr_misses_node(store_find(e->in.plan->store, OBJ_NODE, "", node)))
        return NULL;
    while (cfg != NULL && *at < cfg->peer_count) {
        const struct peer *peer = &cfg->peers[(*at)++];

        if (is_peer_of(cfg, peer, node) &&
            json_object_get(json_object_get(json_object_get(e->saved, SAVED_SESSIONS_DOWN), node),
                            neighbor_of(peer, e->arena)) == NULL)
            return peer;
    }
    return NULL;
}

struct lack {
    const char *text; /* NULL: none */
    bool is_unknown;  /* FRR cannot be asked, or the speaker does not list its sessions */
};

/* What a speaker of SteelLB lacks. */
static struct lack speaker_lacks(const struct expected *e, const struct adopt_pod *p)
{
    const char *node = p->node;
    const struct peer *peer;
    struct lack lack = {0};

    for (size_t at = 0; (peer = next_peer(e, node, &at)) != NULL;) {
        const struct reported_session s = node_reports_session(&e->in.plan->reports, node, peer);

        if (!adopt_pod_has_reported(p, e->in.plan))
            return (struct lack){
                .text =
                    arena_printf(e->arena, "Pod %s has not reported its BGP sessions", p->name)};
        if (s.state == SESSION_DOWN)
            return (struct lack){
                .text =
                    session_down_problem(s.down, (struct string_list){&node, 1}, e->arena)->text};
        if (s.state == SESSION_UNKNOWN)
            lack = (struct lack){
                arena_printf(e->arena,
                             "the state of the BGP session with peer %s is unknown on %s: %s",
                             peer->name, node, s.why),
                s.is_untold && !node_reports_is_lost(&e->in.plan->reports, node)};
    }
    return lack;
}

static bool has_route(const struct plan *plan, const char *node, const struct peer *peer)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    for (size_t i = 0; i < plan->count; i++) {
        struct view v = view_of(plan, i, a);

        for (size_t k = 0; v.service->service.ingress_count > 0 && k < v.route_count; k++) {
            if (v.routes[k].peer == peer && str_eq(v.nodes[v.routes[k].node], node))
                return true;
        }
    }
    return false;
}

/* What the FRR of a node lacks, or NULL. */
static const char *frr_lacks(const struct expected *e, const char *node, const json_t *sessions)
{
    const struct peer *peer;

    for (size_t at = 0; (peer = next_peer(e, node, &at)) != NULL;) {
        const json_t *sent = json_object_get(sessions, neighbor_of(peer, e->arena));

        if (sessions == NULL)
            return arena_printf(e->arena, "FRR on %s cannot be asked by `kubectl exec`", node);
        if (!json_is_integer(sent))
            return arena_printf(e->arena, "FRR on %s has no session with peer %s", node,
                                peer->name);
        if (json_integer_value(sent) == 0 && has_route(e->in.plan, node, peer))
            return arena_printf(e->arena, "FRR on %s has sent no route to peer %s", node,
                                peer->name);
    }
    return NULL;
}

/* --- sessions that are not waited for --- */

struct down_search {
    const json_t *daemon_set;
    const struct adopt_pods *speakers;
    json_t *by_node;
};

/* Adds the sessions that a node lacks. One of which nothing is known counts as established. */
NODISCARD static int find_down(const struct down_search *s, const struct adopt_change *c,
                               const struct expected *e, const struct frr_source *f,
                               const struct adopt_pod *p, struct err *err)
{
    const char *node = p->node;
    bool is_ours = !c->has_frr && adopt_pod_has_reported(p, e->in.plan);
    bool is_sampled = false, has_any = false;
    json_t *by_node = s->by_node, *sessions = NULL;
    const struct peer *peer;

    if (c->has_frr) {
        sessions = frr_sessions(c, f, node, &is_sampled);
    } else if (!is_ours) {
        sessions = adopt_native_sessions(c, p);
        is_sampled = adopt_native_is_quiet(s->daemon_set);
    }
    for (size_t at = 0; (peer = next_peer(e, node, &at)) != NULL;) {
        const char *neighbor = neighbor_of(peer, e->arena);

        if (is_ours ? node_reports_session(&e->in.plan->reports, node, peer).state != SESSION_DOWN
                    : !json_is_null(json_object_get(sessions, neighbor))) {
            has_any = true;
            continue;
        }
        json_object_set_new(workload_member(by_node, node, json_object()), neighbor, json_null());
        adopt_say("%s: %s has no session with %s, so none is waited for", node,
                  c->has_frr ? "FRR" : "the speaker", neighbor);
    }
    json_decref(sessions);
    if (has_any || !is_sampled || c->is_forced || json_object_get(by_node, node) == NULL)
        return 0;
    if (!c->has_frr)
        return err_set(
            err, -ECANCELED,
            "no BGP session would be waited for on %s, but the speaker's --log-level hides "
            "whether one has recovered; try again in three minutes, set the level to "
            "info, or use --force",
            node);
    return err_set(err, -ECANCELED,
                   "no BGP session would be waited for on %s, but its BGPSessionStates can be two "
                   "minutes late; try again then, run `steellb adopt --apply` where `kubectl exec` "
                   "reaches FRR, or use --force",
                   node);
}

static int is_down_read(const struct adopt_change *c, void *arg, struct err *err)
{
    const struct down_search *s = arg;
    CLEANUP(expected_done) struct expected e = {0};
    CLEANUP(frr_source_done) struct frr_source f = {0};
    int r = expected_read(&e, c, NULL, err);

    if (r == 0)
        r = frr_source_read(&f, c, s->speakers, err);
    for (size_t i = 0; r == 0 && i < s->speakers->count; i++)
        r = find_down(s, c, &e, &f, &s->speakers->items[i], err);
    return r < 0 ? r : 1;
}

int adopt_sessions_read_down(json_t **ret, const struct adopt_change *c, const json_t *daemon_set,
                             const struct adopt_pods *speakers, struct err *err)
{
    struct down_search s = {
        .daemon_set = daemon_set, .speakers = speakers, .by_node = json_object()};
    int r = adopt_wait_until(c, is_down_read, &s, err);

    if (r < 0)
        json_decref(s.by_node);
    else
        *ret = s.by_node;
    return r;
}

json_t *adopt_sessions_patch_down(const struct adopt_change *c, const json_t *daemon_set,
                                  enum adopt_role, struct err *err)
{
    CLEANUP(expected_done) struct expected e = {0};
    CLEANUP(adopt_pods_done) struct adopt_pods speakers = {0};
    bool is_changed = false;

    if (expected_read(&e, c, daemon_set, err) < 0 ||
        adopt_pods_read(&speakers, c, daemon_set, err) < 0 || e.in.plan->cfg == NULL)
        return NULL;
    for (size_t i = 0; i < speakers.count; i++) {
        const struct adopt_pod *p = &speakers.items[i];
        json_t *down = json_object_get(json_object_get(e.saved, SAVED_SESSIONS_DOWN), p->node);

        if (down == NULL || !adopt_pod_has_reported(p, e.in.plan))
            continue;
        for (size_t k = 0; k < e.in.plan->cfg->peer_count; k++) {
            const struct peer *peer = &e.in.plan->cfg->peers[k];

            if (is_peer_of(e.in.plan->cfg, peer, p->node) &&
                !node_reports_session(&e.in.plan->reports, p->node, peer).is_absent)
                is_changed |= json_object_del(down, neighbor_of(peer, e.arena)) == 0;
        }
    }
    return is_changed ? workload_save_take(daemon_set, TAKE(e.saved)) : NULL;
}

/* --- the check --- */

static struct lack lack_of(const struct adopt_change *c, const struct expected *e,
                           const struct frr_source *f, const struct adopt_pod *p)
{
    json_t *sessions;
    struct lack lack;

    if (e->in.plan->cfg == NULL)
        return (struct lack){.text = "the configuration has faults, which `steellb check` names"};
    if (c->image != NULL)
        return speaker_lacks(e, p);
    sessions = frr_sessions(c, f, p->node, NULL);
    lack = (struct lack){frr_lacks(e, p->node, sessions), sessions == NULL};
    json_decref(sessions);
    return lack;
}

int adopt_sessions_check(const struct adopt_change *c, struct adopt_sessions *s,
                         const json_t *daemon_set, const struct adopt_pods *speakers,
                         struct err *err)
{
    CLEANUP(expected_done) struct expected e = {0};
    CLEANUP(frr_source_done) struct frr_source f = {0};
    struct lack lack = {0};
    int64_t waited;
    int r;

    if (!mono_is_set(s->began))
        s->began = mono_now();
    waited = mono_sub(mono_now(), s->began);
    r = expected_read(&e, c, daemon_set, err);
    if (r == 0 && c->image == NULL)
        r = frr_source_read(&f, c, speakers, err);
    if (r < 0)
        return r;
    for (size_t i = 0; (lack.text == NULL || lack.is_unknown) && i < speakers->count; i++) {
        const struct adopt_pod *p = &speakers->items[i];
        struct lack own = {0};

        if (p->is_current && (s->node == NULL || str_eq(p->node, s->node)))
            own = lack_of(c, &e, &f, p);
        if (own.text != NULL && (lack.text == NULL || !own.is_unknown))
            lack = own;
    }
    if (lack.text != NULL && waited >= BLIND_NS && (c->is_forced || lack.is_unknown)) {
        adopt_say("%s; continuing after %s", lack.text, duration_format(BLIND_NS).s);
        return 1;
    }
    if (lack.text != NULL) {
        s->steady = (struct mono){0};
        return err_set(err, -EAGAIN, "%s", lack.text);
    }
    if (!mono_is_set(s->steady))
        s->steady = mono_now();
    if (s->node != NULL && mono_sub(mono_now(), s->steady) < STEADY_NS)
        return err_set(err, -EAGAIN, "it got its BGP sessions only now");
    return 1;
}

int adopt_sessions_find_lacking(const struct adopt_pod **ret, const struct adopt_change *c,
                                const json_t *daemon_set, const struct adopt_pods *speakers,
                                struct err *err)
{
    CLEANUP(expected_done) struct expected e = {0};
    int r = expected_read(&e, c, daemon_set, err);

    *ret = NULL;
    for (size_t i = 0; r == 0 && *ret == NULL && i < speakers->count; i++) {
        const struct adopt_pod *p = &speakers->items[i];
        const struct lack lack = speaker_lacks(&e, p);

        if (adopt_pod_is_due(p, c) && adopt_pod_has_reported(p, e.in.plan) && lack.text != NULL &&
            !lack.is_unknown)
            *ret = p;
    }
    return r;
}

/* --- Services with one route --- */

struct route_search {
    const struct adopt_change *change;
    const struct adopt_pods *speakers; /* NULL: not known */
    const struct frr_source *frr;
    json_t *asked; /* {node: {sessions, sampled}}, so that each node is asked at most once */
    struct arena *arena;
};

/* A session of which nothing is known counts as established. */
static bool announces(const struct route_search *s, const struct plan *plan, const char *node,
                      const struct peer *peer)
{
    const struct adopt_pod *p;
    const json_t *sessions, *sent;

    if (s->change->frr_k8s != NULL && frr_misses_node(store_find(plan->store, OBJ_NODE, "", node)))
        return false;
    if (s->speakers == NULL)
        return true;
    p = adopt_pods_find(s->speakers, node);
    if (p == NULL || p->trouble != NULL)
        return false;
    if (adopt_pod_has_reported(p, plan))
        return !node_reports_session(&plan->reports, node, peer).is_absent;
    if (json_object_get(s->asked, node) == NULL) {
        bool is_sampled = !s->change->has_frr;
        json_t *found = s->change->has_frr ? frr_sessions(s->change, s->frr, node, &is_sampled)
                                           : adopt_native_sessions(s->change, p);

        json_object_set_new(s->asked, node,
                            json_pack("{s:o*, s:b}", "sessions", found, "sampled", is_sampled));
    }
    sessions = json_at(json_object_get(s->asked, node), "sessions");
    sent = json_object_get(sessions, neighbor_of(peer, s->arena));
    return sent != NULL ? json_is_integer(sent)
                        : sessions == NULL ||
                              json_is_true(json_at(json_object_get(s->asked, node), "sampled"));
}

/* The node during whose change a router would be without a route to the Service, or NULL. With BFD,
 * graceful restart does not help: the router takes the end of FRR for a failure. */
static const char *only_node(const struct route_search *s, const struct view *v)
{
    const char *only = NULL;
    bool is_dropped = false;

    for (size_t i = 0; i < v->route_count; i++) {
        const struct bgp_route *route = &v->routes[i];
        const char *node = v->nodes[route->node];

        if (!announces(s, v->plan, node, route->peer))
            continue;
        if (only != NULL && !str_eq(only, node))
            return NULL;
        only = node;
        is_dropped |= !route->peer->graceful_restart || route->peer->bfd != NULL;
    }
    return is_dropped && v->service->service.ingress_count > 0 ? only : NULL;
}

int adopt_sessions_each_single(const struct adopt_change *c, const struct plan *plan,
                               const json_t *daemon_set, adopt_single_fn fn, void *arg,
                               struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(adopt_pods_done) struct adopt_pods speakers = {0};
    CLEANUP(frr_source_done) struct frr_source f = {0};
    struct route_search s = {.change = c, .frr = &f, .asked = json_object(), .arena = a};
    int r = adopt_pods_read(&speakers, c, daemon_set, err);

    if (r == 0)
        r = frr_source_read(&f, c, &speakers, err);
    s.speakers = r == 0 ? &speakers : NULL;
    for (size_t i = 0; plan->cfg != NULL && i < plan->count; i++) {
        struct view v = view_of(plan, i, a);
        const char *node = only_node(&s, &v);

        if (node != NULL)
            fn(arg, node,
               arena_printf(
                   a,
                   "Service %s/%s: only %s announces it by BGP, so it has no route for some "
                   "seconds while that node changes; let a second node announce it%s",
                   v.service->meta.namespace, v.service->meta.name, node,
                   c->has_frr ? ", or set enableGracefulRestart in BGPPeers without bfdProfile"
                              : ""));
    }
    json_decref(s.asked);
    return r;
}
