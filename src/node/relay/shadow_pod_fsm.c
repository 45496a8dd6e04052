/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/shadow_pod_fsm.h"

#include "base/macro.h"

#define RELEASED_NS (60 * NS_PER_SEC) /* a live entry node has sent all its shadows by then */
#define CLAIM_NS (15 * NS_PER_SEC)    /* an entry node that returns claims within about 5 s */
#define TOKEN_NS NS_PER_SEC /* a claim is as old as its token, and no node reboots in this time */

enum {
    BATCH = 2048, /* each freeze waits for the kernel, but an adoption stops only between batches */
    HEARD_MAX = 4096,
    ADOPTION_TRIES = 3,
};

enum { ORPHANED = SHADOW_RESTING + 1 }; /* a queue of `kept` */

void shadow_pod_init(struct shadow_pod *p, struct shadow_pod_hooks hooks, uint32_t random)
{
    *p = (struct shadow_pod){.hooks = hooks, .token = random | 1, .renew_ns = SHADOW_PASS_NS};
    shadow_table_init(&p->kept, SHADOW_BY_POD);
    shadow_table_init(&p->adopted, SHADOW_BY_CLIENT);
}

void shadow_pod_done(struct shadow_pod *p)
{
    shadow_table_done(&p->kept);
    shadow_table_done(&p->adopted);
    shadow_work_done(&p->heard);
}

static void reply(const struct shadow_pod *p, uint64_t peer, struct handoff_flow f,
                  enum handoff_result result)
{
    f.result = result;
    p->hooks.send(p->hooks.arg, peer, &f);
}

static bool is_orphaned(const struct shadow_pod *p, const struct shadow *s)
{
    return p->hooks.health(p->hooks.arg, s->peer) == SHADOW_PEER_DEAD &&
           shadow_flow(s).result == HANDOFF_OK;
}

static bool describes(const struct shadow *s, uint64_t peer, const struct handoff_flow *f)
{
    struct handoff_flow own;

    if (s == NULL || s->peer != peer)
        return false;
    own = shadow_flow(s);
    return handoff_flow_is_same(&own, f);
}

/* For SHADOW_TAG, which gives a connection back if it comes with HANDOFF_KNOWN. */
static void pass_to_kernel(struct shadow_pod *p, uint64_t peer, struct handoff_flow f,
                           enum handoff_result result)
{
    f.result = result;
    if (p->heard.count < HEARD_MAX)
        shadow_work_add(&p->heard, peer, &f);
}

/* The token proves that the entry node has made its entry liberal after this adoption, and that it
 * still had the entry a moment ago. `since` is when the token was made. */
static void on_claim(struct shadow_pod *p, struct mono now, uint64_t peer,
                     const struct handoff_flow *f)
{
    const struct shadow *kept = shadow_find(&p->kept, f);
    struct shadow *s = shadow_find(&p->adopted, f);
    struct handoff_flow own;

    if (!describes(s, peer, f)) {
        const bool is_back = describes(kept, peer, f) && shadow_flow(kept).result == HANDOFF_OK;

        reply(p, peer, *f, is_back ? HANDOFF_RETURNED : HANDOFF_UNTRACKED);
        return;
    }
    if (p->hooks.health(p->hooks.arg, peer) != SHADOW_PEER_ALIVE) {
        reply(p, peer, *f, HANDOFF_NO_PEER);
        return;
    }
    own = shadow_flow(s);
    if (!mono_is_set(s->since) || mono_sub(now, s->since) >= TOKEN_NS) {
        own.attempt = p->token += 2;
        shadow_set_flow(&p->adopted, s, &own);
        s->since = now;
    }
    if (f->attempt == own.attempt)
        pass_to_kernel(p, peer, *f, HANDOFF_KNOWN);
    else
        reply(p, peer, own, HANDOFF_UNCONFIRMED);
}

