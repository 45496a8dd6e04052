/* SPDX-License-Identifier: Apache-2.0 */
#include "model/finding.h"

#include "base/text.h"

static const char *const names[CAUSES] = {
    [CAUSE_NOT_PROBED] = "not-probed",     [CAUSE_NO_PATH] = "no-path",
    [CAUSE_ONLY_ROUTER] = "only-router",   [CAUSE_RETURNED] = "returned",
    [CAUSE_UNIDENTIFIED] = "unidentified", [CAUSE_NEVER_ANSWERED] = "never-answered",
    [CAUSE_ACCEPTED] = "accepted",         [CAUSE_RESOLVED] = "resolved",
    [CAUSE_UNRESOLVED] = "unresolved",     [CAUSE_SILENT] = "silent",
    [CAUSE_REFUSED] = "refused",           [CAUSE_REJECTED] = "rejected",
    [CAUSE_SECOND_NODE] = "second-node",   [CAUSE_GOSSIP] = "gossip",
    [CAUSE_STRANGER] = "other-host",       [CAUSE_HELD] = "held",
    [CAUSE_DEGRADED] = "degraded",         [CAUSE_STARTING] = "starting",
};

enum outcome cause_outcome(enum cause cause)
{
    if (cause >= CAUSE_UNRESOLVED)
        return OUTCOME_FAILS;
    return cause >= CAUSE_ACCEPTED ? OUTCOME_ANSWERS : OUTCOME_UNTOLD;
}

int cause_severity(enum cause cause)
{
    static const int of[] = {[OUTCOME_ANSWERS] = 1, [OUTCOME_UNTOLD] = 2, [OUTCOME_FAILS] = 3};

    return cause != CAUSE_NOT_PROBED ? of[cause_outcome(cause)] : 0;
}

bool cause_is_conflict(enum cause cause)
{
    return cause >= CAUSE_SECOND_NODE;
}

const char *cause_name(enum cause cause)
{
    return names[cause];
}

bool cause_parse(enum cause *ret, const char *name)
{
    for (size_t i = 0; i < CAUSES; i++) {
        if (str_eq(names[i], name)) {
            *ret = (enum cause)i;
            return true;
        }
    }
    return false;
}
