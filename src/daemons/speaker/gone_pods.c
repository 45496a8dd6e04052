/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/gone_pods.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/mono.h"
#include "membership/kernel_probes.h"

#include <stdlib.h>

#define FORGET_NS (30 * NS_PER_SEC)

enum {
    UNUSED_PORT = 9, /* discard */
    PODS_MAX = 128,  /* kernel_probes would abandon further probes, so more Pods count as alive */
};

struct probed_pod {
    char *ip; /* owned */
    struct mono probed;
    unsigned unanswered; /* includes the probe that may be under way */
    bool uses_port;      /* the last probe went to the application */
    bool is_wanted;
};

struct gone_pods {
    struct kernel_probes *probes;
    int64_t pause_ns;
    struct map pods; /* IP as text -> struct probed_pod, owned */
};

static void on_answer(void *arg, const char *ip, bool)
{
    const struct gone_pods *g = arg;
    struct probed_pod *p = map_find_str(&g->pods, ip);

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
    if (mono_is_set(p->probed) &&
        mono_sub(mono_now(), p->probed) < (p->unanswered > 0 ? g->pause_ns : NS_PER_SEC))
        return;
    /* The IP may have a new Pod since an earlier drain. */
    if (mono_sub(mono_now(), p->probed) > FORGET_NS)
        p->unanswered = 0;
    /* A firewall may hide the unused port, and a full accept queue silences the other one. */
    if (p->unanswered++ > 0)
        p->uses_port = !p->uses_port;
    p->probed = mono_now();
    kernel_probes_send(g->probes, p->ip, (struct endpoint){pod, p->uses_port ? port : UNUSED_PORT});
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

unsigned gone_pods_silence(const struct gone_pods *g, struct ip pod)
{
    const struct probed_pod *p = map_find_str(&g->pods, ip_format(pod).s);

    return p != NULL ? p->unanswered : 0;
}

struct gone_pods *gone_pods_new(struct event_base *base, int64_t pause_ns)
{
    struct gone_pods *g = xcalloc(1, sizeof(*g));

    g->pause_ns = pause_ns;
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
