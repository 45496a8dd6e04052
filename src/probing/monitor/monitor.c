/* SPDX-License-Identifier: Apache-2.0 */
/* Schedules the probes of monitor.h, and runs them. There may be thousands of addresses, so struct
 * watched is kept small, and the state of a running probe is in struct asking. */
#include "monitor/monitor.h"

#include "base/hash.h"
#include "model/problem.h"
#include "monitor/monitor_int.h"
#include "probe/own_station.h"

#include <stdlib.h>
#include <string.h>

/* The most rounds at a time. With many dead addresses, the others have to wait. */
enum { ASKING_MAX = 32 };

static const int64_t bounds_ns[TIME_BOUNDS] = {
    200 * NS_PER_US, 500 * NS_PER_US, 1 * NS_PER_MS,   2 * NS_PER_MS,  5 * NS_PER_MS,
    10 * NS_PER_MS,  50 * NS_PER_MS,  250 * NS_PER_MS, 1 * NS_PER_SEC,
};

static void arm(struct monitor *m)
{
    if (m->asking_count < ASKING_MAX)
        timer_at(&m->timer,
                 membership_wakeup_for(m->options.membership, schedule_due(&m->schedule)));
    else
        timer_stop(&m->timer);
}

/* --- probing --- */

static void count_time(struct monitor *m, int64_t took_ns)
{
    size_t i = 0;

    while (i < ARRAY_SIZE(bounds_ns) && took_ns > bounds_ns[i])
        i++;
    m->counts[i]++;
    m->sum_ns += took_ns;
}

/* Cancels the running probe of the address, if any. */
static void stop_asking(struct monitor *m, const struct watched *w)
{
    struct asking **at = &m->asking;
    struct asking *found;

    while (*at != NULL && (*at)->watched != w)
        at = &(*at)->next;
    found = *at;
    if (found == NULL)
        return;
    *at = found->next;
    m->asking_count--;
    prober_cancel(m->tools.prober, found);
    text_done(&found->worst.text);
    json_decref(found->worst.problem);
    free(found);
}

static void complain(const struct monitor *m, const struct watched *w, uint16_t port)
{
    if (w->complaints >= (port == 0 ? COMPLAIN_OF_LINK : COMPLAIN_OF_PORTS))
        m->options.complain(m->options.arg, w->is_steady ? 0 : w->announcer, w->ip, port,
                            w->is_awaited && w->scheduled.failures < SCHEDULE_FAILURES - 1);
}

/* Records the result of a round, reports any change, and frees `asking`. */
static void end_round(struct monitor *m, struct asking *asking)
{
    CLEANUP(xfreep) char *text = text_take(&asking->worst.text);
    struct watched *w = asking->watched;
    enum cause before = w->scheduled.cause, cause = asking->worst.cause;
    struct mono now = mono_now();
    bool counts = schedule_end(&m->schedule, &w->scheduled, cause, now);
    bool has_switched =
        w->answered == 0 && !asking->is_recalled &&
        (cause == CAUSE_NEVER_ANSWERED || cause == CAUSE_REJECTED || cause == CAUSE_ONLY_ROUTER) &&
        w->port_count > 0 && monitor_choose_router(m, w, true);
    bool differs = counts && (cause != before || w->port != asking->worst.port ||
                              (cause == CAUSE_REJECTED && !has_switched && !str_eq(text, w->text)));
    bool may_complain = !asking->is_recalled; /* only our own evidence can move an IP */
    bool had_hops = *traced_finding(w->traced).text != '\0';

    if (traced_finding(w->traced).cause == CAUSE_STARTING && !grace_is_running(w->grace, now))
        monitor_hint(m, w, HINT_MOVED, 0);
    if (asking->lossy_port != 0)
        monitor_hint(m, w, w->scheduled.failures == 2 ? HINT_FAILED : HINT_DOUBT,
                     asking->lossy_port);
    else if (cause == CAUSE_ACCEPTED)
        monitor_hint(m, w, HINT_PASSED, 0);
    if (counts) {
        w->result = (uint8_t)asking->worst.result;
        w->port = (uint8_t)asking->worst.port;
        w->owners = (uint8_t)asking->owners;
        w->took_us = (uint32_t)(asking->worst.took_ns / NS_PER_US);
    }
    if (differs) {
        json_decref(w->problem);
        w->problem = TAKE(asking->worst.problem);
    }
    stop_asking(m, w);
    arm(m);
    if (counts && may_complain &&
        (cause == CAUSE_SILENT || cause == CAUSE_REFUSED || cause == CAUSE_REJECTED))
        complain(m, w, w->ports[w->port]);
    if (differs) {
        free(w->text);
        w->text = cause_outcome(cause) != OUTCOME_ANSWERS ? xstrdup(text) : NULL;
    }
    if (differs || (had_hops && *traced_finding(w->traced).text == '\0'))
        monitor_report(m, w, text);
}

