/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_patience.h"

#include "heartbeat/fast_detect.h"

enum { MARGIN = 3, HALVINGS_MAX = 8 };

#define OUTAGE_NS (2 * NS_PER_SEC)
#define HALF_LIFE_NS (30 * NS_PER_SEC)
#define HALF_LIFE_MAX_NS (600 * NS_PER_SEC)

static int64_t recent_delay_ns(const struct patience *p, struct mono now)
{
    int64_t halvings;

    if (p->delay_ns == 0)
        return 0;
    halvings = mono_sub(now, p->at) / p->half_life_ns;
    return halvings < HALVINGS_MAX ? p->delay_ns >> halvings : 0;
}

static int64_t timeout_for(int64_t delay_ns)
{
    return FAST_AUTO_INTERVAL_NS + MARGIN * delay_ns;
}

void patience_note(struct patience *p, struct mono now, int64_t delay_ns)
{
    int64_t distance_ns;

    if (timeout_for(delay_ns) <= FAST_AUTO_TIMEOUT_NS || delay_ns <= recent_delay_ns(p, now) ||
        (delay_ns > OUTAGE_NS && delay_ns > patience_ns(p, now)))
        return;
    distance_ns = mono_sub(now, p->at);
    if (p->delay_ns == 0 || distance_ns > HALF_LIFE_MAX_NS)
        p->half_life_ns = HALF_LIFE_NS;
    else if (distance_ns > p->half_life_ns)
        p->half_life_ns = distance_ns;
    p->delay_ns = delay_ns;
    p->at = now;
}

int64_t patience_ns(const struct patience *p, struct mono now)
{
    int64_t ns = timeout_for(recent_delay_ns(p, now));

    return ns < FAST_AUTO_TIMEOUT_NS ? FAST_AUTO_TIMEOUT_NS
           : ns < PATIENCE_MAX_NS    ? ns
                                     : PATIENCE_MAX_NS;
}
