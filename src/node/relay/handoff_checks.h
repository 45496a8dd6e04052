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

    /* The time between the searches for one unlisted Pod. With 0, it is that of a hand-off. */
    int64_t seek_ns;
    bool is_leaving;       /* this speaker is about to exit */
    struct routes *routes; /* NULL until it is needed */
    struct map unlisted;   /* struct ip_key -> a Pod that is in no EndpointSlice; owned */
    struct map arrivals;   /* struct ip_key -> the links on which its clients arrive; owned */
    struct mono read_at;   /* when `arrivals` and `obstacle` were read */
    enum handoff_result obstacle;
};

/* Frees the cached data. The checks can be used again afterwards. */
void handoff_checks_reset(struct handoff_checks *c);

/* Returns why this node can neither give nor take any connection, or HANDOFF_OK. */
enum handoff_result handoff_checks_obstacle(struct handoff_checks *c);
/* These return whether the entry node may give a connection away, and whether the Pod's node may
 * take it. With HANDOFF_OK, the first one sets `f->via`, and sets *ret_node to a name that is valid
 * until the next call. */
enum handoff_result handoff_checks_give(struct handoff_checks *c, struct handoff_flow *f,
                                        const char **ret_node);
enum handoff_result handoff_checks_take(struct handoff_checks *c, const struct handoff_flow *f,
                                        const char *from);

/* These return whether the entry node may send a shadow (shadows.h), and whether the Pod's node may
 * store it. The first one looks for the Pod's node if `*node` is NULL. */
enum handoff_result handoff_checks_may_send_shadow(struct handoff_checks *c, struct handoff_flow *f,
                                                   const char **node);
enum handoff_result handoff_checks_may_store_shadow(struct handoff_checks *c,
                                                    const struct handoff_flow *f, const char *from);

/* Lists the peers that understand all messages and have not left, and returns their number. The
 * names are valid until the next round. */
size_t handoff_checks_peers(const struct handoff_checks *c, const char *ret[RELAY_PEERS_MAX]);
/* Whether to ask the peers for this Pod now. Call it after HANDOFF_NO_ENDPOINT. */
bool handoff_checks_should_seek(struct handoff_checks *c, struct ip pod);
/* Records a peer's reply that it has the Pod. Returns false if the Pod's node was already known. */
bool handoff_checks_on_found(struct handoff_checks *c, struct ip pod, const char *node);
