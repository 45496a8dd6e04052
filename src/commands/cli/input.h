/* SPDX-License-Identifier: Apache-2.0 */
/* The objects for a command, from manifests or from a cluster, and their plan. */
#pragma once

#include "base/err.h"
#include "cli/cli.h"
#include "manifest/manifest.h"
#include "plan/plan.h"
#include "repository/repository.h"

struct input {
    struct manifest manifest;
    struct plan *plan;            /* of manifest.store */
    char *namespace;              /* MetalLB's; owned; NULL with files alone */
    char *default_namespace;      /* the context's; owned; NULL with files alone */
    bool is_listed[OBJECT_KINDS]; /* all objects of the kind were read from a cluster */
    bool is_refused[OBJECT_KINDS];
    bool edits_workloads; /* a change that was laid over other objects has one, and it was read */
};

/* What to read from files. Everything that it points to must outlive the input. */
struct input_files {
    const struct path_list *paths;
    const char *namespace; /* MetalLB's */
    const char *lb_class;
    bool finds_namespace;                 /* use another one if the objects are there */
    bool needs_pools;                     /* fail if all pools are in other namespaces */
    bool compares;                        /* with other files */
    size_t variant;                       /* see struct manifest */
    const struct unrendered_list *before; /* see repository_set_options */
    const struct path_list *edit;         /* see cli/input_edit.h; or NULL */
};

/* Reads files without making a plan. -errno with `err` when a path cannot be read; *ret is not set
 * then. */
NODISCARD int input_read(struct input *ret, const struct input_files *what, struct err *err);

/* Makes the plan of files, after adding what a cluster would have. `old` is the state before a
 * change, or NULL. It gets a plan, too, whose addresses count as in use. */
void input_evaluate_files(struct input *in, struct input *old, const struct plan_options *options);

/*
 * Predicts the cluster after `kubectl apply -f PATHS`: objects of the files are merged with those
 * of `below`, which are read again through `access` (see struct input_live). `below` must outlive
 * *ret.
 */
NODISCARD int input_read_over(struct input *ret, const struct input *below,
                              const struct cluster_access *access, const struct path_list *paths,
                              const struct plan_options *options, struct err *err);

/*
 * Lists every relevant kind once and makes a plan; ignores options->namespace. A kind that may not
 * be read or does not exist gives a warning with the consequence. -errno with `err` when the
 * kubeconfig is invalid or the server does not answer.
 */
NODISCARD int input_read_cluster(struct input *ret, const struct cluster_access *access,
                                 const struct plan_options *options, struct err *err);

/* The kinds that it reads: all but Secrets. */
enum { INPUT_KINDS = OBJECT_KINDS - 1 };
extern const struct input_kind {
    enum object_kind kind;
    bool is_of_metallb; /* only in MetalLB's namespace */
} input_kinds[INPUT_KINDS];

/* Its parts, for a caller that watches these kinds. input_read_namespace runs the loop until it has
 * found MetalLB's namespace, and makes no plan. `text` is the cause of the refusal. */
struct event_base;
struct kube_access;
NODISCARD int input_read_namespace(struct input *ret, struct event_base *base,
                                   const struct kube_access *kube,
                                   const struct cluster_access *access, struct err *err);
void input_warn_other_namespaces(struct input *in);
bool input_needs(const struct input *in, enum object_kind kind); /* judged by the other objects */
void input_warn_forbidden(struct input *in, enum object_kind kind, const char *text);
void input_warn_missing(struct input *in, enum object_kind kind);

/* Reads a single kind, without a plan. `namespace` NULL: that of the context. */
NODISCARD int input_read_kind(struct input *ret, const struct cluster_access *access,
                              enum object_kind kind, const char *namespace, struct err *err);

/* Makes the plan of the objects that were read from a cluster. */
void input_evaluate_cluster(struct input *in, const struct plan_options *options);

/* Stands for the Secret of a BGPPeer, which is never read. */
struct object *input_assumed_secret(const char *namespace, const char *name);

void input_done(struct input *in); /* accepts a zeroed one */

/* The input of a command: files, a cluster, or a change of either by files. */
struct question {
    struct input below; /* the cluster, or the files of --against; zeroed without */
    struct input files; /* the files of -f, applied to the cluster if any; zeroed without */
    const struct path_list *edit; /* may be set before the reading: applies to the files of -f */
};

/* Reads the input. Returns the objects that the command operates on: the files if any were given,
 * otherwise the cluster; NULL with `err` on failure. *ret must be zeroed before, and passed to
 * question_done in any case. */
NODISCARD const struct input *question_read(struct question *ret, const struct cli_options *o,
                                            struct err *err);
/*
 * The same for a repository with folders for several clusters, which define the same object
 * differently. Tries each definition, and returns the first with faults or disturbances, else the
 * first that changes anything, else the first.
 */
NODISCARD const struct input *question_read_worst(struct question *ret, const struct cli_options *o,
                                                  struct err *err);
void question_done(struct question *q);

/* Is it a change? */
bool question_is_change(const struct question *q);
