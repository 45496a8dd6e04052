/* SPDX-License-Identifier: Apache-2.0 */
/* The pools as maps: which addresses are used, reserved, kept and free. */
#include "base/search.h"
#include "cli/print.h"
#include "diagnose/observed.h"
#include "ipam/kept_wire.h"
#include "model/json_text.h"
#include "model/node_pool.h"
#include "model/selector.h"
#include "repository/unrendered_plan.h"
#include "web/web_documents.h"

#include <stdlib.h>

/* A larger range does not show what avoidBuggyIPs leaves out. */
#define AVOIDED_RANGE_MAX 65536.0

/* Of several uses of an address, the first one is shown. */
enum use { USE_USED, USE_REQUESTED, USE_RESERVED, USE_KEPT, USE_NODE, USE_AVOIDED };
enum { USES = USE_AVOIDED + 1 };

struct mark {
    struct ip ip;
    enum use use;
    const char *service; /* or NULL */
    size_t serial;
};

/* Of all pools, by address. */
struct marks {
    struct mark *items; /* owned */
    size_t count, cap;
};

static void marks_done(struct marks *m)
{
    free(m->items);
}

static void mark(struct marks *m, struct ip ip, enum use use, const char *service)
{
    m->items = array_grow(m->items, &m->cap, m->count + 1, sizeof(*m->items));
    m->items[m->count] = (struct mark){ip, use, service, m->count};
    m->count++;
}

static int by_address(const void *x, const void *y)
{
    const struct mark *a = x, *b = y;

    if (!ip_eq(a->ip, b->ip))
        return ip_cmp(a->ip, b->ip);
    if (a->use != b->use)
        return a->use < b->use ? -1 : 1;
    return a->serial < b->serial ? -1 : 1;
}

static struct ip entry_first(const struct pool_entry *e)
{
    return prefix_first(e->prefixes[0]);
}

static struct ip entry_last(const struct pool_entry *e)
{
    return prefix_last(e->prefixes[e->prefix_count - 1]);
}

static double count_of(struct ip first, struct ip last)
{
    uint64_t hi = last.hi - first.hi - (last.lo < first.lo);

    return (double)hi * 0x1p64 + (double)(last.lo - first.lo) + 1;
}

/* --- the marks --- */

static void mark_avoided(struct marks *m, const struct pool_entry *e)
{
    if (e->prefix_count == 0 || entry_first(e).family != IP_V4 ||
        count_of(entry_first(e), entry_last(e)) > AVOIDED_RANGE_MAX)
        return;
    for (uint64_t n = entry_first(e).lo; n <= entry_last(e).lo; n++) {
        if (ip_is_buggy(ip_v4((uint32_t)n)))
            mark(m, ip_v4((uint32_t)n), USE_AVOIDED, NULL);
    }
}

static void mark_pool(struct marks *m, const struct pool *p)
{
    for (size_t i = 0; i < p->reserved_count; i++)
        mark(m, p->reserved[i].ip, USE_RESERVED, p->reserved[i].service);
    for (size_t i = 0; i < p->node_address_count; i++)
        mark(m, p->node_addresses[i], USE_NODE, NULL);
    for (size_t i = 0; p->avoid_buggy_ips && i < p->entry_count; i++)
        mark_avoided(m, &p->entries[i]);
}

/* The ConfigMap names the candidates; the allocator knows which of them it still keeps. */
static void mark_kept(struct marks *m, const struct plan *p, struct arena *a)
{
    const char *text = plan_kept_text(p);
    struct kept_line line;

    while (text != NULL && kept_wire_next(&line, &text, a)) {
        (void)kept_line_renumber(&line, p->ipam, NULL);
        for (size_t i = 0; i < line.count; i++) {
            if (ipam_kept_for_deleted(p->ipam, line.ips[i]) != NULL)
                mark(m, line.ips[i], USE_KEPT, line.service);
        }
    }
}

static void mark_requested(void *marks, const char *source, struct ip ip)
{
    mark(marks, ip, USE_REQUESTED, source);
}

/* Node pools may overlap, so with `only`, the Services of the other ones are left out. */
static struct marks marks_of(const struct plan *p, const struct pool *only, struct arena *a)
{
    struct marks m = {0};

