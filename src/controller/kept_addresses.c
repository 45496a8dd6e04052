/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/kept_addresses.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mono.h"
#include "base/text.h"
#include "ipam/kept_wire.h"
#include "kube/kube_api.h"
#include "kube/kube_wire.h"
#include "net/loop.h"

#include <event2/event_struct.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum {
    TEXT_MAX = 1000000, /* bytes; the API limits a ConfigMap to 1 MiB */
    TOLD_AT_ONCE = 200, /* Services per turn of the loop */
};
#define BETWEEN_WRITES_NS (100 * NS_PER_MS)
#define LATER_NS NS_PER_SEC /* for a change that no Service waits for */
#define LONGEST_PAUSE_NS (1000 * NS_PER_SEC)
#define LOOK_NS NS_PER_SEC /* minimum delay before a scan for expired entries */
/* Retention of addresses that are in no pool: a pool that is being renamed reappears soon. */
#define WITHOUT_POOL_NS (3600 * NS_PER_SEC)

struct entry {
    struct ip ips[SERVICE_MAX_ADDRS];
    struct ip_key keys[SERVICE_MAX_ADDRS];
    size_t count;
    int64_t since_ns; /* when the Service was deleted; INT64_MAX: it exists */
    uint64_t change;  /* change number; the entry is in the ConfigMap if <= `stored` */
    bool is_awaited;  /* the Service gets its addresses when they are stored */
    char service[];   /* "namespace/name" */
};

struct kept_addresses {
    struct kept_addresses_options options;
    const struct snapshot *cfg;        /* NULL: none yet */
    struct map by_service, by_address; /* of struct entry; the second has one for each address */
    uint64_t changes, sent, stored;
    struct event write, tell, look;
    struct mono not_before; /* of the next write */
    int64_t pause_ns;       /* after a failure */
    bool is_writing, is_missing, is_stopped;
    bool is_refused; /* the last write failed: no Service waits for the next */
    bool is_full;    /* TEXT_MAX was exceeded, and that was logged */
    char *version;   /* resource version of the last write */
    struct kube_lack lack;
};

/* --- entries --- */

static bool is_gone(const struct entry *e)
{
    return e->since_ns != INT64_MAX;
}

static bool is_stored(const struct kept_addresses *k, const struct entry *e)
{
    return e->change <= k->stored;
}

static void entry_del(struct kept_addresses *k, struct entry *e)
{
    for (size_t i = 0; i < e->count; i++) {
        if (map_find(&k->by_address, &e->keys[i], sizeof(e->keys[i])) == e)
            map_del(&k->by_address, &e->keys[i], sizeof(e->keys[i]));
    }
    map_del_str(&k->by_service, e->service);
    ipam_forget(k->options.ipam, e->service);
    free(e);
}

static struct entry *entry_new(struct kept_addresses *k, const struct kept_line *line)
{
    size_t size = strlen(line->service) + 1;
    struct entry *e = xcalloc(1, sizeof(*e) + size);

    memcpy(e->service, line->service, size);
    memcpy(e->ips, line->ips, sizeof(e->ips));
    e->count = line->count;
    e->since_ns = line->since_ns;
    (void)map_put_str(&k->by_service, e->service, e);
    for (size_t i = 0; i < e->count; i++) {
        e->keys[i] = ip_key(e->ips[i]);
        (void)map_put(&k->by_address, &e->keys[i], sizeof(e->keys[i]), e);
    }
    ipam_keep(k->options.ipam, e->service, e->ips, e->count, e->since_ns);
    return e;
}

/* --- writing --- */

static void schedule_write(struct kept_addresses *k, int64_t wait_ns)
{
    struct mono now = mono_now(), at = mono_add(now, wait_ns);
    struct timeval wait;

    if (k->is_writing || k->is_stopped)
        return;
    at = mono_before(at, k->not_before) ? k->not_before : at;
    wait = delay_from_ns(mono_sub(at, now));
    if (!event_pending(&k->write, EV_TIMEOUT, NULL) || wait_ns == 0)
        event_add(&k->write, &wait);
}