/* A connection stays admitted when its Pod leaves the EndpointSlices. */
void shadow_pod_on_shadow(struct shadow_pod *p, struct mono now, uint64_t peer,
                          const struct handoff_flow *f)
{
    struct shadow *s = shadow_find(&p->kept, f);
    enum handoff_result result = HANDOFF_OK;

    if (f->result == HANDOFF_KNOWN) {
        on_claim(p, now, peer, f);
        return;
    }
    if (describes(s, peer, f)) {
        struct handoff_flow own = shadow_flow(s);

        if (own.result == HANDOFF_UNCONFIRMED && own.attempt == f->attempt) {
            own.result = HANDOFF_OK;
            shadow_set_flow(&p->kept, s, &own);
            shadow_move(&p->kept, s, is_orphaned(p, s) ? ORPHANED : SHADOW_RESTING);
            reply(p, peer, *f, HANDOFF_OK);
            return;
        }
    } else if (!describes(shadow_find(&p->adopted, f), peer, f)) {
        result = p->hooks.admit(p->hooks.arg, peer, f);
    }
    if (result != HANDOFF_OK)
        reply(p, peer, *f, result);
    else
        pass_to_kernel(p, peer, *f, HANDOFF_UNCONFIRMED);
}

void shadow_pod_on_death(struct shadow_pod *p)
{
    MAP_EACH (&p->kept.records, e) {
        struct shadow *s = e->value;

        if (s->queue == SHADOW_RESTING && is_orphaned(p, s))
            shadow_move(&p->kept, s, ORPHANED);
    }
}

static void add_record(struct shadow_work *w, enum handoff_step step, const struct shadow *s)
{
    const struct handoff_flow f = shadow_flow(s);

    w->step = step;
    shadow_work_add(w, s->peer, &f);
}

/* In an adopted record, `tries` says whether the entry node was alive at the previous renewal. */
static void add_renewal(const struct shadow_pod *p, struct mono now, struct shadow_work *w,
                        const struct shadow *s)
{
    const bool is_back = s->tries > 0 && mono_sub(now, s->at) >= CLAIM_NS &&
                         p->hooks.health(p->hooks.arg, s->peer) == SHADOW_PEER_ALIVE;

    add_record(w, SHADOW_RENEW, s);
    w->flows[w->count - 1].result = is_back ? HANDOFF_KNOWN : HANDOFF_OK;
}

/* A renewal comes before the tags, because a late one loses the connection. */
void shadow_pod_next(struct shadow_pod *p, struct mono now, struct shadow_work *ret)
{
    struct shadow *s;

    while (ret->count < BATCH && (s = shadow_first(&p->kept, ORPHANED)) != NULL) {
        shadow_move(&p->kept, s, SHADOW_RESTING);
        if (is_orphaned(p, s))
            add_record(ret, SHADOW_ADOPT, s);
    }
    if (ret->count > 0)
        return;
    while (ret->count < BATCH && (s = shadow_next_in_pass(&p->adopted, now, p->renew_ns)) != NULL)
        add_renewal(p, now, ret, s);
    if (ret->count > 0)
        return;
    if (p->heard.count > 0) {
        *ret = TAKE_STRUCT(p->heard);
        ret->step = SHADOW_TAG;
        return;
    }
    while (ret->count < BATCH && (s = shadow_next_in_pass(&p->kept, now, 0)) != NULL)
        add_record(ret, SHADOW_VERIFY, s);
}

static void note_adopted(struct shadow_pod *p, struct mono now, uint64_t peer,
                         const struct handoff_flow *f)
{
    struct shadow *s;

    shadow_drop(&p->adopted, shadow_find(&p->adopted, f));
    s = shadow_add(&p->adopted, f);
    if (s != NULL) {
        s->peer = peer;
        s->at = now;
    }
}

/* The new entry was made from that of this client, so its shadow needs no confirmation. The entry
 * node may have died again meanwhile. */
