/* SPDX-License-Identifier: Apache-2.0 */
/* What the speaker asks of the rules in the kernel, while Services and Nodes come and go. */
#include "base/mem.h"
#include "rules/address_rules.h"
#include "rules/rules_process.h"
#include "scene.h"

#include <stdlib.h>

#define SILENT "'status':{'conditions':[{'type':'Ready','status':'Unknown'}]}"

/* This file replaces rules/address_rules.c, and keeps the last wish. */
static struct address_rules {
    size_t ips, ports, live;
} rules;

int __wrap_rules_process_start(const struct rules_options *o, struct event_base *base,
                               void (*died)(void *arg), void *arg, struct err *err);

int __wrap_rules_process_start(const struct rules_options *o, struct event_base *base,
                               void (*died)(void *arg), void *arg, struct err *err)
{
    (void)o, (void)base, (void)died, (void)arg, (void)err;
    return 0;
}

struct address_rules *address_rules_new(const struct address_rules_options *options)
{
    (void)options;
    rules = (struct address_rules){0};
    return &rules;
}

struct address_rules *address_rules_free(struct address_rules *r)
{
    (void)r;
    return NULL;
}

void address_rules_put(struct address_rules *r, struct address_entry **entry,
                       const struct address_wish *wish)
{
    *r = (struct address_rules){wish->ip_count, wish->port_count,
                                wish->port_count > 0 ? wish->ports[0].live_count : 0};
    free(*entry);
    *entry = r->ips + r->ports > 0 ? xmalloc(1) : NULL;
}

void address_rules_set_host(struct address_rules *r, const struct interfaces *interfaces)
{
    (void)r, (void)interfaces;
}

void address_rules_flush(struct address_rules *r)
{
    (void)r;
}

unsigned address_rules_features(const struct address_rules *r)
{
    (void)r;
    return ADDRESS_PING | ADDRESS_DIVERT;
}

const char *address_rules_obstacle(const struct address_rules *r)
{
    (void)r;
    return NULL;
}

const char *address_rules_diversion_obstacle(const struct address_rules *r)
{
    (void)r;
    return NULL;
}

size_t address_rules_diverted(const struct address_rules *r)
{
    return r->live > 0;
}

struct stale_flows *address_rules_stale_flows(const struct address_rules *r)
{
    (void)r;
    return NULL;
}

static void put_web(const char *meta, const char *policy)
{
    CLEANUP(xfreep)
    char *rest = xasprintf("'spec':{'type':'LoadBalancer','externalTrafficPolicy':'%s','ports':["
                           "{'port':80,'protocol':'TCP'}]},'status':{'loadBalancer':{'ingress':["
                           "{'ip':'" WEB_IP "'}]}}",
                           policy);

    scene_put(OBJ_SERVICE, "web", meta, rest);
}

static void put_endpoint(const char *node, const char *ip)
{
    CLEANUP(xfreep)
    char *rest = xasprintf("'addressType':'IPv4','ports':[{'port':8080,'protocol':'TCP'}],"
                           "'endpoints':[{'addresses':['%s'],'nodeName':'%s'}]",
                           ip, node);

    scene_put(OBJ_ENDPOINT_SLICE, node, "'labels':{'kubernetes.io/service-name':'web'}", rest);
}

/* iris2 has a Pod, but no speaker. */
static void with_two_pods(void)
{
    scene_put(OBJ_NODE, "iris2", "", "");
    put_endpoint("iris1", "198.51.100.1");
    put_endpoint("iris2", "198.51.100.2");
    put_web("", "Cluster");
}

static void check_rules(size_t ips, size_t ports, size_t live)
{
    speaker_pass(1000);
    assert_int_equal(rules.ips, ips);
    assert_int_equal(rules.ports, ports);
    assert_int_equal(rules.live, live);
}

static void the_rules_end_with_the_announcement(void)
{
    check_rules(1, 1, 0);
    scene_delete(OBJ_SERVICE, "web");
    check_rules(0, 0, 0);
    put_web("", "Cluster");
    check_rules(1, 1, 0);
    scene_delete(OBJ_L2_ADVERTISEMENT, "all");
    check_rules(0, 0, 0);
}

/* This node may announce the IP for another Service. */
static void the_ports_of_a_shared_ip_stay_until_the_deletion(void)
{
    put_web("'annotations':{'metallb.io/allow-shared-ip':'k'}", "Cluster");
    scene_delete(OBJ_L2_ADVERTISEMENT, "all");
    check_rules(0, 1, 0);
    scene_delete(OBJ_SERVICE, "web");
    check_rules(0, 0, 0);
}

static void a_silent_node_is_avoided_five_seconds_longer(void)
{
    check_rules(1, 1, 0);
    scene_put(OBJ_NODE, "iris2", "", SILENT);
    check_rules(1, 1, 1);
    scene_delete(OBJ_ENDPOINT_SLICE, "iris2");
    check_rules(1, 1, 1);
    speaker_pass(4000);
    check_rules(1, 1, 0);
    put_endpoint("iris2", "198.51.100.2");
    check_rules(1, 1, 1);
    scene_put(OBJ_NODE, "iris2", "", "");
    speaker_pass(5000);
    check_rules(1, 1, 0);
}

static void a_deleted_node_is_no_longer_avoided(void)
{
    scene_put(OBJ_NODE, "iris2", "", SILENT);
    check_rules(1, 1, 1);
    scene_delete(OBJ_NODE, "iris2");
    speaker_pass(5000);
    check_rules(1, 1, 0);
}

static void the_own_node_and_a_local_service_need_no_diversion(void)
{
    scene_put(OBJ_NODE, "iris1", "", SILENT);
    check_rules(1, 1, 0);
    put_web("", "Local");
    scene_put(OBJ_NODE, "iris2", "", SILENT);
    check_rules(1, 1, 0);
}

int main(void)
{
    CLEANUP(xfreep) char *flags = scene_gossip_flags("--avoid-dead-nodes");
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(the_rules_end_with_the_announcement, with_two_pods, flags),
        SCENE_TEST_WITH(the_ports_of_a_shared_ip_stay_until_the_deletion, with_two_pods, flags),
        SCENE_TEST_WITH(a_silent_node_is_avoided_five_seconds_longer, with_two_pods, flags),
        SCENE_TEST_WITH(a_deleted_node_is_no_longer_avoided, with_two_pods, flags),
        SCENE_TEST_WITH(the_own_node_and_a_local_service_need_no_diversion, with_two_pods, flags),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
