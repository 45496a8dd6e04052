/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The solicited-node multicast groups joined on one interface. Being a member makes switches with
 * MLD snooping, and the interface's own filter, pass solicitations.
 */
#pragma once

#include <stdint.h>

#include "base/ip.h"
#include "base/macro.h"

struct ndp_groups;

struct ndp_groups *ndp_groups_new(uint32_t ifindex);
struct ndp_groups *ndp_groups_free(struct ndp_groups *g); /* leaves all groups */
DEFINE_CLEANUP(struct ndp_groups, ndp_groups_free);

/*
 * Addresses with the same last 24 bits share a group, so each join requires a leave, even one that
 * has failed. 0 or -errno; after a failure the next join of the group tries again.
 */
NODISCARD int ndp_groups_join(struct ndp_groups *g, struct ip ip);
void ndp_groups_leave(struct ndp_groups *g, struct ip ip);
