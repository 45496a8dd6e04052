/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a connection may be handed off, on its entry node and on the node of its Pod. */
#pragma once

#include "net/routes.h"
#include "relay/relay_members.h"
#include "requests/handoff_wire.h"

/* Set the first three members, and leave the rest zero. */
struct handoff_checks {
    const struct relay_options *options;
    const struct relay_links *links;
    const struct ip_list *addresses; /* the LoadBalancer IPs, sorted */

    int64_t seek_ns;       /* between the searches for one unlisted Pod; 0: as for a hand-off */
    bool is_leaving;       /* this speaker is about to exit */
    struct routes *routes; /* NULL until it is needed */
    struct map unlisted;   /* struct ip_key -> a Pod that is in no EndpointSlice; owned */
    struct map arrivals;   /* struct ip_key -> the links on which its clients arrive; owned */
    struct mono read_at;   /* of `arrivals` and `obstacle` */
    enum handoff_result obstacle;
};

/* Frees what was read. The checks can be used again afterwards. */
void handoff_checks_rest(struct handoff_checks *c);

/* Why this node can neither give nor take any connection, or HANDOFF_OK. */
enum handoff_result handoff_checks_obstacle(struct handoff_checks *c);
/* With HANDOFF_OK, it sets `f->via`, and *ret_node until the next call. */
enum handoff_result handoff_checks_give(struct handoff_checks *c, struct handoff_flow *f,
                                        const char **ret_node);
enum handoff_result handoff_checks_take(struct handoff_checks *c, const struct handoff_flow *f,
                                        const char *from);

/* The same two for shadows.h. The first one looks for the Pod's node if `*node` is NULL. */
enum handoff_result handoff_checks_shadow(struct handoff_checks *c, struct handoff_flow *f,
                                          const char **node);
enum handoff_result handoff_checks_keep(struct handoff_checks *c, const struct handoff_flow *f,
                                        const char *from);

/* The peers that understand all messages, and have not left. The names last until the next round.
 */
size_t handoff_checks_peers(const struct handoff_checks *c, const char *ret[RELAY_PEERS_MAX]);
/* After HANDOFF_NO_ENDPOINT: whether to ask the peers for the Pod of this connection now. */
bool handoff_checks_should_seek(struct handoff_checks *c, struct ip pod);
/* A peer has replied that it has the Pod. Returns whether that is news. */
bool handoff_checks_on_found(struct handoff_checks *c, struct ip pod, const char *node);
