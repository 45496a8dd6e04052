/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/kept_addresses.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "ipam/kept_wire.h"
#include "kube/kube_api.h"
#include "kube/kube_wire.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum {
    TEXT_MAX = 1000000, /* bytes; the API limits a ConfigMap to 1 MiB */
    TOLD_AT_ONCE = 200, /* Services per turn of the loop */
};
#define BETWEEN_WRITES_NS (100 * NS_PER_MS)
/* etcd keeps every version of the ConfigMap until it is compacted. This allows 200 kB a second. */
#define PAUSE_PER_BYTE_NS (5 * NS_PER_US)
#define LATER_NS NS_PER_SEC /* for a change that no Service waits for */
#define LONGEST_PAUSE_NS (1000 * NS_PER_SEC)
#define LOOK_NS NS_PER_SEC /* minimum delay before a scan for expired entries */

struct entry {
    struct kept_line line;
    uint64_t change;    /* change number; the addresses are in the ConfigMap if <= `stored` */
    int64_t no_pool_ns; /* since when no pool has its addresses; 0: one has */
    bool is_awaited;    /* the Service is decided again when the addresses are stored */
    char service[];     /* "namespace/name" */
};

struct kept_addresses {
    struct kept_addresses_options options;
    struct map by_service; /* of struct entry */
    uint64_t changes, sent, stored;
    struct timer write, tell, look;
    struct mono not_before; /* of the next write */
    int64_t pause_ns;       /* after a failure */
    bool has_snapshot, has_services;
    bool is_writing, is_missing, is_stopped;
    bool is_load_due; /* the ConfigMap has changed during our write */
    bool is_refused;  /* the last write failed: no Service waits for the next */
    bool is_full;     /* TEXT_MAX was exceeded, and that was logged */
    char *version;    /* resource version of the last write */
    struct kube_lack lack;
};

/* --- entries --- */

static bool is_gone(const struct entry *e)
{
    return e->line.since_ns != INT64_MAX;
}

static bool is_stored(const struct kept_addresses *k, const struct entry *e)
{
    return e->change <= k->stored;
}

/* The ConfigMap has whole seconds. The order of the entries must be the same when it is read. */
static void entry_apply(const struct kept_addresses *k, const struct entry *e)
{
    int64_t since = e->line.since_ns;

    ipam_keep(k->options.ipam, e->service, e->line.ips, e->line.count,
              is_gone(e) ? since - since % NS_PER_SEC : since);
}

static void entry_del(struct kept_addresses *k, struct entry *e)
{
    map_del_str(&k->by_service, e->service);
    ipam_forget(k->options.ipam, e->service);
    free(e);
}

/* Replaces the entry of the same Service. */
static struct entry *entry_put(struct kept_addresses *k, const struct kept_line *line)
{
    struct entry *e = map_find_str(&k->by_service, line->service);
    size_t size = strlen(line->service) + 1;

    if (e == NULL) {
        e = xcalloc(1, sizeof(*e) + size);
        memcpy(e->service, line->service, size);
        (void)map_put_str(&k->by_service, e->service, e);
    }
    e->line = *line;
    e->line.service = e->service;
    entry_apply(k, e);
    return e;
}

static bool has_addresses(const struct entry *e, const struct ip *ips, size_t count)
{
    if (e->line.count != count)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!ip_eq(e->line.ips[i], ips[i]))
            return false;
    }
    return true;
}

/* --- writing --- */

static void schedule_write(struct kept_addresses *k, int64_t wait_ns)
{
    struct mono now = mono_now(), at = mono_add(now, wait_ns);

    if (k->is_writing || k->is_stopped)
        return;
    at = mono_before(at, k->not_before) ? k->not_before : at;
    if (!timer_is_pending(&k->write) || wait_ns == 0)
        timer_in(&k->write, mono_sub(at, now));
}

/* A change that no Service waits for. */
static void note_change(struct kept_addresses *k)
{
    k->changes++;
    schedule_write(k, LATER_NS);
}

static void schedule_look(struct kept_addresses *k, int64_t wait_ns)
{
    timer_in(&k->look, wait_ns < LOOK_NS ? LOOK_NS : wait_ns);
}

static int by_name(const void *a, const void *b)
{
    return strcmp((*(struct entry *const *)a)->service, (*(struct entry *const *)b)->service);
}

