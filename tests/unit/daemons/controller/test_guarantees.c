/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses that change hands while writes are slow or fail, and addresses that are kept. */
#include "world.h"

#include "../../system/net/fake_clock.h"
#include "base/log.h"

#include <stdlib.h>
#include <string.h>

#define FOUR "\"192.0.2.0/30\""
#define PREFER                                                                                     \
    "{\"clusterIPs\":[\"198.18.0.1\",\"2001:db8:5e::1\"],\"ipFamilyPolicy\":\"PreferDualStack\"}"
#define IPV6 "{\"clusterIP\":\"2001:db8:5e::1\",\"clusterIPs\":[\"2001:db8:5e::1\"]}"
#define ASKS(ip) "{\"loadBalancerIP\":\"" ip "\"}"
#define PORT(n) "{\"ports\":[{\"port\":" #n "}]}"
#define WITH(members) "{\"annotations\":{" members "}}"
#define TWO_ADDRESSES "\"steellb.io/addresses\":\"2\""
#define REQUEST(ips) "\"metallb.io/loadBalancerIPs\":\"" ips "\""
#define SHARES "\"metallb.io/allow-shared-ip\":\"k\""

static bool was_told(const char *what)
{
    return strstr(text_str(&fake_server.events), what) != NULL;
}

/* The Services "a" and "b" never share. */
static void check_apart(struct world *w)
{
    CLEANUP(xfreep) char *a = world_ips("a"), *b = world_ips("b");
    char *rest = a;

    (void)w;
    for (const char *ip; (ip = strsep(&rest, " ")) != NULL;) {
        if (*ip != '\0' && strstr(b, ip) != NULL)
            fail_msg("a and b have %s\n%s", ip, text_str(&fake_server.events));
    }
}

static int setup(void **state)
{
    struct world *w = *state = xcalloc(1, sizeof(struct world));

    world_init(w, "");
    w->written = check_apart;
    world_synced(w);
    return 0;
}

static int teardown(void **state)
{
    world_done(*state);
    free(*state);
    return 0;
}

static void put(struct world *w, const char *name, const char *meta, const char *spec)
{
    world_service_meta(w, name, meta, spec);
    world_settle(w);
}

static void delete_service(struct world *w, const char *name)
{
    world_delete(OBJ_SERVICE, "default", name);
    world_settle(w);
}

static void tell_all(struct world *w)
{
    while (server_tell())
        ;
    world_loop(w);
}

/* Lets time pass in which every request about the Service "a" fails, and all others succeed. */
static void pass_while_a_fails(struct world *w, int ms)
{
    for (; ms > 0; ms -= 10) {
        for (tell_all(w); world_request(w, 0) != NULL; tell_all(w))
            world_answer(w, 0, strstr(world_request(w, 0), "/services/a") != NULL);
        world_pass(w, 10);
    }
}

static void restart(struct world *w)
{
    world_restart(w);
    world_synced(w);
}

/* --- an address changes hands --- */

static void an_address_is_written_after_its_removal(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    world_service(w, "a", ASKS("192.0.2.3"));
    world_service(w, "b", "{}");
    pass_while_a_fails(w, 200);
    check_ips("b", "");
    world_settle(w);
    check_ips("a", "192.0.2.3");
    check_ips("b", "192.0.2.0");
}

static void a_failing_write_holds_up_no_other_service(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    world_service(w, "a", ASKS("192.0.2.3"));
    world_service(w, "b", "{}");
    world_service(w, "c", ASKS("192.0.2.0"));
    pass_while_a_fails(w, 2000);
    check_ips("b", "192.0.2.1");
    check_ips("c", "");
    assert_true(was_told("[\"192.0.2.0\"] is still in the status of another Service"));
    world_settle(w);
    check_ips("c", "192.0.2.0");
}

static void two_services_exchange_addresses(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    put(w, "b", "{}", "{}");
    world_service(w, "a", ASKS("192.0.2.1"));
    world_service(w, "b", ASKS("192.0.2.0"));
    restart(w);
    world_settle(w);
    check_ips("a", "192.0.2.1");
    check_ips("b", "192.0.2.0");
}

