/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A move from another load balancer. A reader (kube_vip, cilium, external) fills in the Services,
 * pools, advertisements, peers and its own steps. The move_fit_* functions make them fit SteelLB's
 * rules, and move_verify lets the planner judge the result.
 *
 * Everything lives as long as the move: texts in its arena, JSON values by move_keep.
 */
#pragma once

#include <jansson.h>

#include "base/map.h"
#include "cli/input.h"
#include "cli/sync_api.h"
#include "model/json_path.h"
#include "model/json_text.h"

/* On a Node whose BGP sessions are SteelLB's already. A router takes one session from an address,
 * and with graceful restart a second one ends the first. */
#define LABEL_MOVED "steellb.io/moved"
#define MOVE_FILE "steellb.yaml"
/* In that file, between the value of a field during the move and its final one. */
#define MOVE_AFTER " # after the move: "

struct span {
    struct ip first, last;
};

struct move_pool {
    const char *name;
    const char *origin; /* "CiliumLoadBalancerIPPool blue" */
    json_t *scope;      /* serviceAllocation, or NULL */
    bool is_auto, avoids_buggy_ips;
    bool is_silent; /* gets no advertisement */
    struct span *spans;
    size_t count, cap;
};

struct move_service {
    json_t *json;
    const struct object *object; /* the same, with all annotations */
    const char *name;            /* "namespace/name" */
    struct ip *ips;              /* that it must keep */
    size_t count;
    bool is_requested;                /* its manifest names them */
    const char *sharing;              /* its key, or NULL */
    bool by_l2, by_bgp;               /* how it is announced now */
    json_t *patch;                    /* a strategic merge patch; may be empty */
    bool changes_class;               /* which empties its status */
    bool is_idle;                     /* not announced until it has a ready endpoint */
    bool is_lost;                     /* it would not keep its addresses */
    bool takes_any_backends;          /* its group needs ANNOTATION_SHARE */
    struct move_service *shares_with; /* towards the first Service of its group, or NULL */
};

/* The order of the steps. */
enum move_phase {
    PHASE_INSTALL,
    PHASE_END_ALLOCATOR,
    PHASE_SERVICES,
    PHASE_APPLY,
    PHASE_TAKE_OVER,
    PHASE_END_ANNOUNCER,
    PHASE_FINISH,
};
enum { MOVE_PHASES = PHASE_FINISH + 1 };

struct move {
    struct arena *arena;
    const char *from; /* the value of --from */
    const struct input *in;
    struct sync_api *api;
    struct err *err; /* the first failure to read the cluster */

    json_t *all_services, *all_nodes; /* of the cluster */
    struct map services;              /* those that move, by name */
    struct map pools;                 /* by name; an earlier one keeps what overlaps */
    json_t *withheld;                 /* addresses, as text, that no pool may have */
    json_t *objects;                  /* the others that are printed, by "kind/name" */
    json_t *secrets;            /* name of a Secret: the command that prints its password, or "" */
    json_t *notes, *losses;     /* sentences, as keys */
    json_t *steps[MOVE_PHASES]; /* sentences, and commands that begin with a blank */
    json_t *leaves;             /* name of a node: the commands that end its old BGP sessions */
    json_t *leaders;            /* names of nodes, as keys: each has the only route of an address */

    const json_t *old_pod; /* the spec of the old announcer's Pods; NULL: it tolerates all taints */
    json_t *announcers;    /* names of nodes, as keys: each is ready, and can announce now */
    json_t *speakers;      /* likewise: each has a speaker */
    json_t *tolerations;   /* that speakers need beyond those of the chart */

    const char *lb_class; /* of SteelLB; "": none */
    bool is_installed, ignores_exclude_lb;
    bool changes_type; /* the Services become load balancers, and are patched last */
    bool moves_api;    /* the old BGP sessions also carry the address of the API servers */
    bool disturbs;     /* an address would move or be lost */
};