    for (size_t i = 0; i < p->count; i++) {
        const struct pool *pool = p->allocations[i].verdict.pool;
        const struct held_ips held = observed_ips(p, i, a);

        if (only != NULL && pool != only && pool != NULL && pool->from_nodes != NULL)
            continue;
        for (size_t k = 0; k < held.count; k++)
            mark(&m, held.items[k], USE_USED, web_key(p, i, a));
    }
    for (size_t i = 0; i < p->cfg->pool_count; i++)
        mark_pool(&m, &p->cfg->pools[i]);
    mark_kept(&m, p, a);
    unrendered_each_ip(p, mark_requested, &m);
    if (m.count > 1)
        qsort(m.items, m.count, sizeof(*m.items), by_address);
    return m;
}

/* --- the document, as text: ten thousand spans would take 10 MiB as JSON values --- */

static void add_item_take(struct text *list, json_t *item_take)
{
    CLEANUP(xfreep) char *text = web_dump_take(item_take);

    text_add(list, list->chars[list->len - 1] != '[' ? "," : "");
    text_add(list, text);
}

/* Adds the object without its end, and begins its last member, a list. */
static void add_head_take(struct text *list, json_t *object_take, const char *member)
{
    add_item_take(list, object_take);
    text_end_at(list, list->chars + list->len - 1);
    text_printf(list, ",\"%s\":[", member);
}

static void add_free(struct text *spans, struct ip first, struct ip last)
{
    json_t *span = json_pack("{s:s, s:s}", "first", ip_format(first).s, "use", "free");

    if (!ip_eq(first, last)) {
        report_json_put(span, "last", ip_format(last).s);
        json_object_set_new(span, "count", json_real(count_of(first, last)));
    }
    add_item_take(spans, span);
}

/* Adds the span of the marks with the address of `at`. Returns the first mark after them. */
static const struct mark *add_marked(struct text *spans, const struct mark *at,
                                     const struct mark *end)
{
    static const char *const uses[] = {[USE_USED] = "used",         [USE_REQUESTED] = "requested",
                                       [USE_RESERVED] = "reserved", [USE_KEPT] = "kept",
                                       [USE_NODE] = "node",         [USE_AVOIDED] = "avoided"};
    json_t *services = json_array();
    const struct mark *m = at;

    for (; m < end && ip_eq(m->ip, at->ip); m++) {
        if (m->use == at->use && m->service != NULL)
            json_array_append_new(services, json_text(m->service));
    }
    add_item_take(spans, json_pack("{s:s, s:s, s:o}", "first", ip_format(at->ip).s, "use",
                                   uses[at->use], "services", services));
    return m;
}

static int against_mark(const void *ip, const void *m)
{
    return ip_cmp(*(const struct ip *)ip, ((const struct mark *)m)->ip);
}

static size_t first_mark_from(const struct marks *all, struct ip ip)
{
    return lower_bound(&ip, all->items, all->count, sizeof(*all->items), against_mark);
}

static void add_spans(struct text *spans, struct ip next, struct ip last, const struct marks *all)
{
    struct ip before;
    size_t i = first_mark_from(all, next);

    while (i < all->count && ip_cmp(all->items[i].ip, last) <= 0) {
        const struct ip ip = all->items[i].ip;

        if (!ip_eq(ip, next) && ip_prev(&before, ip))
            add_free(spans, next, before);
        i = (size_t)(add_marked(spans, &all->items[i], all->items + all->count) - all->items);
        if (ip_eq(ip, last) || !ip_next(&next, ip))
            return;
    }
    add_free(spans, next, last);
}

static json_t *advertisements_of(const struct pool *p)
{
    json_t *names = json_array();

    for (size_t i = 0; i < p->l2_count; i++) {
        for (size_t k = 0; k < p->l2[i].names.count; k++)
            json_array_append_new(names,
                                  json_sprintf("L2Advertisement %s", p->l2[i].names.items[k]));
    }
    for (size_t i = 0; i < p->bgp_count; i++)
        json_array_append_new(names, json_sprintf("BGPAdvertisement %s", p->bgp[i]->name));
    return names;
}

/* The addresses of one family in a pool. */
struct tally {
    bool has_range;
    json_int_t uses[USES];
    json_int_t avoided_in_use; /* They are not part of the pool's capacity. */
};

