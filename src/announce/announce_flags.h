/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The options that `run` and `speaker` read alike, as rows of struct flag for a struct with these
 * members. Durations and ports are not among them: the speaker checks those after its log is set
 * up, and only the last value of each.
 */
#pragma once

#include "base/flags.h"

/* clang-format off */
#define ANNOUNCE_FLAGS(o_)                                                                         \
    {"ignore-exclude-lb", FLAG_BOOL, &(o_)->ignore_exclude_lb, NULL,                               \
     "also announce from nodes labelled node.kubernetes.io/exclude-from-external-load-balancers"}, \
    {"lb-class", FLAG_STRING, &(o_)->lb_class, NULL,                                               \
     "handle only Services with this spec.loadBalancerClass; by default, those without one"},      \
    {"realtime", FLAG_BOOL, &(o_)->realtime, NULL,                                                 \
     "run at a real-time priority, as --fast-detect=50msx3 does: for BFD intervals below 100 ms"},        \
    {"return-path", FLAG_BOOL, &(o_)->return_path, NULL,                                           \
     "send replies back through the router from which the request came, for BGPPeers with the "    \
     "annotation steellb.io/return"},                                                              \
    {"share-path-mtu", FLAG_BOOL, &(o_)->shares_path_mtu, NULL,                                    \
     "forward ICMP errors about packets that are too big to the other nodes that announce the "    \
     "address by BGP"}
/* clang-format on */