/* The write of the first decision may have succeeded, although its response is an error. */
static void an_unconfirmed_address_is_not_free(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    world_settle_pools(w);
    world_service(w, "a", "{}");
    tell_all(w);
    w->holds_replies = true;
    world_answer(w, 0, false);
    w->replies[0].status = 500;
    w->holds_replies = false;
    world_reply(w);
    server_lose_last();
    world_service(w, "a", ASKS("192.0.2.3"));
    world_service(w, "b", "{}");
    pass_while_a_fails(w, 200);
    check_ips("a", "192.0.2.0");
    world_settle(w);
    check_ips("b", "192.0.2.0");
}

static void a_replaced_manifest_leaves_no_address_behind(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    put(w, "c", "{}", ASKS("192.0.2.3"));
    w->replaces = true;
    put(w, "a", "{}", ASKS("192.0.2.3"));
    put(w, "b", "{}", "{}");
    check_ips("a", "");
    check_ips("b", "192.0.2.0");
}

static void a_decision_to_share_is_not_written_over_an_edit(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", WITH(SHARES), PORT(80));
    world_service_meta(w, "b", WITH(SHARES), PORT(81));
    tell_all(w);
    world_service(w, "b", PORT(80));
    for (int i = 0; i < 20; i++) { /* the watch is late */
        if (world_request(w, 0) != NULL)
            world_answer(w, 0, false);
        world_pass(w, 20);
    }
    world_settle(w);
    check_ips("b", "192.0.2.1");
}

static void the_edited_service_leaves_also_after_a_restart(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "first", WITH(SHARES), PORT(80));
    put(w, "second", WITH(SHARES), PORT(81));
    put(w, "third", WITH(SHARES), PORT(82));
    world_service(w, "first", PORT(80));
    world_service_meta(w, "second", WITH(SHARES), PORT(82));
    restart(w);
    world_settle(w);
    check_ips("first", "192.0.2.1");
    check_ips("second", "192.0.2.2");
    check_ips("third", "192.0.2.0");
}

/* --- several addresses --- */

static void fewer_addresses_than_requested(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", WITH(TWO_ADDRESSES "," REQUEST("192.0.2.0,192.0.2.1")), "{}");
    put(w, "a", WITH(REQUEST("192.0.2.0,192.0.2.1")), "{}");
    put(w, "b", "{}", "{}");
    check_ips("a", "192.0.2.0");
    check_ips("b", "192.0.2.1");
}

static void a_late_address_is_appended(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    put(w, "b", WITH(TWO_ADDRESSES "," REQUEST("192.0.2.0,192.0.2.1")), "{}");
    restart(w);
    world_settle(w);
    assert_int_equal(w->service_puts, 0);
    delete_service(w, "a");
    check_ips("b", "192.0.2.1 192.0.2.0");
}

static void a_replaced_manifest_keeps_the_first_address(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", WITH(TWO_ADDRESSES "," REQUEST("192.0.2.3,192.0.2.2")), "{}");
    w->replaces = true;
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.3");
}

/* --- homes --- */

#define HOME "\"steellb.io/home\":\"oak\""

static void advertise(struct world *w, const char *annotations)
{
    CLEANUP(xfreep)
    char *json = xasprintf("{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"L2Advertisement\","
                           "\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"lan\","
                           "\"annotations\":{%s}},\"spec\":{}}",
                           annotations);

    world_put(w, json);
    world_settle(w);
}

/* An old home would move the address when steady placement applies again. */
static void a_home_goes_with_steady_placement(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    advertise(w, "\"steellb.io/placement\":\"steady\"");
    put(w, "a", WITH(HOME), "{}");
    put(w, "b", WITH(HOME "," TWO_ADDRESSES), "{}");
    put(w, "c", WITH(HOME), "{}");
    put(w, "c", WITH(HOME), ASKS("invalid"));
    assert_string_equal(world_annotation("a", "steellb.io/home"), "oak");
    assert_null(world_annotation("b", "steellb.io/home"));
    advertise(w, "");
    world_settle(w);
    assert_null(world_annotation("a", "steellb.io/home"));
    assert_null(world_annotation("c", "steellb.io/home"));
    check_ips("c", "192.0.2.3");
}

/* --- kept addresses --- */

#define KEEP "\"steellb.io/keep\":\"720h\""
#define HOST_PARTS "\"::f000:0-::f000:ff\""
#define FOLLOWS(prefix) "\"steellb.io/prefix-from\":\"eth0\",\"steellb.io/prefix\":\"" prefix "\""

