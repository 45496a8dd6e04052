/* SPDX-License-Identifier: Apache-2.0 */
/* Complete admissions: from an AdmissionReview and the existing objects to the response. */
#include "webhook/admission.h"

#include "../../policy/config/world.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct {
    const char *word, *version, *kind;
    enum object_kind object;
} kinds[] = {
    {"pool", "v1beta1", "IPAddressPool", OBJ_IP_ADDRESS_POOL},
    {"l2", "v1beta1", "L2Advertisement", OBJ_L2_ADVERTISEMENT},
    {"bgp", "v1beta1", "BGPAdvertisement", OBJ_BGP_ADVERTISEMENT},
    {"peer", "v1beta2", "BGPPeer", OBJ_BGP_PEER},
    {"bfd", "v1beta1", "BFDProfile", OBJ_BFD_PROFILE},
    {"community", "v1beta1", "Community", OBJ_COMMUNITY},
};

/* Returns the JSON of an object from a line of `exists`, in `namespace`; the caller frees it. */
static char *document_of(const char *line, const char *namespace, enum object_kind *ret_kind)
{
    size_t kind = 0, word = strcspn(line, " "), name;
    char *text;

    while (strlen(kinds[kind].word) != word || strncmp(kinds[kind].word, line, word) != 0)
        kind++;
    line += word + 1;
    name = strcspn(line, " ");
    *ret_kind = kinds[kind].object;
    text = xasprintf("{'apiVersion':'metallb.io/%s','kind':'%s','metadata':{'name':'%.*s',"
                     "'namespace':'%s'},'spec':%s}",
                     kinds[kind].version, kinds[kind].kind, (int)name, line, namespace,
                     line + name + 1);
    for (char *p = text; *p != '\0'; p++) {
        if (*p == '\'')
            *p = '"';
    }
    return text;
}

/* Returns the objects of these kinds. */
static struct store *read_world(const char *lines, unsigned wanted)
{
    struct store *store = store_new();
    struct world w;

    world_init(&w, lines);
    for (size_t i = 0; i < w.count; i++) {
        if ((wanted & 1u << w.objects[i]->kind) != 0)
            store_put_take(store, w.objects[i]);
        else
            object_free(w.objects[i]);
    }
    w.count = 0;
    world_done(&w);
    return store;
}

enum { SEEN_MAX = 64 };

/* The lines of a text, each cut after SEEN_MAX, with ' for ". */
static void add_lines(struct text *t, const char *lines)
{
    while (*lines != '\0') {
        size_t len = strcspn(lines, "\n");

        text_add(t, "\n");
        for (size_t i = 0; i < len && i < SEEN_MAX; i++)
            text_add_n(t, lines[i] == '"' ? "'" : lines + i, 1);
        lines += len + (lines[len] == '\n');
    }
}

/* "yes" or "no", then the lines of the message and of the warnings. */
static void read_answer(struct text *ret, const char *answer)
{
    json_t *doc = json_loads(answer, 0, NULL);
    json_t *response = json_object_get(doc, "response"), *warning;
    const char *message =
        json_string_value(json_object_get(json_object_get(response, "status"), "message"));
    size_t i;

    text_add(ret, json_is_true(json_object_get(response, "allowed")) ? "yes" : "no");
    if (message != NULL)
        add_lines(ret, message);
    json_array_foreach(json_object_get(response, "warnings"), i, warning)
        add_lines(ret, json_string_value(warning));
    json_decref(doc);
}

