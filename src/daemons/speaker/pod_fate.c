/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/pod_fate.h"

#include "base/text.h"
#include "model/endpoint.h"
#include "requests/held_path.h"

static void count_endpoint(struct pod_census *c, const struct endpoint *e, const char *node)
{
    struct ip ip;

    if (!endpoint_ip(&ip, e))
        return;
    ip_list_add(&c->listed, ip);
    if (endpoint_counts(e)) /* without a node, it may be on this one */
        ip_list_add(str_eq(e->node, node) || str_empty(e->node) ? &c->serving_here
                                                                : &c->serving_elsewhere,
                    ip);
    else if (str_eq(e->node, node) && !endpoint_is_terminating(e))
        ip_list_add(&c->unready_here, ip);
}

struct pod_census pod_census_take(struct object_list slices, const char *node, bool is_local)
{
    struct pod_census c = {.is_local = is_local};

    for (size_t i = 0; i < slices.count; i++) {
        const struct endpoint_slice *slice = &slices.items[i]->slice;

        for (size_t k = 0; k < slice->endpoint_count; k++)
            count_endpoint(&c, &slice->endpoints[k], node);
    }
    ip_list_sort(&c.serving_here);
    ip_list_sort(&c.serving_elsewhere);
    ip_list_sort(&c.unready_here);
    ip_list_sort(&c.listed);
    return c;
}

void pod_census_done(struct pod_census *c)
{
    ip_list_done(&c->serving_here);
    ip_list_done(&c->serving_elsewhere);
    ip_list_done(&c->unready_here);
    ip_list_done(&c->listed);
}

enum pod_fate pod_fate_of(const struct pod_census *c, const struct held_path *p)
{
    const struct ip pod = p->pod.ip;
    const bool was_here = p->source == HELD_ENTRY_NODE || (p->source == HELD_CLIENT && c->is_local);
    const bool is_replaced = was_here && c->serving_here.count == 0;

    if (ip_list_has(&c->serving_here, pod) ||
        c->serving_here.count + c->serving_elsewhere.count == 0)
        return POD_PRESENT;
    if (ip_list_has(&c->serving_elsewhere, pod))
        return was_here ? POD_MOVED : POD_PRESENT;
    /* A finished Pod can stay listed. So can a paused VM, which is why nothing is deleted while the
     * clients may still arrive at this node. A terminating Pod leaves the list when it ends. */
    if (ip_list_has(&c->listed, pod))
        return is_replaced && ip_list_has(&c->unready_here, pod) ? POD_LEFT_HERE : POD_PRESENT;
    return is_replaced ? POD_REPLACED : was_here ? POD_LEFT_HERE : POD_LEFT_ANYWHERE;
}
