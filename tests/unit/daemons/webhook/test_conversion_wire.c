/* SPDX-License-Identifier: Apache-2.0 */
/* Conversion of BGPPeers between their versions, from ConversionReview to response. */
#include "webhook/review_wire.h"

#include "base/mem.h"
#include "base/text.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Replaces ' by " and " by \". */
static char *json_of(const char *text)
{
    struct text t = {0};

    for (; *text != '\0'; text++)
        text_add_n(&t, *text == '\'' ? "\"" : *text == '"' ? "\\\"" : text, *text == '"' ? 2 : 1);
    return text_take(&t);
}

#define HEAD(kind_) "{'apiVersion':'apiextensions.k8s.io/v1','kind':'ConversionReview','" kind_ "':"

/* Returns the response to a review of these objects, with ' for "; the caller frees it. */
static char *convert(const char *to, const char *objects)
{
    CLEANUP(xfreep)
    char *all = xasprintf(HEAD("request") "{'uid':'u-1','desiredAPIVersion':'%s',"
                                          "'objects':[%s]}}",
                          to, objects);
    CLEANUP(xfreep) char *review = json_of(all);
    CLEANUP(err_done) struct err err = {0};
    char *answer;

    if (conversion_response(&answer, review, strlen(review), &err) < 0)
        fail_msg("%s: %s", err_text(&err), review);
    return answer;
}

#define V1 "metallb.io/v1beta1"
#define V2 "metallb.io/v1beta2"
#define PEER(version_, meta_, spec_)                                                               \
    "{'apiVersion':'" version_ "','kind':'BGPPeer','metadata':{'name':'p','uid':'1'" meta_         \
    "},'spec':{" spec_ "}}"
#define KEPT(json_) ",'annotations':{'steellb.io/bgppeer-v1beta2':'" json_ "'}"

/* All fields that both versions have. */
#define BOTH                                                                                       \
    "'myASN':42,'peerASN':142,'peerAddress':'192.0.2.1','sourceAddress':'192.0.2.2',"              \
    "'peerPort':1179,'holdTime':'3m0s','keepaliveTime':'1s','routerID':'192.0.2.3',"               \
    "'nodeSelectors':[{'matchLabels':{'foo':'bar'},'matchExpressions':[{'key':'','operator':"      \
    "'In','values':['quux']}]}],'password':'nopass','bfdProfile':'default','ebgpMultiHop':true"

#define ENDS "'peerASN':2,'peerAddress':'192.0.2.1'"
#define IN_TIME ",'holdTime':'9s','keepaliveTime':'3s'"

static const struct {
    const char *name, *v1, *v2;
} pairs[] = {
    {"all that both have", PEER(V1, "", BOTH), PEER(V2, "", BOTH)},
    {"what v1beta1 does not have",
     PEER(V1,
          KEPT("{\"passwordSecret\":{\"name\":\"s\",\"namespace\":\"n\"},\"vrf\":\"red\","
               "\"localASN\":7,\"connectTime\":\"5s\",\"enableGracefulRestart\":true}"),
          BOTH),
     PEER(V2, "",
          BOTH ",'passwordSecret':{'name':'s','namespace':'n'},'vrf':'red','localASN':7,"
               "'connectTime':'5s','enableGracefulRestart':true")},
    {"no timers",
     PEER(V1, KEPT("{\"holdTime\":null,\"keepaliveTime\":null}"),
          "'myASN':1," ENDS ",'holdTime':'0s','keepaliveTime':'0s'"),
     PEER(V2, "", "'myASN':1," ENDS)},
    {"timers that are off", PEER(V1, "", "'myASN':1," ENDS ",'holdTime':'0s','keepaliveTime':'0s'"),
     PEER(V2, "", "'myASN':1," ENDS ",'holdTime':'0s','keepaliveTime':'0s'")},
    {"an unnumbered peer",
     PEER(V1, KEPT("{\"dynamicASN\":\"external\",\"interface\":\"eth0\"}"),
          "'myASN':1" IN_TIME ",'peerASN':0,'peerAddress':''"),
     PEER(V2, "", "'myASN':1" IN_TIME ",'dynamicASN':'external','interface':'eth0'")},
    {"an expression without values",
     PEER(V1, "",
          "'myASN':1," ENDS IN_TIME ",'nodeSelectors':[{'matchExpressions':[{'key':'a','operator':"
          "'Exists','values':[]}]}]"),
     PEER(V2, "",
          "'myASN':1," ENDS IN_TIME
          ",'nodeSelectors':[{'matchExpressions':[{'key':'a','operator':'Exists'}]}]")},
    {"annotations of others", PEER(V1, ",'annotations':{'a':'b'}", BOTH),
     PEER(V2, ",'annotations':{'a':'b'}", BOTH)},
    {"no spec", "{'apiVersion':'" V1 "','kind':'BGPPeer','metadata':{}}",
     "{'apiVersion':'" V2 "','kind':'BGPPeer','metadata':{}}"},
};

