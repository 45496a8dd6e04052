/* SPDX-License-Identifier: Apache-2.0 */
/* The rules D2, D3 and D5 of judge_diagnosis.h, and the moments at which the commands are asked. */
#include "judge_diagnosis.h"
#include "judge_int.h"

#include "answers.h"
#include "api_client.h"
#include "ask_view.h"
#include "base/random.h"
#include "base/text.h"
#include "cluster.h"
#include "incidents.h"
#include "judge_blame.h"
#include "judge_sessions.h"
#include "outages.h"
#include "router.h"
#include "verdict.h"

#include <string.h>

enum { ASKED_REPORTS = 3 }; /* at most so many reports after a single step lead to a question */
enum { ASKED_STEPS = 8 };   /* one of so many steps is followed by a question, or by one at rest */

static struct {
    const struct circumstances *now;
    bool awaits_rest;
    bool was_overdue[SERVICES];
    int64_t remote_at[SERVICES]; /* the last time that only remote nodes might announce it */
    int64_t barred_at[SERVICES]; /* the last time that is_barred held */
    int64_t muted_at;            /* the last time that a speaker on the LAN lacked the API server */
    uint64_t random;             /* chooses among the reports that follow a step */
    int report_asks;             /* that are left for this step */
    int64_t evicted_at;          /* the last deletion of a ServiceL2Status */
    int64_t peered_at;           /* the last change of a BGPPeer */
} state = {.muted_at = LONG_AGO};

static void count(enum applied what)
{
    verdict_get()->applied[what]++;
}

static const struct service_facts *service_at(int i)
{
    return facts()->services[i].object != NULL ? &facts()->services[i] : NULL;
}

/* --- the truth --- */

static bool is_calm(void)
{
    return clock_now() > incidents()->failed_until + CALM_NS && state.now->doubted == 0;
}

static bool is_in_rollout(void)
{
    return clock_now() < incidents()->rolled_until + SETTLE_NS;
}

static bool is_served(int service)
{
    return outage_of(service).served_for >= SETTLE_NS && outage_of(service).moved_ago >= WRITE_NS;
}

/* Nothing has failed lately, the configuration is valid, and no edit is under way. */
static bool is_undisturbed(void)
{
    return is_calm() && state.now->is_configured &&
           clock_now() >= incidents()->edited_at + SETTLE_NS;
}

static bool is_healthy(void)
{
    for (int i = 0; i < SERVICES; i++) {
        if (service_at(i) != NULL && !is_served(i))
            return false;
    }
    return is_undisturbed() && facts()->existing == NODE_BIT(cluster_shape()->nodes) - 1;
}

/* --- D2: an outage is named --- */

static bool has_monitor_off(const struct api_object *o)
{
    return o != NULL && str_eq(json_annotation(o->json, ANNOTATION_MONITOR), MONITOR_OFF);
}

/* Only nodes in another subnet may announce it. No object shows whether clients hear them. */
static bool may_be_remote(int service)
{
    const int pool = pool_of_address(outage_of(service).ip);
    const unsigned serving = facts()->endpoints[service].serving;
    const unsigned able = facts()->services[service].is_local || serving == 0 ? serving : ~0U;

    return pool >= 0 && api_at(OBJ_L2_ADVERTISEMENT, 0) != NULL &&
           (able & network_topology()->remote) != 0 &&
           (able & facts()->nodes[LAYER2][pool] & state.now->healthy) == 0;
}

/* The edit that lets a node on the LAN announce it takes SETTLE_NS to show, like any other. */
static bool was_remote(int service)
{
    return may_be_remote(service) || clock_now() < state.remote_at[service] + SETTLE_NS;
}

/* Without a Pod or an advertisement, no node announces it, so none probes it either. */
static bool is_barred(int service)
{
    return facts()->endpoints[service].serving == 0 || api_at(OBJ_L2_ADVERTISEMENT, 0) == NULL;
}

/* Only probes show that clients do not hear a remote node. They begin when it announces, and again
 * when the speaker that sends them stops or starts. */
static bool have_remote_probes_just_begun(int service)
{
    int64_t since = state.barred_at[service];

    for (int n = 0; n < cluster_shape()->nodes; n++)
        since = later_of(since, state.now->nodes[n].changed_at);
    return may_be_remote(service) && !is_barred(service) && clock_now() < since + NOTICE_NS;
}

/* The speakers need no probe to know that they announce nothing, or have no session. The result is
 * negative if the only step is of another kind. */
