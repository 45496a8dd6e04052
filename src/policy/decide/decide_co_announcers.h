/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the nodes between which an IP can move. It uses only the advertisements and the label that
 * excludes a node, because endpoints and links can change at the very moment of a move. Pure.
 */
#pragma once

#include "base/ip_list.h"
#include "decide/decide.h"

/* Whether both nodes may announce the pool of one of the IPs, or any pool if `ips` is NULL. It is
 * also true if one of the nodes is unknown, and if `ours` may announce nothing. */
bool decide_is_co_announcer(const struct decide_world *w, const char *ours, const char *other,
                            const struct ip_list *ips);
/* Whether the node may announce nothing, while another node may. */
bool decide_stands_aside(const struct decide_world *w, const char *node);
