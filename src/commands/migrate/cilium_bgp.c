/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads Cilium's BGP control plane: a CiliumBGPClusterConfig has the peers of some nodes, each peer
 * names a CiliumBGPPeerConfig, and that selects CiliumBGPAdvertisements for each family.
 */
#include "migrate/cilium.h"

struct reading {
    struct move *m;
    const char *secrets;
    const json_t *peer_configs, *advertisements;
    json_t *made; /* BGPAdvertisements by "name/index" of their origin; null: there is none */
};

/* --- advertisements --- */

static const struct {
    const char *name, *value;
} well_known[] = {
    {"internet", "0:0"},
    {"planned-shut", "65535:0"},
    {"accept-own", "65535:1"},
    {"route-filter-translated-v4", "65535:2"},
    {"route-filter-v4", "65535:3"},
    {"route-filter-translated-v6", "65535:4"},
    {"route-filter-v6", "65535:5"},
    {"llgr-stale", "65535:6"},
    {"no-llgr", "65535:7"},
    {"blackhole", "65535:666"},
    {"no-export", "65535:65281"},
    {"no-advertise", "65535:65282"},
    {"no-export-subconfed", "65535:65283"},
    {"no-peer", "65535:65284"},
};

/* A standard community may also be one decimal number. */
static json_t *standard_community(const json_t *text)
{
    CLEANUP(json_decrefp)
    json_t *number = json_loads(json_string_value(text), JSON_DECODE_ANY, NULL);
    const json_int_t n = json_integer_value(number);

    if (!json_is_integer(number))
        return json_deep_copy(text);
    return json_sprintf("%" JSON_INTEGER_FORMAT ":%" JSON_INTEGER_FORMAT, n / 65536, n % 65536);
}

static json_t *communities_of(const json_t *from)
{
    const json_t *standard = json_at(from, "standard"), *large = json_at(from, "large");
    json_t *all = json_array();

    for (size_t i = 0; i < json_array_size(standard); i++)
        json_array_append_new(all, standard_community(json_array_get(standard, i)));
    for (size_t i = 0; i < ARRAY_SIZE(well_known); i++) {
        if (json_has_text(json_at(from, "wellKnown"), well_known[i].name) &&
            !json_has_text(all, well_known[i].value))
            json_array_append_new(all, json_string(well_known[i].value));
    }
    for (size_t i = 0; i < json_array_size(large); i++)
        json_array_append_new(
            all, json_sprintf("large:%s", json_string_value(json_array_get(large, i))));
    return all;
}

static void copy(json_t *to, const char *key, const json_t *from, const char *path)
{
    if (json_at(from, path) != NULL)
        json_object_set(to, key, json_at(from, path));
}

/* True if the item announces the addresses of load balancers. */
static bool judge_item(struct move *m, const char *what, json_t *item)
{
    const char *type = json_text_at(item, "advertisementType");
    const json_t *addresses = json_at(item, "service.addresses");

    if (!str_eq(type, "Service") || json_has_text(addresses, "ClusterIP"))
        move_lose(m,
                  "%s announces %s, which SteelLB does not, and a router takes one session from a "
                  "node: give the router other routes for that, or stay with Cilium's BGP",
                  what, str_eq(type, "Service") ? "ClusterIP" : type);
    if (!str_eq(type, "Service") || json_at(item, "selector") == NULL) /* it selects none */
        return false;
    move_lose_unknown(m, what, item, "advertisementType service selector attributes");
    move_lose_unknown(m, what, json_at(item, "service"),
                      "addresses aggregationLengthIPv4 aggregationLengthIPv6");
    move_lose_unknown(m, what, json_at(item, "attributes"), "communities localPreference");
    if (json_has_text(addresses, "ExternalIP"))
        cilium_judge_external_ips(m, what, json_at(item, "selector"));
    return json_has_text(addresses, "LoadBalancerIP");
}

