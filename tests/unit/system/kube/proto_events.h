/* SPDX-License-Identifier: Apache-2.0 */
/* Events of watches as kube-apiserver 1.36 sends them in protobuf, without the length before each,
 * and the Status of a refusal. */
#pragma once

static const char proto_service[] =
    "\012\005ADDED\022\300\010\012\275\010k8s\000\012\015\012\002v1\022\007Service\022\243\010"
    "\012\310\006\012\003web\022\000\032\007default\"\000*$e1375bc2-0d14-4016-a909-632e925e0f"
    "e22\0032528\000B\010\010\321\247\225\331\006\020\000Z\006\012\001a\022\001bb\034\012\027"
    "metallb.io/address-pool\022\001pb\012\012\005other\022\001x\212\001\341\004\012\007unkno"
    "wn\022\006Update\032\002v1\"\010\010\321\247\225\331\006\020\0002\010FieldsV1:\263\004\012"
    "\260\004{\"f:metadata\":{\"f:annotations\":{\".\":{},\"f:metallb.io/address-pool\":{},\""
    "f:other\":{}},\"f:labels\":{\".\":{},\"f:a\":{}}},\"f:spec\":{\"f:allocateLoadBalancerNo"
    "dePorts\":{},\"f:externalTrafficPolicy\":{},\"f:internalTrafficPolicy\":{},\"f:loadBalan"
    "cerClass\":{},\"f:ports\":{\".\":{},\"k:{\\\"port\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\""
    ":{\".\":{},\"f:name\":{},\"f:port\":{},\"f:protocol\":{},\"f:targetPort\":{}},\"k:{\\\"p"
    "ort\\\":443,\\\"protocol\\\":\\\"TCP\\\"}\":{\".\":{},\"f:name\":{},\"f:port\":{},\"f:pr"
    "otocol\":{},\"f:targetPort\":{}}},\"f:publishNotReadyAddresses\":{},\"f:selector\":{},\""
    "f:sessionAffinity\":{},\"f:type\":{}}}B\000\212\001e\012\007unknown\022\006Update\032\002"
    "v1\"\010\010\321\247\225\331\006\020\0002\010FieldsV1:2\0120{\"f:status\":{\"f:loadBalan"
    "cer\":{\"f:ingress\":{}}}}B\006status\022\266\001\012\031\012\004http\022\003TCP\030P\"\006"
    "\010\000\020P\032\000(\257\377\001\012\034\012\005https\022\003TCP\030\273\003\"\007\010"
    "\000\020\273\003\032\000(\355\376\001\022\012\012\003app\022\003web\032\016198.19.196.12"
    "6\"\014LoadBalancer:\004NoneB\000R\000Z\005Local`\345\373\001h\001\212\001\013SingleStac"
    "k\222\001\016198.19.196.126\232\001\004IPv4\240\001\001\252\001\006c.io/x\262\001\007Clu"
    "ster\032\035\012\033\012\022\012\011192.0.2.1\022\000\032\003VIP\012\005\012\000\022\001"
    "h\032\000\"\000";

static const char proto_slice[] =
    "\012\005ADDED\022\231\003\012\226\003k8s\000\012$\012\023discovery.k8s.io/v1\022\015Endp"
    "ointSlice\022\345\002\012\251\002\012\005web-1\022\000\032\007default\"\000*$38c9ce55-60"
    "3e-46b9-9abe-1a1918c067952\0032538\001B\010\010\322\247\225\331\006\020\000Z!\012\032kub"
    "ernetes.io/service-name\022\003web\212\001\267\001\012\007unknown\022\006Update\032\023d"
    "iscovery.k8s.io/v1\"\010\010\322\247\225\331\006\020\0002\010FieldsV1:y\012w{\"f:address"
    "Type\":{},\"f:endpoints\":{},\"f:metadata\":{\"f:labels\":{\".\":{},\"f:kubernetes.io/se"
    "rvice-name\":{}}},\"f:ports\":{}}B\000\022\027\012\01010.0.0.1\022\006\010\000\020\001\030"
    "\0012\003oak\022\014\012\01010.0.0.2\022\000\032\012\012\000\022\003TCP\030\220?\"\004IP"
    "v4\032\000\"\000";

static const char proto_bookmark[] =
    "\012\010BOOKMARK\022l\012jk8s\000\012$\012\023discovery.k8s.io/v1\022\015EndpointSlice\022"
    ":\0126\012\000\022\000\032\000\"\000*\0002\0032558\000B\000b!\012\031k8s.io/initial-even"
    "ts-end\022\004true\"\000\032\000\"\000";

static const char proto_node[] =
    "\012\005ADDED\022\275\005\012\272\005k8s\000\012\012\012\002v1\022\004Node\022\243\005\012"
    "\213\004\012\003oak\022\000\032\000\"\000*$33024483-d40c-4635-994e-d8df80d387152\0032558"
    "\000B\010\010\322\247\225\331\006\020\000Z\035\012\026kubernetes.io/hostname\022\003oak\212"
    "\001q\012\007unknown\022\006Update\032\002v1\"\010\010\322\247\225\331\006\020\0002\010F"
    "ieldsV1:D\012B{\"f:metadata\":{\"f:labels\":{\".\":{},\"f:kubernetes.io/hostname\":{}}}}"
    "B\000\212\001\262\002\012\007unknown\022\006Update\032\002v1\"\010\010\322\247\225\331\006"
    "\020\0002\010FieldsV1:\376\001\012\373\001{\"f:status\":{\"f:addresses\":{\".\":{},\"k:{"
    "\\\"type\\\":\\\"InternalIP\\\"}\":{\".\":{},\"f:address\":{},\"f:type\":{}}},\"f:condit"
    "ions\":{\".\":{},\"k:{\\\"type\\\":\\\"NetworkUnavailable\\\"}\":{\".\":{},\"f:lastHeart"
    "beatTime\":{},\"f:lastTransitionTime\":{},\"f:status\":{},\"f:type\":{}}}}}B\006status\022"
    "6\012\000\022\000\032\000 \000*,\012\034node.kubernetes.io/not-ready\022\000\032\012NoSc"
    "hedule\032[\032\000\"\"\012\022NetworkUnavailable\022\004True\032\000\"\000*\0002\000*\027"
    "\012\012InternalIP\022\011192.0.2.92\004\012\002\010\000:\024\012\000\022\000\032\000\"\000"
    "*\0002\000:\000B\000J\000R\000\032\000\"\000";

static const char proto_status[] =
    "k8s\000\012\014\012\002v1\022\006Status\022G\012\006\012\000\022\000\032\000\022\007Fail"
    "ure\032%field label not supported: spec.bogus\"\012BadRequest0\220\003\032\000\"\000";
