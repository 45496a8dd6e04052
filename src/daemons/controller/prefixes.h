/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completes pools that follow an IPv6 prefix (model/followed_prefix.h): writes the prefix that most
 * speakers report into the annotation of the pool, and keeps the previous prefix for an hour.
 *
 * The reports are watched only while there is such a pool.
 */
#pragma once

#include "kube/kube_cluster.h"

struct prefixes;

struct prefixes *prefixes_new(const struct cluster *cluster /* borrowed */);
struct prefixes *prefixes_free(struct prefixes *p);
DEFINE_CLEANUP(struct prefixes, prefixes_free);

/* The IPAddressPools in the store have changed. */
void prefixes_on_pools(struct prefixes *p);

void prefixes_stop(struct prefixes *p); /* starts no more writes */
void prefixes_resume(struct prefixes *p);