/* Beyond the limit, the Services that come last by name are left out. */
static char *text_of_all(struct kept_addresses *k)
{
    CLEANUP(xfreep) struct entry **all = xcalloc(k->by_service.count + 1, sizeof(struct entry *));
    struct text t = {0};
    size_t n = 0, i;

    MAP_EACH (&k->by_service, e)
        all[n++] = e->value;
    if (n > 1)
        qsort(all, n, sizeof(struct entry *), by_name);
    for (i = 0; i < n && t.len < TEXT_MAX; i++) {
        const struct kept_line *line = &all[i]->line;

        kept_wire_add(&t, line, is_gone(all[i]) ? kube_time_format(line->since_ns).s : NULL);
    }
    if (i < n && !k->is_full)
        log_warn(
            "too many addresses to keep: those of the last Services by name are not kept over a "
            "restart",
            F_S("op", "keepAddresses"), F_U("services", n), F_U("stored", i));
    k->is_full = i < n;
    return t.chars != NULL ? t.chars : xstrdup("");
}

static void on_written(void *arg, const struct kube_reply *reply);

static void store_all(struct kept_addresses *k)
{
    CLEANUP(xfreep) char *text = text_of_all(k), *body = NULL;
    CLEANUP(xfreep)
    char *path = kube_path(OBJ_CONFIG_MAP, k->options.namespace,
                           k->is_missing ? NULL : KEPT_CONFIG_MAP, NULL);
    json_t *document = json_pack("{s:{s:s}}", "data", KEPT_KEY, text);
    struct kube_request request = k->is_missing
                                      ? (struct kube_request){.method = "POST", .path = path}
                                      : kube_patch_request(path, NULL);

    if (k->is_missing)
        (void)json_object_update_new(document,
                                     json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "v1",
                                               "kind", "ConfigMap", "metadata", "name",
                                               KEPT_CONFIG_MAP, "namespace", k->options.namespace));
    request.body = body = json_dumps(document, JSON_COMPACT);
    request.body_len = strlen(body);
    json_decref(document);
    k->is_writing = true;
    k->sent = k->changes;
    k->not_before = mono_add(mono_now(), (int64_t)request.body_len * PAUSE_PER_BYTE_NS);
    kube_writer_send(k->options.writer, KEPT_CONFIG_MAP, &request, on_written, k);
}

static void on_write(void *arg)
{
    struct kept_addresses *k = arg;

    if (!k->is_stopped && !k->is_writing && k->stored != k->changes)
        store_all(k);
}

static void tell_stored(struct kept_addresses *k)
{
    timer_soon(&k->tell);
}

static void on_failure(struct kept_addresses *k, const struct kube_reply *reply)
{
    k->is_refused = true;
    k->pause_ns = k->pause_ns == 0 ? NS_PER_SEC : 2 * k->pause_ns;
    if (k->pause_ns > LONGEST_PAUSE_NS)
        k->pause_ns = LONGEST_PAUSE_NS;
    k->not_before = mono_add(mono_now(), k->pause_ns);
    if (reply->status == 403)
        kube_lack_begin(&k->lack, "ConfigMap " KEPT_CONFIG_MAP, reply->status, reply->text);
    else
        log_error("cannot store the addresses to keep", F_S("op", "keepAddresses"),
                  F_S("configMap", KEPT_CONFIG_MAP), F_S("error", reply->text));
}

static void load_missed(struct kept_addresses *k)
{
    const struct object *o =
        store_find(k->options.store, OBJ_CONFIG_MAP, k->options.namespace, KEPT_CONFIG_MAP);

    if (k->is_load_due && o != NULL && !k->is_missing)
        kept_addresses_load(k, o);
    k->is_load_due = false;
}

static void on_written(void *arg, const struct kube_reply *reply)
{
    struct kept_addresses *k = arg;
    bool was_missing = k->is_missing;

    k->is_writing = false;
    if (mono_sub(k->not_before, mono_now()) < BETWEEN_WRITES_NS)
        k->not_before = mono_add(mono_now(), BETWEEN_WRITES_NS);
    k->is_missing = reply->status == 404 && !was_missing;
    if (reply->code == 0 && reply->status < 300) {
        k->stored = k->sent;
        free(k->version);
        k->version = kube_version_of(reply->bytes, reply->len);
        k->is_refused = false;
        k->pause_ns = 0;
        kube_lack_end(&k->lack, "ConfigMap " KEPT_CONFIG_MAP);
    } else if (k->is_missing || (was_missing && reply->status == 409)) {
        k->not_before = (struct mono){0}; /* create it, or patch the one that exists by now */
    } else {
        on_failure(k, reply);
    }
    k->options.rights(k->options.arg);
    load_missed(k);
    tell_stored(k);
    if (k->stored != k->changes)
        schedule_write(k, 0);
}

/* --- Services that wait --- */

static const struct object *find_service(const struct kept_addresses *k, const struct entry *e)
{
    const char *slash = strchr(e->service, '/');
    CLEANUP(xfreep) char *namespace = xstrndup(e->service, (size_t)(slash - e->service));

    return store_find(k->options.store, OBJ_SERVICE, namespace, slash + 1);
}

