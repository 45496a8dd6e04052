/* SPDX-License-Identifier: Apache-2.0 */
#include "incidents.h"

#include "ask_view.h"
#include "base/text.h"
#include "bounds.h"
#include "cluster.h"
#include "judge_diagnosis.h"

static struct incidents state = {LONG_AGO, LONG_AGO, LONG_AGO, LONG_AGO, NULL};

const struct incidents *incidents(void)
{
    return &state;
}

static bool is_one_of(const char *verb, const char *const *verbs)
{
    while (*verbs != NULL && !str_eq(verb, *verbs))
        verbs++;
    return *verbs != NULL;
}

/* A DaemonSet replaces the next Pod when the previous one is Ready. */
static bool is_rollout(const struct step *s, int64_t duration)
{
    return str_eq(s->verb, "stop") && s->target[0] == 'n' &&
           step_choice(s, "how", "term|kill|crash|pause|freeze") == 0 &&
           duration <= RESTART_NS_MAX && clock_now() >= state.rolled_until;
}

void incidents_on_step(const struct step *s, bool is_healthy)
{
    static const char *const edits[] = {"apply",  "replace", "delete", "recreate",
                                        "create", "prefix",  NULL};
    const int64_t now = clock_now(), duration = MS(step_number(s, "for", 1000));

    if (str_eq(s->verb, "owners"))
        return;
    state.single = is_healthy ? s : NULL;
    if (is_one_of(s->verb, edits))
        state.edited_at = now;
    else if (str_eq(s->verb, "pods"))
        state.moved_at = now;
    else if (is_rollout(s, duration))
        state.rolled_until = now + LEAVE_NS + duration + FIRST_PROBE_NS;
    else
        state.failed_until =
            later_of(state.failed_until, now + duration + MS(step_number(s, "proxy", 0)));
}