/* Stores the problem and the text of the round's worst result. If `o` is NULL, they say that this
 * node reaches only the gateway. */
static void describe(struct asking *asking, const struct observation *o)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct problem *p = o != NULL
                                  ? diagnosis_problem(o, a)
                                  : diagnosis_isolation(asking->watched->ip, asking->gateway, a);

    json_decref(asking->worst.problem);
    asking->worst.problem = finding_problem_json(p);
    text_done(&asking->worst.text);
    if (o != NULL)
        diagnosis_add_text(&asking->worst.text, o);
    else
        text_add(&asking->worst.text, p->text);
}

static bool has_lost_syn(const struct probe_fsm *f)
{
    return f->result == PROBE_SILENT || f->result == PROBE_RESET || f->result == PROBE_REJECTED ||
           (f->result == PROBE_ANSWERS && f->tries > 1);
}

static void on_next_hop(void *arg, const struct probe_fsm *f);

/* Probes the current port at the next hop that `q` names. */
static bool ask_port_of_hop(struct asking *asking, struct probe_question q)
{
    q.port = asking->watched->ports[asking->port];
    return prober_ask(asking->monitor->tools.prober, &asking->path, &q, on_next_hop, asking) >= 0;
}

/* Goes on to the next port after a failure, as long as no port is known to be in use. A router may
 * return all probes to this node, so this can be the only way to find one. */
static bool ask_further_port_of_hop(struct asking *asking, const struct probe_fsm *f)
{
    return used_ports_are_unknown(asking->watched) && has_lost_syn(f) &&
           ++asking->port < asking->watched->port_count &&
           ask_port_of_hop(asking, probe_fsm_next_question(f));
}

/* Ends a probe that went straight to one next hop. Its failure does not count against the address,
 * and can only start a hop test. */
static void on_next_hop(void *arg, const struct probe_fsm *f)
{
    struct asking *asking = arg;
    struct monitor *m = asking->monitor;
    struct watched *w = asking->watched;

    if (f->result == PROBE_ANSWERS)
        used_ports_add(m, w, asking->port);
    if (ask_further_port_of_hop(asking, f))
        return;
    if (has_lost_syn(f))
        monitor_hint(m, w, HINT_DOUBT, f->question.port);
    schedule_skip(&m->schedule, &w->scheduled, mono_now());
    stop_asking(m, w);
    arm(m);
}

static bool ask_next_hop(struct asking *asking)
{
    struct monitor *m = asking->monitor;
    struct watched *w = asking->watched;
    struct ip via = monitor_next_hop(m, w, &asking->path);

    if (via.family == IP_NONE)
        return false;
    while (used_ports_excludes(w, asking->port))
        asking->port++;
    if (ask_port_of_hop(asking, (struct probe_question){.ip = w->ip, .via = via}))
        return true;
    asking->port = 0;
    return false;
}

static struct monitor_target target_of(const struct asking *asking, const struct observation *o)
{
    const struct probe_question *q = &o->probe->question;

