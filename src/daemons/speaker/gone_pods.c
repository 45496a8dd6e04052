/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/gone_pods.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/mono.h"
#include "membership/kernel_probes.h"

#include <stdlib.h>

#define PAUSE_NS NS_PER_SEC /* longer than a probe waits for its answer */

enum {
    LOST_MIN = 3,
    PODS_MAX = 128, /* kernel_probes would abandon further probes, so more Pods count as alive */
};

struct probed_pod {
    char *ip; /* owned */
    struct mono next_probe;
    unsigned unanswered; /* includes the probe that may be under way */
    bool is_wanted;
};

struct gone_pods {
    struct kernel_probes *probes;
    struct map pods; /* IP as text -> struct probed_pod, owned */
};

static void on_answer(void *arg, const char *ip, bool is_listening)
{
    const struct gone_pods *g = arg;
    struct probed_pod *p = map_find_str(&g->pods, ip);

    (void)is_listening;
    if (p != NULL)
        p->unanswered = 0;
}

void gone_pods_probe(struct gone_pods *g, struct ip pod, uint16_t port)
{
    struct probed_pod *p = map_find_str(&g->pods, ip_format(pod).s);

    if (p == NULL) {
        if (g->pods.count == PODS_MAX)
            return;
        p = xcalloc(1, sizeof(*p));
        p->ip = xstrdup(ip_format(pod).s);
        (void)map_put_str(&g->pods, p->ip, p); /* it is new */
    }
    p->is_wanted = true;
    if (mono_before(mono_now(), p->next_probe))
        return;
    /* The IP may have a new Pod since an earlier drain. */
    if (mono_sub(mono_now(), p->next_probe) > 30 * PAUSE_NS)
        p->unanswered = 0;
    p->next_probe = mono_add(mono_now(), PAUSE_NS);
    p->unanswered++;
    kernel_probes_send(g->probes, p->ip, (struct endpoint){pod, port});
}

static void forget(struct gone_pods *g, struct probed_pod *p)
{
    (void)map_del_str(&g->pods, p->ip); /* it is `p` */
    free(p->ip);
    free(p);
}

void gone_pods_sweep(struct gone_pods *g)
{
    MAP_EACH (&g->pods, e) {
        struct probed_pod *p = e->value;

        if (p->is_wanted)
            p->is_wanted = false;
        else
            forget(g, p);
    }
}

bool gone_pods_has(const struct gone_pods *g, struct ip pod)
{
    const struct probed_pod *p = map_find_str(&g->pods, ip_format(pod).s);

    return p != NULL && p->unanswered > LOST_MIN;
}

struct gone_pods *gone_pods_new(struct event_base *base)
{
    struct gone_pods *g = xcalloc(1, sizeof(*g));

    g->probes = kernel_probes_new(base, on_answer, g);
    return g;
}

struct gone_pods *gone_pods_free(struct gone_pods *g)
{
    if (g == NULL)
        return NULL;
    kernel_probes_free(g->probes);
    MAP_EACH (&g->pods, e)
        forget(g, e->value);
    map_done(&g->pods);
    free(g);
    return NULL;
}
