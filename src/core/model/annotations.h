/* SPDX-License-Identifier: Apache-2.0 */
/* The names of all annotations of MetalLB and SteelLB, and of the labels of status objects. */
#pragma once

/* --- MetalLB's: on a Service, after metallb.io/ or metallb.universe.tf/ (annotation_find) --- */

#define ANNOTATION_IPS "loadBalancerIPs"
#define ANNOTATION_POOL "address-pool"
#define ANNOTATION_SHARING "allow-shared-ip"
#define ANNOTATION_FROM_POOL "ip-allocated-from-pool" /* the controller writes it */

/* --- on a Service --- */

/* Kubernetes defines it, see model/source_ranges.h. */
#define ANNOTATION_SOURCE_RANGES "service.beta.kubernetes.io/load-balancer-source-ranges"
#define ANNOTATION_ADDRESSES "steellb.io/addresses" /* how many, see model/service_parts.h */
#define ANNOTATION_HOME "steellb.io/home"     /* the controller writes it, see decide/placement.h */
#define ANNOTATION_PINNED "steellb.io/pinned" /* the Service is a pin, see manifest/manifest.h */
#define ANNOTATION_YIELD "steellb.io/yield"   /* with policy Local: "early" or "late" */
#define ANNOTATION_PROBE "steellb.io/probe"   /* https:6443/readyz, tcp:5432 */
#define ANNOTATION_PROBE_INTERVAL "steellb.io/probe-interval" /* default: 1s */
/* Absolute paths: a kubeconfig, a PEM file with certificate and key, or "CERTIFICATE,KEY". */
#define ANNOTATION_PROBE_CREDENTIALS "steellb.io/probe-credentials"
/* Also on an IPAddressPool: "off" keeps the speakers from probing the addresses. */
#define ANNOTATION_MONITOR "steellb.io/monitor"
#define MONITOR_OFF "off"
#define MONITOR_ON "on"
#define MONITOR_MOVE "move" /* an address also moves when a port fails only on its node */
/* Services that all have it may share an address although their Pods or policies differ. */
#define ANNOTATION_SHARE "steellb.io/share"
#define SHARE_ANY_BACKENDS "any-backends"
#define ANNOTATION_BALANCE "steellb.io/balance" /* see decide/decide_balance.h */
#define BALANCE_PODS "pods"

/* --- on an IPAddressPool --- */

#define ANNOTATION_IN_USE "steellb.io/in-use"   /* enum in_use */
#define ANNOTATION_RESERVE "steellb.io/reserve" /* "192.0.2.1=shop/web, …" */
#define ANNOTATION_KEEP "steellb.io/keep"       /* how long addresses are kept for their Services */
#define ANNOTATION_PREFIX_FROM "steellb.io/prefix-from" /* see model/followed_prefix.h */
#define ANNOTATION_PREFIX "steellb.io/prefix"
#define ANNOTATION_FROM_NODES "steellb.io/from-nodes"       /* see model/node_pool.h */
#define ANNOTATION_HOST_PORTS "steellb.io/allow-host-ports" /* "22, 30000-32767" */

/* --- on other kinds --- */

#define ANNOTATION_DRAIN "steellb.io/drain" /* enum node_drain */
/* "steady" keeps an address on the node in ANNOTATION_HOME. */
#define ANNOTATION_PLACEMENT "steellb.io/placement"
/* On an L2Advertisement: the router of each family that gets the replies on its link. */
#define ANNOTATION_GATEWAY "steellb.io/gateway"
/* "same-way" sends replies through the interface on which the requests arrived. */
#define ANNOTATION_RETURN "steellb.io/return"
/* On a BGPPeer: see announce/med_failover.h. */
#define ANNOTATION_FAILOVER "steellb.io/failover"
#define FAILOVER_BY_MED "med"
/* On a BGPPeer: each node finds these addresses itself (peering/peering_resolve.c). */
#define ANNOTATION_SOURCE_FROM "steellb.io/source-from" /* an interface or a CIDR */
#define ANNOTATION_PEER_FROM "steellb.io/peer-from"
#define PEER_FROM_GATEWAY "gateway"
#define PEER_FROM_GATEWAY_V6 "gateway-ipv6"
#define ANNOTATION_ASN "steellb.io/asn" /* on a Node: replaces myASN of all its BGPPeers */
/* How routers share the traffic of an address among the nodes that announce it by BGP: "endpoints"
 * on a BGPAdvertisement, a number on a Node (decide/decide.h). */
