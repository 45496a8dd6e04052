/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_fsm.h"

#include <string.h>

#define SUSPECT_NS (RELAY_ROUND_NS / 2)
#define GIVE_UP_NS (7 * RELAY_ROUND_NS / 2)
#define FORGET_NS (RELAY_LEASE_MS * NS_PER_MS)
#define HOLD_START_NS (3 * NS_PER_SEC) /* to join the other speakers and test them */
#define HOLD_PEER_NS (1 * NS_PER_SEC)  /* to test a new peer */
#define HOLD_MIN_NS (100 * NS_PER_MS)  /* a search skips peers if their order changes under it */

static bool has_same_mac(const struct relay_host *a, const struct relay_host *b)
{
    return memcmp(a->mac, b->mac, MAC_LEN) == 0;
}

static void hold(struct relay_fsm *f, struct mono until)
{
    if (mono_before(f->hold_until, until))
        f->hold_until = until;
}

static void remove_peer(struct relay_fsm *f, size_t i)
{
    f->peers[i] = f->peers[--f->count];
}

static struct relay_peer *find_host(struct relay_fsm *f, const struct relay_host *host)
{
    for (size_t i = 0; i < f->count; i++) {
        if (relay_host_eq(&f->peers[i].host, host))
            return &f->peers[i];
    }
    return NULL;
}

/* Replaces peers that share an address with it, because a search would circle between them. */
static struct relay_peer *add_host(struct relay_fsm *f, const struct relay_host *host)
{
    for (size_t i = f->count; i-- > 0;) {
        if (ip_eq(f->peers[i].host.ip, host->ip) || has_same_mac(&f->peers[i].host, host))
            remove_peer(f, i);
    }
    if (f->count == RELAY_PEERS_MAX)
        return NULL;
    f->peers[f->count] = (struct relay_peer){.host = *host};
    return &f->peers[f->count++];
}

struct relay_peer *relay_fsm_find(struct relay_fsm *f, const char *node)
{
    for (size_t i = 0; i < f->count; i++) {
        if (strcmp(f->peers[i].node, node) == 0)
            return &f->peers[i];
    }
    return NULL;
}

bool relay_fsm_on_hello(struct relay_fsm *f, struct mono now, const struct relay_hello *h)
{
    struct relay_peer *p = relay_fsm_find(f, h->node);
    bool is_new;

    if (p != NULL && !relay_host_eq(&p->host, &h->host))
        remove_peer(f, (size_t)(p - f->peers));
    p = find_host(f, &h->host);
    is_new = p == NULL;
    if (is_new)
        p = add_host(f, &h->host);
    if (p == NULL)
        return false;
    memcpy(p->node, h->node, sizeof(p->node));
    if (is_new)
        hold(f, mono_add(now, HOLD_PEER_NS));
    return is_new;
}

/* Adopts the peers that were verified when the previous speaker ran its last test. */
static void adopt(struct relay_fsm *f, const struct relay_echo *echoes, size_t count)
{
    int64_t newest_ns = FORGET_NS;

    for (size_t i = 0; i < count; i++) {
        if (relay_echo_age_ns(&echoes[i]) < newest_ns)
            newest_ns = relay_echo_age_ns(&echoes[i]);
    }
    for (size_t i = 0; i < count; i++) {
        struct relay_peer *p = relay_echo_age_ns(&echoes[i]) < newest_ns + GIVE_UP_NS
                                   ? add_host(f, &echoes[i].host)
                                   : NULL;

        if (p != NULL)
            p->is_verified = true;
    }
}

void relay_fsm_on_round(struct relay_fsm *f, struct mono now, const struct relay_echo *echoes,
                        size_t count)
{
    const bool is_first = !mono_is_set(f->tested);
    const int64_t elapsed_ns = mono_sub(now, f->tested);

    f->tested = now;
    if (is_first) {
        adopt(f, echoes, count);
        hold(f, mono_add(now, HOLD_START_NS));
        return;
    }
    /* However long this process has stalled, only one test was lost. */
    for (size_t i = 0; i < f->count; i++)
        f->peers[i].silent_ns += elapsed_ns < RELAY_ROUND_NS ? elapsed_ns : RELAY_ROUND_NS;
    for (size_t i = 0; i < f->count; i++) {
        struct relay_peer *p = &f->peers[i];

        if (relay_has_echo(echoes, count, &p->host, elapsed_ns)) {
            p->is_verified = true;
            p->silent_ns = 0;
        }
    }
    for (size_t i = f->count; i-- > 0;) {
        if (f->peers[i].silent_ns >= GIVE_UP_NS)
            f->peers[i].is_verified = false;
        if (f->peers[i].silent_ns >= FORGET_NS)
            remove_peer(f, i);
    }
}

static bool hears_a_peer(const struct relay_fsm *f)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->peers[i].is_verified && f->peers[i].silent_ns == 0)
            return true;
    }
    return false;
}

void relay_fsm_on_arrivals(struct relay_fsm *f, uint64_t arrivals)
{
    if (hears_a_peer(f))
        f->contact = RELAY_HEARS_PEERS;
    else if (f->contact == RELAY_HEARS_PEERS) /* its arrivals may be older than the silence */
        f->contact = RELAY_HEARS_NOTHING;
    else if (arrivals != f->arrivals)
        f->contact = RELAY_HEARS_CLIENTS;
    f->arrivals = arrivals;
    for (size_t i = 0; f->contact == RELAY_HEARS_NOTHING && i < f->count; i++) {
        if (f->peers[i].is_verified && f->peers[i].silent_ns > RELAY_ROUND_NS)
            f->peers[i].silent_ns = RELAY_ROUND_NS;
    }
}

enum rank { ASKED_FIRST, ASKED_LAST, NOT_ASKED };

static enum rank rank_of(const struct relay_peer *p)
{
    if (!p->is_verified)
        return NOT_ASKED;
    return p->is_dead || p->silent_ns >= SUSPECT_NS ? ASKED_LAST : ASKED_FIRST;
}

static void append(struct relay_order *order, const struct relay_fsm *f, enum rank rank)
{
    for (size_t i = 0; i < f->count; i++) {
        if (rank_of(&f->peers[i]) == rank)
            order->hosts[order->count++] = f->peers[i].host;
    }
}

void relay_fsm_order(const struct relay_fsm *f, struct relay_order *ret)
{
    ret->count = 0;
    append(ret, f, ASKED_FIRST);
    append(ret, f, ASKED_LAST);
    ret->asked = ret->count;
    append(ret, f, NOT_ASKED);
}

bool relay_order_eq(const struct relay_order *a, const struct relay_order *b)
{
    bool is_same = a->count == b->count && a->asked == b->asked;

    for (size_t i = 0; is_same && i < a->count; i++)
        is_same = relay_host_eq(&a->hosts[i], &b->hosts[i]);
    return is_same;
}

uint32_t relay_fsm_hold_ms(const struct relay_fsm *f, struct mono now)
{
    const int64_t left_ns = mono_sub(f->hold_until, now);

    return (uint32_t)((left_ns > HOLD_MIN_NS ? left_ns : HOLD_MIN_NS) / NS_PER_MS);
}
