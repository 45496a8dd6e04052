/* SPDX-License-Identifier: Apache-2.0 */
#include "status/relay_status.h"

#include "relay/handoff.h"
#include "relay/shadows.h"

static const char *family_of(const struct relay_link *l)
{
    return l->family == IP_V4 ? "IPv4" : "IPv6";
}

static json_t *link_status(const struct relay_link *l)
{
    json_t *peers = json_array(), *packets = json_object();

    for (size_t i = 0; i < l->fsm.count; i++) {
        const struct relay_peer *p = &l->fsm.peers[i];

        json_array_append_new(peers,
                              json_pack("{s:s, s:s, s:b}", "node", p->node, "address",
                                        ip_format(p->host.ip).s, "verified", p->is_verified));
    }
    for (enum relay_counter c = 0; (int)c < RELAY_COUNTERS; c++)
        json_object_set_new(packets, relay_counter_name(c),
                            json_integer((json_int_t)l->round.memory.counters[c]));
    return json_pack("{s:s, s:s, s:s*, s:o, s:o}", "interface", l->name, "family", family_of(l),
                     "reason", relay_link_obstacle(l), "peers", peers, "packets", packets);
}

/* With an obstacle, all connections remain for that reason. */
json_t *relay_handoff_status(const struct relay *relay, json_int_t connections)
{
    const struct handoff_report *h = relay_handoff(relay);
    json_t *remaining = json_array();

    for (enum handoff_result r = 0; (int)r < HANDOFF_RESULTS; r++) {
        const json_int_t count =
            r == h->obstacle && r != HANDOFF_OK ? connections : (json_int_t)h->remaining[r];

        if (count > 0)
            json_array_append_new(remaining, json_pack("{s:I, s:s}", "count", count, "reason",
                                                       handoff_result_text(r)));
    }
    return json_pack("{s:I, s:o}", "done", (json_int_t)h->done, "remaining", remaining);
}

static size_t count_unprotected(const struct shadows_report *s)
{
    size_t count = 0;

    for (size_t i = HANDOFF_OK + 1; i < HANDOFF_RESULTS; i++)
        count += s->connections[i];
    return count;
}

static json_t *protection_status(const struct relay *relay)
{
    struct shadows_report s;
    json_t *reasons;

    if (relay == NULL || relay_shadows(relay) == NULL)
        return NULL;
    s = shadows_report(relay_shadows(relay));
    if (s.obstacle != HANDOFF_OK)
        return json_pack("{s:b, s:s}", "active", false, "reason", handoff_result_text(s.obstacle));
    reasons = json_array();
    for (enum handoff_result r = HANDOFF_OK + 1; (int)r < HANDOFF_RESULTS; r++) {
        if (s.connections[r] > 0)
            json_array_append_new(reasons,
                                  json_pack("{s:I, s:s}", "count", (json_int_t)s.connections[r],
                                            "reason", handoff_result_text(r)));
    }
    return json_pack("{s:b, s:I, s:I, s:o, s:I, s:I, s:I, s:I}", "active", true, "protected",
                     (json_int_t)s.connections[HANDOFF_OK], "unprotected",
                     (json_int_t)count_unprotected(&s), "reasons", reasons, "shadows",
                     (json_int_t)s.kept, "adopted", (json_int_t)s.adopted, "failed",
                     (json_int_t)s.failed, "givenBack", (json_int_t)s.given_back);
}

json_t *relay_status(const struct announcer *a)
{
    const char *reason = announcer_forwarding_obstacle(a);
    const struct relay *r = announcer_relay(a);
    json_t *links = json_array();

    for (size_t i = 0; r != NULL && relay_link_at(r, i) != NULL; i++)
        json_array_append_new(links, link_status(relay_link_at(r, i)));
    return json_pack("{s:b, s:s*, s:o, s:o*}", "active", reason == NULL, "reason", reason, "links",
                     links, "protection", protection_status(r));
}

static void emit_active(struct exposition *x, unsigned, const void *owner)
{
    exposition_uint(x, relay_obstacle(owner) == NULL);
}

static void emit_packets(struct exposition *x, unsigned, const void *owner)
{
    const struct relay_link *l;

    for (size_t i = 0; (l = relay_link_at(owner, i)) != NULL; i++) {
        for (enum relay_counter c = 0; (int)c < RELAY_COUNTERS; c++)
            exposition_uint(x, l->round.memory.counters[c], {"family", family_of(l)},
                            {"interface", l->name}, {"result", relay_counter_name(c)});
    }
}

static void emit_connections(struct exposition *x, unsigned, const void *owner)
{
    struct shadows_report s;

    if (relay_shadows(owner) == NULL)
        return;
    s = shadows_report(relay_shadows(owner));
    if (s.obstacle != HANDOFF_OK)
        return;
    exposition_uint(x, s.connections[HANDOFF_OK], {"state", "protected"});
    exposition_uint(x, s.connections[HANDOFF_LOCAL_POD], {"state", "local"});
    exposition_uint(x, count_unprotected(&s) - s.connections[HANDOFF_LOCAL_POD],
                    {"state", "unprotected"});
}

static void emit_adoptions(struct exposition *x, unsigned, const void *owner)
{
    struct shadows_report s;

    if (relay_shadows(owner) == NULL)
        return;
    s = shadows_report(relay_shadows(owner));
    exposition_uint(x, s.adopted, {"result", "adopted"});
    exposition_uint(x, s.failed, {"result", "failed"});
    exposition_uint(x, s.given_back, {"result", "given_back"});
}

static const struct metric_family families[] = {
    {"steellb_forwarding_active", METRIC_GAUGE,
     "1 if this node can forward connections to all live speakers that may announce its pools.",
     emit_active, 0},
    {"steellb_forwarding_packets_total", METRIC_COUNTER,
     "Packets of connections that this node does not know: forwarded, unknown to all nodes, or "
     "dropped.",
     emit_packets, 0},
    {"steellb_forwarding_connections", METRIC_GAUGE,
     "Long TCP connections that have entered through this node: protected against its death, "
     "unprotected, or with a local Pod.",
     emit_connections, 0},
    {"steellb_forwarding_adoptions_total", METRIC_COUNTER,
     "Connections to this node's Pods whose entry node was lost: adopted, failed, or given back "
     "when it returned.",
     emit_adoptions, 0},
};

struct metric_group relay_metrics_group(const struct relay *r)
{
    return (struct metric_group){families, ARRAY_SIZE(families), r};
}
