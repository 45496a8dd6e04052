/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_fsm.h"

#include "base/ip_wire.h"
#include "base/mem.h"

#include <stdlib.h>

enum {
    /* How often TAKEN is sent before giving up. It counts messages and not time, so that a stalled
     * process reads the reply first. */
    TAKEN_TRIES = 25,
    ITEMS_MAX = 4096,
    REPEATS_MIN = 4, /* the least number of repeated messages that a tick allows */
};

enum state {
    OFFERING,  /* the entry node waits for TAKEN */
    RELEASING, /* it got TAKEN in time, and waits for its kernel to delete the entry */
    /* It got a TAKEN that it did not expect, and waits for its kernel to look the entry up. */
    CHECKING,
    TAKING, /* the Pod's node waits for its kernel */
    TAKEN,  /* it waits for RELEASED */
    UNDOING,
    FINDING, /* any node waits for its kernel, after SEEK */
};

struct key {
    uint8_t bytes[2 * (1 + 16 + 2)];
};

struct item {
    struct key key;
    struct handoff_flow flow;
    uint64_t peer;
    enum state state;
    struct mono sent, deadline;
    unsigned tries;
    /* This process has replaced the entry, so the hand-off did not already end earlier. */
    bool has_replaced;
};

static struct key key_of(const struct handoff_flow *f)
{
    struct key k = {0};
    struct wr w = wr_to(k.bytes, sizeof(k.bytes));

    wr_tagged_ip(&w, f->client.ip);
    wr_tagged_ip(&w, f->service.ip);
    wr_u16(&w, f->client.port);
    wr_u16(&w, f->service.port);
    return k;
}

static struct item *item_find(const struct handoff_fsm *f, const struct handoff_flow *flow)
{
    const struct key k = key_of(flow);

    return map_find(&f->items, &k, sizeof(k));
}

static struct item *item_new(struct handoff_fsm *f, uint64_t peer, const struct handoff_flow *flow)
{
    struct item *i = xmalloc(sizeof(*i));

    *i = (struct item){.key = key_of(flow), .flow = *flow, .peer = peer};
    (void)map_put(&f->items, &i->key, sizeof(i->key), i); /* the key is new */
    return i;
}

static void item_free(struct handoff_fsm *f, struct item *i)
{
    free(map_del(&f->items, &i->key, sizeof(i->key)));
}

void handoff_fsm_done(struct handoff_fsm *f)
{
    MAP_EACH (&f->items, e)
        item_free(f, e->value);
    map_done(&f->items);
}

static void send_item(const struct handoff_fsm *f, struct mono now, struct item *i,
                      enum handoff_kind kind)
{
    i->sent = now;
    i->tries++;
    f->hooks.send(f->hooks.arg, i->peer, kind, &i->flow);
}

static void act(const struct handoff_fsm *f, struct item *i, enum state state,
                enum handoff_action action)
{
    i->state = state;
    f->hooks.act(f->hooks.arg, action, &i->flow, i->deadline);
}

/* --- the entry node --- */

static void end_offer(struct handoff_fsm *f, struct item *i, enum handoff_result result)
{
    f->offers--;
    item_free(f, i);
    f->hooks.ended(f->hooks.arg, result);
}

static size_t find_silent(const struct handoff_fsm *f, uint64_t peer)
{
    size_t i = 0;

    while (i < f->silent_count && f->silent[i] != peer)
        i++;
    return i;
}

bool handoff_fsm_is_silent(const struct handoff_fsm *f, uint64_t peer)
{
    return find_silent(f, peer) < f->silent_count;
}

static void expire_offer(struct handoff_fsm *f, struct item *i)
{
    if (!handoff_fsm_is_silent(f, i->peer) && f->silent_count < HANDOFF_SILENT_MAX)
        f->silent[f->silent_count++] = i->peer;
    end_offer(f, i, HANDOFF_NO_ANSWER);
}

void handoff_fsm_offer(struct handoff_fsm *f, struct mono now, uint64_t peer,
                       const struct handoff_flow *flow)
{
    struct item *i;

    if (item_find(f, flow) != NULL) {
        f->hooks.ended(f->hooks.arg, HANDOFF_NO_ANSWER);
        return;
    }
    i = item_new(f, peer, flow);
    i->deadline = mono_add(now, HANDOFF_OFFER_NS);
    f->offers++;
    send_item(f, now, i, HANDOFF_OFFER);
}

static void on_taken(struct handoff_fsm *f, struct item *i, uint64_t peer,
                     const struct handoff_flow *flow)
{
    const bool is_taken = flow->result <= HANDOFF_KNOWN;

    if (i == NULL && is_taken && f->items.count < ITEMS_MAX)
        act(f, item_new(f, peer, flow), CHECKING, HANDOFF_DO_CHECK);
    if (i == NULL || i->state != OFFERING || i->flow.attempt != flow->attempt)
        return;
    if (is_taken)
        act(f, i, RELEASING, HANDOFF_DO_RELEASE);
    else
        end_offer(f, i, flow->result);
}