static void schedule_look(struct kept_addresses *k, int64_t wait_ns)
{
    struct timeval wait = delay_from_ns(wait_ns < LOOK_NS ? LOOK_NS : wait_ns);

    event_add(&k->look, &wait);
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
        struct kept_line line = {.service = all[i]->service, .count = all[i]->count};

        memcpy(line.ips, all[i]->ips, sizeof(line.ips));
        kept_wire_add(&t, &line, is_gone(all[i]) ? kube_time_format(all[i]->since_ns).s : NULL);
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
    struct kube_request request = {.method = k->is_missing ? "POST" : "PATCH", .path = path};

    if (k->is_missing)
        (void)json_object_update_new(document,
                                     json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "v1",
                                               "kind", "ConfigMap", "metadata", "name",
                                               KEPT_CONFIG_MAP, "namespace", k->options.namespace));
    else
        request.content_type = "application/merge-patch+json";
    request.body = body = json_dumps(document, JSON_COMPACT);
    request.body_len = strlen(body);
    json_decref(document);
    k->is_writing = true;
    k->sent = k->changes;
    kube_writer_send(k->options.writer, KEPT_CONFIG_MAP, &request, on_written, k);
}

static void on_write(evutil_socket_t fd, short what, void *arg)
{
    struct kept_addresses *k = arg;

    (void)fd;
    (void)what;
    if (!k->is_stopped && !k->is_writing && k->stored != k->changes)
        store_all(k);
}

