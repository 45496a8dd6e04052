/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/shadow_entry_fsm.h"

#define REPEAT_NS (200 * NS_PER_MS)
#define REPLY_NS NS_PER_SEC /* after that, the lookup is too old for a release */
#define RETRY_NS (500 * NS_PER_MS)
#define SAME_SYN_NS (100 * NS_PER_MS) /* the kernel reports an age, a little late */

enum {
    WINDOW = 256, /* connections under way. Their messages fit into a socket's default buffer. */
    TRIES = 8,    /* lookups, until a failed connection waits for the next pass */
};

/* A record's `since` is the time of its SYN, and `at` that of its last lookup or message. */
enum queue {
    NEW = SHADOW_RESTING + 1,
    OLD, /* like NEW, but those must not wait for these */
    LOOKING,
    SENT,
    FAILED,
    ADOPTED, /* our entry must be deleted */
};

void shadow_entry_init(struct shadow_entry *e, struct shadow_entry_hooks hooks, uint32_t random)
{
    *e = (struct shadow_entry){.hooks = hooks, .attempt = random & ~1u};
    shadow_table_init(&e->table, SHADOW_BY_CLIENT);
}

void shadow_entry_done(struct shadow_entry *e)
{
    shadow_table_done(&e->table);
}

/* Our attempts are even, and tokens are odd. */
static void start_over(struct shadow_entry *e, struct shadow *s, struct handoff_flow *f)
{
    f->attempt = e->attempt += 2;
    f->result = HANDOFF_UNCONFIRMED;
    s->tries = 0;
    shadow_set_flow(&e->table, s, f);
}

bool shadow_entry_on_opened(struct shadow_entry *e, const struct handoff_flow *f, struct mono syn)
{
    struct shadow *s = shadow_find(&e->table, f);
    struct handoff_flow unknown = handoff_flow_of(f->client, f->service);

    if (s != NULL && (!mono_is_set(syn) || mono_sub(syn, s->since) < SAME_SYN_NS))
        return true;
    s = s != NULL ? s : shadow_add(&e->table, f);
    if (s == NULL)
        return false;
    s->since = syn;
    s->peer = 0;
    start_over(e, s, &unknown);
    shadow_move(&e->table, s, mono_is_set(syn) ? NEW : OLD);
    return true;
}

void shadow_entry_on_peer(struct shadow_entry *e, uint64_t peer)
{
    MAP_EACH (&e->table.records, i) {
        struct shadow *s = i->value;
        struct handoff_flow f;

        if (s->peer != peer && s->peer != 0)
            continue;
        f = shadow_flow(s);
        if (s->peer == 0 && f.result != HANDOFF_NO_ENDPOINT) /* the peer may have that Pod */
            continue;
        start_over(e, s, &f);
        shadow_move(&e->table, s, s->queue == NEW ? NEW : OLD);
    }
}

bool shadow_entry_uses_source(const struct shadow_entry *e, struct ip ip)
{
    MAP_EACH (&e->table.records, i) {
        if (ip_eq(shadow_flow(i->value).source.ip, ip))
            return true;
    }
    return false;
}

/* The record is looked up at once. The new result tells the kernel what to do with the entry. */
static void go_on(struct shadow_entry *e, struct shadow *s, struct handoff_flow f, uint32_t attempt,
                  enum handoff_result result)
{
    f.attempt = attempt;
    f.result = result;
    shadow_set_flow(&e->table, s, &f);
    shadow_move(&e->table, s, NEW);
}

/* The Pod's node may not know a new Pod or IP yet, and messages get lost. After HANDOFF_KNOWN, it
 * waits until we have been back for a while. */
static void settle(struct shadow_entry *e, struct mono now, struct shadow *s, struct handoff_flow f,
                   enum handoff_result result)
{
    const bool may_pass = result == HANDOFF_NO_ENDPOINT || result == HANDOFF_NO_ANSWER ||
                          result == HANDOFF_NO_PEER || result == HANDOFF_UNTRACKED ||
                          result == HANDOFF_KERNEL || result == HANDOFF_KNOWN;

    f.result = result;
    shadow_set_flow(&e->table, s, &f);
    s->at = now;
    if (result == HANDOFF_OK)
        s->tries = 0;
    shadow_move(&e->table, s, may_pass && s->tries < TRIES ? FAILED : SHADOW_RESTING);
}

/* A node that cannot give the connection back repeats that it has it. */
static void on_claim_reply(struct shadow_entry *e, struct mono now, struct shadow *s,
                           struct handoff_flow own, enum handoff_result result)
{
    if (result == HANDOFF_KNOWN)
        shadow_move(&e->table, s, mono_sub(now, s->at) < REPLY_NS ? ADOPTED : NEW);
    else if (handoff_is_returned(result))
        go_on(e, s, own, own.attempt, result);
    else
        settle(e, now, s, own, result == HANDOFF_NO_PEER ? HANDOFF_KNOWN : result);
}

