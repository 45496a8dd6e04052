/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/proxy_startup_fsm.h"

#define CHECK_NS (500 * NS_PER_MS)
#define CHECK_MAX_NS (60 * NS_PER_SEC)

static enum proxy_startup_state next_state(enum proxy_startup_state state, int64_t age_ns,
                                           bool is_open, bool peer_has_port)
{
    switch (state) {
    case PROXY_STARTUP_UNKNOWN:
        if (is_open)
            return PROXY_STARTUP_RUNNING;
        if (!peer_has_port)
            return state;
        /* A node that has long served without the port keeps its IPs when a peer gets one. */
        return age_ns < PROXY_STARTUP_MAX_NS ? PROXY_STARTUP_MISSING : PROXY_STARTUP_OVERDUE;
    case PROXY_STARTUP_MISSING:
        if (is_open)
            return PROXY_STARTUP_SYNCING;
        return age_ns < PROXY_STARTUP_MAX_NS ? state : PROXY_STARTUP_OVERDUE;
    case PROXY_STARTUP_SYNCING:
        return age_ns < PROXY_STARTUP_SYNC_NS ? state : PROXY_STARTUP_RUNNING;
    case PROXY_STARTUP_OVERDUE:
    case PROXY_STARTUP_RUNNING:
        break;
    }
    return is_open ? PROXY_STARTUP_RUNNING : state;
}

struct mono proxy_startup_fsm_on_check(struct proxy_startup_fsm *f, struct mono now, bool is_open,
                                       bool peer_has_port)
{
    enum proxy_startup_state next =
        next_state(f->state, mono_sub(now, f->since), is_open, peer_has_port);

    if (next != f->state)
        *f = (struct proxy_startup_fsm){next, now};
    switch (f->state) {
    case PROXY_STARTUP_UNKNOWN:
    case PROXY_STARTUP_OVERDUE:
        /* Only peers that start later need the result, so the checks become rare. */
        return mono_earlier(mono_add(now, CHECK_NS + mono_sub(now, f->since) / 2),
                            mono_add(now, CHECK_MAX_NS));
    case PROXY_STARTUP_MISSING:
        return mono_add(now, CHECK_NS);
    case PROXY_STARTUP_SYNCING:
        return mono_add(f->since, PROXY_STARTUP_SYNC_NS);
    case PROXY_STARTUP_RUNNING:
        break;
    }
    return (struct mono){0};
}
