/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules, as a client sees them:
 *
 *  1. A Service is announced with one IP, until the repository moves or removes it.
 *  2. An IP is announced for one Service, until the repository moves or removes that Service. No
 *     other Service gets it while a host still announces it for the removed one.
 *  3. In the end, all hosts agree, a request is met, no Service waits beside a free IP, and the
 * hosts send nothing new. Neither do they keep each other busy after a step.
 *
 * The first two do not apply in the 2 s after a host has started alone, in which a more recent
 * state may still arrive. If none does, and that host's state is outdated, this is the manual's
 * case of an old state that starts first, and they no longer apply to the Services that exist. They
 * also excuse a host that has lost the last message of a peer.
 */
#include "base/text.h"
#include "world.h"

#include <stdio.h>

#define REACTION_NS                                                                                \
    MS(150) /* in which a message reaches the announcements, also through a peer                   \
             */

enum { CHANGES_MAX = 30 }; /* that one host may send because of one step */

static struct {
    int ip_of[SERVICES_MAX]; /* with which it was first announced */
    bool is_edited[SERVICES_MAX];
    bool is_excused[SERVICES_MAX];
    bool is_current[HOSTS_MAX]; /* it has the state of the hosts that ran last */
    struct mono started[HOSTS_MAX];
    unsigned lost_from[HOSTS_MAX];         /* a bit for each peer whose last message is missing */
    struct mono confused_until[HOSTS_MAX]; /* after that has ended */
    bool is_forked; /* some stopped host has a state that the running ones do not descend from */
    struct mono starting_until; /* unset once those 2 s are over */
    bool has_failed, has_excused;
} j;

static size_t index_of(const struct host *h)
{
    return (size_t)(h - world.hosts);
}

static void fail(const char *rule, size_t service, const struct host *h)
{
    if (!j.has_failed)
        printf("s%zu on %s: %s\n", service, h->name, rule);
    j.has_failed = true;
}

void judge_reset(void)
{
    j = (typeof(j)){0};
    for (size_t i = 0; i < SERVICES_MAX; i++)
        j.ip_of[i] = NO_IP;
}

bool judge_has_failed(void)
{
    return j.has_failed;
}

bool judge_has_excused(void)
{
    return j.has_excused;
}

void judge_edit(size_t service)
{
    j.is_edited[service] = true;
}

/* --- what a host can know --- */

static bool is_connected(const struct host *h)
{
    return h->is_up && !h->is_cut;
}

static void excuse_all(const char *why)
{
    for (size_t s = 0; s < SERVICES_MAX; s++) {
        if (j.ip_of[s] == NO_IP || j.is_excused[s])
            continue;
        trace("s%zu is excused, because %s", s, why);
        j.has_excused = j.is_excused[s] = true;
    }
}

void judge_lost_state(const struct host *h)
{
    j.is_current[index_of(h)] = false;
}

/* It may not have saved its last plan. */
void judge_crash(const struct host *h)
{
    if (h->run.decision != NULL || mono_sub(mono_now(), h->shared_at) < REACTION_NS ||
        j.lost_from[index_of(h)] != 0)
        j.is_current[index_of(h)] = false;
}

void judge_start(const struct host *h)
{
    bool is_alone = !h->is_cut;

    if (!h->is_member)
        j.started[index_of(h)] = mono_now();
    for (const struct host *peer = world.hosts; peer < world.hosts + world.host_count; peer++)
        is_alone = is_alone && (peer == h || !is_connected(peer));
    if (is_alone)
        j.starting_until = mono_add(j.started[index_of(h)], MS(2000) + REACTION_NS);
    if (is_alone && j.is_forked)
        excuse_all("the saved states have different histories");
    if (h->is_member) /* it has been announcing without a network */
        j.confused_until[index_of(h)] = mono_add(mono_now(), REACTION_NS);
}

static void end_starting(void)
{
    const struct mono deadline = mono_add(j.starting_until, -2 * REACTION_NS);
    bool has_current = false;

    j.starting_until = (struct mono){0};
    for (const struct host *h = world.hosts; h < world.hosts + world.host_count; h++)
        has_current = has_current || (is_connected(h) && j.is_current[index_of(h)] &&
                                      mono_before(j.started[index_of(h)], deadline));
    j.is_forked = j.is_forked || !has_current;
    if (!has_current)
        excuse_all("a host with an old state has started first");
}

void judge_plan(const struct host *h)
{
    size_t connected = 0;

    if (!h->is_member || h->is_cut || mono_is_set(j.starting_until))
        return;
    for (size_t i = 0; i < world.host_count; i++) {
        j.is_current[i] = is_connected(&world.hosts[i]);
        connected += j.is_current[i];
    }
    j.is_forked = j.is_forked && connected < world.host_count;
}

