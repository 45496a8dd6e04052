/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/explain_exec.h"

#include "base/mem.h"

#include <errno.h>

void explain_exec_begin(struct explain_run *ret, const struct explain_exec *x,
                        const struct object *pod, const char *const *words, size_t count)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    *ret = (struct explain_run){.exec.out = -1,
                                .node = pod->pod.node,
                                .is_skipped = map_find_str(&x->late, pod->pod.node) != NULL};
    if (!ret->is_skipped)
        pod_exec_begin(&ret->exec, pod_exec_argv(pod, x->access, words, count, a));
}

int explain_exec_end(struct explain_exec *x, struct explain_run *run, struct text *ret,
                     struct err *err)
{
    const int r = run->is_skipped ? -ETIMEDOUT : pod_exec_end(&run->exec, ret, err);

    if (r != -ETIMEDOUT)
        return r;
    map_put_str(&x->late, run->node, x);
    return err_set(err, r, "it timed out on node %s, which may be down", run->node);
}