static void on_tell(void *arg)
{
    const struct object *stored[TOLD_AT_ONCE];
    struct kept_addresses *k = arg;
    size_t count = 0;

    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;
        const struct object *o;

        if (!e->is_awaited || (!is_stored(k, e) && !k->is_refused))
            continue;
        if (count == TOLD_AT_ONCE) {
            tell_stored(k);
            break;
        }
        e->is_awaited = false;
        o = find_service(k, e);
        if (o != NULL)
            stored[count++] = o;
    }
    for (size_t i = 0; i < count; i++) /* may add entries */
        k->options.stored(k->options.arg, stored[i]);
}

/* --- verdicts --- */

static bool status_has(const struct object *service, struct ip ip)
{
    const struct ip_text text = ip_format(ip);

    for (size_t i = 0; i < service->service.ingress_count; i++) {
        if (str_eq(service->service.ingress[i].ip, text.s))
            return true;
    }
    return false;
}

/* Removes the address from the entries of deleted Services; their other addresses stay. */
static void take_from_others(struct kept_addresses *k, const struct object *service,
                             const char *key, struct ip ip)
{
    const char *name;

    while ((name = ipam_kept_for_deleted(k->options.ipam, ip)) != NULL) {
        struct entry *other = map_find_str(&k->by_service, name);
        size_t left = 0;

        log_info("a kept address has a new Service", F_S("op", "keepAddresses"),
                 F_S("ip", ip_format(ip).s), F_S("service", key), F_S("keptFor", other->service));
        kube_event(k->options.events, service, KUBE_EVENT_NORMAL, "KeptAddressTaken",
                   "%s was kept for %s, which was deleted at %s; it is not kept any longer",
                   ip_format(ip).s, other->service, kube_time_format(other->line.since_ns).s);
        for (size_t i = 0; i < other->line.count; i++) {
            if (!ip_eq(other->line.ips[i], ip))
                other->line.ips[left++] = other->line.ips[i];
        }
        other->line.count = left;
        if (left > 0)
            entry_apply(k, other);
        else
            entry_del(k, other);
    }
}

/* An address that the Service had before, perhaps shared with a deleted one, is taken from nobody.
 */
static struct entry *replace(struct kept_addresses *k, const struct object *service,
                             const char *key, const struct ipam_verdict *v)
{
    struct kept_line line = {.service = key, .count = v->addr_count, .since_ns = INT64_MAX};
    struct entry *e = map_find_str(&k->by_service, key);

    memcpy(line.ips, v->addrs, sizeof(line.ips));
    for (size_t i = 0; i < v->addr_count; i++) {
        if ((e == NULL || !ips_have(e->line.ips, e->line.count, v->addrs[i])) &&
            !status_has(service, v->addrs[i]))
            take_from_others(k, service, key, v->addrs[i]);
    }
    e = entry_put(k, &line);
    e->change = ++k->changes;
    schedule_write(k, 0);
    return e;
}

/* Records that the Service has released or regained the addresses of its entry. */
static void set_gone(struct kept_addresses *k, struct entry *e, bool gone)
{
    if (e == NULL || is_gone(e) == gone)
        return;
    e->line.since_ns = gone ? kube_time_now() : INT64_MAX;
    entry_apply(k, e);
    note_change(k);
    if (gone)
        schedule_look(k, 0);
}

bool kept_addresses_note(struct kept_addresses *k, const struct object *service,
                         const struct ipam_verdict *v)
{
    bool is_kept = v->state == IPAM_ASSIGNED && v->pool->keep_ns > 0;
    CLEANUP(xfreep) char *key = NULL;
    struct entry *e;

    if (k->by_service.count == 0 && !is_kept)
        return true;
    key = object_key(service);
    e = map_find_str(&k->by_service, key);
    if (!is_kept) {
        set_gone(k, e, true);
        return true;
    }
    if (e != NULL && has_addresses(e, v->addrs, v->addr_count))
        set_gone(k, e, false);
    else
        e = replace(k, service, key, v);
    if (is_stored(k, e) || k->is_refused)
        return true;
    for (size_t i = 0; i < v->addr_count; i++)
        e->is_awaited |= !status_has(service, v->addrs[i]);
    return !e->is_awaited;
}

void kept_addresses_on_gone(struct kept_addresses *k, const struct object *service)
{
    CLEANUP(xfreep) char *key = NULL;

    if (k->by_service.count == 0)
        return;
    key = object_key(service);
    set_gone(k, map_find_str(&k->by_service, key), true);
}

void kept_addresses_compare(struct kept_addresses *k)
{
    k->has_services = true;
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;

        if (find_service(k, e) == NULL)
            set_gone(k, e, true);
    }
}

/* --- expiry --- */

/* For how long the entry stays; INT64_MAX: as long as its Service. Without a pool, the time counts
 * from the loss of the pool, which may return under another name or prefix. */
