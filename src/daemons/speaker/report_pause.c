/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/report_pause.h"

bool report_pause_on_change(struct report_pause *p, int64_t limit_ns, struct mono now)
{
    if (mono_is_set(p->due) && p->ns <= limit_ns)
        return false;
    if (!mono_is_set(p->written) || mono_sub(now, p->written) > p->ns)
        p->ns = REPORT_URGENT_NS;
    else
        p->ns = 2 * p->ns < limit_ns ? 2 * p->ns : limit_ns;
    p->due = mono_earlier(p->due, mono_add(now, p->ns));
    return true;
}

void report_pause_on_write(struct report_pause *p, struct mono now)
{
    p->due = (struct mono){0};
    p->written = now;
}
