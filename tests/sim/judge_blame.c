/* SPDX-License-Identifier: Apache-2.0 */
#include "judge_blame.h"

#include "answers.h"
#include "api_client.h"
#include "base/text.h"
#include "bounds.h"
#include "cluster.h"
#include "incidents.h"
#include "judge_diagnosis.h"
#include "judge_int.h"
#include "outages.h"
#include "router.h"
#include "router_bfd.h"
#include "verdict.h"

#include <string.h>

#define RECONNECT_NS SECONDS(10) /* until a speaker has tried again, and reported the result */

/* The times are the last ones at which that was so. */
static struct node_past {
    int64_t was_alive, lacked_session, lacked_bfd;
    bool had_bfd; /* on all its sessions, when it was last alive */
} nodes[NODES_MAX];

/* A node whose reports are stuck may still say what was true before. */
static void look_at_node(int n)
{
    const struct process *p = cluster_process(n);
    const bool is_alive = process_runs(p) && network_is_attached(n);
    const bool is_stuck = !is_alive || !api_client_can_write(p) || api_client_is_behind(p);
    bool has_sessions = true, has_bfd = true;
    const struct api_object *peer;

    for (size_t i = 0; (peer = api_at(OBJ_BGP_PEER, i)) != NULL; i++) {
        const enum ip_family family = str_eq(peer->name, "r0") ? IP_V4 : IP_V6;

        has_sessions &= router_has_session_over(n, family);
        has_bfd &= router_bfd_is_up(n, family);
    }
    if (is_alive) {
        nodes[n].was_alive = clock_now();
        nodes[n].had_bfd = has_bfd;
    }
    if (is_stuck || !has_sessions)
        nodes[n].lacked_session = clock_now();
    if (is_stuck || !has_bfd)
        nodes[n].lacked_bfd = clock_now();
}

void blame_look(void)
{
    for (int n = 0; n < cluster_shape()->nodes; n++)
        look_at_node(n);
}

/* --- D4: the right culprit --- */

/* These state what was seen between nodes, and leave open which one is at fault. */
static bool is_about_several(const char *code)
{
    return str_eq(code, "gossip-fails") || str_eq(code, "gossip-link") ||
           str_eq(code, "two-owners") || str_eq(code, "ip-conflict");
}

/* The Services that the step has edited, or whose Pods it has changed. */
static bool lists_edited(const struct step *s, const json_t *cause)
{
    const int index = index_of_name(s->target, SERVICES);

    return cause_lists(cause, index) || (s->target[0] == 'a' && cause_lists(cause, index + 3));
}

/* The step "drop cluster" concerns one family on all nodes. */
static bool names_family(const struct step *s, const char *text)
{
    const bool is_v6 = str_eq(step_text(s, "family"), "6");

    return strstr(text, is_v6 ? "IPv6" : "IPv4") != NULL ||
           strstr(text, is_v6 ? "2001:db8:" : "198.18.") != NULL;
}

/* A Service keeps its IP despite a mistyped request, so the cluster counts as healthy. When that IP
 * leaves its pool, the request is a second fault, and it is why the Service gets no other IP. */
static bool names_mistyped_request(const char *text, const json_t *cause)
{
    for (int i = 0; i < SERVICES; i++) {
        const char *request = mistyped_request(&facts()->services[i]);

        if (request != NULL && cause_lists(cause, i) && has_word(text, request))
            return true;
    }
    return false;
}

/* The text names the object of the step, or its kind if the step has deleted it. */
static bool names_object(const struct step *s, const char *text, const json_t *cause)
{
    switch (s->target[0]) {
    case 'c':
        return str_eq(s->verb, "drop") ? names_family(s, text) : has_word(text, "controller");
    case 'l':
        return strstr(text, "L2Advertisement") != NULL;
    case 'b':
        return strstr(text, "BGPAdvertisement") != NULL;
    case 'p':
        return has_word(text, s->target) || names_mistyped_request(text, cause) ||
               (str_eq(s->verb, "delete") && strstr(text, "IPAddressPool") != NULL);
    case 'r':
        return has_word(text, s->target) || strstr(text, "BGPPeer") != NULL ||
               (str_eq(s->verb, "router") && (has_word(text, "router") || has_word(text, "r1")));
    case 'a':
    case 'g':
    case 's':
        return lists_edited(s, cause);
    default:
        return has_word(text, s->target);
    }
}