    return (struct monitor_target){asking->watched->holder, q->ip, q->via, q->port,
                                   o->keeps_source,         0};
}

/* Marks the port as used if it has accepted a probe of another node, or of an earlier process. */
static void recall_use(struct asking *asking, const struct observation *o)
{
    const struct monitor_memory *memory = &asking->monitor->options.memory;
    const struct monitor_target target = target_of(asking, o);
    struct watched *w = asking->watched;

    if (w->port_count > 1 && !used_ports_has(w, asking->port) && memory->has != NULL &&
        memory->has(memory->arg, &target))
        used_ports_add(asking->monitor, w, asking->port);
}

static void note_accepted(struct asking *asking, const struct probe_fsm *f)
{
    struct watched *w = asking->watched;

    used_ports_add(asking->monitor, w, asking->port);
    w->ports[w->port_count + asking->port] = f->from_port;
    count_time(asking->monitor, f->took_ns);
}

/* The failures of ports that may be unused count only if every port fails in that way. So they are
 * taken back when another port accepts, or when its probe returns, because it might have. */
static void take_back_unused_ports(struct asking *asking)
{
    if (!asking->worst.may_be_unused)
        return;
    asking->worst.cause = CAUSE_NOT_PROBED;
    asking->worst.may_be_unused = false;
    asking->lossy_port = 0;
}

/* Like diagnose, but also counts the responses that other nodes and earlier processes have seen. */
static enum cause diagnose_with_memory(struct asking *asking, struct observation *o)
{
    const struct monitor_memory *memory = &asking->monitor->options.memory;
    const struct monitor_target target = target_of(asking, o);
    enum cause cause = diagnose(o);

    if (memory->add == NULL || o->has_answered)
        return cause;
    if (cause == CAUSE_ACCEPTED || (cause == CAUSE_REFUSED && asking->watched->port_count == 1))
        memory->add(memory->arg, &target);
    /* Assume an earlier response, and ask the memory only if that changes the diagnosis. */
    o->has_answered = true;
    o->has_answered = diagnose(o) != cause && memory->has(memory->arg, &target);
    asking->is_recalled |= o->has_answered;
    return diagnose(o);
}

/* Asks for a hop test after a Pod has failed, because single probes may miss one Pod of many for
 * minutes. With HINT_DOUBT, the tests become less frequent if the readiness of a working Pod keeps
 * changing. */
static void test_failed_pods(struct monitor *m, struct watched *w)
{
    const bool is_excused = traced_finding(w->traced).cause == CAUSE_STARTING;

    for (size_t i = 0; i < w->port_count; i++) {
        if (w->port_count == 1 || used_ports_has(w, i)) {
            monitor_hint(m, w, is_excused ? HINT_FAILED : HINT_DOUBT, w->ports[i]);
            return;
        }
    }
}

/* Adds the result of one probe to the round, and returns its cause. For a port that may be unused
 * it returns CAUSE_NOT_PROBED, so that the round goes on. */
static enum cause note_result(struct asking *asking, struct observation *o)
{
    struct watched *w = asking->watched;
    const struct probe_fsm *f = o->probe;
    const bool has_returned = diagnose(o) == CAUSE_RETURNED;
    const bool has_failed = diagnosis_may_be_unused(o);
    bool may_be_unused;
    enum cause cause;

