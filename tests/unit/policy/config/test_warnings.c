/* SPDX-License-Identifier: Apache-2.0 */
/* Valid configurations that are probably mistakes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "world.h"

#define POOL "pool p {'addresses':['192.0.2.0/24']}\n"
#define PEER(more) "peer tor {'myASN':1,'peerASN':2,'peerAddress':'192.0.2.1'" more "}\n"
#define SCOPED(allocation)                                                                         \
    "pool p {'addresses':['192.0.2.0/24'],'serviceAllocation':" allocation "}\nl2 a {}\n"
#define SECRET(password_)                                                                          \
    "secret s {'type':'kubernetes.io/basic-auth','stringData':{'password':'" password_ "'}}\n"
#define TEN "0123456789"
#define RACK9 "'nodeSelectors':[{'matchLabels':{'rack':'9'}}]"

#define RESERVING(list)                                                                            \
    "pool p {'addresses':['192.0.2.0/24']} {} {'steellb.io/reserve':'" list "'}\n"
#define RESERVES "IPAddressPool p: annotation steellb.io/reserve has "
#define FORM "write ADDRESS=NAMESPACE/NAME, with commas between\n"

static const struct {
    const char *name, *lines, *warnings;
} rows[] = {
    {"nothing to say", POOL "l2 a {}\nbgp b {'peers':['tor']}\nnode n {}\n" PEER(""), ""},
    {"pool that does not exist", POOL "l2 a {'ipAddressPools':['p','q']}\n",
     "L2Advertisement a: ipAddressPools names \"q\", and there is no such IPAddressPool: create "
     "it, or correct the name\n"},
    {"no pool at all", POOL "l2 a {}\nbgp b {'ipAddressPools':['q']}\n",
     "BGPAdvertisement b: ipAddressPools names \"q\", and there is no such IPAddressPool: create "
     "it, or correct the name\n"
     "BGPAdvertisement b: this advertisement reaches no IPAddressPool and announces nothing: name "
     "a pool that exists, or remove ipAddressPools and ipAddressPoolSelectors to reach all "
     "pools\n"},
    {"no pools", "l2 a {}\n",
     "L2Advertisement a: this advertisement reaches no IPAddressPool and announces nothing: create "
     "a pool\n"},
    {"pool selector that matches nothing",
     POOL "l2 a {'ipAddressPools':['p'],'ipAddressPoolSelectors':[{'matchLabels':{'a':'b'}}]}\n",
     "L2Advertisement a: the ipAddressPoolSelectors entry a=b matches no IPAddressPool: correct "
     "it, or label the pools\n"},
    {"peer that does not exist", POOL "bgp b {'peers':['192.0.2.1']}\n" PEER(""),
     "BGPAdvertisement b: peers names \"192.0.2.1\", and there is no such BGPPeer: create it, or "
     "correct the name (it is the name of the object, not an address)\n"},
    {"no node for an L2Advertisement", POOL "l2 a {" RACK9 "}\nnode n {}\n",
     "L2Advertisement a: nodeSelectors match no node, so this L2Advertisement is used nowhere: "
     "correct them, or label the nodes\n"},
    {"no node for a BGPAdvertisement", POOL "bgp a {" RACK9 "}\nnode n {}\n",
     "BGPAdvertisement a: nodeSelectors match no node, so this BGPAdvertisement is used nowhere: "
     "correct them, or label the nodes\n"},
    {"weights by endpoints", POOL "bgp b {} {} {'steellb.io/weight':'endpoints'}\n", ""},
    {"another word for weights", POOL "bgp b {} {} {'steellb.io/weight':'10'}\n",
     "BGPAdvertisement b: annotation steellb.io/weight is \"10\", and has no effect; use "
     "endpoints, or put a number on each Node\n"},
    {"reserved addresses",
     RESERVING("192.0.2.1=shop/web, 192.0.2.2 = shop/db\\n192.0.2.3=shop/dns,") "l2 a {}\n", ""},
    {"reserved for what is no Service", RESERVING("192.0.2.1=web,192.0.2.2,x=shop/web") "l2 a {}\n",
     RESERVES "\"192.0.2.1=web\", which reserves nothing; " FORM RESERVES
              "\"192.0.2.2\", which reserves nothing; " FORM RESERVES
              "\"x=shop/web\", which reserves nothing; " FORM},
    {"reserved for several", RESERVING("192.0.2.1=a/b,192.0.2.1=a/c,192.0.2.3=a/b") "l2 a {}\n",
     ""},
    {"more than a Service can have",
     RESERVING("192.0.2.1=a/b,192.0.2.2=a/b,192.0.2.3=a/b,192.0.2.4=a/b") "l2 a {}\n",
     RESERVES "192.0.2.4 for a/b, which reserves nothing: a Service has at most 3 addresses of "
              "each family\n"},
    {"reserved elsewhere", RESERVING("198.51.100.1=a/b") "l2 a {}\n",
     RESERVES "198.51.100.1, which is not in this pool\n"},
    {"kept addresses",
     "pool p {'addresses':['192.0.2.0/24']} {} {'steellb.io/keep':'720h'}\nl2 a {}\n", ""},
    {"kept for days",
     "pool p {'addresses':['192.0.2.0/24']} {} {'steellb.io/keep':'30d'}\nl2 a {}\n",
     "IPAddressPool p: annotation steellb.io/keep is \"30d\", so no address is kept; write a "
     "duration such as 720h\n"},
    {"no node for a peer", PEER("," RACK9) "node n {}\n",
     "BGPPeer tor: nodeSelectors match no node, so this BGPPeer is used nowhere: correct them, or "
     "label the nodes\n"},
    {"no nodes known", POOL "l2 a {" RACK9 "}\n" PEER("," RACK9), ""},
    {"pool without advertisement",
     POOL "pool q {'addresses':['198.51.100.0/24']}\n"
          "l2 a {'ipAddressPools':['p']}\n",
     "IPAddressPool q: no L2Advertisement or BGPAdvertisement reaches this pool, so its addresses "
     "will not be announced: create one\n"},
    {"a broken advertisement reaches its pool", POOL "l2 a {'ipAddressPools':['p','p']}\n",
     "(faults)\n"},
    {"a broken pool selector may reach any pool",
     POOL "l2 a {'ipAddressPoolSelectors':[{'matchExpressions':[{'key':'k','operator':'x'}]}]}\n",
     "(faults)\n"},
    {"a broken pool exists all the same",
     "pool p {'addresses':['x']}\nl2 a {'ipAddressPools':['p']}\n", "(faults)\n"},
    {"warnings beside faults", "pool p {'addresses':['x']}\n",
     "(faults)\nIPAddressPool p: no L2Advertisement or BGPAdvertisement reaches this pool, so its "
     "addresses will not be announced: create one\n"},
    {"no namespace", SCOPED("{'namespaceSelectors':[{'matchLabels':{'a':'b'}}]}") "ns x {}\n",
     "IPAddressPool p: serviceAllocation.namespaceSelectors match no namespace, so this pool "
     "serves no Service: correct them, or label the namespaces\n"},
    {"no namespace but a named one",
     SCOPED("{'namespaces':['x'],'namespaceSelectors':[{'matchLabels':{'a':'b'}}]}") "ns x {}\n",
     "IPAddressPool p: serviceAllocation.namespaceSelectors match no namespace, so this pool "
     "serves only the namespaces that it names: correct them, or label the namespaces\n"},
    {"negative priority", SCOPED("{'priority':-1}"),
     "IPAddressPool p: serviceAllocation.priority -1 is negative, which has no defined order: use "
     "1 (first) and up; 0 comes last\n"},
    {"address of a node",
     POOL "l2 a {}\nnode m {} [{'type':'InternalIP','address':'198.51.100.7'}]\n"
          "node n {} [{'type':'InternalIP','address':'192.0.2.7'}]\n",
     "IPAddressPool p: 192.0.2.7 is the address of node n: no other node announces it, and a "
     "Service that has it shares it with that host; take the addresses of nodes out of the "
     "pool\n"},
    {"disableMP", PEER(",'disableMP':true"),
     "BGPPeer tor: disableMP is deprecated and has no effect: remove it\n"},
    {"router ID", PEER(",'routerID':'2001:db8::1'"),
     "BGPPeer tor: routerID is an IPv6 address and is ignored: a BGP router ID is written as an "
     "IPv4 address\n"},
    {"line end in a password", PEER(",'password':'pw\\r\\n'"),
     "BGPPeer tor: password ends with a line break, which is left out\n"},
    {"line end in a Secret", PEER(",'passwordSecret':{'name':'s'}") SECRET("pw\\n"),
     "BGPPeer tor: the password in Secret \"metallb-system\"/\"s\" ends with a line break, which is "
     "left out\n"},
    {"empty Secret", PEER(",'passwordSecret':{'name':'s'}") SECRET(""),
     "BGPPeer tor: the password in Secret \"metallb-system\"/\"s\" is empty, so the session has "
     "none: put the router's password into the Secret, or remove passwordSecret\n"},
    {"nothing but a line end", PEER(",'passwordSecret':{'name':'s'}") SECRET("\\n"),
     "BGPPeer tor: the password in Secret \"metallb-system\"/\"s\" ends with a line break, which is "
     "left out\n"
     "BGPPeer tor: the password in Secret \"metallb-system\"/\"s\" is empty, so the session has "
     "none: put the router's password into the Secret, or remove passwordSecret\n"},
    {"longest password", PEER(",'password':'" TEN TEN TEN TEN TEN TEN TEN TEN "'"), ""},
    {"password too long", PEER(",'password':'" TEN TEN TEN TEN TEN TEN TEN TEN "x'"),
     "BGPPeer tor: password has 81 bytes, and TCP MD5 signatures take at most 80: there will be no "
     "session; choose a shorter one\n"},
    {"hold time", PEER(",'holdTime':'24h'"),
     "BGPPeer tor: holdTime 24h0m0s does not fit into BGP's 16 bits; 18h12m15s is used\n"},
};

static void warnings_are_told(void **state)
{
    size_t failed = 0;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text got = {0};

        world_warnings(&got, rows[i].lines);
        if (str_eq(text_str(&got), rows[i].warnings))
            continue;
        failed++;
        print_error("%s: want\n%sgot\n%s", rows[i].name, rows[i].warnings, text_str(&got));
    }
    assert_int_equal(failed, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(warnings_are_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
