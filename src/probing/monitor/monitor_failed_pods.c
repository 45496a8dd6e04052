/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers published Pods that have served and are now unready (trace/grace_fsm.h). */
#include "monitor/monitor_int.h"

struct lookup {
    const struct monitor_memory *memory;
    const void *holder;
};

static void save(void *arg, uint32_t pod)
{
    const struct lookup *l = arg;

    l->memory->add(l->memory->arg,
                   &(struct monitor_target){.holder = l->holder, .failed_pod = pod});
}

static bool is_saved(void *arg, uint32_t pod)
{
    const struct lookup *l = arg;

    return l->memory->has(l->memory->arg,
                          &(struct monitor_target){.holder = l->holder, .failed_pod = pod});
}

void failed_pods_save(const struct monitor *m, const struct watched *w)
{
    if (m->options.memory.add != NULL && cause_outcome(w->reported) == OUTCOME_FAILS)
        grace_each_failed(w->grace, save, &(struct lookup){&m->options.memory, w->holder});
}

bool failed_pods_recall(const struct monitor *m, struct watched *w)
{
    return m->options.memory.has != NULL && grace_is_running(w->grace, mono_now()) &&
           grace_recall(w->grace, is_saved, &(struct lookup){&m->options.memory, w->holder});
}