static void store_kept(struct world *w)
{
    world_pass(w, 1200);
    world_settle_pools(w);
}

static void edit_kept(struct world *w, const char *lines)
{
    CLEANUP(xfreep)
    char *json = xasprintf("{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{"
                           "\"namespace\":\"metallb-system\",\"name\":\"steellb-kept-addresses\"},"
                           "\"data\":{\"addresses\":\"%s\"}}",
                           lines);

    world_put(w, json);
}

static void a_second_family_comes_to_rest(void **state)
{
    struct world *w = *state;
    size_t requests;

    world_pool_with(w, "home", FOUR ",\"2001:db8::/126\"", KEEP);
    put(w, "a", "{}", "{}");
    put(w, "a", "{}", PREFER);
    store_kept(w);
    check_ips("a", "192.0.2.0 2001:db8::");
    requests = fake_server.count;
    world_pass(w, 5000);
    assert_int_equal(fake_server.count, requests);
}

/* Creates one Service after the other, and measures the bytes per second of all requests. */
static void a_large_list_is_stored_less_often(void **state)
{
    struct world *w = *state;
    size_t bytes = 0, first;
    struct mono began;
    char name[64];

    world_pool_with(w, "home", "\"198.18.0.0/20\"", KEEP);
    for (int i = 0; i < 1000; i++) {
        snprintf(name, sizeof(name), "s%060d", i);
        world_service(w, name, "{}");
    }
    world_settle(w);
    store_kept(w);
    first = fake_server.count;
    began = mono_now();
    for (int i = 0; i < 20; i++) {
        snprintf(name, sizeof(name), "new%d", i);
        world_service(w, name, "{}");
        world_settle(w);
    }
    for (size_t i = first; i < fake_server.count; i++)
        bytes += strlen(fake_server.requests[i].line);
    assert_in_range((int64_t)bytes * NS_PER_SEC / mono_sub(mono_now(), began), 100000, 220000);
    store_kept(w);
    check_ips("new19", "198.18.3.251");
}

static void a_shared_address_stays_kept(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "udp", WITH(SHARES "," REQUEST("192.0.2.2")), PORT(53));
    put(w, "tcp", WITH(SHARES "," REQUEST("192.0.2.2")), PORT(853));
    delete_service(w, "tcp");
    put(w, "udp", WITH(SHARES), PORT(53));
    delete_service(w, "udp");
    put(w, "udp", WITH(SHARES), PORT(53));
    put(w, "tcp", WITH(SHARES), PORT(853));
    check_ips("tcp", "192.0.2.2");
    assert_false(was_told("KeptAddressTaken"));
}

static void only_the_requested_address_is_taken(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", WITH(TWO_ADDRESSES "," REQUEST("192.0.2.2,192.0.2.3")), "{}");
    delete_service(w, "a");
    put(w, "b", "{}", ASKS("192.0.2.2"));
    assert_true(was_told("192.0.2.2 was kept for default/a"));
    store_kept(w);
    restart(w);
    put(w, "a", WITH(TWO_ADDRESSES), "{}");
    check_ips("a", "192.0.2.3 192.0.2.0");
}

static void kept_addresses_follow_the_prefix(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "inside", HOST_PARTS, KEEP "," FOLLOWS("2001:db8:1::/64"));
    world_pool_with(w, "public", HOST_PARTS, KEEP "," FOLLOWS("2001:db8:9::/64"));
    put(w, "a", "{}", IPV6);
    delete_service(w, "a");
    world_pool_with(w, "inside", HOST_PARTS, KEEP "," FOLLOWS("2001:db8:2::/64"));
    store_kept(w);
    restart(w);
    put(w, "b", "{}", IPV6);
    put(w, "a", "{}", IPV6);
    check_ips("a", "2001:db8:2::f000:0");
}

static void kept_addresses_outlast_their_pool(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", "{}", ASKS("192.0.2.2"));
    delete_service(w, "a");
    store_kept(w);
    fake_clock.ns += 7200 * NS_PER_SEC;
    world_pass(w, 5000); /* the watches start again */
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    world_settle(w);
    world_pool_with(w, "renamed", FOUR, KEEP);
    world_settle(w);
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.2");
}

