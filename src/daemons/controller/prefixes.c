/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/prefixes.h"

#include "base/log.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "decide/decide.h"
#include "kube/kube_api.h"
#include "model/followed_prefix.h"

#include <jansson.h>
#include <stdlib.h>

#define FORMER_NS (3600 * NS_PER_SEC)
#define RETRY_MIN_NS (100 * NS_PER_MS)
#define RETRY_MAX_NS (5 * NS_PER_SEC)

struct prefixes {
    const struct cluster *cluster;
    struct store *store; /* of the watch */
    struct kube_watch *watch;
    struct timer timer;        /* checks all pools */
    struct mono failing_since; /* of the writes; unset: the last one succeeded */
    bool is_synced, is_stopped;
};

/* --- what speakers report --- */

struct vote {
    struct prefix prefix;
    size_t count;
};

/* The prefix that most speakers report; the current one wins a tie. len 0: none is known. */
static struct prefix elect(const struct prefixes *p, const struct followed_prefix *f)
{
    struct object_list states = store_list(p->store, OBJ_CONFIGURATION_STATE);
    CLEANUP(xfreep) struct vote *votes = xcalloc(states.count + 1, sizeof(*votes));
    size_t count = 1, best = 0;

    votes[0].prefix = f->now;
    for (size_t i = 0; i < states.count; i++) {
        const char *report = label_find(&states.items[i]->meta.annotations, ANNOTATION_INTERFACES);
        struct prefix reported =
            report != NULL ? decide_reported_prefix(report, f->interface) : (struct prefix){0};
        size_t k = 0;

        if (reported.len == 0)
            continue;
        while (k < count && !prefix_eq(votes[k].prefix, reported))
            k++;
        if (k == count)
            votes[count++].prefix = reported;
        votes[k].count++;
    }
    for (size_t i = 1; i < count; i++) {
        if (votes[i].count > votes[best].count)
            best = i;
    }
    return votes[best].prefix;
}

/* --- writing --- */

/* The pause before a retry is as long as the failures have lasted, so it doubles. */
static void on_written(void *arg, const struct kube_reply *reply)
{
    struct prefixes *p = arg;
    struct mono now = mono_now();
    int64_t pause;

    if (reply->code == 0 && reply->status < 300) {
        p->failing_since = (struct mono){0};
        return;
    }
    log_error("cannot write the prefix of a pool", F_S("op", "followPrefix"),
              F_S("error", reply->text));
    p->failing_since = mono_earlier(p->failing_since, now);
    pause = RETRY_MIN_NS + mono_sub(now, p->failing_since);
    timer_in(&p->timer, pause < RETRY_MAX_NS ? pause : RETRY_MAX_NS);
}

static void write_prefix(struct prefixes *p, const struct object *pool, struct prefix now,
                         struct prefix former, int64_t until_ns)
{
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_IP_ADDRESS_POOL, pool->meta.namespace, pool->meta.name, NULL);
    CLEANUP(text_done) struct text value = {0};
    CLEANUP(xfreep) char *body = NULL;
    struct kube_request request;
    json_t *patch;

    text_add(&value, prefix_format(now).s);
    if (former.len > 0)
        text_printf(&value, " %s@%s", prefix_format(former).s, kube_time_format(until_ns).s);
    patch =
        json_pack("{s:{s:{s:s}}}", "metadata", "annotations", ANNOTATION_PREFIX, text_str(&value));
    body = json_dumps(patch, JSON_COMPACT);
    request = kube_patch_request(path, body);
    json_decref(patch);
    log_info("a pool follows its prefix", F_S("op", "followPrefix"), F_S("pool", pool->meta.name),
             F_S("prefix", text_str(&value)));
    kube_writer_send(p->cluster->writer, path, &request, on_written, p);
}

static void look_at(struct prefixes *p, const struct object *pool)
{
    struct followed_prefix f = followed_prefix_of(pool);
    struct prefix now = !str_empty(f.interface) ? elect(p, &f) : (struct prefix){0};
    int64_t time = kube_time_now();

    if (now.len == 0)
        return;
    if (!prefix_eq(now, f.now))
        write_prefix(p, pool, now, f.now, time + FORMER_NS);
    else if (f.former.len > 0 && f.until_ns <= time)
        write_prefix(p, pool, now, (struct prefix){0}, 0);
    else if (f.former.len > 0)
        timer_in(&p->timer, f.until_ns - time);
}

static void on_timer(void *arg)
{
    struct prefixes *p = arg;
    struct object_list pools = store_list(p->cluster->store, OBJ_IP_ADDRESS_POOL);

    for (size_t i = 0; p->is_synced && !p->is_stopped && i < pools.count; i++)
        look_at(p, pools.items[i]);
}

/* --- the watch --- */

static void on_change(void *arg, const struct kube_change *)
{
    struct prefixes *p = arg;

    if (p->is_synced)
        timer_in(&p->timer, 0);
}

static void on_synced(void *arg)
{
    struct prefixes *p = arg;

    p->is_synced = true;
    timer_in(&p->timer, 0);
}

static void watch_start(struct prefixes *p)
{
    const struct kube_selection states = {
        .kind = OBJ_CONFIGURATION_STATE, .namespace = p->cluster->namespace, .need = KUBE_NEEDED};

    p->store = store_new();
    p->watch = kube_watch_new(&(struct kube_watch_options){
        .base = p->cluster->base,
        .client = p->cluster->client,
        .store = p->store,
        .selections = &states,
        .selection_count = 1,
        .changed = on_change,
        .synced = on_synced,
        .arg = p,
    });
}

static void watch_stop(struct prefixes *p)
{
    p->watch = kube_watch_free(p->watch);
    p->store = store_free(p->store);
    p->is_synced = false;
}

void prefixes_on_pools(struct prefixes *p)
{
    struct object_list pools = store_list(p->cluster->store, OBJ_IP_ADDRESS_POOL);
    bool any = false;

    for (size_t i = 0; i < pools.count; i++)
        any = any || label_find(&pools.items[i]->meta.annotations, ANNOTATION_PREFIX_FROM) != NULL;
    if (any && p->watch == NULL)
        watch_start(p);
    else if (!any && p->watch != NULL)
        watch_stop(p);
    if (any)
        timer_in(&p->timer, 0);
}

/* --- start and end --- */

struct prefixes *prefixes_new(const struct cluster *cluster)
{
    struct prefixes *p = xcalloc(1, sizeof(*p));

    p->cluster = cluster;
    timer_init(&p->timer, cluster->base, LOOP_PRIORITY_USUAL, on_timer, p);
    return p;
}

struct prefixes *prefixes_free(struct prefixes *p)
{
    if (p == NULL)
        return NULL;
    timer_stop(&p->timer);
    if (p->watch != NULL)
        watch_stop(p);
    free(p);
    return NULL;
}

void prefixes_stop(struct prefixes *p)
{
    p->is_stopped = true;
}

void prefixes_resume(struct prefixes *p)
{
    p->is_stopped = false;
    timer_in(&p->timer, 0);
}
