/* SPDX-License-Identifier: Apache-2.0 */
/* The comparison of adopt/adopt_plan.h. */
#include "adopt/adopt_plan.h"

#include "base/text.h"
#include "plan/plan.h"

#include <stdlib.h>
#include <string.h>

/* --- comparison: nodes that announce now --- */

/* Uses the labels instead of the status, which may be outdated or missing: MetalLB before 0.16
 * cannot change the node in a status that another node wrote. */
static const char *label_of(const struct object *status, const char *name)
{
    const char *value = label_find(&status->meta.labels, name);

    return value != NULL ? value : "";
}

/* Statuses of one kind in the order of the Services; `next` is the first one not yet used. */
struct statuses {
    const struct object **items;
    size_t count, next;
};

static int service_cmp(const struct object *status, const char *namespace, const char *name)
{
    int c = strcmp(label_of(status, LABEL_STATUS_NAMESPACE), namespace);

    return c != 0 ? c : strcmp(label_of(status, LABEL_STATUS_SERVICE), name);
}

static int status_cmp(const void *x, const void *y)
{
    const struct object *a = *(const struct object *const *)x;
    const struct object *b = *(const struct object *const *)y;
    int c = service_cmp(a, label_of(b, LABEL_STATUS_NAMESPACE), label_of(b, LABEL_STATUS_SERVICE));

    return c != 0 ? c : strcmp(label_of(a, LABEL_STATUS_NODE), label_of(b, LABEL_STATUS_NODE));
}

static struct statuses statuses_of(struct store *store, enum object_kind kind, struct arena *a)
{
    struct object_list list = store_list(store, kind);
    struct statuses s = {.items = arena_calloc(a, list.count, sizeof(*s.items)),
                         .count = list.count};

    for (size_t i = 0; i < list.count; i++)
        s.items[i] = list.items[i];
    if (s.count > 0)
        qsort(s.items, s.count, sizeof(*s.items), status_cmp);
    return s;
}

/* Must be called for the Services in their order. */
static struct string_list nodes_now(struct statuses *s, const struct meta *m, struct arena *a)
{
    struct string_list nodes = {0};
    size_t first;

    while (s->next < s->count && service_cmp(s->items[s->next], m->namespace, m->name) < 0)
        s->next++;
    first = s->next;
    while (s->next < s->count && service_cmp(s->items[s->next], m->namespace, m->name) == 0)
        s->next++;
    nodes.items = arena_calloc(a, s->next - first, sizeof(*nodes.items));
    for (size_t i = first; i < s->next; i++) {
        const char *node = label_of(s->items[i], LABEL_STATUS_NODE);

        if (!string_list_has(&nodes, node))
            nodes.items[nodes.count++] = node;
    }
    return nodes;
}

/* --- comparison: nodes that would announce --- */

static struct string_list nodes_of_l2(const struct view *v, struct arena *a)
{
    struct string_list nodes = {.items = arena_calloc(a, 1, sizeof(*nodes.items))};
    const char *owner = v->owner;

    if (owner != NULL)
        nodes.items[nodes.count++] = owner;
    return nodes;
}

bool adopt_nodes_change(const struct adopt_nodes *n)
{
    if (n->now.count == 0 || n->now.count != n->then.count)
        return n->now.count > 0;
    for (size_t i = 0; i < n->now.count; i++) {
        if (!str_eq(n->now.items[i], n->then.items[i]))
            return true;
    }
    return false;
}

/* Explains why the first node that announces now would not be elected. */
static const char *why_not_l2(const struct view *v, const struct adopt_nodes *n, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    int node = v->l2 != NULL ? snapshot_node_index(v->plan->cfg, n->now.items[0]) : -1;
    struct l2_candidate c = {0};

    if (node < 0)
        return "";
    c.node = (size_t)node;
    c.reason = decide_l2_reason(&v->plan->world, v->decided, v->l2, c.node);
    if (c.reason != L2_OK)
        l2_candidate_text(&t, &v->plan->world, v->decided, &c);
    else
        text_printf(
            &t,
            "both may announce, and %s is elected; an address that is just moving looks the same",
            v->owner);
    return arena_strdup(a, text_str(&t));
}

/* --- comparison: addresses --- */

static const struct ip *addresses_now(const struct service *s, struct arena *a, size_t *ret_count)
{
    struct ip *list = arena_calloc(a, s->ingress_count, sizeof(*list));

    *ret_count = 0;
    for (size_t i = 0; i < s->ingress_count; i++)
        *ret_count += ip_parse(&list[*ret_count], s->ingress[i].ip);
    return list;
}

static bool loses_address(const struct adopt_service *s)
{
    for (size_t i = 0; i < s->now_count; i++) {
        if (!ips_have(s->then, s->then_count, s->now[i]))
            return true;
    }
    return false;
}

bool adopt_service_changes(const struct adopt_service *s)
{
    return s->now_count != s->then_count || loses_address(s) || adopt_nodes_change(&s->layer2) ||
           adopt_nodes_change(&s->bgp);
}

/* --- comparison: all --- */

static struct adopt_service compare(const struct view *v, struct statuses *l2, struct statuses *bgp,
                                    struct arena *a)
{
    const struct meta *m = &v->service->meta;
    struct adopt_service s = {
        .service = v->service,
        .then = v->verdict->addrs,
        .then_count = v->verdict->addr_count,
        .why = v->pending != NULL ? v->why_pending : "",
        .layer2 = {.now = nodes_now(l2, m, a), .why = ""},
        .bgp = {.now = nodes_now(bgp, m, a), .why = ""},
    };

    s.now = addresses_now(&v->service->service, a, &s.now_count);
    s.layer2.then = nodes_of_l2(v, a);
    s.bgp.then = view_bgp_nodes(v, a);
    if (adopt_nodes_change(&s.layer2))
        s.layer2.why = why_not_l2(v, &s.layer2, a);
    return s;
}

int adopt_plan_make(struct adopt_plan *ret, const struct input *in, const json_t *speaker,
                    const json_t *controller, struct sync_api *api,
                    const struct cluster_access *access, struct err *err)
{
    CLEANUP(adopt_plan_done)
    struct adopt_plan p = {.arena = arena_new(),
                           .in = in,
                           .access = access,
                           .speaker = speaker,
                           .controller = controller};
    const struct plan *plan = in->plan;
    struct store *store = in->manifest.store;
    struct statuses l2 = statuses_of(store, OBJ_SERVICE_L2_STATUS, p.arena);
    struct statuses bgp = statuses_of(store, OBJ_SERVICE_BGP_STATUS, p.arena);
    int r = adopt_settings_find(&p, api, err);

    if (r < 0)
        return r;
    if (plan->cfg != NULL) {
        p.services = arena_calloc(p.arena, plan->count, sizeof(*p.services));
        p.service_count = plan->count;
    }
    for (size_t i = 0; i < p.service_count; i++) {
        struct view v = view_of(plan, i, p.arena);

        p.services[i] = compare(&v, &l2, &bgp, p.arena);
        p.disturbs |= loses_address(&p.services[i]);
    }
    *ret = TAKE_STRUCT(p);
    return 0;
}

void adopt_plan_done(struct adopt_plan *p)
{
    free(p->settings);
    json_decref(p->frr_k8s);
    arena_free(p->arena);
    *p = (struct adopt_plan){0};
}
