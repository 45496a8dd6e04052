/* SPDX-License-Identifier: Apache-2.0 */
#include "requests/held_path.h"

#include "base/ip_wire.h"

#include <stdlib.h>

enum { DOUBTFUL_BIT = 0x80 }; /* in the byte of the source */

static int end_cmp(struct flow_end a, struct flow_end b)
{
    const int order = ip_cmp(a.ip, b.ip);

    return order != 0 ? order : a.port - b.port;
}

int held_path_cmp(const void *a, const void *b)
{
    const struct held_path *x = a, *y = b;
    int order = end_cmp(x->service, y->service);

    if (order == 0)
        order = end_cmp(x->pod, y->pod);
    return order != 0 ? order : (int)x->source - (int)y->source;
}

void held_path_write(struct wr *w, const struct held_path *p)
{
    wr_tagged_ip(w, p->service.ip);
    wr_u16(w, p->service.port);
    wr_ip(w, p->pod.ip);
    wr_u16(w, p->pod.port);
    wr_u8(w, (uint8_t)(p->source | (p->is_doubtful ? DOUBTFUL_BIT : 0)));
}

struct held_path held_path_read(struct rd *r)
{
    const uint8_t version = rd_u8(r);
    const enum ip_family family = version == IP_V6 ? IP_V6 : IP_V4;
    struct held_path p = {0};
    uint8_t source;

    p.service.ip = rd_ip(r, family);
    p.service.port = rd_u16(r);
    p.pod.ip = rd_ip(r, family);
    p.pod.port = rd_u16(r);
    source = rd_u8(r);
    p.is_doubtful = (source & DOUBTFUL_BIT) != 0;
    source &= (uint8_t)~DOUBTFUL_BIT;
    if (version != family || source > HELD_ENTRY_NODE)
        *r = (struct rd){.bad = true};
    else
        p.source = (enum held_source)source;
    return p;
}

void held_paths_add(struct held_paths *all, struct held_path p)
{
    all->items = array_grow(all->items, &all->cap, all->count + 1, sizeof(p));
    all->items[all->count++] = p;
}

void held_paths_done(struct held_paths *all)
{
    free(all->items);
    *all = (struct held_paths){0};
}