static void on_returned(struct shadow_pod *p, uint64_t peer, struct handoff_flow f)
{
    struct shadow *s;

    reply(p, peer, f, f.result);
    p->returns++;
    shadow_drop(&p->adopted, shadow_find(&p->adopted, &f));
    shadow_drop(&p->kept, shadow_find(&p->kept, &f));
    f.result = HANDOFF_OK;
    s = shadow_add(&p->kept, &f);
    if (s == NULL)
        return;
    s->peer = peer;
    if (is_orphaned(p, s))
        shadow_move(&p->kept, s, ORPHANED);
}

/* A record stays only if its entry has had the tag all the time. */
static void on_tagged(struct shadow_pod *p, struct mono now, uint64_t peer, struct handoff_flow f)
{
    struct shadow *s = shadow_find(&p->kept, &f);
    const bool is_adopted = describes(shadow_find(&p->adopted, &f), peer, &f);

    if (f.result == HANDOFF_KNOWN && !is_adopted) /* by the previous speaker, or long ago */
        note_adopted(p, now, peer, &f);
    if (f.result == HANDOFF_OK && describes(s, peer, &f)) {
        const struct handoff_flow own = shadow_flow(s);

        reply(p, peer, own.result == HANDOFF_OK ? f : own, own.result);
        return;
    }
    if (f.result == HANDOFF_UNTRACKED && is_adopted)
        f.result = HANDOFF_KNOWN; /* a full conntrack table has evicted the bypass */
    shadow_drop(&p->kept, s);
    if (f.result == HANDOFF_OK || f.result == HANDOFF_UNCONFIRMED) {
        struct handoff_flow asked = f;

        f.attempt = p->token += 2;
        f.result = HANDOFF_UNCONFIRMED;
        s = shadow_add(&p->kept, &f);
        if (s == NULL) {
            reply(p, peer, asked, HANDOFF_FULL);
            return;
        }
        s->peer = peer;
    }
    reply(p, peer, f, f.result);
}

static void on_adopted(struct shadow_pod *p, struct mono now, uint64_t peer,
                       const struct handoff_flow *f)
{
    struct shadow *s = shadow_find(&p->kept, f);

    if (f->result == HANDOFF_KERNEL && ++s->tries < ADOPTION_TRIES) {
        shadow_move(&p->kept, s, ORPHANED);
        return;
    }
    shadow_drop(&p->kept, s);
    p->failures += f->result == HANDOFF_KERNEL;
    if (f->result != HANDOFF_OK)
        return;
    p->adoptions++;
    note_adopted(p, now, peer, f);
}

/* `at` is when the entry node was last known not to be alive. */
static void on_renewed(struct shadow_pod *p, struct mono now, const struct handoff_flow *f)
{
    struct shadow *s = shadow_find(&p->adopted, f);
    const bool is_alive = s != NULL && p->hooks.health(p->hooks.arg, s->peer) == SHADOW_PEER_ALIVE;

    if (s == NULL)
        return;
    s->tries = is_alive;
    if (f->result == HANDOFF_UNTRACKED ||
        (is_alive && mono_sub(now, s->at) >= RELEASED_NS + p->renew_ns))
        shadow_drop(&p->adopted, s);
    else if (!is_alive)
        s->at = now;
}

void shadow_pod_on_kernel(struct shadow_pod *p, struct mono now, const struct shadow_work *w)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct handoff_flow *f = &w->flows[i];

        if (w->step == SHADOW_TAG && handoff_is_returned(f->result))
            on_returned(p, w->peers[i], *f);
        else if (w->step == SHADOW_TAG)
            on_tagged(p, now, w->peers[i], *f);
        else if (w->step == SHADOW_ADOPT)
            on_adopted(p, now, w->peers[i], f);
        else if (w->step == SHADOW_RENEW)
            on_renewed(p, now, f);
        else if (f->result == HANDOFF_UNTRACKED)
            shadow_drop(&p->kept, shadow_find(&p->kept, f));
    }
}
