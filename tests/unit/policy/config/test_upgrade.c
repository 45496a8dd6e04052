/* SPDX-License-Identifier: Apache-2.0 */
/* Every state in which Helm can stop, and edits that are made while its notice remains. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "config/config_upgrade.h"
#include "model/chart_upgrade.h"
#include "world.h"

#include <string.h>

enum { ENTRIES_MAX = 6 };

struct entry {
    const char *kind, *name, *spec;
    const char *edit;      /* the spec after an edit with kubectl, or NULL */
    const char *peer_from; /* the annotation, or NULL */
};

#define ENTRY(kind_, name_, spec_) .kind = kind_, .name = name_, .spec = spec_
#define POOL(name, range) ENTRY("pool", name, "{'addresses':['192.0.2." range "']}")
#define L2(name, pools) ENTRY("l2", name, "{'ipAddressPools':[" pools "]}")
#define BGP(name, pools, peers)                                                                    \
    ENTRY("bgp", name, "{'ipAddressPools':[" pools "],'peers':[" peers "]}")
#define PEER(name, host, more)                                                                     \
    ENTRY("peer", name, "{'myASN':1,'peerASN':2,'peerAddress':'198.18.0." host "'" more "}")
#define UNNUMBERED(name, more) ENTRY("peer", name, "{'myASN':1,'peerASN':2" more "}")
#define OTHER_PASSWORD ",'password':'other'"
#define PASSWORD ",'password':'secret'"

static void add_quoted(struct text *t, const char *s, const char *quote)
{
    for (; *s != '\0'; s++) {
        if (*s == '\'')
            text_add(t, quote);
        else
            text_add_n(t, s, 1);
    }
}

/* The entry's own text serves as its checksum. */
static void add_annotations(struct text *t, const struct entry *e)
{
    text_add(t, "{'" CHART_ANNOTATION_ENTRY "':'");
    add_quoted(t, e->spec, "");
    if (e->peer_from != NULL)
        text_printf(t, "','steellb.io/peer-from':'%s", e->peer_from);
    text_add(t, "'}");
}

static void add_object(struct text *lines, const struct entry *e)
{
    text_printf(lines, "%s %s %s {'" CHART_LABEL_CONFIG "':'true'} ", e->kind, e->name,
                e->edit != NULL ? e->edit : e->spec);
    add_annotations(lines, e);
    text_add(lines, "\n");
}

static void add_notice(struct text *lines, const struct entry *entries)
{
    CLEANUP(text_done) struct text t = {0};

    for (const struct entry *e = entries; e->kind != NULL; e++) {
        const char *kind = str_eq(e->kind, "pool")  ? "IPAddressPool"
                           : str_eq(e->kind, "l2")  ? "L2Advertisement"
                           : str_eq(e->kind, "bgp") ? "BGPAdvertisement"
                                                    : "BGPPeer";
        const char *password = strstr(e->spec, PASSWORD);

        text_printf(&t, "%s{'apiVersion':'metallb.io/v1beta%d','kind':'%s','spec':",
                    e > entries ? "," : "", str_eq(e->kind, "peer") ? 2 : 1, kind);
        if (password != NULL)
            text_printf(&t, "%.*s,'password':'hidden'}", (int)(password - e->spec), e->spec);
        else
            text_add(&t, e->spec);
        text_printf(&t, ",'metadata':{'name':'%s','namespace':'" WORLD_NAMESPACE "','annotations':",
                    e->name);
        add_annotations(&t, e);
        text_add(&t, "}}");
    }
    text_add(lines, "node n {}\ncommunity notice {} {} {'" CHART_ANNOTATION_OBJECTS "':'[");
    add_quoted(lines, text_str(&t), "\\'");
    text_add(lines, "]'}\n");
}

/* How an IP is announced. Names do not matter to clients. */
static void describe(struct text *t, const struct snapshot *c, const char *address)
{
    const struct pool *pool;
    struct ip ip;

    assert_true(ip_parse(&ip, address));
    pool = snapshot_pool_of(c, &ip, 1);
    text_add(t, pool == NULL ? "[none" : pool->l2_count > 0 ? "[l2" : "[");
    for (size_t i = 0; pool != NULL && i < c->peer_count; i++) {
        const struct peer *p = &c->peers[i];
        bool is_reached = false;

        for (size_t k = 0; k < pool->bgp_count; k++)
            is_reached |= string_list_has(&pool->bgp[k]->peers, p->name);
        if (is_reached)
            text_printf(t, " %s/%u/%s", ip_format(p->address).s, p->peer_asn,
                        p->password != NULL ? p->password : "");
    }
    text_add(t, "]");
}

