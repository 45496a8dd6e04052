/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_marks.h"

bool return_marks_describe(const struct return_wish *w, const struct tcp_entry *e,
                           struct ip *ret_via)
{
    const struct return_way *way = return_way_of_mark(w, e->to.ip, e->mark);
    const struct ip router = way != NULL ? return_way_router(way, e->to.ip.family) : (struct ip){0};
    const bool has_router = router.family != IP_NONE;

    *ret_via = has_router ? router : e->from.ip;
    return (has_router ? e->mark & ~RETURN_MARKS : e->mark) == 0;
}

uint32_t return_marks_add(const struct return_wish *w, const struct handoff_flow *f, uint32_t mark)
{
    const size_t place = return_place_via(w, f->service.ip, f->via);

    return place < RETURN_WAYS_MAX ? (mark & ~RETURN_MARKS) | return_connection_mark(place) : mark;
}

uint32_t return_marks_remove(const struct return_wish *w, const struct handoff_flow *f,
                             uint32_t mark)
{
    return return_way_of_mark(w, f->service.ip, mark) != NULL ? mark & ~RETURN_MARKS : mark;
}
