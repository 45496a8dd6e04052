/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/witness.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

enum { REQUESTS_MAX = 32 };

struct request {
    struct request *next;
    struct witness *witness;
    struct reachability_message message;
    unsigned pending; /* the number of probes under way */
};

struct witness {
    struct witness_options options;
    struct request *requests;
    size_t count;
};

/* --- answers --- */

struct mac_pair {
    const struct membership *membership;
    const uint8_t *macs[2];
    bool is_one_node;
};

static bool has_mac(const struct member_report *r, const uint8_t *mac)
{
    for (size_t i = 0; i < r->mac_count; i++) {
        if (memcmp(r->macs[i], mac, ETH_ALEN) == 0)
            return true;
    }
    return false;
}

static void find_pair(const struct membership_peer *p, void *arg)
{
    struct mac_pair *pair = arg;
    const struct member_interfaces *l = membership_interfaces(pair->membership, p->node);

    if (l != NULL && has_mac(&l->report, pair->macs[0]) && has_mac(&l->report, pair->macs[1]))
        pair->is_one_node = true;
}

/* Whether the reply came from the node that got the SYN. A node whose proxy has no rule for the
 * address routes the SYN to the node that announces it, and that one replies. */
static bool has_accepted_itself(const struct witness *w, const struct probe_fsm *f)
{
    struct mac_pair pair = {w->options.membership, {f->stations[0], f->replied_by}, false};

    if (memcmp(f->stations[0], f->replied_by, ETH_ALEN) == 0)
        return true;
    membership_each(pair.membership, find_pair, &pair);
    return pair.is_one_node;
}

/* Whether the owner has replied only from other interfaces than the tested one. Linux answers ARP
 * requests for an address of the host on all its interfaces. */
static bool is_only_another_interface(const struct request *r, const struct probe_fsm *f)
{
    static const uint8_t any[MAC_LEN] = {0};
    const struct reachability_message *m = &r->message;
    const struct member_interfaces *l =
        membership_interfaces(r->witness->options.membership, m->sender);

    if (l == NULL || !ip_eq(f->question.via, m->targets[TARGET_OWNER]) ||
        ip_eq(f->question.via, m->ip) || memcmp(m->owner_mac, any, MAC_LEN) == 0)
        return false;
    for (unsigned i = 0; i < f->station_count; i++) {
        if (memcmp(f->stations[i], m->owner_mac, MAC_LEN) == 0 ||
            !has_mac(&l->report, f->stations[i]))
            return false;
    }
    return true;
}

static enum reachability_answer answer_of(const struct request *r, const struct probe_fsm *f)
{
    const struct witness *w = r->witness;

    if (f->question.port == 0)
        return f->result == PROBE_HAS_STATION && !is_only_another_interface(r, f) ? ANSWER_YES
                                                                                  : ANSWER_NO;
    if (f->result == PROBE_ANSWERS)
        return has_accepted_itself(w, f) ? ANSWER_YES : ANSWER_UNTOLD;
    return f->result == PROBE_SILENT ? ANSWER_NO : ANSWER_UNTOLD;
}

/* --- requests --- */

static void finish(struct request *r)
{
    struct witness *w = r->witness;
    struct request **at = &w->requests;

    while (*at != r)
        at = &(*at)->next;
    *at = r->next;
    w->count--;
    w->options.done(w->options.arg, &r->message);
    free(r);
}

static void on_end(void *arg, const struct probe_fsm *f)
{
    struct request *r = arg;

    for (int i = 0; i < TARGETS; i++) {
        if (ip_eq(r->message.targets[i], f->question.via))
            r->message.answers[i] = answer_of(r, f);
    }
    if (--r->pending == 0)
        finish(r);
}

static void begin(struct request *r, const struct asking_tools *tools)
{
    const struct reachability_message *m = &r->message;
    struct probe_path path;

    if (!probe_path_find(&path, tools->interfaces, tools->routes, m->ip) || !ip_eq(path.via, m->ip))
        return;
    for (int i = 0; i < TARGETS; i++) {
        const struct probe_question q = {.ip = m->ip,
                                         .via = m->targets[i],
                                         .port = m->port,
                                         .is_urgent = true,
                                         .ignores_refusals = true};

        if (q.via.family != IP_NONE && !ip_eq(q.via, path.source.ip))
            r->pending += prober_ask(tools->prober, &path, &q, on_end, r) >= 0;
    }
}

void witness_probe(struct witness *w, const struct reachability_message *request)
{
    struct request *r = xcalloc(1, sizeof(*r));

    *r = (struct request){.next = w->requests, .witness = w, .message = *request};
    memset(r->message.answers, 0, sizeof(r->message.answers));
    w->requests = r;
    if (++w->count <= REQUESTS_MAX)
        begin(r, w->options.tools);
    if (r->pending == 0)
        finish(r);
}

struct witness *witness_new(const struct witness_options *options)
{
    struct witness *w = xcalloc(1, sizeof(*w));

    w->options = *options;
    return w;
}

struct witness *witness_free(struct witness *w)
{
    while (w != NULL && w->requests != NULL) {
        struct request *r = w->requests;

        w->requests = r->next;
        prober_cancel(w->options.tools->prober, r);
        free(r);
    }
    free(w);
    return NULL;
}
