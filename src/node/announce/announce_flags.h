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
     "Also announce from nodes that have the exclude-from-external-load-balancers label."},        \
    {"lb-class", FLAG_STRING, &(o_)->lb_class, NULL,                                               \
     "Handle only Services with this spec.loadBalancerClass. By default, only Services without a class are handled."}, \
    {"realtime", FLAG_BOOL, &(o_)->realtime, NULL,                                                 \
     "Use real-time priority, for BFD intervals below 100 ms."},                                   \
    {"return-path", FLAG_BOOL, &(o_)->return_path, NULL,                                           \
     "Send replies through the router that delivered the request, for BGPPeers annotated with steellb.io/return."}, \
    {"share-path-mtu", FLAG_BOOL, &(o_)->shares_path_mtu, NULL,                                    \
     "Relay ICMP packet-too-big errors to the other nodes that announce the IP over BGP."}
/* clang-format on */
