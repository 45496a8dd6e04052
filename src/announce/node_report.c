/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/node_report.h"

#include "base/mem.h"
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

static struct string_list copy_names(const struct member_names *n, struct arena *a)
{
    const char **items = arena_calloc(a, n->count, sizeof(*items));

    for (size_t i = 0; i < n->count; i++)
        items[i] = arena_strdup(a, n->names[i]);
    return (struct string_list){.items = items, .count = n->count};
}

void node_report_received(struct decide_node *ret, const struct membership *m, const char *node,
                          struct arena *a)
{
    const struct member_interfaces *l = membership_interfaces(m, node);
    const struct member_report *r;

    if (l == NULL)
        return;
    r = &l->report;
    ret->cut_off = arena_memdup(a, l->cut_off, l->cut_off_count * sizeof(*l->cut_off));
    ret->cut_off_count = l->cut_off_count;
    ret->no_carrier = copy_names(&l->no_carrier, a);
    ret->absent = copy_names(&l->absent, a);
    ret->report = r->is_told ? REPORT_RECEIVED : REPORT_MISSING;
    ret->capabilities = member_capabilities(r);
    ret->weak_cut_off = l->weak_cut_off;
    ret->weak_no_carrier = l->weak_no_carrier;
    ret->answers_v4 = r->v4;
    ret->answers_v6 = r->v6;
    ret->awaits_proxy = r->awaits_proxy;
    ret->has_more = r->has_more;
    ret->addresses = arena_memdup(a, r->addresses, r->count * sizeof(*r->addresses));
    ret->address_count = r->count;
    if (l->unreachable.count == 0 || !reachability_is_in_effect(m))
        return;
    ret->unreachable_count = l->unreachable.count;
    ret->unreachable =
        arena_memdup(a, l->unreachable.items, l->unreachable.count * sizeof(*ret->unreachable));
}

static uint32_t own_capabilities(bool is_witness)
{
    return CAPABILITIES_ALL & ~(is_witness ? 0 : CAPABILITY(FEATURE_REACHABILITY));
}

/* --- interface data for members --- */

/* May an L2Advertisement use the interface? Without a configuration, each counts. */
static bool is_used(const struct snapshot *cfg, const char *name)
{
    bool any = false;

    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++) {
        for (size_t k = 0; k < cfg->pools[i].l2_count; k++) {
            const struct string_list *names = &cfg->pools[i].l2[k].adv->interfaces;

            if (names->count == 0 || string_list_has(names, name))
                return true;
            any = true;
        }
    }
    return !any;
}

struct telling {
    struct member_report *report;
    const struct snapshot *cfg;
};

static void add_interface(void *arg, const struct l2_interface_view *i)
{
    const struct telling *t = arg;
    struct member_report *r = t->report;
    bool used = is_used(t->cfg, i->name);

    r->v4 = r->v4 || (used && i->v4);
    r->v6 = r->v6 || (used && i->v6);
    /* Interfaces of Pods change with every Pod, which must not cause a message each time. */
    if (used && (i->v4 || i->v6) && (!i->leads_to_pod || i->address_count > 0) &&
        r->mac_count < MEMBER_MACS_MAX)
        memcpy(r->macs[r->mac_count++], i->mac, ETH_ALEN);
    for (size_t k = 0; k < i->address_count; k++) {
        if (r->count < MEMBER_ADDRESSES_MAX)
            r->addresses[r->count++] = i->addresses[k];
        else
            r->has_more = true;
    }
}

struct port_search {
    const struct interfaces *interfaces;
    struct member_report *report;
    uint32_t bond;
};

static void add_port(const struct interface *i, void *arg)
{
    const struct port_search *s = arg;
    struct member_report *r = s->report;
    bool is_new = i->master == s->bond && i->ethernet;

    for (size_t k = 0; k < r->mac_count; k++)
        is_new = is_new && memcmp(r->macs[k], i->mac, ETH_ALEN) != 0;
    if (is_new && r->mac_count < MEMBER_MACS_MAX)
        memcpy(r->macs[r->mac_count++], i->mac, ETH_ALEN);
}

/* In the mode balance-alb, a bond puts the address of one of its ports into each ARP reply. */
static void add_ports_of_bond(const struct interface *i, void *arg)
{
    struct port_search *s = arg;

    s->bond = i->ifindex;
    if (i->bond)
        interfaces_each(s->interfaces, add_port, s);
}

/* --- the report in the ConfigurationState --- */

struct reporting {
    struct text text;
    struct string_list absent; /* already reported; items owned, names borrowed */
    const struct snapshot *cfg;
    bool has_more;
};

/* Does an L2Advertisement name it? Then it must be in the report. */
static bool is_named(const struct snapshot *cfg, const char *name)
{
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++) {
        for (size_t k = 0; k < cfg->pools[i].l2_count; k++) {
            if (string_list_has(&cfg->pools[i].l2[k].adv->interfaces, name))
                return true;
        }
    }
    return false;
}

static bool is_followed(const struct snapshot *cfg, const char *name)
{
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++) {
        if (str_eq(cfg->pools[i].follows.interface, name))
            return true;
    }
    return false;
}

/* Interfaces of Pods change with every Pod, which must not lead to a write to the API server each
 * time. */
