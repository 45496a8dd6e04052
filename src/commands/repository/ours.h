/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which objects of a repository are "ours", so that it matters whether and how they are
 * deployed: the load balancer, its configuration, its Services, and the objects that those need.
 */
#pragma once

#include "repository/repository_int.h"

struct our_object {
    const json_t *built; /* as it reaches the cluster, as far as that is known */
    /* It is ours only because another object needs it: it has the endpoints of a Service or the
     * password of a BGPPeer, or it is a Namespace. */
    bool is_needed;
    /* The only Service or chart that depends on it, before the build. That may be the object
     * itself. It is NULL if any Service may depend on it. */
    const json_t *service;
    bool is_protected; /* a Namespace that Flux never deletes */
    bool is_skipped;   /* it has a placeholder, so the plan does not have it */
    /* Of the objects that it needs, in any order, unless the plan has both it and them. */
    uint64_t needs_digest;
};

/* A namespace into which the files deploy something. */
struct used_namespace {
    struct our_object object; /* without `built` if the files do not have the Namespace */
    bool has_ours;            /* otherwise it may still have the Service of some chart */
};

struct ours {
    struct arena *arena;
    struct map by_document; /* the address of a json_t -> struct our_object */
    struct map needs;       /* "KIND NAMESPACE/NAME" -> the struct our_object that needs it */
    struct map namespaces;  /* name -> struct used_namespace */
    bool has_needable;      /* ours_may_need is true of some document */
    /* A LoadBalancer Service lacks a selector, or also has a placeholder in its name. */
    bool has_selectorless, has_unnamed_selectorless;
    /* Digests of the endpoints that name none of our Services: those without and those with a
     * placeholder in that name. */
    uint64_t named_strays, unnamed_strays;
};

/* After repository_build. The result borrows the documents. */
struct ours ours_of(const struct repository *r);
void ours_done(struct ours *all);

/* Notes that a namespace is used. `name` may be "", and `inside` is NULL for unknown contents. */
void ours_note_namespace(struct ours *all, const char *name, const struct our_object *inside);
/* Makes a Namespace ours if it contains one of our objects. `name` is its name in the cluster. */
void ours_add_namespace(struct ours *all, const struct document *d, const char *name);

/* Both documents are results of the build. */
void ours_add_workload(struct ours *all, const struct document *d, const struct document *service);

/* `doc` is a document before or after the build, or an unresolved one. NULL if it is not ours. */
const struct our_object *ours_find(const struct ours *all, const json_t *doc);

/* Whether a placeholder can keep the plan from showing what the endpoints of this LoadBalancer
 * Service are. `ret` then gets a digest of those that it may have. */
bool ours_hidden_endpoints(uint64_t *ret, const struct ours *all, const json_t *service);

/* Whether the document is ours, whatever the other documents are. */
bool ours_by_itself(const struct repository *r, const json_t *doc);
/* Whether it has a kind that another object can need. */
bool ours_may_need(const json_t *doc);
/* Whether an operator makes a Secret from it, and deletes that Secret with it. */
bool ours_makes_secret(const json_t *doc);
bool ours_is_load_balancer_service(const json_t *doc);