static void fail_cause(const char *rule, const struct step *s, const json_t *cause)
{
    CLEANUP(xfreep) char *text = cause_text(cause);

    verdict_fail(rule, "the fault is `%s %s`, but [%s]: %s", s->verb, s->target,
                 json_text_at(cause, "summary.code"), text);
}

/* A failed probe is reported until the next one succeeds. By then, nothing may show its cause. */
static bool is_of_earlier_probe(const json_t *cause)
{
    return list_selects("port-silent", json_text_at(cause, "summary.code")) &&
           clock_now() >= incidents()->single_until;
}

/* Without a hop test, a probe through the router does not show which node has dropped it. */
static bool is_of_routed_probe(const struct step *s, const json_t *cause)
{
    return str_eq(json_text_at(cause, "summary.code"), "port-silent-routed") &&
           (str_eq(s->verb, "filter") || str_eq(s->verb, "drop") || step_number(s, "proxy", 0) > 0);
}

/* One of two speakers cannot tell which of them is at fault, and says so. If packets are lost,
 * either may be kept out. */
static bool names_both_nodes(const char *text)
{
    return cluster_shape()->nodes == 2 && (strstr(text, "the only other speaker") != NULL ||
                                           ((str_eq(incidents()->single->verb, "degrade") ||
                                             str_eq(incidents()->single->verb, "cut")) &&
                                            strstr(text, "is kept out") != NULL));
}

/* A node whose own frames are lost gets no reply from a healthy one. */
static bool names_both_ends(const json_t *cause, unsigned named, unsigned culprits)
{
    return str_eq(json_text_at(cause, "summary.code"), "unresolved") && (named & culprits) != 0 &&
           __builtin_popcount(named) <= 2;
}

static void check_cause(const struct step *s, const json_t *cause, const json_t *first)
{
    const char *code = json_text_at(cause, "summary.code");
    CLEANUP(xfreep) char *text = cause_text(cause);
    const unsigned culprits =
        str_eq(s->verb, "router") ? step_nodes(s, "from") : nodes_in(s->target);

    if (names_both_nodes(text) || is_of_earlier_probe(cause))
        return;
    if (cause == first && !names_object(s, text, cause) && !is_of_routed_probe(s, cause))
        fail_cause("D4-unnamed", s, cause);
    if (names_both_ends(cause, nodes_in(text), culprits) &&
        str_eq(json_text_at(first, "summary.code"), code))
        return; /* no other problem tells them apart */
    if (culprits != 0 && (nodes_in(text) & ~culprits) != 0 && !is_about_several(code))
        fail_cause("D4-blame", s, cause);
}

/* The Services that are served by other nodes, and have been since before the step. */
static void check_bystanders(const struct step *s, const json_t *cause)
{
    CLEANUP(xfreep) char *text = cause_text(cause);

    if (names_both_nodes(text) || is_about_several(json_text_at(cause, "summary.code")) ||
        names_both_ends(cause, nodes_in(text), nodes_in(s->target)))
        return;
    for (int i = 0; i < SERVICES; i++) {
        if (cause_lists(cause, i) &&
            outage_of(i).served_for > clock_now() - incidents()->single_at &&
            outage_of(i).moved_ago > clock_now() - incidents()->single_at &&
            (outage_of(i).nodes & nodes_in(s->target)) == 0)
            fail_cause("D4-bystander", s, cause);
    }
}

/* --- D4: a fault that lasts is a problem, even if all Services are served --- */

static enum router_fault router_fault_in(const struct step *s)
{
    return str_eq(s->verb, "router") && api_at(OBJ_BGP_PEER, 0) != NULL
               ? (enum router_fault)step_choice(s, "how", ROUTER_FAULT_NAMES)
               : ROUTER_WORKS;
}

static bool has_bfd_peer(void)
{
    const struct api_object *peer = api_at(OBJ_BGP_PEER, 0);

    return peer != NULL && json_at(peer->json, "spec.bfdProfile") != NULL;
}

/* The time after which `status` must exit with 1, or -1 if it need not. */
static int64_t notice_time(const struct step *s)
{
    const enum router_fault fault = router_fault_in(s);

    if (!facts()->is_valid || fault <= ROUTER_UNAWARE)
        return SETTLE_NS;
    if (str_eq(s->verb, "stop") && s->target[0] == 'c')
        return cluster_shape()->controllers == 1 && str_eq(step_text(s, "how"), "kill") ? SETTLE_NS
                                                                                        : -1;
    if (str_eq(s->verb, "stop") && str_eq(step_text(s, "how"), "term"))
        return NOTICE_NS + SETTLE_NS + LEAVE_NS; /* a new Pod gets a minute to be created */
    if (str_eq(s->verb, "stop") || str_eq(s->verb, "unplug") || str_eq(s->verb, "cut"))
        return DETECT_NS + SETTLE_NS;
    return fault == ROUTER_WITHOUT_BFD && has_bfd_peer() ? NOTICE_NS : -1;
}