void shadow_entry_on_reply(struct shadow_entry *e, struct mono now, uint64_t peer,
                           const struct handoff_flow *f)
{
    struct shadow *s = shadow_find(&e->table, f);
    struct handoff_flow own;

    if (s == NULL || s->queue != SENT || s->peer != peer)
        return;
    own = shadow_flow(s);
    if (!handoff_flow_is_same(&own, f))
        return;
    if (f->result == HANDOFF_UNCONFIRMED) {
        if (f->attempt != own.attempt) /* otherwise it is a repetition */
            go_on(e, s, own, f->attempt, own.result == HANDOFF_KNOWN ? own.result : f->result);
        return;
    }
    if (f->attempt != own.attempt)
        return;
    /* Linux keeps an entry that a give-back has recreated, even if its tunnel is deleted. That
     * entry cannot reach the Pod, so this node releases the connection instead of claiming it. */
    if (own.result == HANDOFF_KNOWN ||
        (f->result == HANDOFF_KNOWN && !e->hooks.has_source(e->hooks.arg, own.source.ip)))
        on_claim_reply(e, now, s, own, f->result);
    else if (f->result == HANDOFF_KNOWN)
        go_on(e, s, own, e->attempt += 2, HANDOFF_KNOWN);
    else /* a late reply to a claim has the same attempt */
        settle(e, now, s, own, handoff_is_returned(f->result) ? HANDOFF_OK : f->result);
}

struct mono shadow_entry_tick(struct shadow_entry *e, struct mono now)
{
    struct shadow_table *t = &e->table;
    struct shadow *s;

    while ((s = shadow_first(t, FAILED)) != NULL && mono_sub(now, s->at) >= RETRY_NS)
        shadow_move(t, s, OLD);
    if (mono_before(now, e->repeat_at))
        return t->lengths[SENT] + t->lengths[FAILED] > 0 ? e->repeat_at : (struct mono){0};
    e->repeat_at = mono_add(now, REPEAT_NS / 2);
    for (size_t left = t->lengths[SENT]; left > 0; left--) {
        struct handoff_flow f;

        s = shadow_first(t, SENT);
        f = shadow_flow(s);
        shadow_move(t, s, SENT);
        if (mono_sub(now, s->at) >= REPLY_NS)
            settle(e, now, s, f, HANDOFF_NO_ANSWER);
        else if (mono_sub(now, s->at) >= REPEAT_NS)
            e->hooks.send(e->hooks.arg, s->peer, &f);
    }
    return t->lengths[SENT] + t->lengths[FAILED] > 0 ? e->repeat_at : (struct mono){0};
}

/* A peer that does not answer can hold up only half of the window with old connections. */
static struct shadow *next_to_look_up(struct shadow_entry *e, struct mono now)
{
    struct shadow_table *t = &e->table;
    const size_t under_way = t->lengths[LOOKING] + t->lengths[SENT];

    if (under_way < WINDOW && t->lengths[NEW] > 0)
        return shadow_first(t, NEW);
    if (under_way >= WINDOW / 2)
        return NULL;
    return t->lengths[OLD] > 0 ? shadow_first(t, OLD) : shadow_next_in_pass(t, now, 0);
}

void shadow_entry_next(struct shadow_entry *e, struct mono now, struct shadow_work *ret)
{
    const bool releases = e->table.lengths[ADOPTED] > 0;
    struct shadow *s;

    ret->step = releases ? HANDOFF_RELEASE : SHADOW_LOOK_UP;
    while ((s = releases ? shadow_first(&e->table, ADOPTED) : next_to_look_up(e, now)) != NULL) {
        const struct handoff_flow f = shadow_flow(s);

        shadow_work_add(ret, s->peer, &f);
        shadow_move(&e->table, s, LOOKING);
        if (releases)
            ret->deadline = mono_earlier(ret->deadline, mono_add(s->at, REPLY_NS));
    }
}

/* A connection keeps its peer when its Pod leaves the EndpointSlices. */
static void on_lookup(struct shadow_entry *e, struct mono now, struct shadow *s,
                      const struct handoff_flow *found)
{
    struct handoff_flow f = shadow_flow(s);
    enum handoff_result result = found->result;

    if (!handoff_flow_is_same(&f, found)) {
        f = *found;
        s->peer = 0;
        start_over(e, s, &f);
    }
    if (handoff_is_returned(f.result))
        f.result = HANDOFF_OK;
    if (s->tries < TRIES)
        s->tries++;
    if (result == HANDOFF_OK && s->peer == 0)
        result = e->hooks.place(e->hooks.arg, &f, &s->peer);
    if (result == HANDOFF_OK && !e->hooks.is_keeper(e->hooks.arg, s->peer))
        result = HANDOFF_NO_PEER;
    if (result != HANDOFF_OK) {
        settle(e, now, s, f, result);
        return;
    }
    s->at = now;
    shadow_set_flow(&e->table, s, &f);
    shadow_move(&e->table, s, SENT);
    e->hooks.send(e->hooks.arg, s->peer, &f);
}

void shadow_entry_on_kernel(struct shadow_entry *e, struct mono now, const struct shadow_work *w)
{
    for (const struct handoff_flow *f = w->flows; f < w->flows + w->count; f++) {
        struct shadow *s = shadow_find(&e->table, f);

        if (s->queue != LOOKING) /* the result may be older than the event that has moved it */
            continue;
        if (f->result == (w->step == HANDOFF_RELEASE ? HANDOFF_OK : HANDOFF_UNTRACKED))
            shadow_drop(&e->table, s);
        else if (w->step == HANDOFF_RELEASE)
            settle(e, now, s, *f, HANDOFF_NO_ANSWER);
        else
            on_lookup(e, now, s, f);
    }
}
