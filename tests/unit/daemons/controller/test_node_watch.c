/* SPDX-License-Identifier: Apache-2.0 */
/* The IPs of a Service in a node pool follow the Nodes, their speakers and the endpoints. */
#include "scene.h"

#define OAK "{'type':'InternalIP','address':'192.0.2.1'}"
#define ELM "{'type':'InternalIP','address':'192.0.2.2'}"
#define BOTH "192.0.2.2 192.0.2.1"
#define LOCAL "{\"externalTrafficPolicy\":\"Local\"}"
#define EDGE "'labels':{'edge':'yes'}"

/* `meta` and `status` are further members of these objects. */
static void put_node(struct world *w, const char *name, const char *meta, const char *status)
{
    scene_put(w, "{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s',%s},'status':{%s}}",
              name, meta, status);
    world_settle(w);
}

static void put_report(struct world *w, const char *node, bool has_ipvs)
{
    scene_put(w,
              "{'apiVersion':'metallb.io/v1beta1','kind':'ConfigurationState','metadata':{"
              "'namespace':'metallb-system','name':'speaker-%s','labels':{"
              "'metallb.io/node-name':'%s'}},'status':{'conditions':[{'type':'steellb.io/Report',"
              "'message':'{\\'ipvs\\':%s}'}]}}",
              node, node, has_ipvs ? "true" : "false");
    world_settle(w);
}

static void put_slice(struct world *w, const char *node, const char *service)
{
    scene_put(w,
              "{'apiVersion':'discovery.k8s.io/v1','kind':'EndpointSlice','metadata':{'namespace':"
              "'default','name':'%s','labels':{'kubernetes.io/service-name':'%s'}},'addressType':"
              "'IPv4','endpoints':[{'addresses':['198.18.1.1'],'nodeName':'%s'}]}",
              node, service, node);
    world_settle(w);
}

static void put_pool(struct world *w)
{
    scene_put(w, "{'apiVersion':'metallb.io/v1beta1','kind':'IPAddressPool','metadata':{"
                 "'namespace':'metallb-system','name':'nodes','annotations':{"
                 "'steellb.io/from-nodes':'edge=yes'}},'spec':{'addresses':[]}}");
    world_settle(w);
}

static struct world *with_two_nodes(void **state)
{
    struct world *w = *state;

    put_node(w, "oak", EDGE, "'addresses':[" OAK "]");
    put_node(w, "elm", EDGE, "'addresses':[" ELM "]");
    put_report(w, "oak", false);
    put_pool(w);
    scene_service(w, "a", "{}", "{}");
    check_ips("a", BOTH);
    return w;
}

static void each_change_of_a_node_counts(void **state)
{
    static const struct {
        const char *meta, *status, *ips;
    } rows[] = {
        {"'labels':{}", "'addresses':[" ELM "]", "192.0.2.1"},
        {EDGE ",'annotations':{'steellb.io/drain':'true'}", "'addresses':[" ELM "]", "192.0.2.1"},
        {EDGE, "'addresses':[" ELM "],'conditions':[{'type':'Ready','status':'False'}]",
         "192.0.2.1"},
        {EDGE, "'addresses':[" ELM "],'conditions':[{'type':'NetworkUnavailable','status':'True'}]",
         "192.0.2.1"},
        {EDGE, "'addresses':[{'type':'InternalIP','address':'192.0.2.3'}]", "192.0.2.3 192.0.2.1"},
        {EDGE, "'addresses':[" ELM ",{'type':'ExternalIP','address':'203.0.113.2'}]",
         "203.0.113.2 " BOTH},
    };
    struct world *w = with_two_nodes(state);

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        put_node(w, "elm", rows[i].meta, rows[i].status);
        check_ips("a", rows[i].ips);
        put_node(w, "elm", EDGE, "'addresses':[" ELM "]");
        check_ips("a", BOTH);
    }
    world_delete(OBJ_NODE, "", "elm");
    world_settle(w);
    check_ips("a", "192.0.2.1");
}

static void a_change_of_an_ipv6_address_counts(void **state)
{
    struct world *w = with_two_nodes(state);

    scene_service(w, "b", "{}",
                  "{\"clusterIP\":\"2001:db8:5e::1\",\"clusterIPs\":[\"2001:db8:5e::1\"]}");
    put_node(w, "elm", EDGE, "'addresses':[" ELM ",{'type':'InternalIP','address':'2001:db8::2'}]");
    check_ips("b", "2001:db8::2");
    put_node(w, "elm", EDGE,
             "'addresses':[" ELM ",{'type':'InternalIP','address':'2001:db8::2'},"
             "{'type':'ExternalIP','address':'2001:db8:1::2'}]");
    check_ips("b", "2001:db8:1::2 2001:db8::2");
}

static void a_report_of_ipvs_removes_the_ips(void **state)
{
    struct world *w = with_two_nodes(state);

    put_report(w, "elm", false);
    put_report(w, "elm", true);
    check_ips("a", "");
    world_delete(OBJ_CONFIGURATION_STATE, "metallb-system", "speaker-elm");
    world_settle(w);
    check_ips("a", BOTH);
}

static void a_local_service_follows_its_endpoints(void **state)
{
    struct world *w = with_two_nodes(state);

    put_slice(w, "oak", "a");
    scene_service(w, "a", "{}", LOCAL);
    check_ips("a", "192.0.2.1");
    put_slice(w, "elm", "a");
    check_ips("a", BOTH);
    put_slice(w, "elm", "other");
    check_ips("a", "192.0.2.1");
    put_slice(w, "elm", "a");
    world_delete(OBJ_ENDPOINT_SLICE, "default", "oak");
    world_settle(w);
    check_ips("a", "192.0.2.2");
}

static void a_pool_that_is_created_again_has_the_current_nodes(void **state)
{
    struct world *w = with_two_nodes(state);

    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "nodes");
    world_settle(w);
    check_ips("a", "");
    world_delete(OBJ_NODE, "", "elm");
    put_pool(w);
    check_ips("a", "192.0.2.1");
}

/* The list of Nodes is late, so an incomplete store would have no IP for the Service. */
static void the_ips_stay_until_the_watch_is_complete(void **state)
{
    struct world *w = with_two_nodes(state);

    world_restart(w);
    fake_server.late = "/nodes";
    scene_run(w, 500);
    fake_server.late = NULL;
    scene_run(w, 500);
    check_ips("a", BOTH);
    assert_int_equal(w->service_puts, 0);
}

static void a_missing_permission_is_reported(void **state)
{
    struct world *w = with_two_nodes(state);

    world_restart(w);
    fake_server.forbidden = "/api/v1/nodes";
    world_synced(w);
    scene_run(w, 2000);
    assert_true(scene_reports("does not update node IPs"));
    check_ips("a", BOTH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(each_change_of_a_node_counts),
        SCENE_TEST(a_change_of_an_ipv6_address_counts),
        SCENE_TEST(a_report_of_ipvs_removes_the_ips),
        SCENE_TEST(a_local_service_follows_its_endpoints),
        SCENE_TEST(a_pool_that_is_created_again_has_the_current_nodes),
        SCENE_TEST(the_ips_stay_until_the_watch_is_complete),
        SCENE_TEST(a_missing_permission_is_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