static void tally_range(struct tally *t, const struct pool *p, const struct pool_entry *e,
                        const struct marks *all)
{
    t->has_range = true;
    for (size_t i = first_mark_from(all, entry_first(e));
         i < all->count && ip_cmp(all->items[i].ip, entry_last(e)) <= 0; i++) {
        const struct mark *m = &all->items[i];
        const bool is_avoided = p->avoid_buggy_ips && ip_is_buggy(m->ip);

        if (i > 0 && ip_eq(m->ip, m[-1].ip))
            continue;
        t->uses[is_avoided && m->use != USE_USED ? USE_AVOIDED : m->use]++;
        t->avoided_in_use += is_avoided && m->use == USE_USED;
    }
}

/* As in `steellb plan`, an address that no Service holds is free, even if it is set aside. */
static void add_family(json_t *families, const struct pool *p, enum ip_family family,
                       int64_t capacity, const struct marks *marks)
{
    struct tally t = {0};

    for (const struct pool_entry *e = p->entries; e < p->entries + p->entry_count; e++) {
        if (e->prefix_count > 0 && entry_first(e).family == family)
            tally_range(&t, p, e, marks);
    }
    if (!t.has_range)
        return;
    json_array_append_new(
        families, json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I}", "name",
                            family == IP_V4 ? "IPv4" : "IPv6", "used", t.uses[USE_USED], "free",
                            (json_int_t)capacity - (t.uses[USE_USED] - t.avoided_in_use),
                            "requested", t.uses[USE_REQUESTED], "reserved", t.uses[USE_RESERVED],
                            "kept", t.uses[USE_KEPT], "node", t.uses[USE_NODE]));
}

static json_t *pool_json(const struct plan *plan, const struct pool *p, const struct marks *marks)
{
    const struct ipam_counters c = ipam_pool_counters(plan->ipam, p);
    json_t *families = json_array();

    add_family(families, p, IP_V4, c.assigned_v4 + c.available_v4, marks);
    add_family(families, p, IP_V6, c.assigned_v6 + c.available_v6, marks);
    return json_pack("{s:o, s:o*, s:b, s:b, s:o, s:o}", "name", json_text(p->name), "fromNodes",
                     p->from_nodes != NULL ? json_text(p->from_nodes) : NULL, "autoAssign",
                     p->auto_assign, "avoidBuggyIPs", p->avoid_buggy_ips, "advertisements",
                     advertisements_of(p), "families", families);
}

static void add_nodes(struct text *t, const struct plan *plan, const struct pool *p)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(marks_done) struct marks marks = marks_of(plan, p, a);
    const struct object_list nodes = store_list(plan->store, OBJ_NODE);

    for (size_t i = 0; i < nodes.count; i++) {
        struct ip ips[NODE_IPS_MAX];
        const size_t count = node_ips(ips, &nodes.items[i]->node);

        if (!selector_matches(&p->node_selector, &nodes.items[i]->meta.labels))
            continue;
        add_head_take(t, json_pack("{s:o}", "text", json_text(nodes.items[i]->meta.name)), "spans");
        for (size_t k = 0; k < count; k++) {
            if (snapshot_pool_of(plan->cfg, &ips[k], 1) == NULL) /* else it is left to that pool */
                add_spans(t, ips[k], ips[k], &marks);
        }
        text_add(t, "]}");
    }
}

static void add_pool(struct text *t, const struct plan *plan, const struct pool *p,
                     const struct marks *marks)
{
    add_head_take(t, pool_json(plan, p, marks), "ranges");
    if (p->from_nodes != NULL)
        add_nodes(t, plan, p);
    for (const struct pool_entry *e = p->entries; e < p->entries + p->entry_count; e++) {
        add_head_take(t, json_pack("{s:o}", "text", json_text(e->text)), "spans");
        if (e->prefix_count > 0)
            add_spans(t, entry_first(e), entry_last(e), marks);
        text_add(t, "]}");
    }
    text_add(t, "]}");
}

char *web_pools(const struct web_source *s)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(marks_done) struct marks marks = {0};
    const struct plan *p = s->in.plan;
    struct text t = {0};

    if (p == NULL || p->cfg == NULL)
        return xstrdup("[]");
    marks = marks_of(p, NULL, a);
    text_add(&t, "[");
    for (size_t i = 0; i < p->cfg->pool_count; i++)
        add_pool(&t, p, &p->cfg->pools[i], &marks);
    text_add(&t, "]");
    return text_take(&t);
}
