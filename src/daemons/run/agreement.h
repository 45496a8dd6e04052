/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the hosts of `steellb run` agree on the IPs that their files leave open. Pure.
 *
 * Before each plan, a host puts its own holdings and those of its peers into one order:
 *
 *     1. A holding that a running host has announced comes before one that none has.
 *     2. A later holding comes before an earlier one, because it has replaced that.
 *     3. The name of the Service and the IPs decide the rest.
 *
 * Each Service gets the first of its holdings whose IPs have not gone to another Service. All hosts
 * thus reach the same result, in whatever order they get their files and messages.
 *
 * A host that starts more than 2 s after its peers may have missed changes, so its holdings count
 * as the earliest. If all hosts start together, the most recent saved state prevails, so
 * rule 2 comes before rule 1 during those 2 s, and the host with more changes before rule 3.
 */
#pragma once

#include "base/mono.h"
#include "plan/holdings_wire.h"

#define AGREEMENT_TOGETHER_NS (2 * NS_PER_SEC)

struct agreement_question {
    struct host_holdings own;
    bool is_running; /* the assigned IPs of `own` are in force, and not only saved */
    const struct host_holdings *peers;
    size_t peer_count;
    /* These two are empty at first, and agreement_correct fills them. */
    struct holdings refused; /* Services that keep their own holding, whatever the peers have */
    struct ip_list withheld; /* IPs that no Service may be given; owned */
};

/* It borrows the names of the question. */
struct agreement {
    int64_t age_ns;           /* the highest of all hosts */
    uint32_t revision;        /* likewise */
    struct holdings best;     /* of every Service that any host knows */
    struct holdings in_force; /* those of `best` that a host uses, and that nothing contests */
};

struct agreement agreement_reach(const struct agreement_question *q, struct arena *a);

/*
 * Returns true if the caller must plan again, with the corrected question. There are two reasons:
 *
 *  - A Service could not follow a peer to other IPs, for instance because this host lacks the pool.
 *  - A Service was given an IP that a peer still uses for another one, and did not request it.
 */
bool agreement_correct(struct agreement_question *q, const struct agreement *reached,
                       const struct holdings *planned, struct arena *a);

/* What this host has after the plan. The result lives in `a`. */
struct host_holdings agreement_conclude(const struct agreement_question *q,
                                        const struct agreement *reached,
                                        const struct holdings *planned, struct arena *a);

/* Whether a plan with the holdings of this peer could differ from one without them. */
bool agreement_is_affected(const struct host_holdings *own, const struct host_holdings *peer);

/* Estimates the ranks of a message that has none. `age_ns` must be that of its arrival. */
void agreement_guess_ranks(struct host_holdings *peer, struct arena *a);
