/* SPDX-License-Identifier: Apache-2.0 */
/* Encoding and merging of push/pull messages: all known nodes, and the shared bytes. */
#include "base/mem.h"
#include "gossip/gossip_int.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

enum {
    STATE_ROOM = 192, /* an encoded node, without its name and metadata */
    HEADER_ROOM = 64,
    SHARED_HEAD = 8, /* precedes the shared bytes: their age in ms */
};
#define AGE_MAX_MS INT64_C(1000000000000) /* 31 years */
#define KEPT_NS (20 * NS_PER_US)          /* lifetime of a cached frame, per known node */

/* --- our state --- */

/* A push/pull message with all known nodes and the shared bytes. */
static struct gossip_blob local_state(const struct gossip *g, bool join)
{
    const size_t shared_len = g->shared.len > 0 ? SHARED_HEAD + g->shared.len : 0;
    const struct gossip_header h = {
        .nodes = (int64_t)g->count, .user_len = (int64_t)shared_len, .join = join};
    size_t room = HEADER_ROOM + shared_len;
    struct wr w;

    for (size_t i = 0; i < g->count; i++)
        room += STATE_ROOM + strlen(g->members[i]->name) + g->members[i]->meta_len;
    w = wr_to(xmalloc(room), room);
    gossip_write_header(&w, &h);
    for (size_t i = 0; i < g->count; i++) {
        struct gossip_record r = gossip_record_of(g->members[i]);

        gossip_write_state(&w, &r);
    }
    if (shared_len > 0)
        wr_u64(&w, (uint64_t)(mono_sub(g->now, g->shared_at) / NS_PER_MS));
    wr_bytes(&w, g->shared.bytes, g->shared.len);
    assert(!w.bad);
    return (struct gossip_blob){w.start, w.len};
}

struct gossip_blob gossip_frame(struct gossip *g, size_t key, struct gossip_part message)
{
    struct gossip_wrap wrap = gossip_wrap(g, key);
    struct gossip_blob frame = {0};

    if (gossip_frame_write(&frame, &wrap, message) < 0)
        return (struct gossip_blob){0};
    return frame;
}

/*
 * Whether the cached frame can be reused. A frame with thousands of nodes takes milliseconds to
 * build, and many are needed at once: a node joins several addresses in parallel, and is joined by
 * all nodes that start with it. Changes since it was built will be gossiped. Reusing the nonce is
 * safe because the bytes are identical.
 */
static bool may_send_again(const struct gossip *g, size_t key, bool join)
{
    const struct kept_frame *k = &g->kept;

    return k->frame.len > 0 && k->key == key && k->join == join &&
           k->incarnation == g->me->incarnation && !mono_before(k->until, g->now);
}

struct gossip_blob gossip_state_frame(struct gossip *g, size_t key, bool join)
{
    CLEANUP(gossip_blob_done) struct gossip_blob state = {0};
    struct gossip_blob frame;

    if (may_send_again(g, key, join))
        return gossip_blob_of((struct gossip_part){g->kept.frame.bytes, g->kept.frame.len});
    state = local_state(g, join);
    frame = gossip_frame(g, key, (struct gossip_part){state.bytes, state.len});
    if (g->count < GOSSIP_LARGE)
        return frame;
    gossip_blob_done(&g->kept.frame);
    g->kept =
        (struct kept_frame){.frame = gossip_blob_of((struct gossip_part){frame.bytes, frame.len}),
                            .key = key,
                            .join = join,
                            .incarnation = g->me->incarnation,
                            .until = mono_add(g->now, (int64_t)g->count * KEPT_NS)};
    return frame;
}

void gossip_state_tick(struct gossip *g)
{
    if (g->kept.frame.len > 0 && mono_before(g->kept.until, g->now))
        gossip_blob_done(&g->kept.frame);
}

/* --- merging the state of a peer --- */

/* The versions of protocol and delegate that all nodes support, and those that they use. */
struct range {
    uint8_t pmin, pmax, dmin, dmax;
    uint8_t pcur_min, pcur_max, dcur_min, dcur_max;
};

/* `speaks`: the node's minimum and maximum versions narrow the common range. */
static void range_add(struct range *r, const struct gossip_vsn *v, bool speaks)
{
    r->pcur_min = v->pcur < r->pcur_min ? v->pcur : r->pcur_min;
    r->pcur_max = v->pcur > r->pcur_max ? v->pcur : r->pcur_max;
    r->dcur_min = v->dcur < r->dcur_min ? v->dcur : r->dcur_min;
    r->dcur_max = v->dcur > r->dcur_max ? v->dcur : r->dcur_max;
    if (!speaks)
        return;
    r->pmin = v->pmin > r->pmin ? v->pmin : r->pmin;
    r->pmax = v->pmax < r->pmax ? v->pmax : r->pmax;
    r->dmin = v->dmin > r->dmin ? v->dmin : r->dmin;
    r->dmax = v->dmax < r->dmax ? v->dmax : r->dmax;
}

