/* SPDX-License-Identifier: Apache-2.0 */
/*
 * --forward: checks that this host could serve each address (probe/host_check.h), with each plan
 * and when the host changes.
 *
 * A node that cannot tells the others that its endpoint is not ready. For a Service whose election
 * does not depend on that, it tells them that it does not reach the address.
 */
#include "base/log.h"
#include "base/text.h"
#include "base/timer.h"
#include "model/json_text.h"
#include "probe/host_check.h"
#include "rules/rules_process.h"
#include "run/run_int.h"
#include "tables/ip_forward_check.h"

#include <stdlib.h>

/* For what the kernel does not report. */
static const struct timeval poll_interval = {.tv_sec = 2};
#define START_WAIT_NS (10 * NS_PER_SEC)

struct fault_set {
    struct arena *arena; /* owned */
    struct map texts;    /* each is its own key */
    bool is_new;         /* has a text that the set before did not have */
};

struct run_host {
    struct run *run;
    struct host_kernel kernel;
    struct rules_channel *channel;
    bool reads_again;
    bool has_late_rules;            /* at the last check */
    size_t omitted;                 /* as in struct checking, at the last check */
    struct ip_forward_watch *watch; /* NULL without --forward=all */
    struct event poll;
    struct timer changed;
    struct fault_set faults;
    unsigned *effects; /* owned; for each Service of the plan, a bit for each enum host_effect */
};

static void fault_set_done(struct fault_set *s)
{
    map_done(&s->texts);
    s->arena = arena_free(s->arena);
}

/* --- what a Service needs --- */

static bool is_peer(const struct run *run, struct ip ip)
{
    for (size_t i = 0; i < run->peer_count; i++) {
        if (ip_eq(run->peers[i].ip, ip))
            return true;
    }
    return false;
}

/* An endpoint may be a container behind its node. It is the host itself if one of its addresses is
 * in --peers. */
static void add_endpoints(struct host_needs *n, const struct run *run, struct object_list slices)
{
    bool is_host = false;
    struct ip own = {0};

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++) {
            const struct endpoint *e = &slice->endpoints[k];
            bool is_ours = str_eq(e->node, n->node);
            struct ip ip;

            if (!endpoint_ip(&ip, e))
                continue;
            is_host = is_host || (is_ours && is_peer(run, ip));
            if (ip.family != n->address.family)
                continue;
            if (is_ours && (own.family == IP_NONE || is_peer(run, ip)))
                own = ip;
            n->has_remote = n->has_remote || (!is_ours && run->options->forward == FORWARD_ALL);
        }
    }
    n->has_local = own.family != IP_NONE;
    n->own = is_host ? own : (struct ip){0};
}

static void add_interfaces(struct host_needs *n, const struct l2_verdict *v, size_t node,
                           struct arena *a)
{
    struct string_list all = {0};
    bool takes_any = false;
    size_t room = 0;

    for (size_t i = 0; i < v->adv_count; i++)
        room += v->advs[i]->adv->interfaces.count;
    all.items = arena_calloc(a, room, sizeof(*all.items));
    for (size_t i = 0; i < v->adv_count; i++) {
        const struct l2_adv *adv = v->advs[i]->adv;

        if (!bitset_has(&adv->nodes, node))
            continue;
        n->is_layer2 = true;
        takes_any = takes_any || adv->interfaces.count == 0;
        for (size_t k = 0; k < adv->interfaces.count; k++)
            all.items[all.count++] = adv->interfaces.items[k];
    }
    n->interfaces = takes_any ? (struct string_list){0} : all;
}

/* --- checking the plan --- */

struct checking {
    struct run_host *host;
    struct host_view view;
    struct fault_set found;
    const struct meta *service;
    unsigned *effects; /* of that Service */
    struct ip unserved[MEMBER_CUT_OFF_MAX];
    size_t unserved_count;
    size_t omitted; /* IPs that did not fit into `unserved` */
};

static void note_fault(struct checking *c, enum host_effect effect, const char *text)
{
    CLEANUP(xfreep) char *service = NULL;
    char *copy;

    if (map_find_str(&c->found.texts, text) != NULL)
        return;
    copy = arena_strdup(c->found.arena, text);
    (void)map_put_str(&c->found.texts, copy, copy); /* it is new */
    if (map_find_str(&c->host->faults.texts, text) != NULL)
        return;
    c->found.is_new = true;
    service = xasprintf("%s/%s", c->service->namespace, c->service->name);
    log_warn(effect >= HOST_LAST_RESORT ? "this node is not elected while another one can serve"
                                        : "this host has a fault",
             F_S("event", "hostFault"), F_S("service", service), F_S("reason", text));
}

