/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One node in both roles of relay/handoff_fsm.h. The script has its offers, any messages of two
 * peers, the results of its kernel, and the time. The hooks have the invariants.
 */
#include "relay/handoff_fsm.h"

#include "script.h"

enum { FLOWS = 4, PEERS = 2 };

#define TICK_NS (HANDOFF_REPEAT_NS / 2) /* a late tick, which keeps the inputs fast */
#define PATIENCE_NS (2 * HANDOFF_OFFER_NS)

struct connection {
    /* This node's last offer that was sent. */
    uint64_t offered_to;
    uint32_t attempt;
    struct mono offered;

    bool is_busy; /* the kernel works on `action` */
    enum handoff_action action;
    struct handoff_flow flow;
    enum handoff_result result; /* of the last action */
    struct mono finished;
    uint64_t asked_by; /* the peer whose message has caused the last action */
};

/* The message that the machine is handling. `peer` is 0 for none. */
struct note {
    uint64_t peer;
    enum handoff_kind kind;
    struct handoff_flow flow;
};

struct script {
    struct rd in;
    struct mono now;
    struct handoff_fsm fsm;
    struct connection connections[FLOWS];
    struct note note;
    bool is_offering;
    size_t offers, ends;
    bool is_dead[PEERS + 1], has_left[PEERS + 1];
};

static struct handoff_flow flow_of(unsigned index, uint32_t attempt)
{
    struct handoff_flow f = handoff_flow_of((struct flow_end){ip_v4(0xcb007101), (uint16_t)index},
                                            (struct flow_end){ip_v4(0xc0000201), 80});

    f.attempt = attempt;
    return f;
}

/* --- hooks --- */

static void on_send(void *arg, uint64_t peer, enum handoff_kind kind, const struct handoff_flow *f)
{
    struct script *s = arg;
    struct connection *c = &s->connections[f->client.port];

    if (s->is_offering) {
        c->offered_to = peer;
        c->attempt = f->attempt;
        c->offered = s->now;
    }
    if (kind == HANDOFF_OFFER) {
        assert(peer == c->offered_to && mono_sub(s->now, c->offered) < HANDOFF_OFFER_NS);
    } else if (s->note.peer != 0) { /* only a refusal does not wait for the kernel */
        assert(kind == HANDOFF_TAKEN && peer == s->note.peer && f->result != HANDOFF_OK);
    } else {
        assert(!c->is_busy && peer == c->asked_by && f->result == c->result);
        assert(c->action != HANDOFF_DO_UNDO);
        assert(kind == (c->action == HANDOFF_DO_TAKE   ? HANDOFF_TAKEN
                        : c->action == HANDOFF_DO_FIND ? HANDOFF_HERE
                                                       : HANDOFF_RELEASED));
        assert(kind != HANDOFF_HERE || c->result == HANDOFF_OK);
    }
}

/* The Pod's node restores its entry if the entry node has kept the connection, or if that node is
 * alive and can no longer delete its own entry. */
static void check_undo(const struct script *s, const struct connection *c)
{
    assert(c->action == HANDOFF_DO_TAKE && c->result <= HANDOFF_KNOWN);
    if (s->note.peer != 0) {
        assert(s->note.kind == HANDOFF_RELEASED && s->note.flow.result != HANDOFF_OK);
        assert(s->note.peer == c->asked_by && s->note.flow.attempt == c->flow.attempt);
    } else {
        assert(!s->is_dead[c->asked_by] && !s->has_left[c->asked_by]);
        assert(mono_sub(s->now, c->finished) >= PATIENCE_NS);
    }
}

static void on_act(void *arg, enum handoff_action action, const struct handoff_flow *f,
                   struct mono deadline)
{
    struct script *s = arg;
    struct connection *c = &s->connections[f->client.port];
    const struct note *n = &s->note;

    assert(!c->is_busy);
    switch (action) {
    case HANDOFF_DO_TAKE:
        assert(n->peer != 0 && n->kind == HANDOFF_OFFER);
        assert(n->flow.result == HANDOFF_OK || c->action == HANDOFF_DO_TAKE);
        break;
    case HANDOFF_DO_UNDO:
        check_undo(s, c);
        break;
    case HANDOFF_DO_RELEASE:
        assert(n->kind == HANDOFF_TAKEN && n->flow.result <= HANDOFF_KNOWN);
        assert(n->peer == c->offered_to && n->flow.attempt == c->attempt);
        assert(mono_is_set(deadline) && mono_sub(deadline, c->offered) <= HANDOFF_OFFER_NS);
        break;
    case HANDOFF_DO_CHECK:
        assert(n->kind == HANDOFF_TAKEN);
        break;
    case HANDOFF_DO_FIND:
        assert(n->kind == HANDOFF_SEEK);
        break;
    }
    c->is_busy = true;
    c->action = action;
    c->flow = *f;
    c->asked_by = n->peer;
}