/* The watch delivers an earlier write of ours after a later one has succeeded. */
static void an_old_version_of_the_list_is_not_an_edit(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "b", "{}", "{}");
    store_kept(w);
    put(w, "a", "{}", ASKS("192.0.2.2"));
    delete_service(w, "a");
    store_kept(w);
    server_put(
        "/api/v1/namespaces/metallb-system/configmaps/steellb-kept-addresses",
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"resourceVersion\":\"1\","
        "\"namespace\":\"metallb-system\",\"name\":\"steellb-kept-addresses\"},"
        "\"data\":{\"addresses\":\"default/b 192.0.2.0\\n\"}}");
    world_settle(w);
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.2");
}

static void an_edited_line_counts_without_a_restart(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", "{}", "{}");
    delete_service(w, "a");
    store_kept(w);
    edit_kept(w, "default/a 192.0.2.3\\n");
    world_settle(w);
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.3");
}

/* --- changes of pools --- */

static void a_reservation_counts_at_once(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    world_settle(w);
    world_pool_with(w, "home", FOUR, "\"steellb.io/reserve\":\"192.0.2.0=default/b\"");
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.1");
}

static void a_reservation_counts_while_the_lease_is_lost(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    world_settle(w);
    reconciler_stop(w->reconciler);
    world_pool_with(w, "home", FOUR, "\"steellb.io/reserve\":\"192.0.2.0=default/b\"");
    world_service(w, "a", "{}");
    tell_all(w);
    reconciler_resume(w->reconciler);
    world_settle(w);
    check_ips("a", "192.0.2.1");
}

static void a_reservation_counts_for_an_edit(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    put(w, "a", "{}", "{}");
    world_pool_with(w, "home", FOUR, "\"steellb.io/reserve\":\"192.0.2.1=default/b\"");
    put(w, "a", WITH(TWO_ADDRESSES), "{}");
    check_ips("a", "192.0.2.0 192.0.2.2");
}

static void a_replaced_pool_gets_its_prefix_again(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", HOST_PARTS, FOLLOWS("2001:db8:1::/64"));
    put(w, "a", "{}", IPV6);
    put(w, "b", "{}", IPV6);
    delete_service(w, "a");
    world_pool_with(w, "home", HOST_PARTS, "\"steellb.io/prefix-from\":\"eth0\"");
    world_settle(w);
    world_pool_with(w, "home", HOST_PARTS, FOLLOWS("2001:db8:1::/64"));
    world_settle(w);
    check_ips("b", "2001:db8:1::f000:1");
    world_pool_with(w, "home", HOST_PARTS, "\"steellb.io/prefix-from\":\"eth0\"");
    world_settle(w);
    world_pass(w, 3100);
    world_settle(w);
    check_ips("b", "");
}

static void a_new_controller_waits_for_the_prefix(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", HOST_PARTS, FOLLOWS("2001:db8:1::/64"));
    put(w, "a", "{}", IPV6);
    world_restart(w);
    world_pool_with(w, "home", HOST_PARTS, "\"steellb.io/prefix-from\":\"eth0\"");
    world_synced(w);
    world_settle(w);
    check_ips("a", "2001:db8:1::f000:0");
    world_pass(w, 3100);
    world_settle(w);
    check_ips("a", "");
}

/* --- requests for a host part that two pools have --- */

static void host_parts_in_two_pools(struct world *w, const char *reserved)
{
    CLEANUP(xfreep)
    char *second = xasprintf(FOLLOWS("2001:db8:2::/64") ",\"steellb.io/reserve\":\"%s\"", reserved);

    world_pool_with(w, "first", HOST_PARTS, FOLLOWS("2001:db8:1::/64"));
    world_pool_with(w, "second", HOST_PARTS, second);
    world_settle(w);
}

static void a_host_part_is_taken_from_the_pool_that_reserves_it(void **state)
{
    struct world *w = *state;

    host_parts_in_two_pools(w, "::f000:10=default/a");
    put(w, "a", WITH(REQUEST("::f000:10")), IPV6);
    put(w, "b", WITH(REQUEST("::f000:11")), IPV6);
    check_ips("a", "2001:db8:2::f000:10");
    check_ips("b", "2001:db8:1::f000:11");
}