void move_init(struct move *m);
void move_done(struct move *m);

json_t *move_keep(struct move *m, json_t *value_take);

/* A note is for information. A loss is something that works now and would not. */
PRINTF_LIKE(2, 3) void move_note(struct move *m, const char *fmt, ...);
PRINTF_LIKE(2, 3) void move_lose(struct move *m, const char *fmt, ...);
/* A loss for each member that is not among the blank-separated names of `known`. */
void move_lose_unknown(struct move *m, const char *what, json_t *object, const char *known);

PRINTF_LIKE(3, 4) void move_step(struct move *m, enum move_phase phase, const char *fmt, ...);
/* Adds a command to the last step of the phase. */
PRINTF_LIKE(3, 4) void move_command(struct move *m, enum move_phase phase, const char *fmt, ...);
const char *move_quote(struct move *m, const char *word);   /* for a shell */
const char *move_dump(struct move *m, const json_t *value); /* on one line, in ASCII */

/* The objects of a collection; NULL if its kind does not exist, or with m->err. */
PRINTF_LIKE(2, 3) json_t *move_list(struct move *m, const char *path_fmt, ...);
/* One object; likewise. */
PRINTF_LIKE(2, 3) json_t *move_get(struct move *m, const char *path_fmt, ...);

/* Decodes a document; NULL with a loss if it is invalid. The caller owns the result. */
struct object *move_decode(struct move *m, const json_t *document);

/* Returns NULL with a loss if the Service cannot be decoded. Its addresses are those of its
 * status. */
struct move_service *move_add_service(struct move *m, json_t *service);
/* Adds the addresses of a comma-separated list that it lacks. False if one is invalid. */
bool move_add_ips(struct move *m, struct move_service *s, const char *list);
/* `path` is that of the parent, such as "metadata.annotations". */
void move_patch(struct move_service *s, const char *path, const char *key, json_t *value_take);

/* The name is "FROM" and `suffix`, with a number if that is in use. */
struct move_pool *move_add_pool(struct move *m, const char *suffix, const char *origin);
void move_add_span(struct move_pool *p, struct span s);
/* Adds "CIDR", "FIRST-LAST" or an address; a loss if it is none of these. */
void move_add_range(struct move *m, struct move_pool *p, const char *text, bool skips_ends);
/* Adds an object with an empty spec, named like a pool. Advertisements get their pools later. */
json_t *move_add_object(struct move *m, enum object_kind kind, const char *suffix);
/* Lets a peer use a Secret, which a step makes from the output of `command`; "": from the user's
 * input. */
void move_add_password(struct move *m, json_t *peer, const char *command);

/* The next item of a comma-separated list without blanks around it, or NULL after the last. */
const char *move_next_item(struct move *m, const char **list);
bool move_is_true(const char *value); /* as Go's strconv.ParseBool; accepts NULL */

/* --- the readers --- */

void move_read_kube_vip(struct move *m);
void move_read_cilium(struct move *m);
void move_read_external_ips(struct move *m);
void move_end_external_ips(struct move *m); /* its last steps, after move_verify */

/* --- in the order of the calls --- */

void move_fit_services(struct move *m); /* class, requests, sharing keys */
void move_fit_pools(struct move *m);    /* turns the pools into objects, with reservations */
void move_fit_nodes(struct move *m);    /* announcers and tolerations */

/* The cluster as it would be with `objects`, by "kind/name", and the patches. */
struct move_trial {
    struct store *store;
    struct plan *plan;
};
void move_try(struct move_trial *ret, struct move *m, json_t *objects);
void move_trial_done(struct move_trial *t);
void move_verify(struct move *m, const struct plan *p); /* adds losses */

void move_add_steps(struct move *m, const struct plan *p, const struct cluster_access *access);
void move_print_findings(const struct move *m, FILE *out, const char *margin);
void move_print(struct move *m);