/* False when more objects must be read before the verdict is final. */
static bool judge(struct text *ret, const char *exists, const struct admission_question *q,
                  bool has_all)
{
    const struct admission_needs needs = admission_needs_of(q, WORLD_NAMESPACE);
    const unsigned read = needs.rule | needs.advice;
    CLEANUP(admission_verdict_done) struct admission_verdict verdict;
    CLEANUP(store_freep) struct store *store = read_world(exists, has_all ? UINT_MAX : read);
    CLEANUP(store_freep) struct store *watched = read_world(exists, needs.watched);
    const struct admission_world world = {
        .store = store,
        .watched = has_all ? NULL : watched,
        .namespace = WORLD_NAMESPACE,
        .with_advice = true,
    };
    CLEANUP(xfreep) char *answer = NULL;
    bool is_advised;

    admission_judge(&verdict, &is_advised, q, &world);
    answer = admission_response(q, &verdict);
    read_answer(ret, answer);
    return admission_doubt(q, store, &verdict) == 0 && !is_advised;
}

static void ask(struct text *ret, const char *exists, const char *operation, const char *line,
                const char *namespace)
{
    CLEANUP(admission_question_done) struct admission_question q;
    CLEANUP(err_done) struct err err = {0};
    enum object_kind kind;
    CLEANUP(xfreep) char *document = document_of(line, namespace, &kind);
    CLEANUP(xfreep)
    char *review = xasprintf(
        "{\"request\":{\"uid\":\"u-1\",\"operation\":\"%s\",\"object\":%s,\"oldObject\":%s}}",
        operation, str_eq(operation, "DELETE") ? "null" : document,
        str_eq(operation, "CREATE") ? "null" : document);
    CLEANUP(text_done) struct text first = {0};

    assert_int_equal(admission_question_read(&q, kind, review, strlen(review), &err), 0);
    judge(ret, exists, &q, true);
    if (judge(&first, exists, &q, false))
        assert_string_equal(text_str(ret), text_str(&first));
}

#define YES "yes"
#define NO "no"
#define AN_L2 "l2 all {}\n" /* avoids the warning about a pool without advertisement */
#define A_POOL "pool a {'addresses':['192.0.2.0/25']}\n"
#define B_POOL "pool b {'addresses':['192.0.2.128/25']}\n"
#define NODES "node n1 {'rack':'1'}\nnode n2 {'rack':'2'}\n"
#define ON_RACK(n_) "'nodeSelectors':[{'matchLabels':{'rack':'" n_ "'}}]"
#define PEER_AT(address_) "{'myASN':1,'peerASN':2,'peerAddress':'" address_ "'"