static int64_t unannounced_bound(int pool)
{
    const struct step *s = incidents()->single;

    if (s == NULL || pool < 0 || clock_now() >= incidents()->single_until)
        return -1;
    if (str_eq(s->verb, "router"))
        return str_eq(step_text(s, "how"), "filter") ? -1 : SETTLE_NS;
    if (!str_eq(s->verb, "stop"))
        return -1;
    if (str_eq(step_text(s, "how"), "term"))
        return SETTLE_NS + (facts()->nodes[LAYER2][pool] != 0 ? CACHE_NS : 0);
    return SETTLE_NS + DETECT_NS;
}

/* Every other probe of a routed IP goes straight to a node, and its loss only starts a hop test,
 * which is not simulated. A probe that the router returns to its sender shows nothing. */
static bool have_probes_noticed(const struct outage *o, int pool)
{
    const struct step *s = incidents()->single;
    const bool is_routed =
        pool >= 0 && facts()->nodes[LAYER2][pool] == 0 &&
        (o->unannounced_for < NOTICE_NS || (s != NULL && str_eq(s->verb, "router")));
    const struct address *a = wire_find(o->ip);

    if (!is_routed)
        return o->down_for >= (s != NULL ? NOTICE_NS : NOTICE_SEVERAL_NS);
    return o->down_for >= NOTICE_SEVERAL_NS &&
           (a == NULL || clock_now() >= a->returned_at + NOTICE_SEVERAL_NS);
}

/* An edit or a new Pod may just have removed the cause. The elected node then probes a new IP
 * before it begins. */
static bool may_be_checking_for_conflicts(const struct outage *o, int pool)
{
    return o->unannounced_for > 0 && pool >= 0 && facts()->nodes[LAYER2][pool] != 0 &&
           clock_now() <
               later_of(incidents()->edited_at, incidents()->moved_at) + CONFLICT_CHECK_NS;
}

/* Only the speaker knows that it cannot steer, and it first gives a new peer time to answer. */
static bool awaits_steering_report(const struct outage *o)
{
    return o->unsteered_for >= 0 && o->unsteered_for < UNSTEERED_NS;
}

static bool is_overdue(int service)
{
    const struct outage o = outage_of(service);
    const int pool = pool_of_address(o.ip);

    if (o.lacks_ip)
        return true;
    if (was_remote(service) && (network_topology()->remote & network_topology()->crowded) != 0)
        return false;
    if (is_calm() && !is_in_rollout() && !was_remote(service))
        return o.down_for >= SETTLE_NS && !may_be_checking_for_conflicts(&o, pool) &&
               !awaits_steering_report(&o);
    if (unannounced_bound(pool) >= 0 && o.unannounced_for >= unannounced_bound(pool))
        return true;
    if (!have_probes_noticed(&o, pool) || have_remote_probes_just_begun(service) ||
        clock_now() < state.muted_at + NOTICE_NS)
        return false;
    return !has_monitor_off(facts()->services[service].object) &&
           (pool < 0 || !has_monitor_off(facts()->pools[pool].object));
}

/* The steps restrict an advertisement only to r0. */
static bool has_ipv6_peer(void)
{
    const struct api_object *adv = api_at(OBJ_BGP_ADVERTISEMENT, 0);

    return api_find(OBJ_BGP_PEER, HOME_NAMESPACE, "r1") != NULL && adv != NULL &&
           json_at(adv->json, "spec.peers") == NULL;
}

/* Probes take the path of a session, so they need one in the family of the IP. */
static bool is_out_of_reach(const struct outage *o)
{
    const int pool = pool_of_address(o->ip);

    return pool >= 0 && facts()->nodes[LAYER2][pool] == 0 && o->ip.family == IP_V6 &&
           !has_ipv6_peer() &&
           !(unannounced_bound(pool) >= 0 && o->unannounced_for >= unannounced_bound(pool));
}

/* The IP of the other family works, so the problem must say which one does not. */
static void check_family(const struct answers *a, int service, const struct outage *o)
{
    const char *verdict = json_text_at(summary_of(a, service), "verdict");

    if (o->ip.family == IP_NONE || o->served_ip.family == IP_NONE ||
        o->served_ip.family == o->ip.family || !incidents()->is_of_one_family)
        return;
    count(APPLIED_FAMILY);
    if (strstr(verdict, o->ip.family == IP_V4 ? "IPv4" : "IPv6") == NULL &&
        strstr(verdict, o->ip.family == IP_V4 ? "198.18." : "2001:db8:") == NULL)
        verdict_fail("D2-family", "s%d is down only at %s, but: %s", service, ip_format(o->ip).s,
                     verdict);
}

/* The commands count a restart from the start of the container, however long its Pod has waited. */
static bool has_replacement_just_started(void)
{
    const struct step *s = incidents()->single;

    return s != NULL && str_eq(s->verb, "stop") && str_eq(step_text(s, "how"), "term") &&
           clock_now() >= incidents()->single_until &&
           clock_now() < incidents()->single_until + START_NS;
}

