/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/link_warnings.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"

#include <string.h>

struct search {
    const struct l2 *l2;
    const struct snapshot *cfg;
    int node; /* index in `cfg` */
    link_warning_fn fn;
    void *arg;
};

static void warn_take(const struct search *s, char *text_take)
{
    CLEANUP(xfreep) char *text = text_take;

    s->fn(s->arg, text);
}

typedef bool (*attachment_fn)(const struct search *s, const struct l2_attachment *a,
                              const char *interface);

/* The first L2Advertisement that selects this node and for which `is` holds; or NULL. */
static const struct l2_attachment *find_attachment(const struct search *s, attachment_fn is,
                                                   const char *interface)
{
    for (size_t i = 0; i < s->cfg->pool_count; i++) {
        for (size_t k = 0; k < s->cfg->pools[i].l2_count; k++) {
            const struct l2_attachment *a = &s->cfg->pools[i].l2[k];

            if (bitset_has(&a->adv->nodes, (size_t)s->node) && is(s, a, interface))
                return a;
        }
    }
    return NULL;
}

static bool uses(const struct search *s, const struct l2_attachment *a, const char *interface)
{
    return (a->adv->interfaces.count == 0 || string_list_has(&a->adv->interfaces, interface)) &&
           l2_interface_state(s->l2, interface) != L2_INTERFACE_ABSENT;
}

/* Nodes may differ, so an advertisement can name both a bond and, for other nodes, its port. */
static bool depends_on(const struct search *s, const struct l2_attachment *a, const char *interface)
{
    const struct string_list *names = &a->adv->interfaces;

    if (!string_list_has(names, interface))
        return false;
    for (size_t i = 0; i < names->count; i++) {
        if (l2_interface_state(s->l2, names->items[i]) != L2_INTERFACE_ABSENT)
            return false;
    }
    return true;
}

static void check_interface(const struct interface *i, void *arg)
{
    const struct search *s = arg;
    const struct l2_attachment *a = i->master != 0 ? find_attachment(s, depends_on, i->name) : NULL;

    if (a != NULL)
        warn_take(s,
                  xasprintf("the L2Advertisement %s names %s, which %s", a->names.items[0], i->name,
                            i->in_vrf ? "is in a VRF, where Layer 2 is not supported; take the "
                                        "interface out of the VRF, or use BGP"
                                      : "is a port of a bridge or bond; name that one in "
                                        "spec.interfaces"));
    if (i->no_uplink && find_attachment(s, uses, i->name) != NULL)
        warn_take(
            s, xasprintf(
                   "%s has no working uplink, so other nodes are preferred; see the "
                   "cables and switch ports below it, or restart the speaker if it is to have none",
                   i->name));
}

/* --- addresses for which the kernel answers --- */

struct kernel_search {
    const struct search *s;
    const struct pool *pool; /* has an address that is on `holder` */
    uint32_t holder;
    char holder_name[IFNAMSIZ], answers_on[IFNAMSIZ];
    bool has_asked, may_answer;
};

/* Also false if the setting cannot be read. The kernel uses the higher of "all" and the
 * interface's. */
static bool is_arp_ignore_off(const char *interface)
{
    CLEANUP(xfreep) char *path = xasprintf("/proc/sys/net/ipv4/conf/%s/arp_ignore", interface);
    CLEANUP(text_done) struct text value = {0};
    CLEANUP(err_done) struct err ignored = {0};

    return file_read(&value, path, 16, &ignored) >= 0 && str_eq(text_str(&value), "0\n");
}

/* Addresses of Services are kept on loopback or a dummy; elsewhere it is the node's own one. */
static void find_holder(const struct interface *i, void *arg)
{
    struct kernel_search *k = arg;

    if (i->ifindex == k->holder && (i->noarp || !i->ethernet))
        memcpy(k->holder_name, i->name, IFNAMSIZ);
}

static void find_address(const struct host_address *a, void *arg)
{
    struct kernel_search *k = arg;

    if (k->holder_name[0] != '\0' || a->ip.family != IP_V4 || a->prefix_len != ip_bits(IP_V4))
        return;
    if (!k->has_asked)
        k->may_answer = is_arp_ignore_off("all");
    k->has_asked = true;
    k->pool = k->may_answer ? snapshot_pool_of(k->s->cfg, &a->ip, 1) : NULL;
    k->holder = a->ifindex;
    if (k->pool != NULL && k->pool->l2_count > 0)
        interfaces_each(l2_interfaces(k->s->l2), find_holder, k);
}

static void find_answering(void *arg, const struct l2_interface_view *i)
{
    struct kernel_search *k = arg;
    bool is_used = false;

    for (size_t n = 0; n < k->pool->l2_count; n++)
        is_used = is_used || uses(k->s, &k->pool->l2[n], i->name);
    if (k->answers_on[0] == '\0' && is_used && i->v4 && i->address_count > 0 &&
        is_arp_ignore_off(i->name))
        memcpy(k->answers_on, i->name, strlen(i->name) + 1);
}

/* Probes miss this with two nodes: a kernel does not answer the requests of its own host. */
static void check_kernel(const struct search *s)
{
    struct kernel_search k = {.s = s};

    if (s->cfg->nodes.count < 2)
        return;
    interfaces_each_host_address(l2_interfaces(s->l2), find_address, &k);
    if (k.holder_name[0] != '\0')
        l2_each_interface(s->l2, find_answering, &k);
    if (k.answers_on[0] != '\0')
        warn_take(s, xasprintf("addresses of the pool %s are on %s, and the kernel answers ARP "
                               "requests for them on %s, whichever node announces them; set "
                               "strictARP: true for kube-proxy in IPVS mode, or else "
                               "net.ipv4.conf.all.arp_ignore=1",
                               k.pool->name, k.holder_name, k.answers_on));
}

void link_warnings_each(const struct l2 *l2, const struct snapshot *cfg, const char *node,
                        link_warning_fn fn, void *arg)
{
    struct search s = {l2, cfg, cfg != NULL ? snapshot_node_index(cfg, node) : -1, fn, arg};

    if (s.node < 0)
        return;
    interfaces_each(l2_interfaces(l2), check_interface, &s);
    check_kernel(&s);
}

/* --- the log --- */

struct telling {
    const struct text *before;
    struct text now;
};

static void log_if_new(void *arg, const char *text)
{
    struct telling *t = arg;
    CLEANUP(xfreep) char *line = xasprintf("\n%s\n", text);

    if (strstr(text_str(t->before), line) == NULL)
        log_warn("fault of a link", F_S("cause", text));
    text_add(&t->now, line);
}

void link_warnings_log(struct text *told, const struct l2 *l2, const struct snapshot *cfg,
                       const char *node)
{
    struct telling t = {.before = told};

    link_warnings_each(l2, cfg, node, log_if_new, &t);
    text_done(told);
    *told = t.now;
}
