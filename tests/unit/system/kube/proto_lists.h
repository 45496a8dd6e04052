/* SPDX-License-Identifier: Apache-2.0 */
/* Lists as kube-apiserver 1.36 sends them in protobuf: two Services, the first page of two
 * EndpointSlices, and no Service. */
#pragma once

static const char proto_services[] =
    "k8s\000\012\021\012\002v1\022\013ServiceList\022\255\010\012\011\012\000\022\003208\032\000"
    "\022\216\004\012\214\003\012\001a\022\000\032\007default\"\000*$39a065d8-77a3-403f-ab4c-13f204"
    "5771ee2\0032048\000B\010\010\373\332\242\331\006\020\000\212\001\301\002\012\007unknown\022"
    "\006Update\032\002v1\"\010\010\373\332\242\331\006\020\0002\010FieldsV1:\223\002\012\220\002{"
    "\"f:spec\":{\"f:allocateLoadBalancerNodePorts\":{},\"f:clusterIP\":{},\"f:externalTrafficPolic"
    "y\":{},\"f:internalTrafficPolicy\":{},\"f:ports\":{\".\":{},\"k:{\\\"port\\\":80,\\\"protocol"
    "\\\":\\\"TCP\\\"}\":{\".\":{},\"f:port\":{},\"f:protocol\":{},\"f:targetPort\":{}}},\"f:sessio"
    "nAffinity\":{},\"f:type\":{}}}B\000\022y\012\025\012\000\022\003TCP\030P\"\006\010\000\020P"
    "\032\000(\324\371\001\032\013198.19.0.10\"\014LoadBalancer:\004NoneB\000R\000Z\007Cluster`\000"
    "h\000\212\001\013SingleStack\222\001\013198.19.0.10\232\001\004IPv4\240\001\001\262\001\007Clu"
    "ster\032\002\012\000\022\216\004\012\214\003\012\001b\022\000\032\007default\"\000*$45ee756b-4"
    "ec3-4a88-a596-b9a5af5cf6582\0032088\000B\010\010\373\332\242\331\006\020\000\212\001\301\002"
    "\012\007unknown\022\006Update\032\002v1\"\010\010\373\332\242\331\006\020\0002\010FieldsV1:"
    "\223\002\012\220\002{\"f:spec\":{\"f:allocateLoadBalancerNodePorts\":{},\"f:clusterIP\":{},\"f"
    ":externalTrafficPolicy\":{},\"f:internalTrafficPolicy\":{},\"f:ports\":{\".\":{},\"k:{\\\"port"
    "\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":{\".\":{},\"f:port\":{},\"f:protocol\":{},\"f:targetPo"
    "rt\":{}}},\"f:sessionAffinity\":{},\"f:type\":{}}}B\000\022y\012\025\012\000\022\003TCP\030P\""
    "\006\010\000\020P\032\000(\364\362\001\032\013198.19.0.11\"\014LoadBalancer:\004NoneB\000R\000"
    "Z\007Cluster`\000h\000\212\001\013SingleStack\222\001\013198.19.0.11\232\001\004IPv4\240\001"
    "\001\262\001\007Cluster\032\002\012\000\032\000\"\000";

static const char proto_page[] =
    "k8s\000\012(\012\023discovery.k8s.io/v1\022\021EndpointSliceList\022\302\003\012Q\012\000\022"
    "\003209\032FeyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MjA5LCJzdGFydCI6Ii9hLTFcdTAwMDAifQ \001\022"
    "\354\002\012\230\002\012\003a-1\022\000\032\007default\"\000*$b0dd0e4d-80d4-45f1-9537-9dea4362"
    "c3ca2\0032058\001B\010\010\373\332\242\331\006\020\000Z\037\012\032kubernetes.io/service-name"
    "\022\001a\212\001\252\001\012\007unknown\022\006Update\032\023discovery.k8s.io/v1\"\010\010"
    "\373\332\242\331\006\020\0002\010FieldsV1:l\012j{\"f:addressType\":{},\"f:endpoints\":{},\"f:m"
    "etadata\":{\"f:labels\":{\".\":{},\"f:kubernetes.io/service-name\":{}}}}B\000\022\027\012\0141"
    "98.18.254.1\022\002\010\0012\003oak\022\027\012\014198.18.254.2\022\002\010\0012\003elm\022"
    "\027\012\014198.18.254.3\022\002\010\0012\003fir\"\004IPv4\032\000\"\000";

static const char proto_no_services[] =
    "k8s\000\012\021\012\002v1\022\013ServiceList\022\013\012\011\012\000\022\003201\032\000\032"
    "\000\"\000";