static int64_t time_left(const struct kept_addresses *k, struct entry *e, int64_t now)
{
    int64_t ns = kept_line_time_ns(&e->line, k->options.ipam), since = e->line.since_ns;
    bool has_pool = false;

    for (size_t i = 0; i < e->line.count; i++)
        has_pool |= ipam_manages(k->options.ipam, e->line.ips[i]);
    if (has_pool || e->no_pool_ns == 0)
        e->no_pool_ns = has_pool ? 0 : now;
    if (ns == 0 || !is_gone(e))
        return ns == 0 ? 0 : INT64_MAX;
    since = since > e->no_pool_ns ? since : e->no_pool_ns;
    return since < now ? ns - (now - since) : ns;
}

static void look(struct kept_addresses *k)
{
    int64_t now = kube_time_now(), next = INT64_MAX;

    if (!k->has_snapshot)
        return;
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;
        int64_t left = time_left(k, e, now);

        if (left > 0) {
            next = left < next ? left : next;
            continue;
        }
        entry_del(k, e);
        note_change(k);
        k->options.released(k->options.arg);
    }
    if (next != INT64_MAX)
        schedule_look(k, next);
}

static void on_look(void *arg)
{
    look(arg);
}

void kept_addresses_on_snapshot(struct kept_addresses *k, const struct snapshot *before)
{
    k->has_snapshot = true;
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;

        if (!kept_line_renumber(&e->line, k->options.ipam, before))
            continue;
        entry_apply(k, e);
        e->change = ++k->changes;
        schedule_write(k, 0);
    }
    look(k);
}

/* --- loading the ConfigMap --- */

/* A user may change the line of a deleted Service; that of an existing one is written again. */
static struct entry *take_line(struct kept_addresses *k, struct kept_line *line)
{
    struct entry *e = map_find_str(&k->by_service, line->service);

    if (kept_line_renumber(line, k->options.ipam, NULL))
        note_change(k);
    if (e != NULL && has_addresses(e, line->ips, line->count))
        return e;
    if (e != NULL && (!is_gone(e) || !is_stored(k, e))) {
        note_change(k);
        return e;
    }
    e = entry_put(k, line);
    e->is_awaited = k->has_snapshot;
    return e;
}

static void take_lines(struct kept_addresses *k, const char *text, struct map *named)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kept_line line;

    while (kept_wire_next(&line, &text, a)) {
        struct entry *e;

        if (map_find_str(named, line.service) != NULL)
            continue;
        e = take_line(k, &line);
        (void)map_put_str(named, e->service, e);
    }
}

void kept_addresses_load(struct kept_addresses *k, const struct object *config_map)
{
    CLEANUP(map_done) struct map named = {0};
    const char *text =
        config_map != NULL ? label_find(&config_map->config_map.data, KEPT_KEY) : NULL;

    k->is_missing = config_map == NULL;
    k->is_load_due = k->is_writing;
    if (k->is_writing || (config_map != NULL && k->version != NULL &&
                          !kube_version_is_older(k->version, config_map->meta.resource_version)))
        return; /* our own write, or one that it has replaced */
    take_lines(k, text != NULL ? text : "", &named);
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;

        if (map_find_str(&named, e->service) != NULL)
            continue;
        if (is_gone(e) && is_stored(k, e))
            entry_del(k, e);
        else
            note_change(k);
    }
    if (k->has_services)
        kept_addresses_compare(k);
    look(k);
    tell_stored(k);
    k->options.released(k->options.arg);
}

/* --- start and end --- */

struct kept_addresses *kept_addresses_new(const struct kept_addresses_options *options)
{
    struct kept_addresses *k = xcalloc(1, sizeof(*k));

    k->options = *options;
    k->is_missing = true;
    timer_init(&k->write, options->base, LOOP_PRIORITY_USUAL, on_write, k);
    timer_init(&k->tell, options->base, LOOP_PRIORITY_WORK, on_tell, k);
    timer_init(&k->look, options->base, LOOP_PRIORITY_USUAL, on_look, k);
    return k;
}

struct kept_addresses *kept_addresses_free(struct kept_addresses *k)
{
    if (k == NULL)
        return NULL;
    timer_stop(&k->write);
    timer_stop(&k->tell);
    timer_stop(&k->look);
    MAP_EACH (&k->by_service, e)
        free(e->value);
    map_done(&k->by_service);
    free(k->version);
    free(k);
    return NULL;
}

void kept_addresses_stop(struct kept_addresses *k)
{
    k->is_stopped = true;
}

void kept_addresses_resume(struct kept_addresses *k)
{
    k->is_stopped = false;
    if (k->stored != k->changes)
        schedule_write(k, 0);
}

bool kept_addresses_is_forbidden(const struct kept_addresses *k)
{
    return k->lack.status != 0;
}