/* Cilium does not aggregate these, so that only nodes with an endpoint get their traffic. */
static void judge_local_services(struct move *m, const char *what)
{
    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        if (str_eq(json_text_at(s->json, "spec.externalTrafficPolicy"), "Local"))
            move_lose(
                m,
                "%s: Service %s has the policy Local, and would lose its own route to the aggregate: give it a BGPAdvertisement without aggregation",
                what, s->name);
    }
}

/* An advertisement with serviceSelectors cannot aggregate. */
static void read_aggregation(struct move *m, const char *what, json_t *spec, const json_t *service)
{
    const json_t *v4 = json_at(service, "aggregationLengthIPv4");
    const json_t *v6 = json_at(service, "aggregationLengthIPv6");

    if ((v4 == NULL || json_integer_value(v4) == 32) &&
        (v6 == NULL || json_integer_value(v6) == 128))
        return;
    if (json_at(spec, "serviceSelectors") != NULL) {
        move_lose(m,
                  "%s: a BGPAdvertisement cannot both aggregate and select Services, so each "
                  "address would have a route of its own; an empty selector selects all",
                  what);
        return;
    }
    copy(spec, "aggregationLength", service, "aggregationLengthIPv4");
    copy(spec, "aggregationLengthV6", service, "aggregationLengthIPv6");
    judge_local_services(m, what);
}

static json_t *advertisement_of(struct reading *r, const json_t *origin, size_t index)
{
    struct move *m = r->m;
    const char *name = json_text_at(origin, "metadata.name"), *what = cilium_what(m, origin);
    const char *key = arena_printf(m->arena, "%s/%zu", name, index);
    json_t *item = json_array_get(json_at(origin, "spec.advertisements"), index), *made, *spec;

    if (json_object_get(r->made, key) != NULL)
        return json_object_get(r->made, key);
    made = judge_item(m, what, item)
               ? move_add_object(m, OBJ_BGP_ADVERTISEMENT, arena_printf(m->arena, "-%s", name))
               : json_null();
    json_object_set(r->made, key, made);
    spec = json_at(made, "spec");
    if (spec == NULL)
        return made;
    json_object_set_new(spec, "peers", json_array());
    cilium_select_services(m, what, made, json_at(item, "selector"));
    read_aggregation(m, what, spec, json_at(item, "service"));
    copy(spec, "localPref", item, "attributes.localPreference");
    if (json_at(item, "attributes.communities") != NULL)
        json_object_set_new(spec, "communities",
                            communities_of(json_at(item, "attributes.communities")));
    return made;
}

/* The families of a peer that get an advertisement, as bits. */
enum { FOR_V4 = 1, FOR_V6 = 2 };

static unsigned families_with(const json_t *config, const json_t *advertisement)
{
    const json_t *families = json_at(config, "spec.families");
    unsigned found = 0;

    for (size_t i = 0; i < json_array_size(families); i++) {
        const json_t *f = json_array_get(families, i), *selector = json_at(f, "advertisements");

        if (selector != NULL && cilium_matches(selector, json_at(advertisement, "metadata.labels")))
            found |= str_eq(json_text_at(f, "afi"), "ipv6") ? FOR_V6 : FOR_V4;
    }
    return found;
}

static void advertise_to(struct reading *r, json_t *peer, const json_t *config, unsigned own)
{
    unsigned all = 0;

    for (size_t i = 0; i < json_array_size(r->advertisements); i++)
        all |= families_with(config, json_array_get(r->advertisements, i));
    if ((all & ~own) != 0) {
        json_object_set_new(json_at(peer, "spec"), "dualStackAddressFamily", json_true());
        own = FOR_V4 | FOR_V6;
    }
    for (size_t i = 0; i < json_array_size(r->advertisements); i++) {
        const json_t *origin = json_array_get(r->advertisements, i);
        const unsigned families = families_with(config, origin);

        if (families != 0 && families != own)
            move_lose(r->m, "%s: %s is for one family, and would apply to both",
                      cilium_what(r->m, config), cilium_what(r->m, origin));
        for (size_t k = 0;
             families != 0 && k < json_array_size(json_at(origin, "spec.advertisements")); k++)
            json_array_append(json_at(advertisement_of(r, origin, k), "spec.peers"),
                              json_at(peer, "metadata.name"));
    }
}

