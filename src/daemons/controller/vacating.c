/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/vacating.h"

#include "base/map.h"

#include <assert.h>
#include <stdlib.h>

struct address {
    struct ip_key key;
    size_t leaving, stuck; /* numbers of Services; the second are among the first */
    struct map waiters;    /* "namespace/name" -> the same, owned */
};

struct vacating {
    struct vacating_options options;
    struct map addresses; /* owned */
};

struct vacating *vacating_new(const struct vacating_options *options)
{
    struct vacating *v = xcalloc(1, sizeof(*v));

    v->options = *options;
    return v;
}

static void waiters_done(struct map *waiters)
{
    MAP_EACH (waiters, e)
        free(e->value);
    map_done(waiters);
}

struct vacating *vacating_free(struct vacating *v)
{
    if (v == NULL)
        return NULL;
    MAP_EACH (&v->addresses, e) {
        struct address *a = e->value;

        waiters_done(&a->waiters);
        free(a);
    }
    map_done(&v->addresses);
    free(v);
    return NULL;
}

static struct address *address_find(const struct vacating *v, struct ip ip)
{
    struct ip_key key;

    if (v->addresses.count == 0)
        return NULL;
    key = ip_key(ip);
    return map_find(&v->addresses, &key, sizeof(key));
}

static enum vacancy state_of(const struct address *a)
{
    if (a == NULL || a->leaving == 0)
        return VACANCY_FREE;
    return a->stuck > 0 ? VACANCY_STUCK : VACANCY_SOON;
}

enum vacancy vacating_state(const struct vacating *v, struct ip ip)
{
    return state_of(address_find(v, ip));
}

void vacating_wait(struct vacating *v, struct ip ip, const char *service)
{
    struct address *a = address_find(v, ip);
    char *copy = xstrdup(service);

    assert(a != NULL);
    free(map_put_str(&a->waiters, copy, copy));
}

void vacating_change(struct vacating *v, struct ip ip, enum vacancy from, enum vacancy to)
{
    CLEANUP(waiters_done) struct map waiters = {0};
    struct address *a = address_find(v, ip);
    enum vacancy before = state_of(a), after;

    if (a == NULL) {
        a = xcalloc(1, sizeof(*a));
        a->key = ip_key(ip);
        (void)map_put(&v->addresses, &a->key, sizeof(a->key), a);
    }
    a->leaving = a->leaving + (to != VACANCY_FREE) - (from != VACANCY_FREE);
    a->stuck = a->stuck + (to == VACANCY_STUCK) - (from == VACANCY_STUCK);
    after = state_of(a);
    if (after == before)
        return;
    waiters = a->waiters;
    a->waiters = (struct map){0};
    if (after == VACANCY_FREE)
        free(map_del(&v->addresses, &a->key, sizeof(a->key)));
    if (v->addresses.count == 0)
        map_done(&v->addresses);
    if (before == VACANCY_STUCK || after == VACANCY_STUCK)
        ipam_withhold(v->options.ipam, ip, after == VACANCY_STUCK);
    if (before == VACANCY_STUCK)
        v->options.released(v->options.arg);
    MAP_EACH (&waiters, e)
        v->options.wake(v->options.arg, e->value);
}
