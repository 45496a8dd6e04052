/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the message of a peer. Writing and reading it again must give the same, and so must an
 * agreement with it on a host that has nothing, if it is reached twice. */
#include "run/agreement.h"

#include "fuzz.h"

#include <stdlib.h>

static void require(bool ok)
{
    if (!ok)
        abort();
}

static void require_same(const struct holdings *x, const struct holdings *y)
{
    require(holdings_same(x, y));
    for (size_t i = 0; i < x->count; i++) {
        require(holdings_find(x, x->items[i].service) == &x->items[i]);
        require(x->items[i].stamp == y->items[i].stamp);
        require(x->items[i].is_announced == y->items[i].is_announced);
    }
}

static void write_and_read(struct host_holdings h, struct arena *a)
{
    struct host_holdings again;
    struct wr w;

    h.node = "oak";
    w = holdings_write(&h, SIZE_MAX / 8, a);
    require(!w.bad && holdings_read(&again, rd_from(w.start, w.len), a) == 0);
    require_same(&h.assigned, &again.assigned);
    require_same(&h.absent, &again.absent);
    require(h.age_ns == again.age_ns && h.revision == again.revision);
}

static void agree(const struct host_holdings *peer, struct arena *a)
{
    struct agreement_question q = {
        .own.node = "elm", .is_running = true, .peers = peer, .peer_count = 1};
    const struct agreement first = agreement_reach(&q, a);
    struct agreement second;

    q.own = agreement_conclude(&q, &first, &first.in_force, a);
    write_and_read(q.own, a);
    second = agreement_reach(&q, a);
    require(holdings_same(&first.in_force, &second.in_force));
    if (agreement_correct(&q, &second, &second.in_force, a))
        require(q.refused.count == 0);
    ip_list_done(&q.withheld);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct arena *a = arena_new();
    struct host_holdings h;

    if (holdings_read(&h, rd_from(bytes, len), a) == 0) {
        if (h.node == NULL)
            agreement_guess_ranks(&h, a);
        write_and_read(h, a);
        agree(&h, a);
    }
    arena_free(a);
    return 0;
}