static void tell_stored(struct kept_addresses *k)
{
    event_active(&k->tell, 0, 0);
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

static void on_written(void *arg, const struct kube_reply *reply)
{
    struct kept_addresses *k = arg;
    bool was_missing = k->is_missing;

    k->is_writing = false;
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

static void on_tell(evutil_socket_t fd, short what, void *arg)
{
    const struct object *stored[TOLD_AT_ONCE];
    struct kept_addresses *k = arg;
    size_t count = 0;

    (void)fd;
    (void)what;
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

static bool same_addresses(const struct entry *e, const struct ipam_verdict *v)
{
    if (e->count != v->addr_count)
        return false;
    for (size_t i = 0; i < e->count; i++) {
        if (!ip_eq(e->ips[i], v->addrs[i]))
            return false;
    }
    return true;
}

static bool status_has(const struct object *service, const struct ipam_verdict *v)
{
    const struct service *s = &service->service;

    if (s->ingress_count != v->addr_count)
        return false;
    for (size_t i = 0; i < v->addr_count; i++) {
        if (!str_eq(s->ingress[i].ip, ip_format(v->addrs[i]).s))
            return false;
    }
    return true;
}

/* Drops the entries that keep the newly assigned addresses for other, deleted Services. */
static void take_from_others(struct kept_addresses *k, const struct object *service,
                             const char *key, const struct ipam_verdict *v)
{
    for (size_t i = 0; i < v->addr_count; i++) {
        struct ip_key address = ip_key(v->addrs[i]);
        struct entry *other = map_find(&k->by_address, &address, sizeof(address));

        if (other == NULL || !is_gone(other) || str_eq(other->service, key))
            continue;
        log_info("a kept address has a new Service", F_S("op", "keepAddresses"),
                 F_S("ip", ip_format(v->addrs[i]).s), F_S("service", key),
                 F_S("keptFor", other->service));
        kube_event(k->options.events, service, KUBE_EVENT_NORMAL, "KeptAddressTaken",
                   "%s was kept for %s, which was deleted at %s; it is not kept any longer",
                   ip_format(v->addrs[i]).s, other->service, kube_time_format(other->since_ns).s);
        entry_del(k, other);
    }
}

static struct entry *replace(struct kept_addresses *k, struct entry *old, const char *service,
                             const struct ipam_verdict *v)
{
    struct kept_line line = {.service = service, .count = v->addr_count, .since_ns = INT64_MAX};
    struct entry *e;

    memcpy(line.ips, v->addrs, sizeof(line.ips));
    if (old != NULL)
        entry_del(k, old);
    e = entry_new(k, &line);
    e->change = ++k->changes;
    schedule_write(k, 0);
    return e;
}

/* Records that the Service has released or regained the addresses of its entry. */
static void set_gone(struct kept_addresses *k, struct entry *e, bool gone)
{
    if (e == NULL || is_gone(e) == gone)
        return;
    e->since_ns = gone ? kube_time_now() : INT64_MAX;
    ipam_keep(k->options.ipam, e->service, e->ips, e->count, e->since_ns);
    k->changes++;
    schedule_write(k, LATER_NS);
    if (gone)
        schedule_look(k, 0);
}

bool kept_addresses_note(struct kept_addresses *k, const struct object *service,
                         const struct ipam_verdict *v)
{
    CLEANUP(xfreep) char *key = NULL;
    struct entry *e;

    if (k->by_service.count == 0 && (v->state != IPAM_ASSIGNED || v->pool->keep_ns == 0))
        return true;
    key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    e = map_find_str(&k->by_service, key);
    if (v->state != IPAM_ASSIGNED) {
        set_gone(k, e, true);
        return true;
    }
    take_from_others(k, service, key, v);
    if (v->pool->keep_ns == 0)
        return true;
    if (e != NULL && same_addresses(e, v))
        set_gone(k, e, false);
    else
        e = replace(k, e, key, v);
    e->is_awaited = !is_stored(k, e) && !k->is_refused && !status_has(service, v);
    return !e->is_awaited;
}

void kept_addresses_on_gone(struct kept_addresses *k, const struct object *service)
{
    CLEANUP(xfreep) char *key = NULL;

    if (k->by_service.count == 0)
        return;
    key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    set_gone(k, map_find_str(&k->by_service, key), true);
}

void kept_addresses_compare(struct kept_addresses *k)
{
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;

        if (find_service(k, e) == NULL)
            set_gone(k, e, true);
    }
}

/* --- expiry --- */

/* The retention time of the entry's addresses; 0: they are not kept. */
static int64_t time_of(const struct kept_addresses *k, const struct entry *e)
{
    const struct pool *p = snapshot_pool_of(k->cfg, e->ips, e->count);

    return p != NULL ? p->keep_ns : WITHOUT_POOL_NS;
}

static void look(struct kept_addresses *k)
{
    int64_t now = kube_time_now(), next = INT64_MAX;

    if (k->cfg == NULL)
        return;
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;
        int64_t ns = time_of(k, e), left = is_gone(e) ? e->since_ns - now + ns : INT64_MAX;

        if (ns > 0 && left > 0) {
            next = left < next ? left : next;
            continue;
        }
        entry_del(k, e);
        k->changes++;
        schedule_write(k, LATER_NS);
    }
    if (next != INT64_MAX)
        schedule_look(k, next);
}

static void on_look(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    look(arg);
}

void kept_addresses_set_snapshot(struct kept_addresses *k, const struct snapshot *cfg)
{
    k->cfg = cfg;
    look(k);
}

/* --- loading the ConfigMap --- */

static void take_lines(struct kept_addresses *k, const char *text, struct map *named)
{
    struct arena *a = arena_new();
    struct kept_line line;

    while (kept_wire_next(&line, &text, a)) {
        struct entry *e = map_find_str(&k->by_service, line.service);

        if (e == NULL)
            e = entry_new(k, &line);
        (void)map_put_str(named, e->service, e);
    }
    arena_free(a);
}

void kept_addresses_load(struct kept_addresses *k, const struct object *config_map)
{
    CLEANUP(map_done) struct map named = {0};
    const char *text =
        config_map != NULL ? label_find(&config_map->config_map.data, KEPT_KEY) : NULL;

    k->is_missing = config_map == NULL;
    if (k->is_writing ||
        (config_map != NULL && str_eq(config_map->meta.resource_version, k->version)))
        return; /* our own write */
    take_lines(k, text != NULL ? text : "", &named);
    MAP_EACH (&k->by_service, i) {
        struct entry *e = i->value;

        if (is_gone(e) && map_find_str(&named, e->service) == NULL)
            entry_del(k, e);
    }
    if (named.count < k->by_service.count) { /* entries of existing Services are missing */
        k->changes++;
        schedule_write(k, LATER_NS);
    }
}

/* --- start and end --- */

struct kept_addresses *kept_addresses_new(const struct kept_addresses_options *options)
{
    struct kept_addresses *k = xcalloc(1, sizeof(*k));

    k->options = *options;
    k->is_missing = true;
    event_assign(&k->write, options->base, -1, 0, on_write, k);
    event_assign(&k->tell, options->base, -1, 0, on_tell, k);
    event_assign(&k->look, options->base, -1, 0, on_look, k);
    event_priority_set(&k->tell, LOOP_PRIORITY_WORK);
    return k;
}

struct kept_addresses *kept_addresses_free(struct kept_addresses *k)
{
    if (k == NULL)
        return NULL;
    event_del(&k->write);
    event_del(&k->tell);
    event_del(&k->look);
    MAP_EACH (&k->by_service, e)
        free(e->value);
    map_done(&k->by_service);
    map_done(&k->by_address);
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

size_t kept_addresses_count(const struct kept_addresses *k)
{
    size_t n = 0;

    MAP_EACH (&k->by_service, e)
        n += is_gone(e->value) ? 1 : 0;
    return n;
}
