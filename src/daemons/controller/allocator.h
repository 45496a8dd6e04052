/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when which Services get addresses, by `ipam`. Pure: objects and configurations go in,
 * verdicts come out.
 *
 * A Service that changes is decided at once; a new configuration requires a pass over all Services.
 * When a Service releases addresses, MetalLB processes all Services again; we process only those
 * that are waiting for something, since no other can gain.
 */
#pragma once

#include "ipam/ipam.h"
#include "model/store.h"

struct allocator;

struct allocator_options {
    struct store *store;  /* all members are borrowed */
    const char *lb_class; /* --lb-class */
    /*
     * Receives the verdict for a Service, valid during the call. `is_news` false: the same events
     * were reported before, and neither they nor the Service have changed since.
     */
    void (*decided)(void *arg, const struct object *service, const struct ipam_verdict *verdict,
                    bool is_news);
    /* True while an earlier decision is being written: the status in the store is out of date, and
     * *ret replaces it. */
    bool (*held)(void *arg, const struct object *service, struct arena *a, struct ipam_held *ret);
    /* True for a Service that gets no verdict now, because it waits for its pool. May be NULL. */
    bool (*skips)(void *arg, const struct object *service);
    void *arg;
};

struct allocator *allocator_new(const struct allocator_options *options);
struct allocator *allocator_free(struct allocator *a);
DEFINE_CLEANUP(struct allocator, allocator_free);

/* No Service is processed before the first call. Takes a reference of its own. */
void allocator_set_snapshot(struct allocator *a, struct snapshot *cfg);

/* To be called after the store has changed. `old` NULL: created; `new` NULL: deleted. `is_own`:
 * caused by our own write. */
void allocator_on_service(struct allocator *a, const struct object *old, const struct object *new,
                          bool is_own);

/* Makes a pass over all Services due; until it begins, no Service is decided. */
void allocator_postpone(struct allocator *a);

/* An address has become available without a change of a Service: makes a pass over the waiting ones
 * due. */
void allocator_wake(struct allocator *a);

enum allocator_step {
    ALLOCATOR_RESTS,  /* nothing was due */
    ALLOCATOR_WORKS,  /* call it again, in another turn of the loop */
    ALLOCATOR_PASSED, /* the same, and a pass over all Services has ended */
};

/*
 * Begins the pass that is due, over all Services or the waiting ones, and reports its verdicts, a
 * limited number in each call. Verdicts that take an address away are all reported in the first
 * call, so that the receiver knows of them before it writes that address elsewhere.
 */
enum allocator_step allocator_run(struct allocator *a);

struct ipam *allocator_ipam(const struct allocator *a);
