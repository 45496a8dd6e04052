/* SPDX-License-Identifier: Apache-2.0 */
/* The graph marks the hop that fails, and never shows an untested hop as passed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "diagnose/plan_explain.h"
#include "diagnose/plan_path.h"
#include "manifest/manifest.h"

#include <string.h>

#define METALLB(kind) "---\napiVersion: metallb.io/v1beta1\nkind: " kind "\nmetadata: {name: a}\n"
#define L2 METALLB("L2Advertisement")
#define BGP                                                                                        \
    METALLB("BGPAdvertisement")                                                                    \
    METALLB("BGPPeer") "spec: {myASN: 64500, peerASN: 64501, peerAddress: 192.0.2.1}\n"

/* Pod i has the IP 198.18.1.i, and runs on node n(i % nodes). */
struct setup {
    const char *advertisement;
    unsigned nodes, pods, unready;
    bool is_local, is_idle, is_udp, is_ipv6, lacks_port;
    const char *session_down; /* a node */
    enum cause cause;
    struct path_edge edges[4];
};

static void write_manifests(struct text *t, const struct setup *s)
{
    const char *protocol = s->is_udp ? "UDP" : "TCP";

    text_add(t, METALLB("IPAddressPool") "spec: {addresses: [192.0.2.9/32, '2001:db8::9/128']}\n");
    text_add(t, s->advertisement);
    for (unsigned i = 0; i < s->nodes; i++)
        text_printf(t, "---\napiVersion: v1\nkind: Node\nmetadata: {name: n%u}\n", i);
    text_printf(t,
                "---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\n"
                "spec: {type: LoadBalancer, clusterIPs: [198.18.0.1, '2001:db8:1::1'], "
                "ipFamilyPolicy: RequireDualStack, externalTrafficPolicy: %s, "
                "ports: [{port: 80, protocol: %s}]}\n"
                "---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\naddressType: IPv4\n"
                "metadata: {name: web, labels: {kubernetes.io/service-name: web}}\n"
                "ports: [{name: '%s', port: 8080, protocol: %s}]\nendpoints:\n",
                s->is_local ? "Local" : "Cluster", protocol, s->lacks_port ? "other" : "",
                protocol);
    for (unsigned i = 0; i < s->pods && s->nodes > 0; i++)
        text_printf(t, "- {addresses: [198.18.1.%u], nodeName: n%u, conditions: {ready: %s}}\n", i,
                    i % s->nodes, i < s->unready ? "false" : "true");
}

static bool is_session_down(const void *arg, const char *node, const char *peer)
{
    return str_eq(arg, node) && str_eq(peer, "a");
}

/* One word for each box, with one character for each incoming link. */
static void describe(struct text *shape, struct text *words, const struct path_graph *g)
{
    static const char marks[] = {[PATH_ABSENT] = '.', [PATH_UNUSED] = '-',   [PATH_UNTESTED] = '?',
                                 [PATH_PASSED] = '+', [PATH_DEGRADED] = '%', [PATH_BROKEN] = 'X'};

    for (size_t tier = TIER_NODE; tier < PATH_TIERS; tier++) {
        for (size_t i = 0; i < g->counts[tier]; i++) {
            text_add(shape, i > 0 ? " " : tier > TIER_NODE ? " | " : "");
            for (size_t k = 0; k < g->counts[tier - 1]; k++) {
                const struct path_link *l = &g->boxes[tier][i].in[k];

                text_add_n(shape, &marks[l->state], 1);
                text_printf(words, "%s %u/%u %s\n", g->boxes[tier][i].title, l->passed, l->tried,
                            l->text != NULL ? l->text : "");
            }
        }
    }
}

static void check(struct setup s, const char *want_shape, const char *want_words)
{
    const struct plan_options options = {.namespace = "metallb-system", .lb_class = ""};
    CLEANUP(text_done) struct text yaml = {0}, shape = {0}, words = {0};
    CLEANUP(manifest_done) struct manifest m;
    CLEANUP(err_done) struct err err = {0};
    struct path_input in = {.finding = {.cause = s.cause, .edges = s.edges},
                            .is_session_down = is_session_down,
                            .arg = s.session_down};
    struct plan_steps h = {0};
    struct plan *p;
    struct view v;

    write_manifests(&yaml, &s);
    manifest_init(&m, options.namespace);
    if (manifest_load_bytes(&m, "in.yaml", text_str(&yaml), strlen(text_str(&yaml)), &err) < 0)
        fail_msg("%s", err_text(&err));
    manifest_finish(&m);
    p = plan_new(m.store, &options, &m.faults, &m.warnings);
    plan_explain(&h, p, p->allocations[0].service);
    if (s.is_idle)
        h.state = SERVICE_IDLE;
    if (s.lacks_port)
        h.evidence.defect = PROBLEM(h.arena, PORT_NOT_LISTED, "80", "TCP", "http");
    v = view_of(p, 0, h.arena);
    assert_int_equal(v.verdict->addr_count, 2);
    in.finding.ip = v.verdict->addrs[s.is_ipv6];
    in.layer2 = (struct string_list){&v.owner, v.owner != NULL};
    in.bgp = view_bgp_nodes(&v, h.arena);
    while (in.finding.edge_count < ARRAY_SIZE(s.edges) &&
           s.edges[in.finding.edge_count].node != NULL)
        in.finding.edge_count++;
    describe(&shape, &words, plan_path(p, &h, &in));
    assert_string_equal(text_str(&shape), want_shape);
    if (strstr(text_str(&words), want_words) == NULL)
        fail_msg("\"%s\" is not in:\n%s", want_words, text_str(&words));
    plan_steps_done(&h);
    plan_free(p);
}

