/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/announced.h"

#include "base/mem.h"
#include "monitor/monitor.h"

#include <stdlib.h>
#include <string.h>

const struct ip *announced_ips(const struct announced *s)
{
    return s->ip_count > 1 ? s->ips.many : &s->ips.one;
}

bool announced_has(const struct announced *s, struct ip ip)
{
    for (size_t i = 0; i < s->ip_count; i++) {
        if (ip_eq(announced_ips(s)[i], ip))
            return true;
    }
    return false;
}

bool announced_by(const struct announced *s, enum announce_protocol protocol)
{
    return (s->protocols & (1u << protocol)) != 0;
}

const struct ip *announced_ips_for_rules(const struct announced *s, const struct decide_world *w,
                                         struct arena *a, size_t *ret_count)
{
    struct ip *ips = arena_calloc(a, s->ip_count, sizeof(*ips));

    *ret_count = 0;
    for (size_t i = 0; i < s->ip_count; i++) {
        if (decide_address_owner(w, announced_ips(s)[i]) < 0)
            ips[(*ret_count)++] = announced_ips(s)[i];
    }
    return ips;
}

void announced_set_ips(struct announced *s, const struct ip *ips, size_t count)
{
    if (s->ip_count > 1)
        free(s->ips.many);
    s->ip_count = (uint32_t)count;
    if (count == 1)
        s->ips.one = ips[0];
    if (count > 1)
        s->ips.many = memcpy(xcalloc(count, sizeof(*ips)), ips, count * sizeof(*ips));
}

void announced_done(struct announced *s)
{
    announced_set_ips(s, NULL, 0);
    s->rule = rule_unref(s->rule);
    s->watched = watched_free(s->watched);
    free(TAKE(s->grace));
}
