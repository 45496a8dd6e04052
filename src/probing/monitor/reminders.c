/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/reminders.h"

#include "base/mem.h"
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

/* The most entries beyond the number of members, because some nodes never return. */
enum { ABSENT_MAX = 256 };

struct remembered {
    struct member_unreachable list;
    char node[];
};

struct update {
    struct reminders *reminders;
    const struct membership *membership;
    const char *self;
    reminder_fn fn;
    void *arg;
};

static void remember(struct reminders *r, const char *node, const struct member_unreachable *list)
{
    size_t size = strlen(node) + 1;
    struct remembered *e;

    if (list->count == 0)
        return;
    e = xmalloc(sizeof(*e) + size);
    e->list = *list;
    memcpy(e->node, node, size);
    (void)map_put_str(&r->by_node, e->node, e); /* the key is new */
}

static void update_member(const struct membership_peer *p, void *arg)
{
    const struct update *u = arg;
    const struct member_interfaces *l = membership_interfaces(u->membership, p->node);
    CLEANUP(xfreep) struct remembered *old = NULL;

    if (l == NULL || str_eq(p->node, u->self) ||
        (!p->alive && !membership_is_returning(u->membership, p->node)))
        return;
    old = map_del_str(&u->reminders->by_node, p->node);
    for (size_t i = 0; old != NULL && l->report.is_witness && i < old->list.count; i++) {
        if (!member_unreachable_has(&l->unreachable, &old->list.items[i]))
            u->fn(u->arg, p->node, &old->list.items[i]);
    }
    remember(u->reminders, p->node, &l->unreachable);
}

void reminders_update(struct reminders *r, const struct membership *m, const char *self,
                      reminder_fn fn, void *arg)
{
    membership_each(m, update_member, &(struct update){r, m, self, fn, arg});
    /* The entries of live members were just added again, so the first is the longest absent. */
    while (r->by_node.count > ABSENT_MAX &&
           r->by_node.count - ABSENT_MAX > membership_peer_count(m))
        free(map_del_str(&r->by_node, map_next(&r->by_node, NULL)->key));
}

void reminders_done(struct reminders *r)
{
    MAP_EACH (&r->by_node, e)
        free(e->value);
    map_done(&r->by_node);
}
