/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/response_memory.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/random.h"
#include "base/timer.h"
#include "kube/kube_api.h"

#include <event2/util.h>
#include <stdlib.h>
#include <string.h>

#define OBJECT_NAME "steellb-probes"
#define ANNOTATION_RESPONDED "steellb.io/responded"

#define SPREAD_NS (250 * NS_PER_MS)      /* for each speaker */
#define PAUSE_PER_KEY_NS (5 * NS_PER_MS) /* a large object is written less often */
#define IN_A_ROW_NS (5 * NS_PER_SEC)     /* from a sync to the next new key */
#define ROW_PAUSE_MAX_NS (60 * NS_PER_SEC)
#define LONGEST_PAUSE_NS (300 * NS_PER_SEC) /* after errors, and between reads for the same key */

struct response_memory {
    struct response_memory_options options;
    struct response_set stored;  /* the object, as of the last read */
    struct response_set unsaved; /* responses that the object may lack */
    struct response_set missed;  /* unknown keys that have caused a read */
    struct mono missed_until;
    struct timer timer;
    struct mono due;    /* of the next sync; unset: none is needed */
    struct mono synced; /* the start of the last one */
    int64_t row_pause_ns;
    bool is_syncing, has_warned_full;
    bool lacks_result;  /* the object, as of the last read */
    int64_t backoff_ns; /* 0: the last sync succeeded */
    uint64_t random;
};

static void sync_in(struct response_memory *m, int64_t ns)
{
    m->due = mono_earlier(m->due, mono_add(mono_now(), ns + m->backoff_ns));
    if (!m->is_syncing)
        timer_at(&m->timer, m->due);
}

static void save_soon(struct response_memory *m)
{
    uint64_t spread_ns = (m->options.speakers + 1) * (uint64_t)SPREAD_NS;

    if (!mono_is_set(m->due))
        sync_in(m, (int64_t)random_below(&m->random, spread_ns) +
                       (int64_t)m->stored.count * PAUSE_PER_KEY_NS + m->row_pause_ns);
}

static void merge(struct response_memory *m, const char *text)
{
    CLEANUP(response_set_done) struct response_set services = {0};

    m->options.services(m->options.arg, &services);
    response_set_done(&m->stored);
    m->stored = response_set_parse(text);
    response_set_retain(&m->stored, &services);
    response_set_retain(&m->unsaved, &services);
    for (size_t i = 0; i < m->unsaved.count; i++)
        (void)response_set_add(&m->stored, m->unsaved.keys[i]);
    if (m->stored.count == RESPONSE_SET_MAX && !m->has_warned_full) {
        m->has_warned_full = true;
        log_warn("too many ports to remember across restarts", F_U("limit", RESPONSE_SET_MAX));
    }
}

static enum kube_edit edit(void *arg, json_t *object)
{
    struct response_memory *m = arg;
    json_t *meta = json_object_get(object, "metadata");
    json_t *annotations = json_object_get(meta, "annotations");
    const char *before = json_string_value(json_object_get(annotations, ANNOTATION_RESPONDED));
    CLEANUP(xfreep) char *after = NULL;

    m->lacks_result = json_object_get(json_object_get(object, "status"), "result") == NULL;
    merge(m, before);
    after = response_set_format(&m->stored);
    if (str_eq(before != NULL ? before : "", after))
        return KUBE_EDIT_NOTHING;
    if (!json_is_object(annotations))
        json_object_set_new(meta, "annotations", json_object());
    json_object_set_new(json_object_get(meta, "annotations"), ANNOTATION_RESPONDED,
                        json_string(after));
    return KUBE_EDIT_WRITE;
}

static enum kube_edit edit_result(void *, json_t *object)
{
    if (json_object_get(json_object_get(object, "status"), "result") != NULL)
        return KUBE_EDIT_NOTHING;
    json_object_set_new(object, "status", json_pack("{s:s}", "result", "Valid"));
    return KUBE_EDIT_WRITE;
}

static void on_result(void *, const struct kube_reply *reply)
{
    (void)reply; /* the next sync tries again */
}

/* Scripts expect each ConfigurationState to have a result. */
static void write_result(struct response_memory *m)
{
    m->lacks_result = false;
    kube_writer_edit(m->options.writer, &(struct kube_edit_request){
                                            .kind = OBJ_CONFIGURATION_STATE,
                                            .namespace = m->options.namespace,
                                            .name = OBJECT_NAME,
                                            .subresource = "status",
                                            .is_exact = true,
                                            .edit = edit_result,
                                            .done = on_result,
                                            .arg = m,
                                        });
}

