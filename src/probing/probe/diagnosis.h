/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a probe shows about an address, and the sentence for it with the remedy. Pure.
 *
 * A node is no client: a network policy may admit only clients, replies to nodes may take a tunnel,
 * and its way to the address may lead through a router. So an address fails only with evidence: a
 * refusal, no reply to ARP or NDP on the link, another host that answers, or silence where the same
 * probe was answered before.
 */
#pragma once

#include "base/mem.h"
#include "base/text.h"
#include "model/finding.h"
#include "probe/mac_vendor.h"
#include "probe/probe_fsm.h"

enum station_kind {
    STATION_UNKNOWN,   /* may be a node: some speaker does not report its MAC addresses */
    STATION_NODE,      /* a live member, or this node */
    STATION_LOST_NODE, /* a node that gossip has lost */
    STATION_SUSPECT,   /* another host, or a router with proxy ARP: a probe is pending */
    STATION_PROXY,
    STATION_STRANGER,
};

/* What this node knows about why gossip does not reach another one. */
enum gossip_fault {
    GOSSIP_FAULT_UNKNOWN,
    GOSSIP_FAULT_KEY,     /* messages with another key arrive */
    GOSSIP_FAULT_CARRIER, /* this node's link to the gossip network has no carrier */
};

/* A host that has answered by ARP or NDP. Zeroed: nothing is known of it. */
struct station {
    enum station_kind kind;
    const char *node;            /* of the two kinds of nodes */
    char vendor[MAC_VENDOR_MAX]; /* mac_vendor; "": not known */
    /* The gossip of a lost node. For a stranger, that of a speaker which was never met and whose
     * node it may be, or IP_NONE. */
    struct ip gossip_ip;
    uint16_t gossip_port;
    enum gossip_fault gossip_fault;
};

struct observation {
    const struct probe_fsm *probe;               /* that has ended */
    struct station stations[PROBE_STATIONS_MAX]; /* in the order of probe->stations */
    const char *announcer;                       /* the node that should answer, or NULL */
    uint32_t announcer_hash;                     /* of its name; 0: not known */
    bool is_routed;                              /* by BGP, to the router that was asked */
    bool has_answered; /* this port has accepted or refused a probe of this node */
    bool keeps_source; /* policy Local: a network policy sees the node's address, not a client's */
};

/* Whether the probe has reached the IP, but the port has accepted no connection. Many charts list
 * ports on which nothing listens, so that is no failure while another port accepts. */
bool diagnosis_may_be_unused(const struct observation *o);

enum cause diagnose(const struct observation *o);
/* NULL unless the address fails, or has never answered. */
const struct problem *diagnosis_problem(const struct observation *o, struct arena *a);
/* "192.0.2.240 port 443 answers in 0.4 ms" */
void diagnosis_add_text(struct text *t, const struct observation *o);
/* For an address that cannot be probed, because this node reaches only the gateway. */
const struct problem *diagnosis_isolation(struct ip ip, struct ip gateway, struct arena *a);
/* The hosts that have the address: routers with proxy ARP do not count, and a node counts once. */
unsigned diagnosis_owners(const struct observation *o);

/* For a host that has one of our addresses: "elm (02:00:00:00:00:01)"; what to do. */
void station_add_name(struct text *t, const struct station *s, const uint8_t mac[MAC_LEN]);
void station_add_remedy(struct text *t, const struct station *s);
