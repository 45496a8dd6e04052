/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Address conflict detection: before a newly assigned address is announced, probes for 0.3 s
 * whether another host uses it (probe_question.is_claim). The caller decides how to act on the
 * result.
 */
#pragma once

#include "monitor/stations.h"

struct claims;

enum claim_state {
    CLAIM_ASKED,
    CLAIM_FREE,
    CLAIM_TAKEN, /* by a host that is not one of our nodes; probed again periodically */
};

struct claims_options {
    const struct asking_tools *tools;
    struct stations *stations;
    /*
     * The state has changed. `mac`: of the other host, with CLAIM_TAKEN. Must not free the object,
     * or call claims_look or claims_forget.
     */
    void (*changed)(void *arg, const void *holder, struct ip ip, enum claim_state state,
                    const uint8_t mac[ETH_ALEN]);
    void *arg;
};

struct claims *claims_new(const struct claims_options *options);
struct claims *claims_free(struct claims *c); /* before the prober; accepts and returns NULL */

/*
 * The first call for an address starts the probe. Returns CLAIM_FREE if probing is pointless: the
 * address is in no network of this node, or nodes cannot be distinguished from other hosts.
 */
enum claim_state claims_look(struct claims *c, const void *holder, struct ip ip);
void claims_forget(struct claims *c, const void *holder); /* once announced, or no longer wanted */
void claims_found_out(struct claims *c);                  /* stations_options.found_out */

typedef void (*claim_fn)(void *arg, const void *holder, struct ip ip, const uint8_t mac[ETH_ALEN]);
void claims_each_taken(const struct claims *c, claim_fn fn, void *arg);
