/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/proxy_startup.h"

#include "announce/proxy_health.h"
#include "announce/proxy_startup_fsm.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer.h"
#include "relay/relay.h"

#include <netinet/in.h>
#include <stdlib.h>

enum { HEALTHZ_PORT = 10256, ADDRESSES = 3 };

struct proxy_startup {
    struct proxy_startup_options options;
    struct proxy_startup_fsm fsm;
    struct proxy_health *health;
    struct timer next_check; /* not pending while a check runs */
    size_t address;          /* the one that the running check has reached */
    bool peer_has_port;

    const struct relay *relay; /* NULL: the rules are not watched */
    struct proxy_rules_fsm rules;
    struct timer next_look;
};

/* kube-proxy listens on all addresses by default, and some distributions bind it to one. */
static struct ip address_of(const struct proxy_startup *p)
{
    const struct ip addresses[ADDRESSES] = {ip_v4(INADDR_LOOPBACK),
                                            {.family = IP_V6, .lo = 1},
                                            proxy_health_address(p->options.node, NULL, 0)};

    return addresses[p->address];
}

static void log_if_started(const struct proxy_startup *p)
{
    if (!proxy_startup_is_late(p))
        log_info("kube-proxy has started; this node takes traffic", F_S("event", "proxyStarted"));
}

static void log_change(const struct proxy_startup *p, enum proxy_startup_state before)
{
    const enum proxy_startup_state now = p->fsm.state;

    if (now == PROXY_STARTUP_MISSING)
        log_info(
            "kube-proxy's health check fails here and passes on other nodes; leaving traffic to them",
            F_S("event", "proxyStarting"), F_I("port", HEALTHZ_PORT));
    else if (before == PROXY_STARTUP_MISSING && now == PROXY_STARTUP_OVERDUE)
        log_warn(
            "kube-proxy's health check still fails, announcing anyway; check kube-proxy on this node",
            F_S("event", "proxyOverdue"), F_I("port", HEALTHZ_PORT));
    else if (before == PROXY_STARTUP_SYNCING)
        log_if_started(p);
}

static void finish_check(struct proxy_startup *p, bool is_open)
{
    enum proxy_startup_state before = p->fsm.state;

    p->address = 0;
    timer_at(&p->next_check,
             proxy_startup_fsm_on_check(&p->fsm, mono_now(), is_open, p->peer_has_port));
    if (p->fsm.state == before)
        return;
    log_change(p, before);
    p->options.changed(p->options.arg);
}

/* A port that reports an error counts as closed: Cilium answers 503 until its agent is ready. */
static void check(void *arg)
{
    struct proxy_startup *p = arg;
    enum proxy_state state;

    do {
        state = proxy_health_look(p->health, p, address_of(p), (struct ip){0}, HEALTHZ_PORT);
        if (state == PROXY_ASKED)
            return;
        proxy_health_forget(p->health, p);
    } while (state == PROXY_SILENT && ++p->address < ADDRESSES);
    finish_check(p, state == PROXY_SERVES);
}

static void on_answer(void *arg, const void *)
{
    check(arg);
}

static void find_port(const struct membership_peer *peer, void *arg)
{
    struct proxy_startup *p = arg;
    const struct member_interfaces *told = membership_interfaces(p->options.membership, peer->node);

    if (peer->alive && told != NULL && told->report.has_proxy_port)
        p->peer_has_port = true;
}

void proxy_startup_on_members(struct proxy_startup *p)
{
    if (p == NULL || p->fsm.state != PROXY_STARTUP_UNKNOWN)
        return;
    membership_each(p->options.membership, find_port, p);
    if (p->peer_has_port && timer_is_pending(&p->next_check))
        timer_in(&p->next_check, 0);
}

static void look_at_rules(void *arg)
{
    struct proxy_startup *p = arg;
    const enum proxy_rules_state before = p->rules.state;

    timer_at(&p->next_look,
             proxy_rules_fsm_on_check(&p->rules, mono_now(), relay_readiness(p->relay),
                                      membership_is_unsure(p->options.membership)));
    if (p->rules.state == before)
        return;
    if (p->rules.state == PROXY_RULES_MISSING)
        log_info("kube-proxy has no rules here yet; leaving traffic to the other nodes",
                 F_S("event", "proxyStarting"));
    else if (p->rules.state == PROXY_RULES_OVERDUE)
        log_warn("kube-proxy still has no rules, announcing anyway; check kube-proxy on this node",
                 F_S("event", "proxyOverdue"));
    else if (before == PROXY_RULES_MISSING)
        log_if_started(p);
    p->options.changed(p->options.arg);
}

void proxy_startup_watch_rules(struct proxy_startup *p, const struct relay *relay)
{
    if (p == NULL || relay == NULL || p->relay != NULL)
        return;
    p->relay = relay;
    if (relay_readiness(relay) == RELAY_READY) /* a plain restart */
        return;
    p->rules = (struct proxy_rules_fsm){.deadline = mono_add(mono_now(), PROXY_STARTUP_MAX_NS),
                                        .since = mono_now()};
    timer_in(&p->next_look, 0);
}

bool proxy_startup_is_late(const struct proxy_startup *p)
{
    return p != NULL &&
           (p->fsm.state == PROXY_STARTUP_MISSING || p->fsm.state == PROXY_STARTUP_SYNCING ||
            p->rules.state == PROXY_RULES_MISSING);
}

bool proxy_startup_may_be_late(const struct proxy_startup *p)
{
    return proxy_startup_is_late(p) || (p != NULL && p->rules.state == PROXY_RULES_UNDECIDED) ||
           (p != NULL && p->fsm.state == PROXY_STARTUP_UNKNOWN && p->peer_has_port);
}

bool proxy_startup_has_port(const struct proxy_startup *p)
{
    return p != NULL && p->fsm.state == PROXY_STARTUP_RUNNING;
}

struct proxy_startup *proxy_startup_new(const struct proxy_startup_options *options)
{
    struct proxy_startup *p = xcalloc(1, sizeof(*p));

    p->options = *options;
    p->fsm.since = mono_now();
    p->health = proxy_health_new(
        &(struct proxy_health_options){.base = options->base, .changed = on_answer, .arg = p});
    timer_init(&p->next_check, options->base, LOOP_PRIORITY_USUAL, check, p);
    p->rules.state = PROXY_RULES_DONE;
    timer_init(&p->next_look, options->base, LOOP_PRIORITY_USUAL, look_at_rules, p);
    check(p);
    return p;
}

struct proxy_startup *proxy_startup_free(struct proxy_startup *p)
{
    if (p == NULL)
        return NULL;
    timer_stop(&p->next_check);
    timer_stop(&p->next_look);
    proxy_health_free(p->health);
    free(p);
    return NULL;
}