    o->is_routed = w->is_routed;
    o->has_answered = (w->answered >> asking->port & 1) != 0;
    o->keeps_source = w->keeps_source;
    if (has_failed || has_returned)
        recall_use(asking, o);
    if ((has_failed || has_returned) && used_ports_excludes(w, asking->port))
        return CAUSE_NOT_PROBED;
    may_be_unused = has_failed && used_ports_are_unknown(w);
    if (may_be_unused && asking->worst.cause == CAUSE_RETURNED)
        return CAUSE_NOT_PROBED;
    if (!may_be_unused)
        take_back_unused_ports(asking);
    cause = diagnose_with_memory(asking, o);
    if (failed_pods_recall(asking->monitor, w))
        test_failed_pods(asking->monitor, w);
    if (cause == CAUSE_REFUSED && grace_is_running(w->grace, mono_now()))
        cause = CAUSE_STARTING; /* a hop test finds out who has refused */
    if (has_lost_syn(f) && cause != CAUSE_NOT_PROBED && !cause_is_conflict(cause))
        asking->lossy_port = f->question.port;
    if (o->announcer_hash != 0)
        w->last_hop = o->announcer_hash;
    w->was_resolved = w->was_resolved || f->station_count > 0;
    w->is_awaited = w->is_awaited && f->station_count == 0;
    if (f->result == PROBE_ANSWERS || f->result == PROBE_RESET)
        w->answered |= UINT64_C(1) << asking->port;
    if (f->result == PROBE_ANSWERS)
        note_accepted(asking, f);
    if (cause_severity(cause) <= cause_severity(asking->worst.cause))
        return may_be_unused ? CAUSE_NOT_PROBED : cause;
    describe(asking, o);
    asking->worst.cause = cause;
    asking->worst.result = f->result;
    asking->worst.port = asking->port;
    asking->worst.took_ns = f->took_ns;
    asking->worst.may_be_unused = may_be_unused;
    return may_be_unused ? CAUSE_NOT_PROBED : cause;
}

static void on_control(void *arg, const struct probe_fsm *f)
{
    struct asking *asking = arg;
    bool fits_isolation = (f->station_count > 0) == ip_eq(f->question.via, asking->gateway);

    if (fits_isolation && --asking->controls > 0)
        return;
    if (fits_isolation) {
        asking->worst.cause = CAUSE_ONLY_ROUTER;
        describe(asking, NULL);
    }
    end_round(asking->monitor, asking);
}

static bool ask_control(struct asking *asking, struct ip ip)
{
    const struct probe_question q = {.ip = ip, .via = ip};

    asking->controls++;
    return prober_ask(asking->monitor->tools.prober, &asking->path, &q, on_control, asking) >= 0;
}

/*
 * Probes the gateway and other nodes before a failure counts. Returns true if it has started these
 * probes, and on_control will end the round.
 *
 * If the gateway answers and the nodes do not, the switch isolates its ports, and silence says
 * nothing about clients. An address that has answered before needs two other nodes for this test,
 * because the silence of a single one more likely shows a fault of that node.
 */
static bool check_isolation(struct asking *asking, const char *owner)
{
    const struct monitor_options *o = &asking->monitor->options;
    const struct watched *w = asking->watched;
    struct link_hosts hosts;

    if ((w->scheduled.failures < SCHEDULE_FAILURES - 1 &&
         w->scheduled.cause != CAUSE_ONLY_ROUTER) ||
        !o->link_hosts(o->arg, w->ip, owner, &hosts) || hosts.clients[0].family == IP_NONE ||
        hosts.count < (w->was_resolved ? 2u : 1u))
        return false;
    asking->gateway = hosts.clients[0];
    return ask_control(asking, asking->gateway) && ask_control(asking, hosts.witness_ips[0]) &&
           (hosts.count == 1 || ask_control(asking, hosts.witness_ips[1]));
}

static void on_end(void *arg, const struct probe_fsm *f);

/*
 * Probes the current port of the round. After one failure, it uses the source port of the last
 * accepted SYN, which is known to lead to another node. A router or proxy that spreads connections
 * may send other source ports back to this node. There an eBPF proxy takes the probe unseen, or
 * answers it with direct server return.
 */
static bool ask_port(struct asking *asking, struct probe_question q)
{
    const struct watched *w = asking->watched;

    q.port = w->port_count > 0 ? w->ports[asking->port] : 0;
    q.from_port = w->port_count > 0 && w->scheduled.failures == 1
                      ? w->ports[w->port_count + asking->port]
                      : 0;
    return prober_ask(asking->monitor->tools.prober, &asking->path, &q, on_end, asking) >= 0;
}

