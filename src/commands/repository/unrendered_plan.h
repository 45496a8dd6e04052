/* SPDX-License-Identifier: Apache-2.0 */
/* What a configuration means for the Services that were not rendered
 * (repository/unrendered_list.h). */
#pragma once

#include "plan/plan.h"
#include "repository/unrendered_list.h"

/* Gives a plan the list, which may be NULL. The plan then warns about the requests that its
 * configuration cannot meet. */
void unrendered_set_options(struct plan_options *options, const struct unrendered_list *list);
/* The list that the plan was given, or NULL. */
const struct unrendered_list *unrendered_of(const struct plan *p);

/* Calls `fn` for each IP that a chart or another unrendered source requests. */
void unrendered_each_ip(const struct plan *p,
                        void (*fn)(void *arg, const char *source, struct ip ip), void *arg);

enum request_outcome {
    REQUEST_GETS,        /* `to` is requested anew */
    REQUEST_MOVES,       /* `to` is requested instead of `from` */
    REQUEST_LOSES,       /* `from` is in no pool any more */
    REQUEST_UNANNOUNCED, /* nothing announces `from` any more */
    REQUEST_NO_GATEWAY,  /* `from` loses its gateway */
};

struct request_change {
    enum request_outcome outcome;
    const char *source, *path;
    struct ip from, to; /* or IP_NONE */
};

/* Borrows from the plans. */
struct unrendered_diff {
    struct request_change *changes; /* owned */
    size_t count, cap;
    size_t failed_count; /* IPs that stay, because the new request is in no pool */
    bool disturbs;
    struct string_list changed; /* the names of those that differ, or exist in one plan only */
    struct string_list same;
    struct string_list doubts; /* messages about those whose IP is unknown, and may be harmed */
};

/* Both plans need a configuration for `changes`. The lists are in the arena. */
struct unrendered_diff unrendered_compare(const struct plan *old, const struct plan *new,
                                          struct arena *a);

/* Returns a message for each unevaluated input that has changed. With `has_other_changes`,
 * unchanged ones count too, because their objects may be affected. */
struct string_list unrendered_unevaluated(const struct plan *old, const struct plan *new,
                                          bool has_other_changes, struct arena *a);