static const struct row {
    const char *name, *exists, *operation, *object, *want;
} rows[] = {
    {"a first pool", AN_L2, "CREATE", "pool a {'addresses':['192.0.2.0/25']}", YES},
    {"a second pool", AN_L2 A_POOL, "CREATE", "pool b {'addresses':['192.0.2.128/25']}", YES},
    {"a pool over another", AN_L2 A_POOL, "CREATE", "pool b {'addresses':['192.0.2.0/24']}",
     NO "\nCIDR '192.0.2.0/24' in pool 'b' overlaps with already defined CI"},
    {"a pool under another", AN_L2 "pool b {'addresses':['192.0.2.0/24']}", "CREATE",
     "pool a {'addresses':['192.0.2.0/25']}",
     NO "\nCIDR '192.0.2.0/24' in pool 'b' overlaps with already defined CI"},
    {"a pool instead of itself", AN_L2 A_POOL, "UPDATE", "pool a {'addresses':['192.0.2.0/24']}",
     YES},
    {"two faults", AN_L2 A_POOL, "UPDATE", "pool a {'addresses':['x','192.0.2.9-192.0.2.1']}",
     NO "\nparsing address pool a: invalid CIDR 'x' in pool 'a': invalid CI"
        "\nparsing address pool a: invalid CIDR '192.0.2.9-192.0.2.1' in po"},
    {"a pool whose advertisement comes later", "", "CREATE",
     "pool a {'addresses':['192.0.2.0/25']}", YES},
    {"an advertisement that comes before the first pool", "", "CREATE", "l2 b {}", YES},
    {"an advertisement that names and selects the first pool", "", "CREATE",
     "bgp b {'ipAddressPools':['a'],'ipAddressPoolSelectors':[{'matchLabels':{'a':'b'}}]}", YES},
    {"a new advertisement that misses the existing pool", AN_L2 A_POOL, "CREATE",
     "l2 b {'ipAddressPools':['b']}",
     YES "\nipAddressPools names 'b', and there is no such IPAddressPool: cr"
         "\nthis advertisement reaches no IPAddressPool and announces nothin"},
    {"an advertisement that leaves a pool", A_POOL "l2 b {}", "UPDATE",
     "l2 b {'ipAddressPools':['b']}",
     YES "\nipAddressPools names 'b', and there is no such IPAddressPool: cr"
         "\nthis advertisement reaches no IPAddressPool and announces nothin"
         "\nno L2Advertisement or BGPAdvertisement reaches this pool, so its"},
    {"an L2 advertisement that leaves a pool to BGP",
     A_POOL B_POOL "l2 lan {}\nbgp routed {'ipAddressPools':['b']}", "UPDATE",
     "l2 lan {'ipAddressPools':['a']}", YES},
    {"a BGP advertisement that leaves a pool to Layer 2",
     A_POOL B_POOL "l2 lan {'ipAddressPools':['a']}\nbgp routed {}", "UPDATE",
     "bgp routed {'ipAddressPools':['b']}", YES},
    {"a BGP advertisement that leaves a pool to none",
     A_POOL B_POOL "l2 lan {'ipAddressPools':['b']}\nbgp routed {}", "UPDATE",
     "bgp routed {'ipAddressPools':['b']}",
     YES "\nno L2Advertisement or BGPAdvertisement reaches this pool, so its"},
    {"an L2 advertisement beside a faulty one for BGP",
     A_POOL "bgp routed {'aggregationLength':8,'communities':['x'],'peers':['p']}", "CREATE",
     "l2 lan {}", YES},
    {"a BGP advertisement beside a faulty one for Layer 2",
     A_POOL "l2 lan {'ipAddressPools':['a','a']}", "CREATE", "bgp routed {}", YES},
    {"a good pool beside a bad one", AN_L2 "pool x {'addresses':['x']}", "CREATE",
     "pool a {'addresses':['192.0.2.0/25']}",
     YES "\nparsing address pool x: invalid CIDR 'x' in pool 'x': invalid CI"},
    {"a pool that mends one of two overlaps",
     AN_L2 A_POOL "pool b {'addresses':['192.0.2.0/26']}\npool c {'addresses':['192.0.2.0/27']}",
     "UPDATE", "pool a {'addresses':['192.0.2.128/25']}",
     YES "\nCIDR '192.0.2.0/27' in pool 'c' overlaps with already defined CI"},
    {"a bad pool that becomes worse", AN_L2 "pool a {'addresses':['x']}", "UPDATE",
     "pool a {'addresses':['x','y']}",
     NO "\nparsing address pool a: invalid CIDR 'y' in pool 'a': invalid CI"},
    {"a pool for namespaces that do not exist", AN_L2 "ns web {}", "CREATE",
     "pool a {'addresses':['192.0.2.0/25'],'serviceAllocation':{'namespaceSelectors':["
     "{'matchLabels':{'a':'b'}}]}}",
     YES "\nserviceAllocation.namespaceSelectors match no namespace, so this"},
    {"a pool with the address of a node",
     AN_L2 "node n {} [{'type':'InternalIP','address':'192.0.2.7'}]", "CREATE",
     "pool a {'addresses':['192.0.2.0/25']}",
     YES "\n192.0.2.7 is the address of node n: no other node announces it, "},
    {"a pool that becomes too small for an advertisement",
     "bgp b {'aggregationLength':26}\npool a {'addresses':['192.0.2.0/25']}", "UPDATE",
     "pool a {'addresses':['192.0.2.0/28']}",
     YES "\ninvalid aggregation length 26: prefix 28 in this pool is more sp"},

    {"an advertisement of a pool that is too small", "pool a {'addresses':['1.1.1.0/28']}",
     "CREATE", "bgp b {'aggregationLength':26}",
     NO "\ninvalid aggregation length 26: prefix 28 in this pool is more sp"},
    {"an advertisement with selectors of Services", A_POOL, "CREATE",
     "bgp b {'aggregationLength':24,'serviceSelectors':[{'matchLabels':{'a':'b'}}]}",
     NO "\nserviceSelectors and aggregationLength are mutually exclusive, b"
        "\ninvalid aggregation length 24: prefix 25 in this pool is more sp"},
    {"an advertisement with an alias",
     A_POOL "community c {'communities':[{'name':'x','value':'1:2'}]}", "CREATE",
     "bgp b {'communities':['x']}", YES},
    {"an advertisement with an unknown alias", A_POOL, "CREATE", "bgp b {'communities':['x']}",
     YES "\ninvalid community format: x; invalid community 'x' in BGP advert"},
    {"an advertisement with a bad community", A_POOL, "CREATE", "bgp b {'communities':['1:x']}",
     NO "\ninvalid community value: invalid section 'x' of community '1:x',"
        "\ninvalid community '1:x' in BGP advertisement"},
    {"an advertisement to an unknown peer", A_POOL, "CREATE", "bgp b {'peers':['x']}",
     YES "\npeers names 'x', and there is no such BGPPeer: create it, or cor"},
    {"an advertisement that conflicts with a later one", A_POOL NODES "bgp z {'localPref':100}",
     "CREATE", "bgp b {'localPref':200}",
     NO "\ninvalid local preference 100: local preference 200 was already s"},
    {"an advertisement that conflicts on no common node",
     A_POOL NODES "bgp z {'localPref':100," ON_RACK("1") "}", "CREATE",
     "bgp b {'localPref':200," ON_RACK("2") "}", YES},
    {"an advertisement of IPv6 to a peer with echo",
     "pool a {'addresses':['2001:db8::/64']}\nbfd e {'echoMode':true}\npeer p " PEER_AT(
         "192.0.2.1") ",'bfdProfile':'e'}",
     "CREATE", "bgp b {}",
     YES "\npool a has bgpadvertisement b which references peer p which has "},

    {"an L2 advertisement", A_POOL, "CREATE", "l2 b {'ipAddressPools':['a']}", YES},
    {"an L2 advertisement of the same pool twice", A_POOL, "CREATE",
     "l2 b {'ipAddressPools':['a','a']}", NO "\nduplicate definition of ipAddressPools 'a'"},
    {"an L2 advertisement from no node", A_POOL NODES, "CREATE", "l2 b {" ON_RACK("3") "}",
     YES "\nnodeSelectors match no node, so this L2Advertisement is used now"},

    {"a peer", NODES, "CREATE", "peer p " PEER_AT("192.0.2.1") "}", YES},
    {"a peer at no address", NODES, "CREATE", "peer p " PEER_AT("1.1.1") "}",
     NO "\nparsing peer p invalid BGPPeer address '1.1.1'"},
    {"a peer twice on a node", NODES "peer p " PEER_AT("192.0.2.1") "}", "CREATE",
     "peer q " PEER_AT("192.0.2.1") "," ON_RACK("1") "}",
     NO "\npeer 192.0.2.1 already exists: BGPPeers 'p' and 'q' select the s"},
    {"a peer once on each node", NODES "peer p " PEER_AT("192.0.2.1") "," ON_RACK("2") "}",
     "CREATE", "peer q " PEER_AT("192.0.2.1") "," ON_RACK("1") "}", YES},
    {"a peer of no node", NODES, "CREATE", "peer p " PEER_AT("192.0.2.1") "," ON_RACK("3") "}",
     YES "\nnodeSelectors match no node, so this BGPPeer is used nowhere: co"},
    {"a peer without its profile", NODES, "CREATE",
     "peer p " PEER_AT("192.0.2.1") ",'bfdProfile':'e'}",
     YES "\npeer p referencing non existing bfd profile e"},
    {"a peer with a Secret, which is not checked", NODES, "CREATE",
     "peer p " PEER_AT("192.0.2.1") ",'passwordSecret':{'name':'s'}}", YES},
    {"a peer with disableMP", NODES, "CREATE", "peer p " PEER_AT("192.0.2.1") ",'disableMP':true}",
     YES "\ndisable mp is deprecated and has no effect since it's the defaul"},
    {"a faulty peer with disableMP", NODES, "CREATE", "peer p {'myASN':1,'disableMP':true}",
     NO "\nparsing peer p missing peer ASN and dynamicASN"
        "\nparsing peer p peer has no Address or Interface specified"},
    {"a peer that the schema would refuse", NODES, "CREATE",
     "peer p " PEER_AT("192.0.2.1") ",'connectTime':'0s'}",
     NO "\nspec.connectTime: connect time should be between 1 seconds to 65"},

    {"a community out of range", "", "CREATE",
     "community c {'communities':[{'name':'x','value':'99999999:1'}]}",
     NO "\nparsing community 'x': invalid community value: invalid section "},
    {"a community with a wrong marker", "", "UPDATE",
     "community c {'communities':[{'name':'x','value':'lar:123:9999:123'}]}",
     NO "\nparsing community 'x': invalid community value: invalid marker f"},
    {"an alias twice", "community b {'communities':[{'name':'x','value':'1:1'}]}", "CREATE",
     "community c {'communities':[{'name':'x','value':'1:1'}]}",
     NO "\nduplicate definition of community 'x'"},
    {"an alias that an advertisement misses",
     "bgp b {'communities':['x']}\ncommunity c {'communities':[{'name':'x','value':'1:1'}]}",
     "UPDATE", "community c {'communities':[]}",
     YES "\ninvalid community format: x; invalid community 'x' in BGP advert"},

    {"a profile", "", "CREATE", "bfd e {}", YES},
    {"a profile out of range", "", "CREATE", "bfd e {'detectMultiplier':1}",
     NO "\nparsing bfd profile #1: invalid value 1, must be in 2-255 range"
        "\ninvalid detect multiplier value"},
    {"a profile that is used", "peer p " PEER_AT("192.0.2.1") ",'bfdProfile':'e'}", "DELETE",
     "bfd e {}", NO "\nfailed to delete BFDProfile e, used by BGPPeer p"},
    {"a profile that is not", "peer p " PEER_AT("192.0.2.1") ",'bfdProfile':'f'}", "DELETE",
     "bfd e {}", YES},
    {"the end of a pool", A_POOL, "DELETE", "pool a {'addresses':[]}", YES},
    {"a connection", A_POOL, "CONNECT", "pool a {'addresses':[]}", YES},
};

static void answers(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct row *row = &rows[i];
        CLEANUP(text_done) struct text got = {0};

        ask(&got, row->exists, row->operation, row->object, WORLD_NAMESPACE);
        if (!str_eq(text_str(&got), row->want))
            fail_msg("%s:\n%s\nwanted\n%s", row->name, text_str(&got), row->want);
    }
}

/* For every kind, without reading existing objects. */
static void refuses_other_namespaces(void **state)
{
    static const char *const lines[] = {
        "pool x {'addresses':['192.0.2.0/25']}", "l2 x {}",  "bgp x {}",
        "peer x " PEER_AT("192.0.2.1") "}",      "bfd x {}", "community x {}"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        CLEANUP(text_done) struct text got = {0};

        ask(&got, "", "CREATE", lines[i], "default");
        assert_string_equal(text_str(&got),
                            NO "\nresource must be created in metallb-system namespace");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers),
        cmocka_unit_test(refuses_other_namespaces),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
