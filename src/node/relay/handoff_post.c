/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_post.h"

#include "base/hash.h"
#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

struct handoff_outbox {
    uint64_t peer;
    enum handoff_kind kind;
    struct wr note;
};

void handoff_post_done(struct handoff_post *p)
{
    while (p->count > 0)
        wr_done(&p->outboxes[--p->count].note);
    free(TAKE(p->outboxes));
    p->cap = 0;
}

uint64_t handoff_id_of(const char *node)
{
    return hash_text(HASH_START, node);
}

const struct known_node *handoff_node_with(const struct membership *m, uint64_t id)
{
    MAP_EACH (&membership_peers(m)->peers, e) {
        const struct known_node *n = e->value;

        if (handoff_id_of(n->name) == id)
            return n;
    }
    return NULL;
}

static void outbox_send(const struct handoff_post *p, struct handoff_outbox *o)
{
    const struct known_node *to = handoff_node_with(p->options->membership, o->peer);

    if (to != NULL)
        membership_note(p->options->membership, to->name, o->note.start, o->note.len);
    wr_done(&o->note);
}

void handoff_post_send(struct handoff_post *p, uint64_t peer, enum handoff_kind kind,
                       const struct handoff_flow *f)
{
    struct handoff_outbox *o;
    size_t i = 0;

    while (i < p->count && (p->outboxes[i].peer != peer || p->outboxes[i].kind != kind))
        i++;
    p->outboxes = array_grow(p->outboxes, &p->cap, i + 1, sizeof(*o));
    o = &p->outboxes[i];
    if (i == p->count) {
        p->count++;
        *o = (struct handoff_outbox){peer, kind, wr_growing()};
        handoff_note_write_head(&o->note, kind, handoff_id_of(p->options->node));
    }
    handoff_flow_write(&o->note, f);
    if (o->note.len + HANDOFF_FLOW_MAX > HANDOFF_NOTE_MAX) {
        outbox_send(p, o);
        *o = p->outboxes[--p->count];
    }
}

void handoff_post_flush(struct handoff_post *p)
{
    while (p->count > 0)
        outbox_send(p, &p->outboxes[--p->count]);
}

void handoff_post_ask(const struct handoff_post *p, struct handoff_request *q, rules_reply_fn fn,
                      void *arg)
{
    CLEANUP(wr_done) struct wr w = wr_growing();

    for (size_t i = 0; i < p->links->count && q->link_count < HANDOFF_LINKS_MAX; i++) {
        size_t k = 0;

        while (k < q->link_count && strcmp(q->links[k], p->links->items[i]->name) != 0)
            k++;
        memcpy(q->links[k], p->links->items[i]->name, IFNAMSIZ);
        q->link_count += k == q->link_count;
    }
    handoff_request_write(&w, q);
    rules_channel_ask(rules_process_channel(q->step == SHADOW_LIST ? RULES_LISTING : RULES_HANDOFF),
                      &w, fn, arg);
}