static void a_host_part_is_taken_from_the_pool_of_another_request(void **state)
{
    struct world *w = *state;

    host_parts_in_two_pools(w, "");
    put(w, "a", WITH(TWO_ADDRESSES "," REQUEST("::f000:10,2001:db8:2::f000:11")), IPV6);
    check_ips("a", "2001:db8:2::f000:10 2001:db8:2::f000:11");
}

/* --- the ConfigMap of kept addresses --- */

#define KEPT_NAME "steellb-kept-addresses"
#define DELETED " 1970-01-01T00:16:00Z" /* shortly before the simulated clock begins */

static const char *kept_lines(void)
{
    const json_t *data = json_object_get(world_document(OBJ_CONFIG_MAP, KEPT_NAME), "data");
    const char *lines = json_string_value(json_object_get(data, "addresses"));

    return lines != NULL ? lines : "";
}

static void a_full_list_omits_only_the_last_service(void **state)
{
    struct world *w = *state;
    CLEANUP(text_done) struct text lines = {0};

    world_pool_with(w, "home", "\"198.18.0.0/16\"", KEEP);
    world_settle(w);
    for (int i = 0; i < 10000; i++) /* 100 bytes each, but one less in the first line */
        text_printf(&lines, "default/s%0*d 198.18.%d.%d" DELETED "\\n", i > 0 ? 54 : 53, i,
                    100 + i / 100, 100 + i % 100);
    edit_kept(w, text_str(&lines));
    world_settle(w);
    for (const char *name = "zz"; *name != '\0'; name++) {
        CLEANUP(xfreep) char *line = xasprintf("default/%s ", name);

        put(w, name, "{}", "{}");
        world_pass(w, 6000);
        store_kept(w);
        assert_non_null(strstr(kept_lines(), line));
    }
    assert_null(strstr(kept_lines(), "default/zz "));
    check_ips("zz", "198.18.0.0");
    check_ips("z", "198.18.0.1");
}

static void a_removed_line_frees_the_address(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", "{}", "{}");
    put(w, "c", "{}", "{}");
    delete_service(w, "a");
    store_kept(w);
    edit_kept(w, "default/c 192.0.2.1\\n");
    world_settle(w);
    put(w, "b", "{}", "{}");
    check_ips("b", "192.0.2.0");
    assert_false(was_told("KeptAddressTaken"));
}

static void the_line_of_an_existing_service_is_written_again(void **state)
{
    static const char *const edits[] = {"", "default/a 192.0.2.3\\n"};
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", "{}", "{}");
    store_kept(w);
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        edit_kept(w, edits[i]);
        world_settle(w);
        store_kept(w);
        assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
        check_ips("a", "192.0.2.0");
    }
}

static void the_first_line_of_a_service_counts(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    edit_kept(w, "default/a 192.0.2.2" DELETED "\\ndefault/a 192.0.2.3" DELETED "\\n");
    world_settle(w);
    put(w, "a", "{}", "{}");
    check_ips("a", "192.0.2.2");
}

/* As when the ConfigMap is restored from a backup. */
static void a_line_with_an_old_prefix_gets_the_new_one(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", HOST_PARTS, KEEP "," FOLLOWS("2001:db8:2::/64"));
    world_settle(w);
    edit_kept(w, "default/a 2001:db8:1::f000:7" DELETED "\\n");
    world_settle(w);
    store_kept(w);
    assert_string_equal(kept_lines(), "default/a 2001:db8:2::f000:7" DELETED "\n");
}

/* The watch has not told of its deletion, or of its creation. No failure is logged or waited for.
 */
static void a_missing_list_is_created_and_an_existing_one_changed(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    world_settle(w);
    edit_kept(w, "");
    server_lose_last();
    put(w, "a", "{}", "{}");
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
    store_kept(w);
    world_delete(OBJ_CONFIG_MAP, "metallb-system", KEPT_NAME);
    server_lose_last();
    put(w, "b", "{}", "{}");
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\ndefault/b 192.0.2.1\n");
}

static void a_deletion_is_stored_when_the_lease_is_back(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    put(w, "a", "{}", "{}");
    store_kept(w);
    world_delete(OBJ_SERVICE, "default", "a");
    tell_all(w);
    reconciler_stop(w->reconciler);
    store_kept(w);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
    reconciler_resume(w->reconciler);
    store_kept(w);
    assert_non_null(strstr(kept_lines(), "default/a 192.0.2.0 1970-"));
}

