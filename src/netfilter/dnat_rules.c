/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/dnat_rules.h"

#include "base/log.h"
#include "netfilter/rules_process.h"
#include "netfilter/stale_flows.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

/* The previous owner exits sooner than this: see let_connections_end in run_connections.c. */
#define HANDOVER_NS (5 * NS_PER_SEC)

/* The paths that one version of the rules uses. */
struct path_list {
    struct path_list *next; /* the version that was requested after it */
    size_t count;
    struct flow_path items[];
};

struct dnat_rules {
    struct rules_channel *channel;
    struct stale_flows *stale;
    struct path_list *paths; /* of the rules in the kernel; the others await their replies */
    struct timer handover_ends;
    void (*settled)(void *arg);
    void *arg;
};

static void ask(struct dnat_rules *d, const struct dnat_request *q, rules_reply_fn fn)
{
    CLEANUP(wr_done) struct wr w = wr_growing();

    dnat_request_write(&w, q);
    rules_channel_ask(d->channel, &w, fn, d);
}

bool dnat_rules_is_settled(const struct dnat_rules *d)
{
    return !rules_channel_is_busy(d->channel);
}

static void on_reply(void *arg, int result, struct rd rest)
{
    const struct dnat_rules *d = arg;

    (void)result;
    (void)rest;
    if (dnat_rules_is_settled(d))
        d->settled(d->arg);
}

/* --- destination NAT --- */

static struct path_list *paths_of(const struct dnat_rule *all, size_t count)
{
    struct path_list *l;
    size_t total = 0;

    for (size_t i = 0; i < count; i++)
        total += all[i].count;
    l = xcalloc(1, sizeof(*l) + total * sizeof(*l->items));
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < all[i].count; k++)
            l->items[l->count++] =
                (struct flow_path){all[i].ip, all[i].protocol, all[i].port, all[i].endpoints[k].ip};
    }
    return l;
}

static void mark_stale(struct stale_flows *stale, const struct path_list *old,
                       const struct path_list *new)
{
    for (size_t i = 0; i < old->count; i++)
        stale_flows_set(stale, &old->items[i], true);
    for (size_t i = 0; i < new->count; i++) {
        struct flow_path untranslated = new->items[i];

        /* A flow that began while the port had no rule is not translated at all. */
        untranslated.endpoint = untranslated.ip;
        if (untranslated.protocol == IPPROTO_UDP)
            stale_flows_set(stale, &untranslated, true);
    }
    for (size_t i = 0; i < new->count; i++)
        stale_flows_set(stale, &new->items[i], false);
}

static void on_set(void *arg, int result, struct rd rest)
{
    struct dnat_rules *d = arg;
    struct path_list *old = d->paths, *new = old->next;

    if (result < 0) {
        CLEANUP(xfreep)
        char *why = xasprintf("nftables rejected the forwarding rules: %s", strerror(-result));

        log_error("connections are not forwarded", F_S("error", why));
        old->next = new->next;
        free(new);
    } else {
        mark_stale(d->stale, old, new);
        d->paths = new;
        free(old);
    }
    on_reply(d, result, rest);
}

void dnat_rules_set(struct dnat_rules *d, const struct dnat_rule *all, size_t count)
{
    struct path_list *last = d->paths;

    while (last->next != NULL)
        last = last->next;
    last->next = paths_of(all, count);
    ask(d, &(struct dnat_request){.rules = all, .count = count}, on_set);
}

/* --- connections established through the previous owner --- */

/* On failure, the rules stay until the process exits. */
static void end_handover(void *arg)
{
    ask(arg, &(struct dnat_request){.is_handover = true}, on_reply);
}

static void on_handed_over(void *arg, int result, struct rd rest)
{
    struct dnat_rules *d = arg;

    if (result < 0)
        log_info("open connections to the previous owner are lost: the kernel cannot relay them");
    else
        timer_in(&d->handover_ends, HANDOVER_NS);
    on_reply(d, result, rest);
}

void dnat_rules_hand_over(struct dnat_rules *d, const struct dnat_rule *all, size_t count,
                          struct handover_target to)
{
    timer_in(&d->handover_ends, HANDOVER_NS); /* an earlier end would remove these rules */
    ask(d, &(struct dnat_request){all, count, true, to}, on_handed_over);
}

/* --- start and end --- */

struct dnat_rules *dnat_rules_new(struct event_base *base, void (*settled)(void *arg), void *arg)
{
    struct dnat_rules *d = xcalloc(1, sizeof(*d));

    d->channel = rules_process_channel(RULES_DNAT);
    d->stale = stale_flows_new(base);
    d->paths = paths_of(NULL, 0);
    d->settled = settled;
    d->arg = arg;
    timer_init(&d->handover_ends, base, LOOP_PRIORITY_USUAL, end_handover, d);
    end_handover(d); /* with --respawn, the previous process may have been killed during one */
    return d;
}

struct dnat_rules *dnat_rules_free(struct dnat_rules *d)
{
    if (d == NULL)
        return NULL;
    rules_channel_end(d->channel);
    stale_flows_free(d->stale);
    timer_stop(&d->handover_ends);
    while (d->paths != NULL) {
        struct path_list *l = d->paths;

        d->paths = l->next;
        free(l);
    }
    free(d);
    return NULL;
}
