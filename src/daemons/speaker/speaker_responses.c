/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the monitor to response_memory.h, which knows Services only by their UID. */
#include "speaker/response_memory.h"
#include "speaker/speaker_int.h"

static const char *uid_of(const struct speaker_service *s)
{
    return s->record != NULL ? s->record->strings : "";
}

static void add_services(void *arg, struct response_set *to)
{
    const struct speaker *sp = arg;

    MAP_EACH (&sp->services.by_key, e) {
        const struct speaker_service *s = e->value;

        if (s->record != NULL && s->record->is_load_balancer && !s->is_unmonitored)
            (void)response_set_add(to, response_service_key(uid_of(s)));
    }
}

/* It is created at the first probe. By then, the speaker has read all Services. */
static struct response_memory *memory_of(struct speaker *sp)
{
    if (sp->responses == NULL)
        sp->responses = response_memory_new(&(struct response_memory_options){
            .base = sp->base,
            .writer = sp->cluster.writer,
            .namespace = sp->cluster.namespace,
            .speakers = sp->cluster.peers.count,
            .services = add_services,
            .arg = sp,
        });
    return sp->responses;
}

static uint64_t key_of(const struct monitor_target *t)
{
    if (t->failed_pod != 0)
        return response_service_key(uid_of(t->holder)) | t->failed_pod;
    return response_key(uid_of(t->holder), t->ip, t->port, t->via, t->keeps_source);
}

static void add(void *arg, const struct monitor_target *target)
{
    /* Pods come and go, but their keys stay until the Service is deleted. */
    enum { KEYS_MAX = 128 };
    const uint64_t key = key_of(target);

    if (target->failed_pod == 0 || response_memory_count(memory_of(arg), key) < KEYS_MAX)
        response_memory_add(memory_of(arg), key);
}

static bool has(void *arg, const struct monitor_target *target)
{
    return response_memory_has(memory_of(arg), key_of(target));
}

struct monitor_memory speaker_responses(struct speaker *sp)
{
    return (struct monitor_memory){.add = add, .has = has, .arg = sp};
}

void speaker_responses_put(struct speaker *sp, struct speaker_service *s,
                           const struct node_verdict *verdict)
{
    s->is_unmonitored = verdict->action == ANNOUNCE &&
                        !decide_is_monitored(&verdict->service.service->meta, verdict->pool);
    if (s->is_unmonitored && sp->responses != NULL)
        response_memory_forget(sp->responses, response_service_key(uid_of(s)));
}

void speaker_responses_done(struct speaker *sp)
{
    response_memory_free(TAKE(sp->responses));
}
