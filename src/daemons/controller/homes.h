/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assigns a home node to each address that an L2Advertisement keeps in place (decide/placement.h).
 *
 * For that the controller has to know nodes, speakers and endpoints. It watches them only while
 * there is such an advertisement, in a separate store.
 */
#pragma once

#include "ipam/ipam.h"
#include "kube/kube_cluster.h"

struct homes;

struct homes_options {
    const struct cluster *cluster; /* all members are borrowed */
    /* The home of the Service may have changed: it must be re-evaluated. */
    void (*again)(void *arg, const struct object *service);
    void (*rights)(void *arg); /* the result of homes_add_refused may have changed */
    void *arg;
};

struct homes *homes_new(const struct homes_options *options);
struct homes *homes_free(struct homes *h);
DEFINE_CLEANUP(struct homes, homes_free);

/* The L2Advertisements in the store have changed. */
void homes_on_advertisements(struct homes *h);

/* The Communities have changed. One of them can be the notice of a Helm upgrade. */
void homes_on_communities(struct homes *h);

/* The node to write into the annotation; NULL: leave it as it is; "": remove it, since steady
 * placement does not apply. Valid until the next call. `is_outdated`: the Service was written
 * since. */
const char *homes_of(struct homes *h, const struct object *service, const struct ipam_verdict *v,
                     bool is_outdated);

/* The Service was deleted. */
void homes_on_gone(struct homes *h, const struct object *service);

/* Adds the resources that steady placement needs and the API server refuses: "nodes, pods". */
void homes_add_refused(struct text *t, const struct homes *h);