static void check_success(const char *name, const char *to, const char *from, const char *want)
{
    CLEANUP(xfreep) char *got = convert(to, from);
    CLEANUP(xfreep)
    char *quoted = xasprintf(
        HEAD("response") "{'uid':'u-1','convertedObjects':[%s],'result':{'status':'Success'}}}",
        want);
    CLEANUP(xfreep) char *text = json_of(quoted);

    if (!str_eq(got, text))
        fail_msg("%s:\n%s\nwanted\n%s", name, got, text);
}

static void goes_there_and_back(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        check_success(pairs[i].name, V1, pairs[i].v2, pairs[i].v1);
        check_success(pairs[i].name, V2, pairs[i].v1, pairs[i].v2);
    }
}

static const struct {
    const char *name, *to, *from, *want;
} one_way[] = {
    {"a peer that was written without timers", V2, PEER(V1, "", "'myASN':1," ENDS),
     PEER(V2, "", "'myASN':1," ENDS ",'holdTime':'0s','keepaliveTime':'0s'")},
    {"a timer that is new in v1beta1", V2,
     PEER(V1, KEPT("{\"holdTime\":null,\"keepaliveTime\":null}"),
          "'myASN':1," ENDS ",'holdTime':'9s','keepaliveTime':'0s'"),
     PEER(V2, "", "'myASN':1," ENDS ",'holdTime':'9s'")},
    {"port 0", V2, PEER(V1, "", "'myASN':1," ENDS IN_TIME ",'peerPort':0"),
     PEER(V2, "", "'myASN':1," ENDS IN_TIME)},
    {"an annotation for what v1beta1 has", V2,
     PEER(V1, KEPT("{\"myASN\":9,\"vrf\":\"red\"}"), "'myASN':1," ENDS IN_TIME),
     PEER(V2, "", "'myASN':1," ENDS IN_TIME ",'vrf':'red'")},
    {"an annotation in its wrong version", V1,
     PEER(V2, KEPT("{\"vrf\":\"red\"}"), "'myASN':1," ENDS IN_TIME),
     PEER(V1, "", "'myASN':1," ENDS IN_TIME)},
    {"defaults of v1beta2", V1,
     PEER(V2, "", "'myASN':1," ENDS IN_TIME ",'disableMP':false,'passwordSecret':{},'vrf':''"),
     PEER(V1, "", "'myASN':1," ENDS IN_TIME)},
    {"nothing", V1, "", ""},
    {"two", V2, PEER(V1, "", BOTH) "," PEER(V1, ",'labels':{'a':'b'}", BOTH),
     PEER(V2, "", BOTH) "," PEER(V2, ",'labels':{'a':'b'}", BOTH)},
};

static void goes_one_way(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(one_way); i++)
        check_success(one_way[i].name, one_way[i].to, one_way[i].from, one_way[i].want);
}

static const struct {
    const char *name, *to, *objects, *message;
} failures[] = {
    {"the same version", V1, PEER(V1, "", BOTH),
     "BGPPeer p: no conversion from \"metallb.io/v1beta1\" to \"metallb.io/v1beta1\""},
    {"an unknown version", "metallb.io/v1", PEER(V1, "", BOTH),
     "BGPPeer p: no conversion from \"metallb.io/v1beta1\" to \"metallb.io/v1\""},
    {"a good one and a bad one", V2, PEER(V1, "", BOTH) "," PEER(V2, "", BOTH),
     "BGPPeer p: no conversion from \"metallb.io/v1beta2\" to \"metallb.io/v1beta2\""},
    {"another kind", V2, "{'apiVersion':'" V1 "','kind':'Community','metadata':{}}",
     "kind \"Community\" is not converted, only BGPPeer is"},
    {"no object", V2, "1", "kind \"\" is not converted, only BGPPeer is"},
    {"no metadata", V2, "{'apiVersion':'" V1 "','kind':'BGPPeer'}", "BGPPeer without metadata"},
    {"a spec of another type", V2,
     "{'apiVersion':'" V1 "','kind':'BGPPeer','metadata':{'name':'p'},'spec':[]}",
     "BGPPeer p: spec is not a mapping"},
    {"an invalid annotation", V2, PEER(V1, KEPT("{"), BOTH),
     "BGPPeer p: annotation steellb.io/bgppeer-v1beta2 is not the JSON of fields of a v1beta2 "
     "spec: remove it, or write the BGPPeer as metallb.io/v1beta2"},
};

static void tells_failures(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
        CLEANUP(xfreep) char *got = convert(failures[i].to, failures[i].objects);
        CLEANUP(xfreep)
        char *quoted = xasprintf(
            HEAD("response") "{'uid':'u-1','result':{'status':'Failure','message':'%s'}}}",
            failures[i].message);
        CLEANUP(xfreep) char *text = json_of(quoted);

        if (!str_eq(got, text))
            fail_msg("%s:\n%s\nwanted\n%s", failures[i].name, got, text);
    }
}

static void answers_reviews_only(void **state)
{
    static const char *const texts[] = {"", "{", "[]", "{}", "{\"request\":[]}"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        CLEANUP(err_done) struct err err = {0};
        char *answer;

        assert_int_equal(conversion_response(&answer, texts[i], strlen(texts[i]), &err), -EBADMSG);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(goes_there_and_back),
        cmocka_unit_test(goes_one_way),
        cmocka_unit_test(tells_failures),
        cmocka_unit_test(answers_reviews_only),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