/* A speaker reports its routes at once, but may wait 500 ms for the router's OPEN. */
static bool awaits_first_session(const struct answers *a, int service, enum ip_family family)
{
    if (!str_eq(json_text_at(summary_of(a, service), "state"), "untested"))
        return false;
    for (int n = 0; n < cluster_shape()->nodes; n++) {
        const struct process *p = cluster_process(n);

        if (p != NULL && !router_has_session_over(n, family) &&
            clock_now() < later_of(p->started, state.peered_at) + FIRST_OPEN_NS)
            return true;
    }
    return false;
}

/* A speaker cannot hear what the network does to its own frames, so a probe needs a second one. */
static bool lacks_prober(const struct answers *a, int service, const struct outage *o)
{
    int speakers = 0;

    for (int n = 0; n < cluster_shape()->nodes; n++)
        speakers += cluster_process(n) != NULL;
    return speakers == 1 && (o->unannounced_for <= 0 || may_be_remote(service)) && !is_calm() &&
           str_eq(json_text_at(summary_of(a, service), "state"), "untested");
}

static void check_outage(const struct answers *a, int service)
{
    const struct outage o = outage_of(service);

    if (!is_overdue(service))
        return;
    count(o.lacks_ip ? APPLIED_NO_IP : is_calm() ? APPLIED_OUTAGE : APPLIED_FAULT_OUTAGE);
    /* Probes that have never been answered may only be filtered, so `status` asks for a test. */
    if (o.ip.family != IP_NONE && !o.has_answered && !is_calm() &&
        has_note(a, service, "does not respond to probes"))
        return;
    if (!is_calm() && is_out_of_reach(&o) &&
        !str_eq(json_text_at(summary_of(a, service), "state"), "healthy"))
        return;
    if (has_replacement_just_started() && has_note(a, service, "is being replaced"))
        return;
    if (o.ip.family != IP_NONE && awaits_first_session(a, service, o.ip.family))
        return;
    if (o.ip.family != IP_NONE && lacks_prober(a, service, &o))
        return;
    if (was_remote(service) && has_note(a, service, "subnet"))
        return;
    if (cause_with(a, service) == NULL || a->status.exit_status == 0)
        verdict_fail("D2-unnamed", "s%d has been down at %s for %.1f s, but: %s", service,
                     o.lacks_ip ? "no IP" : ip_format(o.ip).s, (double)o.down_for / NS_PER_SEC,
                     json_text_at(summary_of(a, service), "verdict"));
    check_family(a, service, &o);
}

/* --- D3: no false alarm --- */

/* A new speaker keeps the status objects of its predecessor, which the commands do not trust. */
static bool awaits_collection(void)
{
    for (int n = 0; n < cluster_shape()->nodes && cluster_shape()->collection > 0; n++) {
        const struct host_past past = cluster_past(n);

        if (past.ended_at > 0 && past.way == STOP_TERM &&
            clock_now() < past.ended_at + cluster_shape()->collection + WRITE_NS)
            return true;
    }
    return false;
}

static void check_alarms(const struct answers *a)
{
    if (awaits_collection())
        return;
    if (is_healthy()) {
        count(is_in_rollout() || clock_now() < incidents()->moved_at + SETTLE_NS ? APPLIED_ROLLOUT
                                                                                 : APPLIED_HEALTHY);
        if (a->status.exit_status != 0)
            verdict_fail("D3-alarm", "the cluster has no fault, but: %s",
                         json_text_at(first_cause(a), "text"));
    }
    for (int i = 0; i < SERVICES && is_undisturbed(); i++) {
        if (!is_served(i))
            continue;
        count(APPLIED_SERVED);
        if (cause_with(a, i) != NULL)
            verdict_fail("D3-service", "s%d is served, but: %s", i,
                         json_text_at(cause_with(a, i), "text"));
    }
}

/* --- D5: all agree --- */

static void compare(const char *who, const char *its, const char *of_status)
{
    if (!str_eq(its, of_status))
        verdict_fail("D5-differs", "%s says \"%s\", but status says \"%s\"", who, its, of_status);
}

/* The web UI has a state of its own for a broken Service without an IP. */
static const char *web_state(const json_t *document)
{
    const char *name = json_text_at(document, "state");

    return str_eq(name, "pending") ? "broken" : name;
}