static void on_fault(void *arg, enum host_effect effect, const char *text)
{
    struct checking *c = arg;

    *c->effects |= 1u << effect;
    note_fault(c, effect, text);
}

/* Late rules set no bit in `effects`, because those bits change the DNAT rules. With a slow kernel,
 * each such change would be late again, and the rules would never settle. */
static bool check_lateness(struct checking *c, struct ip ip)
{
    if (!dnat_rules_are_late(c->host->run->forward, ip))
        return false;
    c->host->has_late_rules = true;
    note_fault(c, HOST_UNFIT,
               "the forwarding rules are not written yet; check whether another program keeps "
               "nftables busy, or the process steellb-rules is stopped");
    return true;
}

static void check_service(struct checking *c, size_t i, size_t node)
{
    const struct run *run = c->host->run;
    const struct plan *p = run->state->plan;
    const struct decide_service *s = &p->services[i];
    enum host_effect worst = HOST_FINE;

    c->service = &s->service->meta;
    c->effects = &c->host->effects[i];
    for (size_t k = 0; k < s->addr_count; k++) {
        struct host_needs needs = {.node = run->options->node_name, .address = s->addrs[k]};
        enum host_effect effect;

        add_endpoints(&needs, run, s->slices);
        add_interfaces(&needs, &p->l2[i], node, c->view.arena);
        effect = host_check(&needs, &c->view, &c->host->kernel, on_fault, c);
        worst = effect > worst ? effect : worst;
        if (check_lateness(c, needs.address))
            worst = HOST_UNFIT;
    }
    if ((decide_is_local(s) && run_endpoints_set_host(run->endpoints, c->service, worst)) ||
        worst < HOST_LAST_RESORT)
        return;
    for (size_t k = 0; k < s->addr_count; k++) {
        if (c->unserved_count < MEMBER_CUT_OFF_MAX)
            c->unserved[c->unserved_count++] = s->addrs[k];
        else
            c->omitted++;
    }
}

bool run_host_check(struct run_host *h)
{
    const struct run *run = h->run;
    const struct plan *p = run->state->plan;
    int node = snapshot_node_index(p->cfg, run->options->node_name);
    struct checking c = {.host = h, .found = {.arena = arena_new()}};
    bool has_changed;

    host_view_init(&c.view, l2_interfaces(announcer_l2(run->announcer)));
    free(h->effects);
    h->effects = xcalloc(p->count + 1, sizeof(*h->effects));
    h->has_late_rules = false;
    for (size_t i = 0; node >= 0 && i < p->count; i++)
        check_service(&c, i, (size_t)node);
    host_view_done(&c.view);
    announcer_set_unserved(run->announcer, c.unserved, c.unserved_count);
    if (c.omitted > h->omitted)
        log_warn("too many IPs that this host cannot serve: it can still be elected for some",
                 F_U("count", c.unserved_count + c.omitted), F_U("limit", MEMBER_CUT_OFF_MAX),
                 F_S("remedy", "fix the faults of this host, or stop SteelLB on it"));
    h->omitted = c.omitted;

    MAP_EACH (&h->faults.texts, e) {
        if (map_find_str(&c.found.texts, e->value) == NULL)
            log_info("a fault of this host is gone", F_S("event", "hostFaultGone"),
                     F_S("fault", e->value));
    }
    has_changed = c.found.is_new || c.found.texts.count != h->faults.texts.count;
    fault_set_done(&h->faults);
    h->faults = c.found;
    return has_changed;
}

/* --- what the nodes report --- */

static bool is_unserved_on(const struct decide_node *n, struct prefix address)
{
    for (size_t i = 0; i < n->cut_off_count; i++) {
        if (prefix_eq(n->cut_off[i], address))
            return true;
    }
    return false;
}

static bool is_unserved_everywhere(const struct map *nodes, struct prefix address)
{
    MAP_EACH (nodes, e) {
        const struct decide_node *n = e->value;

        if (n->liveness == NODE_ALIVE && !is_unserved_on(n, address))
            return false;
    }
    return true;
}

static void forget_everywhere(const struct map *nodes, struct prefix address, struct arena *a)
{
    MAP_EACH (nodes, e) {
        struct decide_node *n = e->value;
        struct prefix *kept = arena_calloc(a, n->cut_off_count, sizeof(*kept));
        size_t count = 0;

        for (size_t i = 0; i < n->cut_off_count; i++) {
            if (!prefix_eq(n->cut_off[i], address))
                kept[count++] = n->cut_off[i];
        }
        n->cut_off = kept;
        n->cut_off_count = count;
    }
}

