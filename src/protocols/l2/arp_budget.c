/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/arp_budget.h"

static const struct {
    int64_t room; /* it may leave if the last second has fewer frames than the rate plus this */
    int64_t patience_ns;
    bool is_needed; /* clients depend on it, so it waits only once while the second stays full */
} uses[ARP_USES] = {
    [ARP_USE_PROBE] = {1, NS_PER_SEC, false},
    [ARP_USE_REPEAT] = {0, NS_PER_SEC, false},
    [ARP_USE_CONFLICT] = {2, NS_PER_SEC, true},
    [ARP_USE_WITNESS] = {3, 300 * NS_PER_MS, true}, /* a round must leave within 5 s */
    [ARP_USE_FAILOVER] = {3, 500 * NS_PER_MS, true},
};

void arp_budget_count(struct arp_budget *b, unsigned frames, struct mono now)
{
    for (; frames > 0; frames--) {
        b->sent[b->next] = now;
        b->next = (b->next + 1) % ARP_BUDGET_FRAMES;
    }
}

/* From when on the last second has fewer than `frames`; unset: it always had. */
static struct mono fewer_at(const struct arp_budget *b, unsigned frames)
{
    const struct mono sent = b->sent[(b->next + ARP_BUDGET_FRAMES - frames) % ARP_BUDGET_FRAMES];

    return mono_is_set(sent) ? mono_add(sent, NS_PER_SEC) : sent;
}

struct mono arp_budget_ask(struct arp_budget *b, enum arp_use use, int64_t rate, struct mono now)
{
    struct mono *until = &b->waits_until[use];
    struct mono at = {0};

    if (rate <= ARP_BUDGET_FRAMES - uses[use].room)
        at = fewer_at(b, (unsigned)(rate + uses[use].room));
    if (!mono_is_set(at) || !mono_before(now, at)) {
        *until = (struct mono){0};
        return (struct mono){0};
    }
    /* After such a long time, the frame that began to wait must have been cancelled. */
    if (!mono_is_set(*until) || mono_sub(now, *until) > NS_PER_SEC)
        *until = mono_add(now, uses[use].patience_ns);
    if (mono_before(now, *until))
        return mono_earlier(at, *until);
    *until = uses[use].is_needed ? now : (struct mono){0};
    return (struct mono){0};
}