#define ANNOTATION_WEIGHT "steellb.io/weight"
#define WEIGHT_BY_ENDPOINTS "endpoints"

/* The rows of a table: SteelLB's annotations, each with a kind on which it has an effect. */
/* clang-format off */
#define ANNOTATIONS_BY_KIND { \
    {OBJ_NODE, ANNOTATION_DRAIN}, \
    {OBJ_NODE, ANNOTATION_WEIGHT}, \
    {OBJ_BGP_ADVERTISEMENT, ANNOTATION_WEIGHT}, \
    {OBJ_SERVICE, ANNOTATION_PINNED}, \
    {OBJ_SERVICE, ANNOTATION_HOME}, \
    {OBJ_SERVICE, ANNOTATION_ADDRESSES}, \
    {OBJ_L2_ADVERTISEMENT, ANNOTATION_PLACEMENT}, \
    {OBJ_L2_ADVERTISEMENT, ANNOTATION_GATEWAY}, \
    {OBJ_SERVICE, ANNOTATION_YIELD}, \
    {OBJ_SERVICE, ANNOTATION_SHARE}, \
    {OBJ_SERVICE, ANNOTATION_BALANCE}, \
    {OBJ_SERVICE, ANNOTATION_PROBE}, \
    {OBJ_SERVICE, ANNOTATION_PROBE_INTERVAL}, \
    {OBJ_SERVICE, ANNOTATION_PROBE_CREDENTIALS}, \
    {OBJ_SERVICE, ANNOTATION_MONITOR}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_MONITOR}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_IN_USE}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_RESERVE}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_KEEP}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_PREFIX_FROM}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_PREFIX}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_FROM_NODES}, \
    {OBJ_IP_ADDRESS_POOL, ANNOTATION_HOST_PORTS}, \
    {OBJ_BGP_PEER, ANNOTATION_RETURN}, \
    {OBJ_BGP_PEER, ANNOTATION_FAILOVER}, \
    {OBJ_BGP_PEER, ANNOTATION_SOURCE_FROM}, \
    {OBJ_BGP_PEER, ANNOTATION_PEER_FROM}, \
    {OBJ_NODE, ANNOTATION_ASN}, \
    {OBJ_BGP_PEER, ANNOTATION_V1BETA2}, \
}
/* clang-format on */

/* --- only for SteelLB's own use --- */

/* On a speaker's ConfigurationState: its interfaces (decide/decide_world.c), and the addresses that
 * fail its probes, one "NAMESPACE/NAME ADDRESS" per line. */
#define ANNOTATION_INTERFACES "steellb.io/interfaces"
#define ANNOTATION_SILENT "steellb.io/silent"
/* On a ServiceL2Status: names the node that could not serve the address and was replaced. */
#define ANNOTATION_INSTEAD_OF "steellb.io/instead-of"
/* On a ServiceL2Status: the UID of the Service and its IPs that are not new, separated by spaces
 * (model/first_announcement.h). */
#define ANNOTATION_ANNOUNCED "steellb.io/announced"
/* On a BGPPeer of v1beta1: JSON of fields of a v1beta2 spec; a null timer was absent. */
#define ANNOTATION_V1BETA2 "steellb.io/bgppeer-v1beta2"
/* On the workloads of MetalLB, see adopt/adopt_plan.h. */
#define ANNOTATION_ADOPTED "steellb.io/adopted"

/* --- labels --- */

/* Of a ServiceL2Status or ServiceBGPStatus. */
#define LABEL_STATUS_NODE "metallb.io/node"
#define LABEL_STATUS_SERVICE "metallb.io/service-name"
#define LABEL_STATUS_NAMESPACE "metallb.io/service-namespace"
#define LABEL_STATE_NODE "metallb.io/node-name" /* of a speaker's ConfigurationState */

/* kube-proxy ignores a Service with this label. */
#define LABEL_PROXY_NAME "service.kubernetes.io/service-proxy-name"