/* --- peers --- */

static const json_t *named(const json_t *objects, const char *name)
{
    for (size_t i = 0; i < json_array_size(objects); i++) {
        if (str_eq(json_text_at(json_array_get(objects, i), "metadata.name"), name))
            return json_array_get(objects, i);
    }
    return NULL;
}

static json_t *seconds_of(const json_t *spec, const char *path, json_int_t otherwise)
{
    const json_t *n = json_at(spec, path);

    return json_sprintf("%" JSON_INTEGER_FORMAT "s", n != NULL ? json_integer_value(n) : otherwise);
}

static void read_peer_config(struct reading *r, json_t *peer, const json_t *config)
{
    struct move *m = r->m;
    const char *what = cilium_what(m, config), *secret = json_text_at(config, "spec.authSecretRef");
    json_t *from = json_at(config, "spec"), *spec = json_at(peer, "spec");
    const json_t *families = json_at(from, "families");
    const json_t *restart = json_at(from, "gracefulRestart.restartTimeSeconds");

    move_lose_unknown(m, what, from,
                      "transport timers authSecretRef gracefulRestart ebgpMultihop families");
    move_lose_unknown(m, what, json_at(from, "transport"), "peerPort");
    for (size_t i = 0; i < json_array_size(families); i++) {
        if (!str_eq(json_text_at(json_array_get(families, i), "safi"), "unicast"))
            move_lose(m, "%s: families other than unicast have no equivalent", what);
    }
    copy(spec, "peerPort", from, "transport.peerPort");
    json_object_set_new(spec, "holdTime", seconds_of(from, "timers.holdTimeSeconds", 90));
    json_object_set_new(spec, "keepaliveTime", seconds_of(from, "timers.keepAliveTimeSeconds", 30));
    if (json_integer_value(json_at(from, "ebgpMultihop")) > 1 &&
        !json_equal(json_at(spec, "myASN"), json_at(spec, "peerASN")))
        json_object_set_new(spec, "ebgpMultiHop", json_true());
    if (json_is_true(json_at(from, "gracefulRestart.enabled"))) {
        json_object_set_new(spec, "enableGracefulRestart", json_true());
        if (restart != NULL && json_integer_value(restart) != 120)
            move_note(m, "%s: the restart time will be 120 s", what);
    }
    if (!str_empty(secret))
        move_add_password(m, peer,
                          arena_printf(m->arena,
                                       "kubectl get secret -n %s %s -o "
                                       "go-template='{{.data.password | base64decode}}'",
                                       move_quote(m, r->secrets), move_quote(m, secret)));
}

static void read_peer(struct reading *r, const json_t *cluster, const json_t *instance,
                      json_t *from)
{
    struct move *m = r->m;
    const char *name = json_text_at(from, "name");
    const char *what = arena_printf(m->arena, "%s, peer %s", cilium_what(m, cluster), name);
    const json_t *config = named(r->peer_configs, json_text_at(from, "peerConfigRef.name"));
    json_t *nodes = json_at(cluster, "spec.nodeSelector"), *peer, *spec;
    struct ip address;

    if (config == NULL && json_at(from, "peerConfigRef") != NULL) {
        move_note(m, "%s is left out, as by Cilium: its CiliumBGPPeerConfig does not exist", what);
        return;
    }
    move_lose_unknown(m, what, from, "name peerAddress peerASN peerConfigRef");
    if (json_at(instance, "localASN") == NULL ||
        !ip_parse(&address, json_text_at(from, "peerAddress"))) {
        move_lose(m, "%s is left out: a BGPPeer needs localASN and peerAddress", what);
        return;
    }
    peer = move_add_object(m, OBJ_BGP_PEER, arena_printf(m->arena, "-%s", name));
    spec = json_at(peer, "spec");
    copy(spec, "myASN", instance, "localASN");
    if (json_integer_value(json_at(from, "peerASN")) != 0) {
        copy(spec, "peerASN", from, "peerASN");
    } else {
        json_object_set_new(spec, "dynamicASN", json_string("external"));
        move_lose(m, "%s accepts any AS, and the BGPPeer only another than its own: set peerASN",
                  what);
    }
    copy(spec, "peerAddress", from, "peerAddress");
    json_object_set_new(spec, "nodeSelectors",
                        nodes != NULL ? json_pack("[O]", nodes) : json_pack("[{}]"));
    read_peer_config(r, peer, config);
    advertise_to(r, peer, config, address.family == IP_V6 ? FOR_V6 : FOR_V4);
}