static void check_silence(const struct step *s, const struct answers *a)
{
    const int64_t age = clock_now() - incidents()->single_at;

    if (notice_time(s) < 0 || age < notice_time(s))
        return;
    verdict_get()->applied[APPLIED_NOTICED]++;
    if (a->status.exit_status == 0)
        verdict_fail("D4-silent",
                     "the fault `%s %s` has lasted for %.1f s, but status exits with 0", s->verb,
                     s->target, (double)age / NS_PER_SEC);
}

static void check_remedy(const struct step *s, const struct answers *a)
{
    static const char *const remedies[ROUTER_WORKS + 1] = {
        [ROUTER_DOWN] = "BGP daemon listens", [ROUTER_SHUT_DOWN] = "shut down",
        [ROUTER_OTHER_ASN] = "myASN",         [ROUTER_AT_LIMIT] = "prefix limit",
        [ROUTER_UNAWARE] = "as a neighbor",
    };
    const char *remedy = remedies[router_fault_in(s)];

    if (remedy == NULL || clock_now() < incidents()->single_at + RECONNECT_NS)
        return;
    verdict_get()->applied[APPLIED_REMEDY]++;
    if (strstr(json_text_at(first_cause(a), "summary.next"), remedy) == NULL)
        fail_cause("D4-remedy", s, first_cause(a));
}

static void check_single_step(const struct step *s, const struct answers *a)
{
    const json_t *cause;
    size_t i;

    if (clock_now() < incidents()->single_until) {
        check_silence(s, a);
        check_remedy(s, a);
    }
    verdict_get()->applied[APPLIED_BLAME] += first_cause(a) != NULL;
    json_array_foreach(json_at(a->status.json, "causes"), i, cause)
    {
        check_cause(s, cause, first_cause(a));
        check_bystanders(s, cause);
    }
}

/* --- D6: what a problem says about the router is true --- */

/* Why a problem with that code must not name the node, or NULL. */
static const char *refutation(const char *code, int n)
{
    const int64_t now = clock_now();

    if (str_eq(code, "stale-route"))
        return nodes[n].had_bfd ? "had BFD" : NULL;
    if (now > nodes[n].was_alive + DETECT_NS + SETTLE_NS && !network_is_in_cluster(n))
        return "has long been down";
    if (str_eq(code, "bfd-not-up"))
        return now > nodes[n].lacked_bfd + SETTLE_NS ? "has BFD" : NULL;
    return now > nodes[n].lacked_session + SETTLE_NS ? "has its sessions" : NULL;
}

static void check_claim(const json_t *cause)
{
    static const char *const codes =
        "session-down,session-ended,neighbor-unknown,bfd-not-up,stale-route";
    const char *code = json_text_at(cause, "summary.code");
    const char *text = json_text_at(cause, "summary.cause");

    if (!list_selects(codes, code))
        return;
    verdict_get()->applied[APPLIED_CLAIM]++;
    for (unsigned named = nodes_in(text); named != 0; named &= named - 1) {
        const char *truth = refutation(code, __builtin_ctz(named));

        if (truth != NULL)
            verdict_fail("D6-untrue", "n%d %s, but [%s]: %s", __builtin_ctz(named), truth, code,
                         text);
    }
}

static void check_claims(const struct answers *a)
{
    const json_t *cause;
    size_t i;

    json_array_foreach(json_at(a->status.json, "causes"), i, cause) check_claim(cause);
    for (int service = 0; service < SERVICES; service++)
        check_claim(a->explain[service].json);
}

void blame_check(const struct answers *a, bool is_anything_moving)
{
    const struct step *s = incidents()->single;

    blame_look();
    if (incidents()->steps <= 2)
        check_claims(a);
    if (s != NULL && !str_eq(s->verb, "prefix") && !str_eq(s->verb, "partition") &&
        clock_now() >= incidents()->edited_at + SETTLE_NS && !is_anything_moving)
        check_single_step(s, a);
}