/* Describes a Service with one IP in each half of 192.0.2.0/24. */
static void evaluate(struct text *t, const char *lines, unsigned kinds)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
    CLEANUP(snapshot_unrefp) struct snapshot *cfg = NULL;
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct object service = {.kind = OBJ_SERVICE};
    const struct object *services[] = {&service};
    struct config_input in;
    struct world w;

    service.service.ingress_count = 2;
    service.service.ingress = arena_calloc(a, 2, sizeof(*service.service.ingress));
    service.service.ingress[0].ip = "192.0.2.1";
    service.service.ingress[1].ip = "192.0.2.200";
    world_init(&w, lines);
    in = world_input(&w);
    if (kinds != CONFIG_UPGRADE_ALL_KINDS)
        in.l2_advs = in.bgp_advs = in.peers = (struct object_list){0};
    (void)config_upgrade_complete(&in, kinds, (struct object_list){services, 1}, a);
    if (config_build(&cfg, &in, &faults, &warnings) < 0)
        text_add(t, "invalid");
    for (size_t i = 0; cfg != NULL && i < 2; i++)
        describe(t, cfg, service.service.ingress[i].ip);
    world_done(&w);
}

static void expect(const char *lines, unsigned kinds, const char *want)
{
    CLEANUP(text_done) struct text got = {0};

    evaluate(&got, lines, kinds);
    if (!str_eq(text_str(&got), want))
        fail_msg("%s\ngives %s\nwanted %s", lines, text_str(&got), want);
}

/* Helm has written the entries of `to` that are in the set `written`, and has deleted nothing. */
static void add_state(struct text *lines, const struct entry *from, const struct entry *to,
                      unsigned written)
{
    for (size_t i = 0; to[i].kind != NULL; i++) {
        if ((written & 1u << i) != 0)
            add_object(lines, &to[i]);
    }
    for (; from->kind != NULL; from++) {
        bool is_replaced = false;

        for (size_t i = 0; to[i].kind != NULL; i++)
            is_replaced |= (written & 1u << i) != 0 && str_eq(to[i].name, from->name);
        if (!is_replaced)
            add_object(lines, from);
    }
}

static void check_all_states(const struct entry *old, const struct entry *new)
{
    CLEANUP(text_done) struct text before = {0}, want = {0};
    size_t count = 0;

    add_state(&before, old, new, 0);
    text_add(&before, "node n {}\n");
    evaluate(&want, text_str(&before), CONFIG_UPGRADE_ALL_KINDS);
    assert_null(strstr(text_str(&want), "[]"));
    while (new[count].kind != NULL)
        count++;
    for (unsigned state = 0; state < 2u << count; state++) {
        CLEANUP(text_done) struct text lines = {0};

        add_state(&lines, old, new, state >> 1);
        add_notice(&lines, (state & 1) != 0 ? old : new); /* a rollback has written nothing */
        expect(text_str(&lines), CONFIG_UPGRADE_ALL_KINDS, text_str(&want));
        expect(text_str(&lines), 1u << OBJ_IP_ADDRESS_POOL | 1u << OBJ_COMMUNITY, "[][]");
    }
}