/* A lost carrier is never reported for a single address. */
void run_host_keep_owners(const struct map *nodes, struct arena *a)
{
    struct decide_node first = {0};

    MAP_EACH (nodes, e) {
        const struct decide_node *n = e->value;

        if (n->liveness != NODE_ALIVE)
            continue;
        first = *n;
        break;
    }
    for (size_t i = 0; i < first.cut_off_count; i++) {
        struct prefix p = first.cut_off[i];

        if (p.len == ip_bits(p.addr.family) && is_unserved_everywhere(nodes, p))
            forget_everywhere(nodes, p, a);
    }
}

/* --- changes of the host --- */

static void on_changed(void *arg)
{
    struct run_host *h = arg;

    if (h->run->state != NULL && !run_is_ending(h->run) && run_host_check(h))
        run_decide_again(h->run); /* the rules follow the plan */
}

void run_host_on_interfaces(struct run_host *h)
{
    if (h != NULL)
        timer_soon(&h->changed);
}

void run_host_on_rules(struct run_host *h)
{
    if (h->has_late_rules || mono_is_set(dnat_rules_awaited_until(h->run->forward)))
        timer_soon(&h->changed);
}

static bool spreads(const struct run_host *h)
{
    return h->run->options->forward == FORWARD_ALL;
}

static bool lacks_rules(const struct host_kernel *k)
{
    return k->v4.rules != NULL || k->v6.rules != NULL;
}

static bool is_same(const struct host_limits *a, const struct host_limits *b)
{
    return str_eq(a->rules, b->rules) && str_eq(a->forwarding, b->forwarding);
}

static void on_kernel_read(void *arg, int result, struct rd rest)
{
    const struct host_kernel next = host_reply_read(rest);
    struct run_host *h = arg;

    (void)result; /* the faults are in the reply */
    if (!is_same(&h->kernel.v4, &next.v4) || !is_same(&h->kernel.v6, &next.v6))
        run_host_on_interfaces(h);
    host_kernel_done(&h->kernel);
    h->kernel = next;
    if (h->reads_again)
        event_active(&h->poll, EV_TIMEOUT, 0);
}

static void read_kernel(struct run_host *h, bool tries_rules)
{
    CLEANUP(wr_done) struct wr w = wr_growing();

    host_request_write(&w, tries_rules);
    rules_channel_ask(h->channel, &w, on_kernel_read, h);
}

/* Rules that the kernel has accepted once are not tried again. */
static void on_poll(evutil_socket_t, short, void *arg)
{
    struct run_host *h = arg;

    h->reads_again = rules_channel_is_busy(h->channel);
    if (h->reads_again || run_is_ending(h->run))
        return;
    if (lacks_rules(&h->kernel) || spreads(h))
        read_kernel(h, lacks_rules(&h->kernel));
    else
        event_del(&h->poll);
}

static void on_forwarding(void *arg)
{
    on_poll(-1, 0, arg);
}

/* --- queries --- */

bool run_host_has(const struct run_host *h, size_t service, enum host_effect effect)
{
    return (h->effects[service] & 1u << effect) != 0;
}

json_t *run_host_faults(const struct run_host *h)
{
    json_t *all = json_array();

    MAP_EACH (&h->faults.texts, e)
        json_array_append_new(all, json_text(e->value));
    return all;
}

/* --- start and end --- */

struct run_host *run_host_new(struct run *run)
{
    struct run_host *h = xcalloc(1, sizeof(*h));

    h->run = run;
    timer_init(&h->changed, run->base, LOOP_PRIORITY_USUAL, on_changed, h);
    event_assign(&h->poll, run->base, -1, EV_PERSIST, on_poll, h);
    (void)event_add(&h->poll, &poll_interval); /* fails only without memory */
    if (spreads(h))
        h->watch = ip_forward_watch_new(run->base, on_forwarding, h);
    h->channel = rules_process_channel(RULES_HOST);
    read_kernel(h, true);
    (void)rules_channel_wait(h->channel, mono_add(mono_now(), START_WAIT_NS));
    return h;
}

struct run_host *run_host_free(struct run_host *h)
{
    if (h == NULL)
        return NULL;
    rules_channel_end(h->channel);
    event_del(&h->poll);
    timer_stop(&h->changed);
    ip_forward_watch_free(h->watch);
    host_kernel_done(&h->kernel);
    fault_set_done(&h->faults);
    free(h->effects);
    free(h);
    return NULL;
}