static void report_interface(void *arg, const struct l2_interface_view *i)
{
    struct reporting *r = arg;

    if (i->leads_to_pod && i->address_count == 0 && !is_named(r->cfg, i->name)) {
        r->has_more = true;
        return;
    }
    text_printf(&r->text, "\n%s %s", i->name, mac_format(i->mac).s);
    for (size_t k = 0; k < i->address_count; k++)
        text_printf(&r->text, " %s/%u", ip_format(i->addresses[k].ip).s, i->addresses[k].len);
    text_add(&r->text, " " DECIDE_KNOWS_HOMES);
    if (i->prefix.len > 0 && is_followed(r->cfg, i->name))
        text_printf(&r->text, " " DECIDE_PREFIX "%s", prefix_format(i->prefix).s);
    text_add(&r->text, i->v4 ? "" : " no-ipv4");
    text_add(&r->text, i->v6 ? "" : " no-ipv6");
}

/* Once, however many advertisements name it. */
static void report_absent_name(struct reporting *r, const char *name)
{
    if (string_list_has(&r->absent, name))
        return;
    r->absent.items = xreallocarray(r->absent.items, r->absent.count + 1, sizeof(char *));
    r->absent.items[r->absent.count++] = name;
    text_printf(&r->text, "\n!%s", name);
}

static void report_absent(struct reporting *r, const struct l2 *a, const struct pool *p)
{
    for (size_t i = 0; i < p->l2_count; i++) {
        const struct string_list *names = &p->l2[i].adv->interfaces;

        for (size_t k = 0; k < names->count; k++) {
            if (l2_interface_state(a, names->items[k]) == L2_INTERFACE_ABSENT)
                report_absent_name(r, names->items[k]);
        }
    }
}

char *node_report_text(const struct l2 *a, const struct snapshot *cfg, const char *pod_name,
                       bool is_witness)
{
    struct reporting r = {.cfg = cfg};
    char *text;

    text_add(&r.text, str_empty(pod_name) ? "-" : pod_name);
    l2_each_interface(a, report_interface, &r);
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++)
        report_absent(&r, a, &cfg->pools[i]);
    if (r.has_more)
        text_add(&r.text, "\n...");
    text_add(&r.text, "\n" DECIDE_CAPABILITIES);
    for (int f = 0; f < FEATURES; f++) {
        if ((own_capabilities(is_witness) & CAPABILITY(f)) != 0)
            text_printf(&r.text, " %s", feature_name((enum feature)f));
    }
    text = xstrdup(text_str(&r.text));
    text_done(&r.text);
    free(r.absent.items);
    return text;
}

/* --- the message to members --- */

/* Names that do not fit into the message are assumed to exist and to work. */
static void add_name(struct member_interfaces *l, const struct l2 *a, const char *name)
{
    enum l2_interface_use state = l2_interface_state(a, name);

    if (state == L2_INTERFACE_ABSENT) {
        if (!member_names_has(&l->absent, name))
            (void)member_names_add(&l->absent, name);
        return;
    }
    if (state == L2_INTERFACE_NO_CARRIER && !member_names_has(&l->no_carrier, name))
        (void)member_names_add(&l->no_carrier, name);
}

static void add_named(struct member_interfaces *l, const struct l2 *a, const struct pool *p)
{
    for (size_t i = 0; i < p->l2_count; i++) {
        const struct string_list *names = &p->l2[i].adv->interfaces;

        for (size_t k = 0; k < names->count; k++)
            add_name(l, a, names->items[k]);
    }
}

/*
 * Held addresses belong to this node, though no interface has them: no other node may announce
 * them.
 */
static void add_held(struct member_report *r, const struct ip *held, size_t count)
{
    for (size_t i = 0; i < count && r->count < MEMBER_ADDRESSES_MAX; i++)
        r->addresses[r->count++] = (struct host_ip){held[i], (uint8_t)ip_bits(held[i].family)};
}

void node_report_send(struct membership *m, const struct l2 *a, const struct snapshot *cfg,
                      const struct node_report_addresses *more, bool interfaces_changed)
{
    struct member_interfaces l = {
        .report = {.is_told = true, .knows_homes = true, .knows_handover = true}};
    struct telling telling = {.report = &l.report, .cfg = cfg};

    l.cut_off_count = l2_cut_off(a, l.cut_off, MEMBER_CUT_OFF_MAX);
    for (size_t i = 0; i < more->unserved_count && l.cut_off_count < MEMBER_CUT_OFF_MAX; i++)
        l.cut_off[l.cut_off_count++] =
            prefix_of(more->unserved[i], ip_bits(more->unserved[i].family));
    l.report.has_proxy_port = more->has_proxy_port;
    l.report.awaits_proxy = more->awaits_proxy;
    l.report.is_witness = more->reachability != NULL;
    l.report.capabilities = own_capabilities(l.report.is_witness);
    if (more->reachability != NULL)
        l.unreachable.count = reachability_list(more->reachability, l.unreachable.items);
    add_held(&l.report, more->held, more->held_count);
    l2_each_interface(a, add_interface, &telling);
    if (l.report.mac_count > 0)
        interfaces_each(l2_interfaces(a), add_ports_of_bond,
                        &(struct port_search){.interfaces = l2_interfaces(a), .report = &l.report});
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++)
        add_named(&l, a, &cfg->pools[i]);
    if (l.report.mac_count == 0) /* zeros: earlier releases need one (capabilities_guess) */
        l.report.mac_count = 1;
    membership_set_interfaces(m, &l, interfaces_changed);
}
