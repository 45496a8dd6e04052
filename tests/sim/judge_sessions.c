/* SPDX-License-Identifier: Apache-2.0 */
#include "judge_sessions.h"

#include "answers.h"
#include "api_client.h"
#include "ask_view.h"
#include "base/text.h"
#include "bounds.h"
#include "cluster.h"
#include "incidents.h"
#include "judge_diagnosis.h"
#include "router.h"
#include "verdict.h"

#define UNTOLD_NS                                                                                  \
    SECONDS(90)                /* a missed PING, eight looks of the speaker, and another's report  \
                                */
#define WITNESS_NS SECONDS(80) /* after its own outage, a speaker names no other one */
#define MISSED_NS SECONDS(30)  /* no speaker tells the others of a shorter outage */
#define NOTICED_NS SECONDS(55) /* every speaker notices a longer one */
#define STRAGGLER_NS SECONDS(60) /* the speakers return up to that far apart */

static const enum ip_family families[IP_FAMILIES] = {IP_V4, IP_V6};

static struct {
    int64_t in_cluster_at;  /* the last time that it had the cluster network */
    int64_t untold_at;      /* the last time that is_told was false */
    int64_t unfit_at;       /* the last time that it could not report */
    int64_t fit_at;         /* the last time that it could */
    int64_t has_api_at;     /* the last time that the API server accepted its connections */
    int64_t recovers_until; /* from a long outage of the API server */
    bool was_alone;         /* it could not report for long, while another node had recovered */
    int64_t may_claim[IP_FAMILIES]; /* until then, its session may be called established */
} nodes[NODES_MAX];

static bool can_report(int n)
{
    const struct process *p = cluster_process(n);

    return process_runs(p) && network_is_attached(n) && api_client_can_write(p) &&
           !api_client_is_behind(p);
}

static bool has_api(int n)
{
    return api_server_is_reachable(n) && clock_now() >= api_faults_of(n)->refused_until;
}

/* It alone has lost the API server, and can tell that to the other speakers. */
static bool is_told(int n)
{
    for (int other = 0; other < cluster_shape()->nodes; other++) {
        if (other != n && nodes[other].unfit_at > 0 &&
            clock_now() < nodes[other].unfit_at + WITNESS_NS)
            return false;
    }
    return cluster_shape()->nodes > 1 && incidents()->steps <= 2 &&
           process_runs(cluster_process(n)) && network_is_attached(n) && network_is_in_cluster(n) &&
           !has_api(n);
}

/* It cannot learn that a session has ended, or cannot report it, and nothing shows that yet. */
static bool is_stuck(int n)
{
    const int64_t unnoticed = incidents()->single != NULL ? DETECT_NS : NODE_GRACE_NS;

    return clock_now() <= nodes[n].in_cluster_at + unnoticed &&
           clock_now() <= nodes[n].untold_at + UNTOLD_NS && !can_report(n);
}

static void look_at_api(int n)
{
    if (can_report(n))
        nodes[n].fit_at = clock_now();
    else
        nodes[n].unfit_at = clock_now();
    if (has_api(n))
        nodes[n].has_api_at = clock_now();
    else if (clock_now() > nodes[n].has_api_at + NOTICED_NS)
        nodes[n].recovers_until = clock_now() + STRAGGLER_NS;
    for (int other = 0; other < cluster_shape()->nodes; other++)
        nodes[n].was_alone |= other != n && clock_now() > nodes[n].fit_at + MISSED_NS &&
                              has_api(other) && clock_now() > nodes[other].recovers_until;
    if (!is_told(n))
        nodes[n].untold_at = clock_now();
}

/* A stuck node may repeat what was true, but never gains a session by that. */
void sessions_look(void)
{
    for (int n = 0; n < cluster_shape()->nodes; n++) {
        if (network_is_in_cluster(n))
            nodes[n].in_cluster_at = clock_now();
        look_at_api(n);
        for (size_t i = 0; i < IP_FAMILIES; i++) {
            int64_t *until = &nodes[n].may_claim[i];

            if (router_has_session_over(n, families[i]) || (clock_now() < *until && is_stuck(n)))
                *until = clock_now() + SETTLE_NS;
        }
    }
}

static void check_session(const char *who, const char *peer, const json_t *session)
{
    const int n = index_of_name(json_text_at(session, "node"), NODES_MAX);

    if (!str_eq(json_text_at(session, "state"), "established"))
        return;
    verdict_get()->applied[APPLIED_SESSION]++;
    if (clock_now() >= nodes[n].may_claim[index_of_name(peer, IP_FAMILIES)])
        verdict_fail("D7-session",
                     "%s calls the session of n%d with %s established, but the router "
                     "does not have it",
                     who, n, peer);
}

static void check_count(const json_t *node)
{
    const json_int_t counted = json_integer_value(json_at(node, "bgpSessions"));
    int n, most = 0;

    if (counted == 0)
        return;
    n = index_of_name(json_text_at(node, "name"), NODES_MAX);
    for (size_t i = 0; i < IP_FAMILIES; i++)
        most += clock_now() < nodes[n].may_claim[i];
    if (counted > most)
        verdict_fail("D7-count", "status counts %d sessions of n%d, but the router has at most %d",
                     (int)counted, n, most);
}

static void check_blame(const json_t *cause)
{
    const char *text = json_text_at(cause, "summary.cause");

    if (str_eq(json_text_at(cause, "summary.code"), "speaker-without-api") &&
        !nodes[__builtin_ctz(nodes_in(text))].was_alone)
        verdict_fail("D7-alone", "no speaker has lost the API server alone, but: %s", text);
}

void sessions_check(const struct answers *a)
{
    const json_t *item, *session;
    size_t i, k;

    sessions_look();
    json_array_foreach(json_at(a->sessions.json, "sessions"), i, session)
        check_session("status bgp", json_text_at(session, "peer"), session);
    json_array_foreach(a->peers, i, item)
    {
        json_array_foreach(json_at(item, "sessions"), k, session)
            check_session("the web UI", json_text_at(item, "name"), session);
    }
    json_array_foreach(json_at(a->status.json, "nodes"), i, item) check_count(item);
    json_array_foreach(json_at(a->status.json, "causes"), i, item) check_blame(item);
}
