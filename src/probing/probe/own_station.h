/* SPDX-License-Identifier: Apache-2.0 */
/* A kernel does not answer the ARP or NDP requests of its own host, so a probe misses that host. */
#pragma once

#include "probe/probe_fsm.h"
#include "probe/probe_path.h"

/* Adds this host to the stations of a probe that has ended, if it would have answered another host
 * on that link. The first station stays the one that got the SYN. */
void own_station_add(struct probe_fsm *f, const struct probe_path *path,
                     const struct interfaces *interfaces);