/* From then on, Cilium ends the sessions of a node when it gets the label. */
static void leave_moved_nodes(struct move *m, const json_t *cluster)
{
    json_t *expressions = move_keep(m, json_array());

    json_array_extend(expressions, json_at(cluster, "spec.nodeSelector.matchExpressions"));
    json_array_append_new(expressions,
                          json_pack("{s:s, s:s}", "key", LABEL_MOVED, "operator", "DoesNotExist"));
    move_command(
        m, PHASE_END_ANNOUNCER, "kubectl patch ciliumbgpclusterconfig %s --type=merge -p %s",
        json_text_at(cluster, "metadata.name"),
        move_quote(m, move_dump(m, move_keep(m, json_pack("{s:{s:{s:O}}}", "spec", "nodeSelector",
                                                          "matchExpressions", expressions)))));
}

static void read_cluster_config(struct reading *r, const json_t *cluster)
{
    const json_t *instances = json_at(cluster, "spec.bgpInstances");

    for (size_t i = 0; i < json_array_size(instances); i++) {
        json_t *instance = json_array_get(instances, i), *peers = json_at(instance, "peers");

        move_lose_unknown(r->m, cilium_what(r->m, cluster), instance, "name localASN peers");
        for (size_t k = 0; k < json_array_size(peers); k++)
            read_peer(r, cluster, instance, json_array_get(peers, k));
    }
    leave_moved_nodes(r->m, cluster);
}

static void lose_all(struct move *m, const char *resource, const char *remedy)
{
    const json_t *all = cilium_list(m, resource);

    for (size_t i = 0; i < json_array_size(all); i++)
        move_lose(m, "%s is not carried over: %s", cilium_what(m, json_array_get(all, i)), remedy);
}

void cilium_read_bgp(struct move *m, const char *secrets)
{
    const json_t *clusters = cilium_list(m, "ciliumbgpclusterconfigs");
    struct reading r = {.m = m,
                        .secrets = secrets,
                        .peer_configs = cilium_list(m, "ciliumbgppeerconfigs"),
                        .advertisements = cilium_list(m, "ciliumbgpadvertisements"),
                        .made = move_keep(m, json_object())};

    lose_all(m, "ciliumbgppeeringpolicies", "first replace it by a CiliumBGPClusterConfig");
    lose_all(m, "ciliumbgpnodeconfigoverrides",
             "give that node a BGPPeer of its own, with routerID, sourceAddress or myASN");
    if (json_array_size(clusters) == 0)
        return;
    move_step(m, PHASE_END_ANNOUNCER,
              "Let Cilium end the BGP sessions of each node that gets the label " LABEL_MOVED ".");
    for (size_t i = 0; i < json_array_size(clusters); i++)
        read_cluster_config(&r, json_array_get(clusters, i));
    move_step(m, PHASE_FINISH, "Delete Cilium's BGP peers, here and from your manifests.");
    move_command(m, PHASE_FINISH, "kubectl delete ciliumbgpclusterconfigs --all");
}
