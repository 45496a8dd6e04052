/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_requests.h"

#include "base/excerpt.h"
#include "ipam/ipam_request.h"

static bool awaits_a_prefix(const struct snapshot *cfg)
{
    for (const struct pool *p = cfg->pools; p < cfg->pools + cfg->pool_count; p++) {
        if (!str_empty(p->follows.interface) && p->follows.now.len == 0)
            return true;
    }
    return false;
}

/* Files may lack pools, or the IPv6 prefix that the controller adds to one. */
static bool is_uncertain(const struct plan *p, const struct ipam_reason *why)
{
    bool needs_ipv6 = why->code == IPAM_POOL_LACKS_FAMILY;

    if (why->code != IPAM_NOT_IN_ANY_POOL && why->code != IPAM_UNKNOWN_POOL && !needs_ipv6)
        return false;
    if (p->is_cluster || p->is_standalone)
        return p->is_refused[OBJ_IP_ADDRESS_POOL];
    for (size_t i = 0; i < why->addr_count; i++)
        needs_ipv6 |= why->addrs[i].family == IP_V6;
    return p->cfg->pool_count == 0 || p->lacks_config || (needs_ipv6 && awaits_a_prefix(p->cfg));
}

static void add_request(struct text *t, const struct object *service)
{
    const char *ips = ipam_request_text(service);
    const char *pool = annotation_find(&service->meta, ANNOTATION_POOL);

    if (ips != NULL)
        text_quote(t, excerpt_of(ips).s);
    if (str_empty(pool))
        return;
    text_add(t, ips != NULL ? " from pool " : "pool ");
    text_quote(t, excerpt_of(pool).s);
}

const char *plan_failed_request(const struct plan *p, size_t row, struct arena *a)
{
    const struct ipam_service *s = &p->allocations[row - p->allocations[row].service->service.part];
    const bool has_ip = s->verdict.addr_count > 0;
    CLEANUP(text_done) struct text t = {0};
    struct ipam_reason why;

    if (p->cfg == NULL || ipam_check_request(p->ipam, s->service, a, &why) == IPAM_OK ||
        (is_uncertain(p, &why) && !s->verdict.keeps_old))
        return NULL;
    text_add(&t, "its request for ");
    add_request(&t, s->service);
    text_add(&t, is_uncertain(p, &why) ? " cannot be met by the pools in these files"
                                       : " cannot be met");
    if (!has_ip || s->verdict.keeps_old)
        text_add(&t, has_ip ? ", so it keeps its IP" : ", so it would get no IP");
    text_add(&t, ": ");
    ipam_reason_text(&t, &why);
    return arena_printf(a, "%s; %s", text_str(&t), ipam_remedy(why.code));
}

void plan_requests_warn(struct plan *p)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();

    for (size_t i = 0; i < p->count; i++) {
        const struct object *service = p->allocations[i].service;
        const char *text = service->service.part == 0 ? plan_failed_request(p, i, scratch) : NULL;

        if (text != NULL)
            fault_add(&p->warnings, service, "%s", text);
        arena_reset(scratch);
    }
}
