/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Address conflict detection: before a newly assigned address is announced, probes for 0.3 s
 * whether another host uses it (probe_question.is_conflict_probe). The caller decides how to act on
 * the result.
 */
#pragma once

#include "base/ip_list.h"
#include "monitor/mac_owners.h"

struct conflict_probes;

enum conflict_state {
    CONFLICT_PROBING,
    CONFLICT_NONE,
    /* A host that is no node has the address. It is probed again periodically. */
    CONFLICT_FOUND,
    /* The same, but only a default router or a node without a speaker answers, and it is not the
     * router's own address. That may be proxy NDP, a virtual IP, or kube-proxy in IPVS mode. */
    CONFLICT_DOUBTFUL,
};

struct conflict_probes_options {
    const struct asking_tools *tools;
    struct mac_owners *mac_owners;
    /*
     * The state has changed. `mac`: of the other host, unless there is none. Must not free the
     * object, or call conflict_probes_look or conflict_probes_forget.
     */
    void (*changed)(void *arg, const void *holder, struct ip ip, enum conflict_state state,
                    const uint8_t mac[ETH_ALEN]);
    /* Called after conflict_probes_on_routes if the default gateways have changed. */
    void (*gateways_changed)(void *arg);
    /* Adds the IPs of the nodes that have no live speaker. May be NULL. */
    void (*list_nodes)(void *arg, struct ip_list *to);
    /* Whether even the first probe must go unanswered three times. May be NULL. */
    bool (*needs_proof)(void *arg, const void *holder, struct ip ip);
    const struct pool *(*pool_of)(void *arg, struct ip ip); /* NULL: the IP is in no pool */
    void *arg;
};

struct conflict_probes *conflict_probes_new(const struct conflict_probes_options *options);
/* Call it before the prober is freed. Accepts and returns NULL. */
struct conflict_probes *conflict_probes_free(struct conflict_probes *c);

/* Whether a default route of this node leads through that address. */
bool conflict_probes_is_gateway(struct conflict_probes *c, struct ip ip);
/* Call it when the kernel's routes have changed (routes_fn). */
void conflict_probes_on_routes(struct conflict_probes *c);
/* A host has announced the address of a gateway, which counts like an answer to a probe. */
void conflict_probes_on_claim(struct conflict_probes *c, struct ip gateway,
                              const uint8_t mac[ETH_ALEN]);

/*
 * The first call for an address starts the probe. Returns CONFLICT_NONE if probing is pointless:
 * the address is in no network of this node, or it is no gateway and nodes cannot be distinguished
 * from other hosts. While that network has no carrier, the state does not change.
 */
enum conflict_state conflict_probes_look(struct conflict_probes *c, const void *holder,
                                         struct ip ip);
/* The same for an address that was held before this process started. The state is CONFLICT_PROBING
 * until the node has an address in that network again, as after a boot with DHCP. */
enum conflict_state conflict_probes_resume(struct conflict_probes *c, const void *holder,
                                           struct ip ip);
/* Stops the holder's probes. Call it once its addresses are announced, or no longer wanted. */
void conflict_probes_forget(struct conflict_probes *c, const void *holder);
/* The same for one address. Returns whether it had a probe. */
bool conflict_probes_forget_one(struct conflict_probes *c, const void *holder, struct ip ip);

typedef void (*conflict_fn)(void *arg, const void *holder, struct ip ip, enum conflict_state state,
                            const uint8_t mac[ETH_ALEN]);
void conflict_probes_each_taken(const struct conflict_probes *c, conflict_fn fn, void *arg);
