/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGP sessions of nodes that change between MetalLB and SteelLB. A ServiceBGPStatus names peers
 * even without a session, so it does not show that a router has the routes of a node again.
 *
 * SteelLB's speakers report their sessions in their ConfigurationState. FRR is asked by `kubectl
 * exec`; if that fails, the BGPSessionStates of frr-k8s count, which can be two minutes late.
 * For the native mode, see adopt/adopt_native.h.
 */
#pragma once

#include "adopt/adopt_change.h"
#include "base/mono.h"

/* Returns {node: {neighbor: null}} for the sessions of MetalLB that are not established, as far as
 * known, and prints them. They are not waited for later. A new reference. Unless it is forced,
 * fails if information that may be outdated leaves a node none to wait for. */
NODISCARD int adopt_sessions_read_down(json_t **ret, const struct adopt_change *c,
                                       const json_t *daemon_set, const struct adopt_pods *speakers,
                                       struct err *err);

/* For --undo: the patch after which those sessions are waited for that SteelLB's speakers have got
 * since. NULL with an unset `err`: nothing to change. */
json_t *adopt_sessions_patch_down(const struct adopt_change *c, const json_t *daemon_set,
                                  enum adopt_role role, struct err *err);

/* State between two checks. */
struct adopt_sessions {
    const char *node;   /* the node to check; NULL: all with a current Pod */
    struct mono began;  /* of the first check */
    struct mono steady; /* since then, none was missing */
};

/* Like an adopt_wait_fn, for current speakers that are ready: do their nodes have their
 * sessions? */
int adopt_sessions_check(const struct adopt_change *c, struct adopt_sessions *s,
                         const json_t *daemon_set, const struct adopt_pods *speakers,
                         struct err *err);

/* Finds an outdated speaker of SteelLB that lacks a session; NULL without one. */
NODISCARD int adopt_sessions_find_lacking(const struct adopt_pod **ret,
                                          const struct adopt_change *c, const json_t *daemon_set,
                                          const struct adopt_pods *speakers, struct err *err);

/* `text` names the Service and the remedy, and is valid during the call. */
typedef void (*adopt_single_fn)(void *arg, const char *node, const char *text);

/* Finds the Services that would have no route while one node changes. Only nodes with a ready
 * speaker and a session count. If that cannot be read, it fails after it has counted all nodes. */
int adopt_sessions_each_single(const struct adopt_change *c, const struct plan *plan,
                               const json_t *daemon_set, adopt_single_fn fn, void *arg,
                               struct err *err);

/* Converts the output of vtysh's `show bgp vrf all summary json` to {neighbor: number of prefixes
 * sent, or null without a session}. A neighbor in a VRF is "192.0.2.1 in VRF red". A new reference;
 * NULL for other text. Pure. */
json_t *adopt_sessions_of_summary(const char *text);
