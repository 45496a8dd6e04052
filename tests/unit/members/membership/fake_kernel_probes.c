/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_kernel_probes.h"

#include "base/mem.h"
#include "membership/kernel_probes.h"

#include <stdlib.h>

struct kernel_probes {
    kernel_answer_fn answered;
    void *arg;
};

struct probe {
    struct kernel_probes *of; /* NULL: abandoned */
    char *node;               /* owned */
    struct endpoint to;
};

static struct {
    struct probe *items;
    size_t count, cap;
} pending;

struct kernel_probes *kernel_probes_new(struct event_base *base, kernel_answer_fn answered,
                                        void *arg)
{
    struct kernel_probes *k = xmalloc(sizeof(*k));

    (void)base;
    *k = (struct kernel_probes){answered, arg};
    return k;
}

struct kernel_probes *kernel_probes_free(struct kernel_probes *k)
{
    for (size_t i = 0; i < pending.count; i++) {
        if (pending.items[i].of == k)
            pending.items[i].of = NULL;
    }
    free(k);
    return NULL;
}

void kernel_probes_send(struct kernel_probes *k, const char *node, struct endpoint to)
{
    pending.items =
        array_grow(pending.items, &pending.cap, pending.count + 1, sizeof(struct probe));
    pending.items[pending.count++] = (struct probe){k, xstrdup(node), to};
}

size_t fake_probes_end(bool (*answers)(struct ip ip, uint16_t port))
{
    size_t count = 0;

    for (size_t i = 0; i < pending.count; i++) {
        const struct probe p = pending.items[i];

        count += p.of != NULL;
        if (p.of != NULL && answers(p.to.ip, p.to.port))
            p.of->answered(p.of->arg, p.node, false);
        free(p.node);
    }
    pending.count = 0;
    return count;
}