/* Reports an IP that answers again after two silent probes in a row. One is not enough, because it
 * can come before the owner of a new IP has started to answer. */
static void note_repair(const struct monitor *m, struct watched *w, const struct probe_fsm *f)
{
    if (w->was_silent && f->station_count > 0 && m->options.repaired != NULL)
        m->options.repaired(m->options.arg, w->ip, f->stations[0]);
    w->was_silent = f->station_count == 0 && (w->was_silent || w->scheduled.failures > 0);
}

static void on_end(void *arg, const struct probe_fsm *heard)
{
    struct asking *asking = arg;
    struct monitor *m = asking->monitor;
    const struct watched *w = asking->watched;
    struct probe_fsm result = *heard;
    const struct probe_fsm *f = &result;
    struct observation o = {.probe = f};
    enum cause cause;

    if (asking->port == 0)
        own_station_add(&result, &asking->path, m->tools.interfaces);
    if (ip_eq(f->question.via, w->ip))
        m->options.identify(m->options.arg, w->announcer, &o);
    if (asking->port == 0 && ip_eq(f->question.via, w->ip))
        note_repair(m, asking->watched, heard);
    if (asking->port == 0)
        asking->owners = diagnosis_owners(&o);
    cause = note_result(asking, &o);
    if (cause == CAUSE_UNRESOLVED) {
        complain(m, w, 0);
        if (check_isolation(asking, o.announcer))
            return;
    }
    if (cause_outcome(cause) == OUTCOME_FAILS || f->station_count == 0 ||
        ++asking->port >= w->port_count || !ask_port(asking, probe_fsm_next_question(f)))
        end_round(m, asking);
}

/* Asks for a probe of this node's share, once the IP has answered ARP or NDP. The IP is resolved
 * first, as in any other turn, so that a broken link is noticed just as soon. */
static void on_resolved(void *arg, const struct probe_fsm *f)
{
    struct asking *asking = arg;
    struct monitor *m = asking->monitor;
    struct watched *w = asking->watched;
    const struct probe_path path = asking->path;

    if (f->station_count == 0) {
        on_end(asking, f);
        return;
    }
    schedule_skip(&m->schedule, &w->scheduled, mono_now());
    stop_asking(m, w);
    arm(m);
    own_share_ask(m, w, &path);
}

static bool ask_own_share(struct asking *asking)
{
    struct monitor *m = asking->monitor;
    struct watched *w = asking->watched;
    const struct probe_question q = {.ip = w->ip, .via = w->ip};

    return ip_eq(asking->path.via, w->ip) && own_share_takes_turn(m, w) &&
           prober_ask(m->tools.prober, &asking->path, &q, on_resolved, asking) >= 0;
}

static void ask(struct monitor *m, struct watched *w)
{
    struct asking *asking = xcalloc(1, sizeof(*asking));
    const struct probe_fsm none = {.question = {.ip = w->ip}};

    *asking = (struct asking){.next = m->asking, .monitor = m, .watched = w};
    m->asking = asking;
    m->asking_count++;
    (void)monitor_choose_router(m, w, false); /* a change needs no report */
    if (monitor_path(m, w, &asking->path) &&
        (ask_next_hop(asking) || ask_own_share(asking) ||
         ask_port(asking, (struct probe_question){.ip = w->ip, .via = asking->path.via})))
        return;
    (void)note_result(asking, &(struct observation){.probe = &none});
    end_round(m, asking);
}

/* Starts the next round that is due. A slightly early one counts as punctual, so that the rate of
 * probes stays the same. */
