/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when the connections of one path to a suspect (pod_fate.h) are released. Pure.
 *
 * A Pod that ignores the probes gets a challenge (conntrack/challenge.h). One miss suffices only
 * for a Pod of this node that has never answered one. Any other Pod must miss two, some seconds
 * apart. If it may be on another node, all nodes must answer a roll call just before the second.
 */
#pragma once

#include "base/mono.h"
#include "speaker/pod_fate.h"

enum trial_step {
    TRIAL_WAIT,
    TRIAL_CHALLENGE, /* and keep the connections */
    TRIAL_ROLL_CALL,
    TRIAL_RELEASE, /* unless the Pod answers another challenge */
};

/* Start with zeros. */
struct pod_trial {
    enum pod_fate fate;
    struct mono next_at; /* unset: the Pod has not been challenged in this silence */
    bool is_hidden;      /* it has ignored the probes, but answered a challenge */
    bool has_missed;     /* its last challenge */
    bool is_vouched;     /* all nodes have answered since then */
};

/* Returns the trial at its beginning, with that fate. */
struct pod_trial pod_trial_restart(const struct pod_trial *t, enum pod_fate fate);
/* `silence`: the number of probes in a row without an answer, at four per second. */
enum trial_step pod_trial_step(struct pod_trial *t, struct mono now, unsigned silence);

void pod_trial_on_sweep(struct pod_trial *t, struct mono now); /* one has begun for this step */
void pod_trial_on_challenge(struct pod_trial *t, struct mono now, bool has_answered);
/* The roll call must have begun during the step TRIAL_ROLL_CALL. */
void pod_trial_on_roll_call(struct pod_trial *t, struct mono now, bool is_complete);
