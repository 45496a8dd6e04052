/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the ways in which the IPs of an announced Service do not fit the network. Each function
 * returns a cause with its remedy, or NULL. */
#pragma once

#include "decide/decide_sharing.h"
#include "plan/plan.h"

/* An IP has no route, or an aggregate leads to nodes without endpoints. */
const char *setup_partial_defect(const struct view *v, struct arena *a);
const char *setup_broadcast(const struct view *v, struct arena *a);
/* A Layer 2 pool outside the nodes' subnet works only if a router leads there. */
const char *setup_outside(const struct view *v, struct arena *a);
/* The client is in the nodes' subnet, and so is the IP, for which no node answers ARP or NDP. */
const char *setup_inside(const struct view *v, struct ip ip, struct ip client, struct arena *a);

struct detour setup_detour(const struct view *v); /* decide_detour */
/* A node announces the shared IP, but reports that it cannot steer this Service. */
const char *setup_unsteered(const struct view *v, struct arena *a);