#define SETUP(kind, node_count, ...)                                                               \
    ((struct setup){.advertisement = (kind), .nodes = (node_count), __VA_ARGS__})

static struct path_edge hop(enum hop which, const char *node, unsigned passed)
{
    return (struct path_edge){.hop = which, .node = node, .tried = 4, .passed = passed};
}

static struct path_edge to_pod(const char *node, const char *ip, unsigned passed)
{
    struct path_edge e = hop(HOP_ENDPOINT, node, passed);

    assert_true(ip_parse(&e.endpoint, ip));
    e.port = 8080;
    return e;
}

static void test_a_probe_of_the_ip_proves_no_endpoint_and_no_next_hop(void **state)
{
    (void)state;
    check(SETUP(L2, 1, .pods = 2), "? | ? | ? ?", "");
    check(SETUP(L2, 1, .pods = 2, .cause = CAUSE_ACCEPTED), "+ | + | ? ?", "");
    check(SETUP(BGP, 2, .pods = 1, .cause = CAUSE_ACCEPTED), "? ? | ?. .? | ??", "");
    check(SETUP(L2, 1, .pods = 1, .is_udp = true, .cause = CAUSE_RESOLVED), "+ | ? | ?",
          "UDP is not tested");
}

static void test_a_failed_probe_without_a_hop_test(void **state)
{
    (void)state;
    check(SETUP(L2, 1, .pods = 1, .cause = CAUSE_UNRESOLVED), "X | ? | ?", "no ARP reply");
    check(SETUP(L2, 1, .pods = 1, .cause = CAUSE_STRANGER), "X | ? | ?", "IP conflict");
    check(SETUP(L2, 1, .pods = 1, .cause = CAUSE_REFUSED), "+ | X | ?", "exact hop unknown");
}

static void test_causes_in_the_objects_mark_their_link(void **state)
{
    (void)state;
    check(SETUP("", 1, .pods = 1), "X | ? | ?", "no advertisement");
    check(SETUP(L2, 1, .pods = 1, .lacks_port = true, .cause = CAUSE_REFUSED), "+ | ? | X",
          "targetPort not found");
    check(SETUP(L2, 1, .pods = 2, .unready = 2), "- | ? | X X", "not ready");
    check(SETUP(L2, 1, .pods = 0), "- | ? | X", "no endpoints");
    check(SETUP(BGP, 2, .pods = 1, .session_down = "n1"), "? X | ?. .? | ??", "session down");
}

static void test_what_does_not_affect_clients_is_no_failure(void **state)
{
    (void)state;
    check(SETUP(L2, 1, .is_idle = true), "- | ? | -", "no endpoints");
    check(SETUP(L2, 1, .pods = 2, .unready = 1), "? | ? | - ?", "not ready");
    check(
        SETUP(L2, 1, .pods = 1, .cause = CAUSE_ACCEPTED, .edges = {to_pod("n0", "198.18.1.0", 0)}),
        "+ | + | ?", "inconclusive");
}

static void test_each_result_belongs_to_its_node_and_endpoint(void **state)
{
    (void)state;
    check(SETUP(BGP, 2, .pods = 2, .cause = CAUSE_DEGRADED,
                .edges = {hop(HOP_NETWORK, "", 4), hop(HOP_PROXY, "n1", 1),
                          to_pod("n0", "198.18.1.1", 0), to_pod("n1", "198.18.1.1", 4)}),
          "+ + | ?. .% | ?? X+", "Proxy on n1 1/4");
}

static void test_only_endpoints_that_can_get_the_traffic_are_connected(void **state)
{
    (void)state;
    check(SETUP(BGP, 3, .pods = 2, .is_local = true), "? ? | ?. .? | ?. .?", "");
    check(SETUP(L2, 1, .pods = 2, .is_ipv6 = true), "? | ? | -", "no endpoints");
}

static void test_a_summary_hides_no_failure(void **state)
{
    const struct setup many_pods = SETUP(L2, 1, .pods = 200, .cause = CAUSE_DEGRADED,
                                         .edges = {to_pod("n0", "198.18.1.150", 0)});

    (void)state;
    check(many_pods, "? | ? | X ? ? ? ? ?", "198.18.1.150 0/4");
    check(many_pods, "? | ? | X ? ? ? ? ?", "195 more endpoints");
    check(SETUP(BGP, 20, .pods = 1, .session_down = "n9"), "X ? ? ? | ?... .?.. ..?. ...? | ????",
          "17 more nodes");
}

static void test_a_summary_of_a_sample_has_not_passed(void **state)
{
    struct setup s = SETUP(BGP, 5, .pods = 1, .cause = CAUSE_ACCEPTED);
    const char *nodes[] = {"n0", "n1", "n2", "n3"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
        s.edges[i] = to_pod(nodes[i], "198.18.1.0", 4);
    check(s, "? ? ? ? | ?... .?.. ..?. ...? | +++?", "4/4 partly tested");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_probe_of_the_ip_proves_no_endpoint_and_no_next_hop),
        cmocka_unit_test(test_a_failed_probe_without_a_hop_test),
        cmocka_unit_test(test_causes_in_the_objects_mark_their_link),
        cmocka_unit_test(test_what_does_not_affect_clients_is_no_failure),
        cmocka_unit_test(test_each_result_belongs_to_its_node_and_endpoint),
        cmocka_unit_test(test_only_endpoints_that_can_get_the_traffic_are_connected),
        cmocka_unit_test(test_a_summary_hides_no_failure),
        cmocka_unit_test(test_a_summary_of_a_sample_has_not_passed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
