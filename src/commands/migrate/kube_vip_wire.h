/* SPDX-License-Identifier: Apache-2.0 */
/* How kube-vip writes its flags, values and BGP peers, for both commands that replace it. Pure. */
#pragma once

#include "base/ip.h"
#include "base/mem.h"
#include "model/object.h"

enum { KUBE_VIP_AS = 65000, KUBE_VIP_HOLD_S = 30 }; /* its defaults; the AS is that of both ends */

/* As Go's strconv.ParseBool; TRI_ABSENT for NULL and for other text. */
enum tri kube_vip_bool(const char *value);
/* An empty text leaves the default in `ret`. */
bool kube_vip_number(uint32_t *ret, const char *text, uint32_t min, uint32_t max);

/* "vip_arp" for "--arp"; the flag itself if it has no variable, or is not known. */
const char *kube_vip_variable_of(const char *flag, struct arena *a);
/* Whether the next word, which may be NULL, is the value of a flag without '='. */
bool kube_vip_takes_next(const char *flag, const char *next);

struct kube_vip_bfd {
    uint32_t receive_ms, transmit_ms, multiplier; /* all 0: no BFD */
};

/* An item of bgp_peers. Its strings are in the arena. */
struct kube_vip_peer {
    struct ip ip;
    const char *interface; /* of an unnumbered peer, instead of `ip`; else NULL */
    uint32_t asn;          /* 0: any other AS; only with `interface` */
    const char *password;  /* "": none */
    uint16_t port;         /* 0: that of BGP */
    bool is_multihop, has_mp_options;
    struct kube_vip_bfd bfd;
};

/* False also for values that a BGPPeer does not take. */
bool kube_vip_peer_parse(struct kube_vip_peer *ret, const char *text, struct arena *a);
