/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/adoption_log.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define DELAY_NS (500 * NS_PER_MS)

struct adoption_sum {
    struct adoption_sum *next; /* for the same IP and another node */
    struct ip_key key;
    size_t count;
    char node[];
};

static void sums_free(struct adoption_sum *s)
{
    while (s != NULL) {
        struct adoption_sum *next = s->next;

        free(s);
        s = next;
    }
}

void adoption_log_done(struct adoption_log *l)
{
    timer_stop(&l->timer);
    MAP_EACH (&l->sums, e)
        sums_free(e->value);
    map_done(&l->sums);
}

/* If Services share the IP, only the first one gets the entry, so that the numbers add up. */
static void record(void *arg, const char *service, struct ip ip)
{
    struct adoption_log *l = arg;
    const struct ip_key key = ip_key(ip);
    struct adoption_sum *sums = map_del(&l->sums, &key, sizeof(key));

    for (const struct adoption_sum *s = sums; s != NULL; s = s->next)
        moves_kept(l->moves, service, ip, s->node, s->count);
    sums_free(sums);
}

static void on_timer(void *arg)
{
    struct adoption_log *l = arg;

    l->feed->each_service_address(l->feed->arg, record, l);
    adoption_log_done(l);
    l->feed->recorded(l->feed->arg);
}

void adoption_log_init(struct adoption_log *l, struct event_base *base, struct moves *moves,
                       const struct announce_feed *feed)
{
    *l = (struct adoption_log){.moves = moves, .feed = feed};
    timer_init(&l->timer, base, LOOP_PRIORITY_WORK, on_timer, l);
}

void adoption_log_add(struct adoption_log *l, const char *node, struct ip ip, size_t count)
{
    const struct ip_key key = ip_key(ip);
    struct adoption_sum *first = map_find(&l->sums, &key, sizeof(key)), **at = &first;
    const bool is_new_ip = first == NULL;

    while (*at != NULL && strcmp((*at)->node, node) != 0)
        at = &(*at)->next;
    if (*at == NULL) {
        *at = xcalloc(1, sizeof(**at) + strlen(node) + 1);
        (*at)->key = key;
        memcpy((*at)->node, node, strlen(node) + 1);
    }
    (*at)->count += count;
    if (is_new_ip)
        (void)map_put(&l->sums, &first->key, sizeof(key), first);
    if (!timer_is_pending(&l->timer))
        timer_in(&l->timer, DELAY_NS);
}