static void no_partial_state_changes_an_announcement(void **state)
{
    static const struct entry pairs[][2][ENTRIES_MAX] = {
        {{{POOL("a", "0/24")}, {L2("l", "'a'")}}, {{POOL("b", "0/24")}, {L2("l", "'b'")}}},
        {{{POOL("a", "0/24")}, {L2("l", "'a'")}}, {{POOL("b", "0/24")}, {L2("m", "'b'")}}},
        {{{POOL("a", "0/24")}, {L2("l", "'a'")}},
         {{POOL("a", "0/25")}, {POOL("b", "128/25")}, {L2("l", "'a'")}, {L2("m", "'b'")}}},
        {{{POOL("a", "0/25")}, {POOL("b", "128/25")}, {L2("l", "'a','b'")}},
         {{POOL("b", "0/25")}, {POOL("a", "128/25")}, {L2("l", "'a','b'")}}},
        {{{POOL("a", "0/24")}, {BGP("r", "'a'", "'p'")}, {PEER("p", "1", PASSWORD)}},
         {{POOL("b", "0/24")}, {BGP("s", "'b'", "'q'")}, {PEER("q", "1", PASSWORD)}}},
        {{{POOL("a", "0/24")},
          {BGP("r", "'a'", "'o','p'")},
          {PEER("o", "1", "")},
          {PEER("p", "2", PASSWORD)}},
         {{POOL("a", "0/24")},
          {BGP("r", "'a'", "'o','q'")},
          {PEER("o", "1", "")},
          {PEER("q", "2", PASSWORD)}}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        check_all_states(pairs[i][0], pairs[i][1]);
        check_all_states(pairs[i][1], pairs[i][0]);
    }
}

/* The second peer is renamed. The first one must neither stand in for it nor lend it a password. */
static void tells_routers_with_the_same_address_apart(void **state)
{
    static const struct entry pairs[][2] = {
        {{UNNUMBERED("o", ",'interface':'eth0'" OTHER_PASSWORD)},
         {UNNUMBERED("p", ",'interface':'eth1'" PASSWORD)}},
        {{PEER("o", "1", ",'vrf':'red'" OTHER_PASSWORD)},
         {PEER("p", "1", ",'vrf':'blue'" PASSWORD)}},
        {{UNNUMBERED("o", OTHER_PASSWORD), .peer_from = "gateway"},
         {UNNUMBERED("p", PASSWORD), .peer_from = "gateway-ipv6"}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        const struct entry old[ENTRIES_MAX] = {
            {POOL("a", "0/24")}, {BGP("r", "'a'", "'o','p'")}, pairs[i][0], pairs[i][1]};
        struct entry new[ENTRIES_MAX] = {
            {POOL("a", "0/24")}, {BGP("r", "'a'", "'o','q'")}, pairs[i][0], pairs[i][1]};

        new[3].name = "q";
        check_all_states(old, new);
    }
}

static void takes_no_more_from_the_notice_than_it_must(void **state)
{
    static const struct {
        struct entry existing[ENTRIES_MAX], notice[ENTRIES_MAX];
        const char *want;
    } rows[] = {
        /* Helm could not shrink the pool. */
        {{{POOL("a", "0/24")}, {L2("l", "")}}, {{POOL("a", "0/25")}, {L2("l", "")}}, "[l2][l2]"},
        /* The pool was shrunk after the failure. */
        {{{POOL("a", "0/24"), .edit = "{'addresses':['192.0.2.0/25']}"}, {L2("l", "")}},
         {{POOL("a", "0/24")}, {L2("l", "")}},
         "[l2][none]"},
        /* An edit caused the failure, and stays in effect. */
        {{{POOL("a", "0/24")},
          {POOL("b", "0/24")},
          {BGP("r", "'b'", "'p'")},
          {PEER("p", "1", ""), .edit = "{'myASN':1,'peerASN':3,'peerAddress':'198.18.0.1'}"}},
         {{POOL("b", "0/24")}, {BGP("r", "'b'", "'p'")}, {PEER("p", "1", "")}},
         "[ 198.18.0.1/3/][ 198.18.0.1/3/]"},
        /* An edit overlaps the new pool. */
        {{{POOL("a", "0/25"), .edit = "{'addresses':['192.0.2.0/24']}"},
          {POOL("b", "128/25")},
          {L2("l", "")}},
         {{POOL("a", "0/25")}, {POOL("b", "128/25")}, {L2("l", "")}},
         "[l2][l2]"},
        /* An additional peer was refused. */
        {{{POOL("a", "0/24")}, {BGP("r", "'a'", "'p','q'")}, {PEER("p", "1", "")}},
         {{POOL("a", "0/24")},
          {BGP("r", "'a'", "'p','q'")},
          {PEER("p", "1", "")},
          {PEER("q", "2", "")}},
         "[ 198.18.0.1/2/][ 198.18.0.1/2/]"},
        /* A password goes to no other router, and a peer is not used without its password. */
        {{{POOL("a", "0/24")},
          {POOL("b", "0/24")},
          {BGP("r", "'b'", "'p','q'")},
          {PEER("p", "1", PASSWORD)}},
         {{POOL("b", "0/24")},
          {BGP("r", "'b'", "'p','q'")},
          {PEER("p", "1", PASSWORD)},
          {PEER("q", "2", PASSWORD)}},
         "[ 198.18.0.1/2/secret][ 198.18.0.1/2/secret]"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text lines = {0};

        add_state(&lines, rows[i].existing, rows[i].notice, 0);
        add_notice(&lines, rows[i].notice);
        expect(text_str(&lines), CONFIG_UPGRADE_ALL_KINDS, rows[i].want);
    }
}

static void keeps_the_objects_outside_helm(void **state)
{
    static const struct entry old[ENTRIES_MAX] = {{POOL("a", "0/25")}};
    static const struct entry new[ENTRIES_MAX] = {{POOL("b", "0/25")}};
    CLEANUP(text_done) struct text lines = {0};

    (void)state;
    text_add(&lines, "pool own {'addresses':['192.0.2.128/25']}\nl2 own {}\n");
    add_state(&lines, old, new, 1);
    add_notice(&lines, new);
    expect(text_str(&lines), CONFIG_UPGRADE_ALL_KINDS, "[l2][l2]");
}

static void ignores_a_damaged_notice(void **state)
{
    static const char *const texts[] = {"", "{}", "[1]", "[{}]"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        CLEANUP(text_done) struct text lines = {0};

        add_object(&lines, &(struct entry){POOL("a", "0/24")});
        add_object(&lines, &(struct entry){POOL("b", "0/24")});
        text_printf(&lines, "community n {} {} {'" CHART_ANNOTATION_OBJECTS "':'%s'}\n", texts[i]);
        expect(text_str(&lines), CONFIG_UPGRADE_ALL_KINDS, "invalid");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_partial_state_changes_an_announcement),
        cmocka_unit_test(tells_routers_with_the_same_address_apart),
        cmocka_unit_test(takes_no_more_from_the_notice_than_it_must),
        cmocka_unit_test(keeps_the_objects_outside_helm),
        cmocka_unit_test(ignores_a_damaged_notice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