static void on_ended(void *arg, enum handoff_result result)
{
    struct script *s = arg;

    assert(result != HANDOFF_OK || (s->note.peer == 0 && !s->is_offering));
    s->ends++;
}

static bool is_dead(void *arg, uint64_t peer)
{
    const struct script *s = arg;

    return s->is_dead[peer];
}

static bool has_left(void *arg, uint64_t peer)
{
    const struct script *s = arg;

    return s->has_left[peer];
}

/* --- events --- */

/* Half of all bytes mean success. */
static enum handoff_result read_result(struct script *s)
{
    const unsigned byte = rd_u8(&s->in);

    return byte < 128 ? byte % 2 : byte % HANDOFF_RESULTS;
}

static void offer(struct script *s, uint64_t peer, const struct handoff_flow *f)
{
    if (handoff_fsm_is_silent(&s->fsm, peer))
        return;
    s->offers++;
    s->is_offering = true;
    handoff_fsm_offer(&s->fsm, s->now, peer, f);
    s->is_offering = false;
}

static void hear(struct script *s, uint64_t peer, enum handoff_kind kind, struct handoff_flow f)
{
    f.result = read_result(s);
    s->note = (struct note){peer, kind, f};
    handoff_fsm_on_note(&s->fsm, peer, kind, &f);
    s->note = (struct note){0};
    assert(!handoff_fsm_is_silent(&s->fsm, peer));
}

static void finish_action(struct script *s, struct connection *c, enum handoff_result result)
{
    if (!c->is_busy)
        return;
    c->is_busy = false;
    c->flow.result = c->result = result;
    c->finished = s->now;
    handoff_fsm_on_kernel(&s->fsm, s->now, &c->flow);
}

static void pass_time(struct script *s, int64_t ns)
{
    for (; ns > 0 && s->fsm.items.count > 0; ns -= TICK_NS) {
        s->now = mono_add(s->now, TICK_NS);
        handoff_fsm_tick(&s->fsm, s->now);
    }
}

static void step(struct script *s)
{
    const struct script_step e = script_next(&s->in);
    const unsigned index = e.arg % FLOWS;
    const uint64_t peer = 1 + bit(e.arg, 2);
    const struct handoff_flow f = flow_of(index, e.arg >> 3);

    switch (e.event) {
    case 0:
        offer(s, peer, &f);
        return;
    case 1:
        hear(s, peer, HANDOFF_OFFER, f);
        return;
    case 2:
        hear(s, peer, HANDOFF_TAKEN, f);
        return;
    case 3:
        hear(s, peer, HANDOFF_RELEASED, f);
        return;
    case 4:
        hear(s, peer, rd_u8(&s->in) % HANDOFF_KINDS, f);
        return;
    case 5:
        finish_action(s, &s->connections[index], read_result(s));
        return;
    case 6:
        pass_time(s, script_duration_ns(e.arg, HANDOFF_TICK_NS));
        return;
    default:
        s->is_dead[peer] = bit(e.arg, 0);
        s->has_left[peer] = bit(e.arg, 1);
        return;
    }
}

/* Without further messages every hand-off ends, unless it waits for the successor of a speaker. */
static void check_end(struct script *s)
{
    s->has_left[1] = s->has_left[2] = false;
    for (int i = 0; i < 2; i++) {
        for (struct connection *c = s->connections; c < s->connections + FLOWS; c++)
            finish_action(s, c, HANDOFF_OK);
        pass_time(s, 3 * HANDOFF_OFFER_NS);
    }
    assert(s->fsm.items.count == 0 && s->ends == s->offers);
}

void play_handoff(struct rd in)
{
    struct script s = {.in = in, .now = SCRIPT_START};

    s.fsm.hooks = (struct handoff_hooks){on_send, on_act, on_ended, is_dead, has_left, &s};
    for (int i = 0; i < SCRIPT_STEPS && s.in.left > 0; i++) {
        step(&s);
        assert(s.fsm.offers == s.offers - s.ends && s.fsm.offers <= s.fsm.items.count);
    }
    check_end(&s);
    handoff_fsm_done(&s.fsm);
}
