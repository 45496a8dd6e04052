/* SPDX-License-Identifier: Apache-2.0 */
#include "status/survival_report.h"

#include "announce/history_failovers.h"
#include "relay/relay.h"
#include "relay/shadows.h"
#include "rules/node_proxy.h"

static const char *protection_obstacle(const struct announcer *a)
{
    const struct relay *relay = announcer_relay(a);
    enum handoff_result obstacle;

    if (node_proxy_identify(l2_interfaces(announcer_l2(a))).cilium_host != NULL)
        return "Cilium is the network plugin";
    if (!announcer_options(a)->protects_connections)
        return "speaker.protectConnections is off";
    if (relay == NULL || relay_shadows(relay) == NULL)
        return "connection forwarding is not active";
    obstacle = shadows_report(relay_shadows(relay)).obstacle;
    return obstacle != HANDOFF_OK ? handoff_result_text(obstacle) : "";
}

void survival_report_fill(struct speaker_report *r, const struct announcer *announcer,
                          struct arena *a)
{
    const struct announcer_options *o = announcer_options(announcer);
    const struct membership *m = announcer_membership(announcer);
    struct failover_part *parts = arena_calloc(a, HISTORY_FAILOVERS_MAX, sizeof(*parts));

    r->failovers = parts;
    r->failover_count = history_failovers(parts, announcer_history(announcer), o->node);
    if (o->forwards_connections)
        r->protection_obstacle = protection_obstacle(announcer);
    if (m != NULL && membership_has_fast(m) && membership_timeout_ns(m) > FAST_AUTO_TIMEOUT_NS)
        r->slow_timeout_ms = membership_timeout_ns(m) / NS_PER_MS;
}