static void check_agreement(const struct answers *a, int service)
{
    const json_t *summary = summary_of(a, service), *explained = a->explain[service].json;
    const json_t *row = json_object_get(a->rows, service_key(service).s);

    count(APPLIED_AGREE);
    compare("the web UI", json_text_at(a->pages[service], "verdict"),
            json_text_at(summary, "verdict"));
    compare("the web UI", web_state(a->pages[service]), json_text_at(summary, "state"));
    compare("the web UI's row", web_state(row), json_text_at(summary, "state"));
    if (explained == NULL)
        return;
    compare("explain", json_text_at(explained, "verdict"), json_text_at(summary, "verdict"));
    compare("explain", json_text_at(explained, "state"), json_text_at(summary, "state"));
    if ((a->explain[service].exit_status != 0) != (cause_with(a, service) != NULL))
        verdict_fail("D5-exit", "explain s%d exits with %d, but status says: %s", service,
                     a->explain[service].exit_status,
                     cause_with(a, service) != NULL ? json_text_at(cause_with(a, service), "text")
                                                    : "nothing");
}

/* --- when to ask --- */

static bool is_any_moving(void)
{
    for (int i = 0; i < SERVICES; i++) {
        if (outage_of(i).moved_ago < WRITE_NS)
            return true;
    }
    return clock_now() < state.evicted_at + WRITE_NS;
}

static void ask(bool is_thorough)
{
    CLEANUP(answers_done) struct answers a = ask_all(is_thorough);

    outages_look();
    count(APPLIED_ASK);
    TRACE(TRACE_EFFECTS, "ask", "status exits with %d %s", a.status.exit_status,
          json_text_at(first_cause(&a), "text"));
    for (int i = 0; i < SERVICES; i++) {
        if (service_at(i) != NULL)
            check_outage(&a, i);
    }
    check_alarms(&a);
    sessions_check(&a);
    blame_check(&a, is_any_moving() || awaits_collection());
    for (int i = 0; i < SERVICES; i++) {
        if (service_at(i) != NULL)
            check_agreement(&a, i);
    }
}

void diagnosis_ask(const struct circumstances *c)
{
    state.now = c;
    ask(true);
}

static void on_moment(void *arg)
{
    (void)arg;
    ask(false);
}

/* The chance depends only on the step, so that the moment stays when a history is shrunk. */
void diagnosis_on_step(const struct step *s)
{
    uint64_t random = cluster_shape()->seed, choice;

    outages_look();
    incidents_on_step(s, is_healthy());
    for (const char *at = s->verb; *at != '\0'; at++)
        random = 31 * random + (uint8_t)*at;
    for (const char *at = s->target; *at != '\0'; at++)
        random = 31 * random + (uint8_t)*at;
    choice = random_below(&random, 2 * ASKED_STEPS);
    state.awaits_rest |= choice == 0;
    state.random = random;
    state.report_asks = incidents()->single != NULL ? ASKED_REPORTS : 0;
    if (choice == 1) /* up to 16 s, and half of them within 60 ms */
        clock_after((int64_t)random_below(&random, (uint64_t)MS(1) << random_below(&random, 15)),
                    on_moment, NULL);
}

/* After a split, a node deletes the status of another one, which then writes it again. A wrong
 * report may last only for a moment, so some questions follow one at once. */
void diagnosis_on_change(const struct api_change *c)
{
    if (c->last->kind == OBJ_SERVICE_L2_STATUS && c->after == NULL)
        state.evicted_at = clock_now();
    if (c->last->kind == OBJ_BGP_PEER && c->after != NULL)
        state.peered_at = clock_now();
    if (c->last->kind == OBJ_CONFIGURATION_STATE && state.report_asks > 0 &&
        random_below(&state.random, 3) == 0) {
        state.report_asks--;
        clock_after(WRITE_NS, on_moment, NULL);
    }
}

static void look_at_speakers(void)
{
    for (int n = 0; n < cluster_shape()->nodes; n++) {
        const struct process *p = cluster_process(n);

        if (process_runs(p) && network_is_attached(n) && !api_client_can_write(p))
            state.muted_at = clock_now();
    }
}

/* It also asks when an outage reaches its bound, which is the hardest moment for that rule. */
void diagnosis_look(const struct circumstances *c, bool is_at_rest)
{
    bool is_due = state.awaits_rest && is_at_rest;

    state.now = c;
    view_look();
    outages_look();
    look_at_speakers();
    blame_look();
    sessions_look();
    for (int i = 0; i < SERVICES; i++) {
        bool is_late;

        if (outage_of(i).down_for >= 0 && may_be_remote(i))
            state.remote_at[i] = clock_now();
        if (outage_of(i).down_for >= 0 && is_barred(i))
            state.barred_at[i] = clock_now();
        is_late = outage_of(i).down_for >= SETTLE_NS && is_overdue(i);
        is_due |= is_late && !state.was_overdue[i];
        state.was_overdue[i] = is_late;
    }
    state.awaits_rest &= !is_at_rest;
    if (is_due)
        ask(false);
}