static bool range_fits(const struct range *r)
{
    return r->pcur_min >= r->pmin && r->pcur_max <= r->pmax && r->dcur_min >= r->dmin &&
           r->dcur_max <= r->dmax;
}

static bool speaks_with(const struct gossip_vsn *v, int64_t state)
{
    return state == GOSSIP_IS_ALIVE && v->len == GOSSIP_VSN_LEN;
}

int gossip_state_check(struct gossip_remote *ret, const struct gossip *g, struct rd body)
{
    struct range range = {
        .pmax = UINT8_MAX, .dmax = UINT8_MAX, .pcur_min = UINT8_MAX, .dcur_min = UINT8_MAX};
    struct gossip_remote remote;
    struct gossip_record s;

    if (gossip_read_header(&remote.header, &body) < 0)
        return -EBADMSG;
    remote.states = body;
    for (int64_t i = 0; i < remote.header.nodes; i++) {
        if (gossip_read_state(&s, &body) < 0)
            return -EBADMSG;
        range_add(&range, &s.vsn, speaks_with(&s.vsn, s.state));
    }
    for (size_t i = 0; i < g->count; i++)
        range_add(&range, &g->members[i]->vsn, g->members[i]->state == GOSSIP_IS_ALIVE);
    remote.shared = body;
    *ret = remote;
    return range_fits(&range) ? 0 : -EPROTONOSUPPORT;
}

/* A node that the peer considers dead becomes suspect for us, so that it can refute. A suspect is
 * still a member for the peer, so we add it: otherwise the two would elect different nodes. */
static void merge_state(struct gossip *g, const struct gossip_record *s)
{
    struct gossip_accusation a = {.incarnation = s->incarnation, .node = s->name, .from = s->name};
    struct gossip_record alive = *s;

    if (alive.addr.port == 0)
        alive.addr.port = g->me->addr.port;
    if (s->state == GOSSIP_IS_SUSPECT && gossip_find(g, s->name.s) == NULL)
        gossip_on_alive(g, &alive);
    switch (s->state) {
    case GOSSIP_IS_ALIVE:
        gossip_on_alive(g, &alive);
        return;
    case GOSSIP_IS_SUSPECT:
    case GOSSIP_IS_DEAD:
        memcpy(a.from.s, g->me->name, strlen(g->me->name) + 1);
        gossip_on_suspect(g, &a);
        return;
    case GOSSIP_HAS_LEFT:
        gossip_on_dead_report(g, &a);
        return;
    default: /* from a later version */
        return;
    }
}

/* The shared bytes of the peer follow its nodes, but are reported first: the caller needs them
 * before the nodes become members. */
static void tell_shared(struct gossip *g, struct gossip_addr from, const struct gossip_remote *r)
{
    const struct gossip_header *h = &r->header;
    struct rd shared = r->shared;
    struct gossip_blob copy = {0};
    struct gossip_action *a;
    uint64_t age_ms = 0;

    if (h->user_len >= SHARED_HEAD && shared.left >= (uint64_t)h->user_len) {
        age_ms = rd_u64(&shared);
        copy.len = (size_t)h->user_len - SHARED_HEAD;
        copy.bytes = xmalloc(copy.len);
        rd_copy(&shared, copy.bytes, copy.len);
    }
    a = gossip_add_action(g, GOSSIP_TELL_STATE);
    a->addr = from;
    a->age_ns = age_ms < AGE_MAX_MS ? (int64_t)age_ms * NS_PER_MS : AGE_MAX_MS * NS_PER_MS;
    gossip_set_action_bytes(g, copy);
}

void gossip_state_merge(struct gossip *g, struct gossip_addr from, const struct gossip_remote *r)
{
    struct rd states = r->states;
    struct gossip_record s;

    tell_shared(g, from, r);
    g->merges_many = r->header.nodes >= GOSSIP_LARGE;
    for (int64_t i = 0; i < r->header.nodes && gossip_read_state(&s, &states) == 0; i++)
        merge_state(g, &s);
    g->merges_many = false;
}

const char *gossip_state_refusal(int e)
{
    return e == -EPROTONOSUPPORT ? "protocol versions do not match" : "malformed state";
}