static void on_timer(void *arg)
{
    struct monitor *m = arg;
    const struct mono now = mono_now(), due = schedule_due(&m->schedule);
    const bool is_early = mono_before(now, due) && mono_sub(due, now) <= MEMBERSHIP_EARLY_NS;
    const struct mono busy_until = prober_busy_until(m->tools.prober);
    struct scheduled *next;

    /* Wait while the prober is busy. Queued probes would leave back to back, regardless of the
     * turns of their nodes. */
    if (mono_is_set(busy_until) && mono_before(now, busy_until)) {
        timer_at(&m->timer, busy_until);
        return;
    }
    next = schedule_next(&m->schedule, is_early ? due : now);
    if (next != NULL)
        ask(m, (struct watched *)next);
    arm(m);
}

/* --- watched addresses --- */

static void forget(struct monitor *m, struct watched *w)
{
    const struct monitor_change change = {.ip = w->ip, .kind = MONITOR_DIFFERS, .text = ""};

    schedule_remove(&m->schedule, &w->scheduled);
    stop_asking(m, w);
    traced_free(w->traced);
    if (w->reported != CAUSE_NOT_PROBED)
        m->options.changed(m->options.arg, w->holder, &change);
    free(w->text);
    json_decref(w->problem);
    free(w);
}

static bool has_ports(const struct watched *w, const struct monitor_wish *wish)
{
    return w->port_count == wish->port_count &&
           (w->port_count == 0 ||
            memcmp(w->ports, wish->ports, w->port_count * sizeof(*w->ports)) == 0);
}

/* Returns the entry for the IP with exactly the wish's ports, or NULL. Results for other ports do
 * not carry over. */
static struct watched *find(struct watched *first, struct ip ip, const struct monitor_wish *wish)
{
    while (first != NULL && !(ip_eq(first->ip, ip) && has_ports(first, wish)))
        first = first->next;
    return first;
}

/* Updates the finding after the unready endpoints have changed. Returns true if the last probe may
 * be out of date. */
static bool follow_grace(struct monitor *m, struct watched *w, struct mono now)
{
    const bool is_running = grace_is_running(w->grace, now);

    if (traced_finding(w->traced).cause == CAUSE_STARTING && !is_running) {
        traced_hint(w->traced, HINT_STARTED, 0);
        monitor_report(m, w, NULL);
    }
    if ((w->reported == CAUSE_REFUSED || w->reported == CAUSE_DEGRADED) &&
        !grace_has_expired(w->grace, NULL, now))
        return true; /* the last failed Pod may have recovered */
    return w->scheduled.cause == (is_running ? CAUSE_REFUSED : CAUSE_STARTING);
}

/* Hashes the ports of each slice, and combines the lowest and the highest hash. The result thus
 * stays the same when slices with the same ports are added, removed or reordered. In a rollout to
 * another port, it changes when the new slice appears, and again when the old one goes. */
static uint32_t targets_of(struct object_list slices)
{
    uint64_t least = UINT64_MAX, greatest = 0;

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *s = &slices.items[i]->slice;
        uint64_t hash = HASH_START;

        if (s->port_count == 0)
            continue;
        for (size_t k = 0; k < s->port_count; k++)
            hash = hash_u64(hash, s->ports[k].port);
        least = hash < least ? hash : least;
        greatest = hash > greatest ? hash : greatest;
    }
    return (uint32_t)hash_u64(hash_u64(HASH_START, least), greatest);
}

static void update(struct monitor *m, struct watched *w, const struct monitor_wish *wish,
                   bool is_outdated, struct mono now)
{
    const struct schedule_place at = {wish->announcer, monitor_subnet_of(m, w->ip)};
    const uint32_t targets = targets_of(wish->slices);

    w->is_seen = true;
    w->answered = w->keeps_source == wish->keeps_source ? w->answered : 0;
    w->keeps_source = wish->keeps_source;
    w->is_steady = wish->is_steady;
    w->complaints = (uint8_t)wish->complaints;
    if (w->scheduled.group != NULL && !is_outdated && w->announcer == wish->announcer &&
        w->targets == targets && w->is_routed == wish->is_routed &&
        (at.subnet.len == 0 || schedule_is_in(&w->scheduled, at.subnet)))
        return;
    /* Forget the earlier answers if probes take another path from now on. */
    w->answered = w->is_routed == wish->is_routed ? w->answered : 0;
    w->announcer = w->last_hop = wish->announcer;
    w->targets = targets;
    if (w->traced != NULL)
        traced_hint(w->traced, HINT_MOVED, 0);
    w->is_routed = wish->is_routed;
    w->is_awaited = true;
    stop_asking(m, w);
    schedule_add(&m->schedule, &w->scheduled, at, now);
}