void judge_message(const struct host *from, const struct host *to, bool is_lost)
{
    const unsigned bit = 1u << index_of(from);

    if (!is_lost && (j.lost_from[index_of(to)] & bit) != 0)
        j.confused_until[index_of(to)] = mono_add(mono_now(), REACTION_NS);
    for (size_t i = 0; i < world.host_count && !is_lost; i++) { /* what only a stopped host knows */
        if (!world.hosts[i].is_up)
            j.lost_from[index_of(to)] |= j.lost_from[index_of(from)] & 1u << i;
    }
    j.lost_from[index_of(to)] =
        is_lost ? j.lost_from[index_of(to)] | bit : j.lost_from[index_of(to)] & ~bit;
}

static bool could_know(const struct host *h)
{
    return j.lost_from[index_of(h)] == 0 && !mono_before(mono_now(), j.confused_until[index_of(h)]);
}

/* --- the rules --- */

/* The host has announced `s` in a way that harms the clients of `victim`. */
static void blame(const struct host *h, size_t s, size_t victim, const char *rule)
{
    if (j.is_excused[s] || j.is_excused[victim]) {
        j.is_excused[s] = j.is_excused[victim] = true;
    } else if (could_know(h)) {
        fail(rule, s, h);
    } else {
        trace("%s could not know the IP of s%zu", h->name, victim);
        j.has_excused = j.is_excused[s] = j.is_excused[victim] = true;
    }
}

static bool is_announced_at(size_t service, int ip)
{
    for (const struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        if (h->announces[service] && !h->is_cut && h->ips[service] == ip && could_know(h))
            return true;
    }
    return false;
}

static void judge_announcement(const struct host *h, size_t s)
{
    const int ip = h->ips[s];

    if (j.ip_of[s] != NO_IP && j.ip_of[s] != ip && !j.is_edited[s])
        blame(h, s, s, "its IP has changed");
    for (size_t other = 0; other < SERVICES_MAX; other++) {
        const bool is_removed = !world.repository.services[other].exists;

        if (other != s && j.ip_of[other] == ip &&
            (!j.is_edited[other] || (is_removed && is_announced_at(other, ip))))
            blame(h, s, other, "it has the IP of another Service");
    }
    if (j.ip_of[s] == NO_IP && !mono_before(mono_now(), j.confused_until[index_of(h)]))
        j.ip_of[s] = ip;
}

/* As the manual says, a full pool gives away the IP of a Service that no running host has. */
static bool looks_removed(size_t service)
{
    bool is_missing = false;

    for (const struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        if (h->ips[service] != NO_IP && !h->is_cut)
            return false;
        is_missing = is_missing || (h->is_member && !h->folder.services[service].exists);
    }
    return is_missing;
}

void judge_announcements(void)
{
    for (size_t s = 0; s < SERVICES_MAX && world.pool_size < POOL_MAX; s++) {
        if (j.ip_of[s] != NO_IP && looks_removed(s))
            judge_edit(s);
    }
    if (mono_is_due(j.starting_until, mono_now()))
        end_starting();
    if (mono_is_set(j.starting_until))
        return;
    for (const struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        for (size_t s = 0; s < SERVICES_MAX && !h->is_cut; s++) {
            if (h->announces[s])
                judge_announcement(h, s);
        }
    }
}

void judge_step(void)
{
    if (world.changes_shared > CHANGES_MAX * world.host_count)
        fail("the hosts keep sending changes", 0, world.hosts);
    world.changes_shared = 0;
}

void judge_end(void)
{
    const struct host *first = world.hosts;
    int used = 0;

    for (size_t s = 0; s < SERVICES_MAX; s++)
        used += first->ips[s] != NO_IP && first->ips[s] < POOL_MAX;
    for (size_t s = 0; s < SERVICES_MAX; s++) {
        const struct file *f = &world.repository.services[s];

        for (const struct host *h = first; h < world.hosts + world.host_count; h++) {
            if (h->ips[s] != first->ips[s])
                fail("the hosts do not agree", s, h);
        }
        if (f->exists && f->request != 0 && first->ips[s] != f->request)
            fail("its request is not met", s, first);
        if (f->exists && first->ips[s] == NO_IP && (used < world.pool_size || f->wants_second_pool))
            fail("it waits beside a free IP", s, first);
    }
    if (world.changes_shared > 0)
        fail("the hosts do not come to rest", 0, first);
}