/* More of them wait for one write than are handled in a turn of the loop. */
static void many_services_wait_for_the_list(void **state)
{
    enum { SERVICES = 250 };
    struct world *w = *state;

    world_pool_with(w, "home", "\"192.0.2.0/24\"", KEEP);
    world_settle(w);
    for (int i = 0; i < SERVICES; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        world_service(w, name, "{}");
    }
    world_settle(w);
    store_kept(w);
    assert_int_equal(w->service_puts, SERVICES);
}

/* The API server refuses a ConfigMap of more than 1 MiB. */
static void the_list_is_cut_at_its_limit(void **state)
{
    CLEANUP(text_done) struct text lines = {0};
    struct world *w = *state;

    world_pool_with(w, "home", "\"198.19.0.0/16\"", KEEP);
    for (int i = 0; i < 7000; i++)
        text_printf(&lines, "n%062d/s%062d 198.19.%d.%d" DELETED "\\n", 0, i, i / 256, i % 256);
    assert_true(lines.len > 1 << 20);
    edit_kept(w, text_str(&lines));
    world_settle(w);
    put(w, "a", "{}", "{}");
    store_kept(w);
    check_ips("a", "198.19.27.88");
    assert_memory_equal(kept_lines(), "default/a 198.19.27.88\n", 23);
    assert_in_range(strlen(kept_lines()), 900000, 1 << 20);
}

/* A list of 500 kB is written at most every 2.5 s, and a new Service waits for that. */
static void the_list_is_written_at_200_kb_per_second(void **state)
{
    CLEANUP(text_done) struct text lines = {0};
    struct world *w = *state;
    int64_t start_ns;

    world_pool_with(w, "home", "\"198.18.0.0/16\"", KEEP);
    world_settle(w);
    for (int i = 0; i < 4950; i++) /* 101 bytes each in JSON */
        text_printf(&lines, "default/s%054d 198.18.%d.%d" DELETED "\\n", i, 100 + i / 100,
                    100 + i % 100);
    edit_kept(w, text_str(&lines));
    world_settle(w);
    put(w, "a", "{}", "{}");
    check_ips("a", "198.18.0.0");
    start_ns = fake_clock.ns;
    put(w, "b", "{}", "{}");
    check_ips("b", "198.18.0.1");
    assert_in_range((fake_clock.ns - start_ns) / NS_PER_MS, 2480, 2520);
}

/* --- long failures --- */

/* Fails the requests about that collection, and answers all others. Returns how many failed. */
static size_t refuse_all(struct world *w, const char *collection)
{
    size_t failed = 0;

    for (tell_all(w); world_request(w, 0) != NULL; tell_all(w)) {
        bool fails = strstr(world_request(w, 0), collection) != NULL;

        world_answer(w, 0, fails);
        failed += fails;
    }
    return failed;
}

/* Pauses double, up to 1,000 s as in MetalLB. */
static void writes_are_retried_however_long_they_fail(void **state)
{
    static const char *const collections[] = {"/configmaps", "/services/"};
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP);
    world_settle(w);
    for (size_t i = 0; i < ARRAY_SIZE(collections); i++) {
        world_service(w, i == 0 ? "a" : "b", "{}");
        for (int tries = 0; tries < 25; tries++) {
            (void)refuse_all(w, collections[i]);
            fake_clock.ns += 1001 * NS_PER_SEC;
            assert_true(refuse_all(w, collections[i]) > 0);
        }
        fake_clock.ns += 1001 * NS_PER_SEC;
        store_kept(w);
    }
    check_ips("b", "192.0.2.1");
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\ndefault/b 192.0.2.1\n");
}

/* --- more work than fits into a turn of the loop --- */

static void many_homes_go_with_steady_placement(void **state)
{
    enum { SERVICES = 120 };
    struct world *w = *state;

    world_pool(w, "home", "\"192.0.2.0/24\"");
    advertise(w, "\"steellb.io/placement\":\"steady\"");
    for (int i = 0; i < SERVICES; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        world_service_meta(w, name, WITH(HOME), "{}");
    }
    world_settle(w);
    assert_string_equal(world_annotation("s0", "steellb.io/home"), "oak");
    advertise(w, "");
    world_settle(w);
    for (int i = 0; i < SERVICES; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        assert_null(world_annotation(name, "steellb.io/home"));
    }
}

