/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks which ports of an address are in use. Many charts list ports on which nothing listens, so
 * a port that has never accepted a connection is unused as soon as another one has. Until then,
 * all ports count, so that a Service without any open port fails.
 */
#include "monitor/monitor_int.h"

bool used_ports_has(const struct watched *w, size_t index)
{
    return (w->used >> index & 1) != 0;
}

bool used_ports_are_unknown(const struct watched *w)
{
    return w->used == 0 && w->port_count > 1;
}

bool used_ports_excludes(const struct watched *w, size_t index)
{
    return w->used != 0 && !used_ports_has(w, index);
}

void used_ports_add(struct monitor *m, struct watched *w, size_t index)
{
    const bool is_first = used_ports_are_unknown(w);
    const bool had_hops = *traced_finding(w->traced).text != '\0';

    w->used |= UINT64_C(1) << index;
    if (!is_first)
        return;
    /* The hop tests so far may be about an unused port. They are repeated on that port, and
     * would go on to report the whole address as failed. */
    w->traced = traced_free(w->traced);
    if (had_hops)
        monitor_report(m, w, NULL);
}