static struct watched *watched_new(const void *holder, struct ip ip,
                                   const struct monitor_wish *wish)
{
    struct watched *w = xcalloc(1, sizeof(*w) + 2 * wish->port_count * sizeof(*w->ports));

    w->holder = holder;
    w->ip = ip;
    w->port_count = (uint8_t)wish->port_count;
    for (size_t i = 0; i < wish->port_count; i++)
        w->ports[i] = wish->ports[i];
    return w;
}

void monitor_put(struct monitor *m, struct watched **of, struct grace **grace, const void *holder,
                 const struct monitor_wish *wish)
{
    const struct grace_endpoints endpoints = {wish->slices, wish->keeps_source, wish->has_affinity,
                                              wish->publishes_unready};
    const struct mono now = mono_now();
    const bool differs = grace_update(grace, &endpoints, now);
    const bool has_failure = grace_has_new_failure(*grace);
    const bool is_outage = has_failure && endpoint_find(wish->slices, endpoint_is_serving) == NULL;

    if (*of == NULL && wish->ip_count == 0)
        return;
    for (struct watched *w = *of; w != NULL; w = w->next)
        w->grace = *grace;
    for (size_t i = 0; i < wish->ip_count; i++) {
        struct watched *w = find(*of, wish->ips[i], wish);

        if (w == NULL) {
            w = watched_new(holder, wish->ips[i], wish);
            w->grace = *grace;
            w->next = *of;
            *of = w;
        }
        update(m, w, wish, differs && (follow_grace(m, w, now) || is_outage), now);
        if (has_failure)
            failed_pods_save(m, w);
        if (has_failure && !is_outage)
            test_failed_pods(m, w);
    }
    while (*of != NULL) {
        struct watched *w = *of;

        if (w->is_seen) {
            w->is_seen = false;
            of = &w->next;
            continue;
        }
        *of = w->next;
        forget(m, w);
    }
    arm(m);
}

struct watched *watched_free(struct watched *first)
{
    while (first != NULL) {
        struct watched *w = first;

        first = w->next;
        free(w->text);
        json_decref(w->problem);
        free(w);
    }
    return NULL;
}

/* --- queries --- */

void monitor_emit_times(struct exposition *x, unsigned, const void *monitor)
{
    const struct monitor *m = monitor;

    exposition_durations(x, bounds_ns, m->counts, ARRAY_SIZE(bounds_ns), m->sum_ns);
}

/* --- lifecycle --- */

struct monitor *monitor_new(const struct monitor_options *options, const struct asking_tools *tools)
{
    struct monitor *m = xcalloc(1, sizeof(*m));

    m->options = *options;
    m->tools = *tools;
    prober_set_gap(m->tools.prober, SCHEDULE_GAP_NS);
    if (options->node != NULL)
        m->tracer = monitor_new_tracer(m);
    schedule_init(&m->schedule, options->interval_ns);
    timer_init(&m->timer, options->base, LOOP_PRIORITY_WORK, on_timer, m);
    return m;
}

struct monitor *monitor_free(struct monitor *m)
{
    if (m == NULL)
        return NULL;
    timer_stop(&m->timer);
    tracer_free(m->tracer);
    own_share_done(m);
    while (m->asking != NULL) {
        struct asking *at = m->asking;

        m->asking = at->next;
        text_done(&at->worst.text);
        json_decref(at->worst.problem);
        free(at);
    }
    schedule_done(&m->schedule);
    free(m->subnets);
    free(m);
    return NULL;
}