/* --- large Services --- */

static void every_address_of_a_long_status_stays_taken(void **state)
{
    CLEANUP(text_done) struct text t = {0};
    struct world *w = *state;

    world_pool(w, "home", "\"192.0.2.100-192.0.2.199\"");
    text_add(&t, "{\"apiVersion\":\"v1\",\"kind\":\"Service\","
                 "\"metadata\":{\"name\":\"a\",\"namespace\":\"default\"},"
                 "\"spec\":{\"type\":\"LoadBalancer\",\"clusterIP\":\"198.18.0.1\"},"
                 "\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.107\"}");
    for (int i = 139; i >= 100; i--)
        text_printf(&t, ",{\"ip\":\"192.0.2.%d\"}", i);
    text_add(&t, "]}}}");
    world_put(w, text_str(&t));
    world_service(w, "b", "{}");
    pass_while_a_fails(w, 2000);
    check_ips("b", "192.0.2.140");
    world_pass(w, 2000);
    world_settle(w);
    put(w, "c", "{}", "{}");
    check_ips("c", "192.0.2.101");
}

static void only_eight_deprecated_annotations_are_reported(void **state)
{
    CLEANUP(text_done) struct text t = {0};
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    for (int i = 1; i <= 9; i++)
        text_printf(&t, "%s\"metallb.universe.tf/k%d\":\"\"", i > 1 ? "," : "{\"annotations\":{",
                    i);
    text_add(&t, "}}");
    world_service_meta(w, "a", text_str(&t), "{}");
    world_settle(w);
    assert_true(was_told("metallb.universe.tf/k8"));
    assert_false(was_told("metallb.universe.tf/k9"));
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_address_is_written_after_its_removal),
        TEST(a_failing_write_holds_up_no_other_service),
        TEST(two_services_exchange_addresses),
        TEST(an_unconfirmed_address_is_not_free),
        TEST(a_replaced_manifest_leaves_no_address_behind),
        TEST(a_decision_to_share_is_not_written_over_an_edit),
        TEST(the_edited_service_leaves_also_after_a_restart),
        TEST(fewer_addresses_than_requested),
        TEST(a_late_address_is_appended),
        TEST(a_replaced_manifest_keeps_the_first_address),
        TEST(a_home_goes_with_steady_placement),
        TEST(a_second_family_comes_to_rest),
        TEST(a_large_list_is_stored_less_often),
        TEST(a_shared_address_stays_kept),
        TEST(only_the_requested_address_is_taken),
        TEST(kept_addresses_follow_the_prefix),
        TEST(kept_addresses_outlast_their_pool),
        TEST(an_old_version_of_the_list_is_not_an_edit),
        TEST(an_edited_line_counts_without_a_restart),
        TEST(a_reservation_counts_at_once),
        TEST(a_reservation_counts_while_the_lease_is_lost),
        TEST(a_reservation_counts_for_an_edit),
        TEST(a_replaced_pool_gets_its_prefix_again),
        TEST(a_new_controller_waits_for_the_prefix),
        TEST(a_host_part_is_taken_from_the_pool_that_reserves_it),
        TEST(a_host_part_is_taken_from_the_pool_of_another_request),
        TEST(a_full_list_omits_only_the_last_service),
        TEST(a_removed_line_frees_the_address),
        TEST(the_line_of_an_existing_service_is_written_again),
        TEST(the_first_line_of_a_service_counts),
        TEST(a_line_with_an_old_prefix_gets_the_new_one),
        TEST(a_missing_list_is_created_and_an_existing_one_changed),
        TEST(a_deletion_is_stored_when_the_lease_is_back),
        TEST(many_services_wait_for_the_list),
        TEST(the_list_is_cut_at_its_limit),
        TEST(the_list_is_written_at_200_kb_per_second),
        TEST(writes_are_retried_however_long_they_fail),
        TEST(many_homes_go_with_steady_placement),
        TEST(every_address_of_a_long_status_stays_taken),
        TEST(only_eight_deprecated_annotations_are_reported),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