/* --- the Pod's node --- */

static void on_offer(struct handoff_fsm *f, struct item *i, uint64_t peer,
                     const struct handoff_flow *flow)
{
    if (i == NULL && flow->result != HANDOFF_OK) {
        f->hooks.send(f->hooks.arg, peer, HANDOFF_TAKEN, flow);
    } else if (i == NULL && f->items.count < ITEMS_MAX) {
        act(f, item_new(f, peer, flow), TAKING, HANDOFF_DO_TAKE);
    } else if (i != NULL && i->state == TAKEN && i->flow.attempt != flow->attempt) {
        i->flow.attempt = flow->attempt;
        act(f, i, TAKING, HANDOFF_DO_TAKE); /* this renews the freeze */
    }
}

static void on_released(struct handoff_fsm *f, struct item *i, const struct handoff_flow *flow)
{
    if (i == NULL || i->state != TAKEN || i->flow.attempt != flow->attempt)
        return;
    if (flow->result == HANDOFF_OK)
        item_free(f, i);
    else
        act(f, i, UNDOING, HANDOFF_DO_UNDO);
}

/* Whether the entry node's speaker has left while its node is alive. The wait then goes on until
 * that node dies, or its next speaker says what its kernel has. */
static bool awaits_successor(const struct handoff_fsm *f, const struct item *i)
{
    return f->hooks.has_left(f->hooks.arg, i->peer) && !f->hooks.is_dead(f->hooks.arg, i->peer);
}

/* Ends a hand-off that the entry node has not confirmed, and restores the old entry. If the entry
 * node is dead, the new entry stays, because only that can keep the connection alive. */
static void give_up(struct handoff_fsm *f, struct item *i)
{
    if (i->has_replaced && !f->hooks.is_dead(f->hooks.arg, i->peer))
        act(f, i, UNDOING, HANDOFF_DO_UNDO);
    else
        item_free(f, i);
}

/* --- both --- */

void handoff_fsm_on_note(struct handoff_fsm *f, uint64_t peer, enum handoff_kind kind,
                         const struct handoff_flow *flow)
{
    struct item *i = item_find(f, flow);
    const size_t silent = find_silent(f, peer);

    if (silent < f->silent_count)
        f->silent[silent] = f->silent[--f->silent_count];
    if (i != NULL && i->peer != peer)
        return;
    if (kind == HANDOFF_OFFER)
        on_offer(f, i, peer, flow);
    else if (kind == HANDOFF_TAKEN)
        on_taken(f, i, peer, flow);
    else if (kind == HANDOFF_RELEASED)
        on_released(f, i, flow);
    else if (kind == HANDOFF_SEEK && i == NULL && f->items.count < ITEMS_MAX)
        act(f, item_new(f, peer, flow), FINDING, HANDOFF_DO_FIND);
}

void handoff_fsm_on_kernel(struct handoff_fsm *f, struct mono now, const struct handoff_flow *flow)
{
    struct item *i = item_find(f, flow);

    i->flow.result = flow->result;
    i->tries = 0;
    if (i->state == FINDING && flow->result == HANDOFF_OK)
        send_item(f, now, i, HANDOFF_HERE);
    if (i->state != UNDOING && i->state != FINDING)
        send_item(f, now, i, i->state == TAKING ? HANDOFF_TAKEN : HANDOFF_RELEASED);
    if (i->state == RELEASING) {
        end_offer(f, i, flow->result);
    } else if (i->state == TAKING && flow->result <= HANDOFF_KNOWN) {
        i->state = TAKEN;
        i->has_replaced = i->has_replaced || flow->result == HANDOFF_OK;
    } else {
        item_free(f, i);
    }
}

/* Repeats and expires messages. The repetitions are spread over the ticks, because a full link
 * drops nearly all of a burst. */
void handoff_fsm_tick(struct handoff_fsm *f, struct mono now)
{
    size_t budget = REPEATS_MIN + f->items.count / (HANDOFF_REPEAT_NS / HANDOFF_TICK_NS);

    MAP_EACH (&f->items, e) {
        struct item *i = e->value;

        if ((i->state != OFFERING && i->state != TAKEN) ||
            mono_sub(now, i->sent) < HANDOFF_REPEAT_NS)
            continue;
        if (i->state == TAKEN && awaits_successor(f, i))
            i->tries = 0;
        if (i->state == OFFERING && !mono_before(now, i->deadline)) {
            expire_offer(f, i);
        } else if (i->state == TAKEN && i->tries >= TAKEN_TRIES) {
            give_up(f, i);
        } else if (budget > 0) {
            budget--;
            send_item(f, now, i, i->state == OFFERING ? HANDOFF_OFFER : HANDOFF_TAKEN);
        }
    }
}
