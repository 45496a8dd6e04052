/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/roll_call.h"

#include "base/map.h"
#include "base/mem.h"
#include "membership/kernel_probes.h"

#include <stdlib.h>

#define PATIENCE_NS NS_PER_SEC /* a probe ends before that */

enum { PROBES_PER_STEP = 32 }; /* kernel_probes abandons the oldest of more than 128 */

struct absentee {
    char *name; /* owned */
    struct endpoint at;
    bool is_asked;
};

struct roll_call {
    struct kernel_probes *probes;
    struct map absent; /* name -> struct absentee, owned */
    struct mono deadline;
};

static void strike_off(void *arg, const char *node, bool)
{
    struct roll_call *r = arg;
    struct absentee *a = map_del_str(&r->absent, node);

    if (a != NULL)
        free(a->name);
    free(a);
}

void roll_call_add(struct roll_call *r, const char *node, struct ip ip, uint16_t port)
{
    struct absentee *a = xmalloc(sizeof(*a));

    *a = (struct absentee){.name = xstrdup(node), .at = {ip, port}};
    (void)map_put_str(&r->absent, a->name, a); /* it is new */
}

enum roll_call_state roll_call_step(struct roll_call *r, struct mono now)
{
    size_t asked = 0;

    MAP_EACH (&r->absent, e) {
        struct absentee *a = e->value;

        if (a->is_asked || asked == PROBES_PER_STEP)
            continue;
        a->is_asked = true;
        asked++;
        r->deadline = mono_add(now, PATIENCE_NS);
        if (a->at.ip.family != IP_NONE)
            kernel_probes_send(r->probes, a->name, a->at);
    }
    if (r->absent.count == 0)
        return ROLL_CALL_COMPLETE;
    return mono_is_due(r->deadline, now) ? ROLL_CALL_FAILED : ROLL_CALL_OPEN;
}

const char *roll_call_absentee(const struct roll_call *r)
{
    MAP_EACH (&r->absent, e)
        return ((const struct absentee *)e->value)->name;
    return NULL;
}

struct roll_call *roll_call_new(struct event_base *base)
{
    struct roll_call *r = xcalloc(1, sizeof(*r));

    r->probes = kernel_probes_new(base, strike_off, r);
    return r;
}

struct roll_call *roll_call_free(struct roll_call *r)
{
    if (r == NULL)
        return NULL;
    kernel_probes_free(r->probes);
    MAP_EACH (&r->absent, e)
        strike_off(r, ((const struct absentee *)e->value)->name, false);
    map_done(&r->absent);
    free(r);
    return NULL;
}