static void on_synced(void *arg, const struct kube_reply *reply)
{
    struct response_memory *m = arg;

    m->is_syncing = false;
    if (reply->code == 0 && reply->status < 300) {
        m->backoff_ns = 0;
        if (m->lacks_result)
            write_result(m);
        if (mono_is_set(m->due)) /* keys may have been added since the edit */
            timer_at(&m->timer, m->due);
        else
            response_set_done(&m->unsaved);
        return;
    }
    /* A missing CRD or permission is logged for the speaker's own ConfigurationState. */
    if (m->backoff_ns == 0 && reply->status != 409 && !kube_lack_is(reply->status))
        log_warn("cannot save which ports have responded, trying again", F_S("name", OBJECT_NAME),
                 F_S("error", reply->text));
    m->backoff_ns = 2 * m->backoff_ns + SPREAD_NS;
    if (m->backoff_ns > LONGEST_PAUSE_NS)
        m->backoff_ns = LONGEST_PAUSE_NS;
    m->due = (struct mono){0};
    save_soon(m);
}

static void create(struct response_memory *m)
{
    const enum object_kind kind = OBJ_CONFIGURATION_STATE;
    CLEANUP(xfreep) char *path = kube_path(kind, m->options.namespace, NULL, NULL);
    CLEANUP(xfreep) char *body = NULL;
    json_t *object = json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", kube_api_version(kind),
                               "kind", object_kind_name(kind), "metadata", "name", OBJECT_NAME,
                               "namespace", m->options.namespace);
    struct kube_request request = {.method = "POST", .path = path};

    if (edit(m, object) == KUBE_EDIT_WRITE) {
        body = json_dumps(object, JSON_COMPACT);
        request.body = body;
        request.body_len = strlen(body);
        kube_writer_send(m->options.writer, OBJECT_NAME, &request, on_synced, m);
    } else {
        m->lacks_result = false;
        on_synced(m, &(struct kube_reply){0});
    }
    json_decref(object);
}

static void on_edited(void *arg, const struct kube_reply *reply)
{
    if (reply->status == 404)
        create(arg);
    else
        on_synced(arg, reply);
}

static void on_timer(void *arg)
{
    struct response_memory *m = arg;
    const struct kube_edit_request request = {
        .kind = OBJ_CONFIGURATION_STATE,
        .namespace = m->options.namespace,
        .name = OBJECT_NAME,
        .is_exact = true,
        .edit = edit,
        .done = on_edited,
        .arg = m,
    };

    m->due = (struct mono){0};
    m->synced = mono_now();
    m->is_syncing = true;
    kube_writer_edit(m->options.writer, &request);
}

/* The first probes of many IPs take minutes, so the pause grows while new keys keep coming. */
void response_memory_add(struct response_memory *m, uint64_t key)
{
    if (response_set_has(&m->stored, key) || !response_set_add(&m->unsaved, key) ||
        mono_is_set(m->due))
        return;
    if (!mono_is_set(m->synced) || mono_sub(mono_now(), m->synced) > IN_A_ROW_NS)
        m->row_pause_ns = 0;
    else
        m->row_pause_ns = 2 * m->row_pause_ns + SPREAD_NS;
    if (m->row_pause_ns > ROW_PAUSE_MAX_NS)
        m->row_pause_ns = ROW_PAUSE_MAX_NS;
    save_soon(m);
}

bool response_memory_has(struct response_memory *m, uint64_t key)
{
    if (response_set_has(&m->stored, key) || response_set_has(&m->unsaved, key))
        return true;
    if (m->missed.count == 0 || mono_is_due(m->missed_until, mono_now())) {
        response_set_done(&m->missed);
        m->missed_until = mono_add(mono_now(), LONGEST_PAUSE_NS);
    }
    if (response_set_add(&m->missed, key))
        sync_in(m, NS_PER_SEC);
    return false;
}

size_t response_memory_count(const struct response_memory *m, uint64_t key)
{
    return response_set_count(&m->stored, key) + response_set_count(&m->unsaved, key);
}

void response_memory_forget(struct response_memory *m, uint64_t service_key)
{
    (void)response_set_remove_service(&m->unsaved, service_key);
    if (response_set_remove_service(&m->stored, service_key))
        sync_in(m, NS_PER_SEC);
}

struct response_memory *response_memory_new(const struct response_memory_options *options)
{
    struct response_memory *m = xcalloc(1, sizeof(*m));

    m->options = *options;
    evutil_secure_rng_get_bytes(&m->random, sizeof(m->random));
    timer_init(&m->timer, options->base, LOOP_PRIORITY_WORK, on_timer, m);
    return m;
}

void response_memory_free(struct response_memory *m)
{
    if (m == NULL)
        return;
    timer_stop(&m->timer);
    kube_writer_forget(m->options.writer, m);
    response_set_done(&m->stored);
    response_set_done(&m->unsaved);
    response_set_done(&m->missed);
    free(m);
}
