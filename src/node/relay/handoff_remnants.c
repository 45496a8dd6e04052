/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_remnants.h"

#include "base/mem.h"
#include "base/timer.h"
#include "relay/handoff_post.h"
#include "rules/rules_process.h"

#include <stdlib.h>

/* The time between messages, because a burst would overflow the peer's socket. */
#define TELL_STEP_NS (2 * NS_PER_MS)
#define WATCH_NS (100 * NS_PER_MS)

enum {
    WITNESSES = 2,
    /* These count steps of WATCH_NS, from the loss of the node. */
    FIRST_NUDGE = 3, /* the other nodes have stopped asking the lost one by then */
    NUDGE_GAP = 6,   /* a Linux client replies at most twice a second */
    LAST_NUDGE = FIRST_NUDGE + 5 * NUDGE_GAP,
};

struct remnant_list {
    char *node;
    struct handoff_flow *flows;
    size_t count, cap;
    unsigned steps;
};

struct handoff_remnants {
    const struct handoff_checks *checks;
    struct timer tell, watch;
    struct map of_peers; /* name -> struct remnant_list, owned */

    struct remnant_list own;
    size_t told;
    struct mono began;
    void (*done)(void *arg);
    void *arg;
};

static void list_add(struct remnant_list *l, const struct handoff_flow *f)
{
    l->flows = array_grow(l->flows, &l->cap, l->count + 1, sizeof(*f));
    l->flows[l->count++] = *f;
}

/* --- the node that shuts down --- */

/* Sends the next connections to two peers. If there is only one, it gets the message twice. */
static void send_note(struct handoff_remnants *r, const char **peers, size_t peer_count)
{
    const struct relay_options *o = r->checks->options;
    CLEANUP(wr_done) struct wr w = wr_growing();

    handoff_note_write_head(&w, HANDOFF_REMAINS, handoff_id_of(o->node));
    while (r->told < r->own.count && w.len + HANDOFF_FLOW_MAX <= HANDOFF_NOTE_MAX)
        handoff_flow_write(&w, &r->own.flows[r->told++]);
    for (size_t i = 0; i < WITNESSES; i++)
        membership_note(o->membership, peers[i % peer_count], w.start, w.len);
}

static void on_tell(void *arg)
{
    struct handoff_remnants *r = arg;
    const char *peers[RELAY_PEERS_MAX];
    const size_t peer_count = handoff_checks_peers(r->checks, peers);
    const size_t share =
        (size_t)((int64_t)r->own.count * mono_sub(mono_now(), r->began) / HANDOFF_TELL_NS);
    const size_t due = share > r->told ? share : r->told + 1;

    while (peer_count > 0 && r->told < due && r->told < r->own.count)
        send_note(r, peers, peer_count);
    if (peer_count > 0 && r->told < r->own.count)
        timer_in(&r->tell, TELL_STEP_NS);
    else
        r->done(r->arg);
}

void handoff_remnants_tell(struct handoff_remnants *r, const struct handoff_flow *flows,
                           size_t count, void (*done)(void *arg), void *arg)
{
    for (size_t i = 0; i < count; i++) {
        if (flows[i].result != HANDOFF_KNOWN) /* skip the adopted ones */
            list_add(&r->own, &flows[i]);
    }
    r->began = mono_now();
    r->done = done;
    r->arg = arg;
    on_tell(r);
}

/* --- its peers --- */

static void forget(struct handoff_remnants *r, struct remnant_list *l)
{
    (void)map_del_str(&r->of_peers, l->node); /* it returns `l` */
    free(l->node);
    free(l->flows);
    free(l);
}

static bool is_asked(const struct relay_links *links, const char *node)
{
    for (size_t i = 0; i < links->count; i++) {
        const struct relay_peer *p = relay_fsm_find(&links->items[i]->fsm, node);

        if (p != NULL && p->is_verified)
            return true;
    }
    return false;
}

/* Nudges the clients of all connections in the list. That does no harm to one that is still
 * alive. */
static void nudge(const struct remnant_list *l)
{
    CLEANUP(wr_done) struct wr w = wr_growing();

    handoff_request_write(
        &w, &(struct handoff_request){.step = HANDOFF_NUDGE, .flows = l->flows, .count = l->count});
    rules_channel_ask(rules_process_channel(RULES_HANDOFF), &w, NULL, NULL);
}

static void on_watch(void *arg)
{
    struct handoff_remnants *r = arg;

    MAP_EACH (&r->of_peers, e) {
        struct remnant_list *l = e->value;

        l->steps = is_asked(r->checks->links, l->node) ? 0 : l->steps + 1;
        if (l->steps % NUDGE_GAP == FIRST_NUDGE)
            nudge(l);
        if (l->steps == LAST_NUDGE || membership_is_alive(r->checks->options->membership, l->node))
            forget(r, l);
    }
    if (r->of_peers.count > 0)
        timer_in(&r->watch, WATCH_NS);
}

void handoff_remnants_heard(struct handoff_remnants *r, const char *node,
                            const struct handoff_note *note)
{
    struct remnant_list *l = map_find_str(&r->of_peers, node);

    if (l == NULL) {
        l = xcalloc(1, sizeof(*l));
        l->node = xstrdup(node);
        (void)map_put_str(&r->of_peers, l->node, l); /* the key is new */
    }
    for (size_t i = 0; i < note->count && l->count < HANDOFF_LIST_MAX; i++) {
        if (ip_list_has(r->checks->addresses, note->flows[i].service.ip))
            list_add(l, &note->flows[i]);
    }
    if (!timer_is_pending(&r->watch))
        timer_in(&r->watch, WATCH_NS);
}

struct handoff_remnants *handoff_remnants_new(const struct handoff_checks *checks)
{
    struct handoff_remnants *r = xcalloc(1, sizeof(*r));

    r->checks = checks;
    timer_init(&r->tell, checks->options->base, LOOP_PRIORITY_USUAL, on_tell, r);
    timer_init(&r->watch, checks->options->base, LOOP_PRIORITY_USUAL, on_watch, r);
    return r;
}

struct handoff_remnants *handoff_remnants_free(struct handoff_remnants *r)
{
    timer_stop(&r->tell);
    timer_stop(&r->watch);
    MAP_EACH (&r->of_peers, e)
        forget(r, e->value);
    map_done(&r->of_peers);
    free(r->own.flows);
    free(r);
    return NULL;
}
