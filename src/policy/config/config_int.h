/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State of one config_build, shared by the files of config/. Each file adds its part to the
 * snapshot and its faults to the list. Invalid parts are marked, so that later checks skip them
 * instead of reporting consequences of the same fault.
 */
#pragma once

#include "base/map.h"
#include "base/text.h"
#include "config/config.h"

/* A pool of the snapshot with data needed only during the build. Invalid pools have drafts too,
 * because advertisements may refer to them. */
struct pool_draft {
    const struct object *o;
    struct pool *pool;
    bool has_all_prefixes; /* every entry of spec.addresses is valid */
    bool is_covered;       /* an advertisement reaches it, even an invalid one */
    struct bitset l2, bgp; /* the advertisements to attach, by their index in name order */
};

struct peer_draft {
    const struct object *o;
    struct peer *peer;
    bool is_identified; /* address, source address and nodes are valid and can be compared */
};

struct builder {
    struct config_input in; /* lists by name; those of Secrets and namespaces in any order */
    struct arena *arena;    /* ownership passes to the snapshot */
    struct arena *scratch;  /* temporary memory, freed when config_build returns */
    struct snapshot *snap;
    struct fault_list *faults, *warnings;
    struct object_list nodes; /* one for each of snap->nodes */
    struct pool_draft *pools; /* one for each object, by name */
    size_t pool_count;
    bool is_reach_unknown; /* an invalid selector: which pools are covered is unknown */
    struct peer_draft *peers;
    size_t peer_count;
    struct map aliases; /* community alias → struct alias */
};

/* The object being checked. `wrapper` is the text that MetalLB puts before its messages, or "". */
struct subject {
    struct builder *b;
    const struct object *o;
    const char *wrapper;
    size_t faults; /* reported so far */
};

/* Report a fault with or without the wrapper, or a warning. */
PRINTF_LIKE(2, 3) void subject_fault(struct subject *s, const char *fmt, ...);
PRINTF_LIKE(2, 3) void subject_fault_bare(struct subject *s, const char *fmt, ...);
PRINTF_LIKE(2, 3) void subject_warn(struct subject *s, const char *fmt, ...);
/* A warning of which the controller makes an Event. `fmt` begins with the name of the annotation.
 */
PRINTF_LIKE(2, 3) void subject_warn_annotation(struct subject *s, const char *fmt, ...);

/* NULL if the annotation is absent, or has a placeholder that another tool will replace. */
const char *subject_annotation(const struct subject *s, const char *key);

/* Quotes like Go's %q; the result is in the scratch arena. */
const char *config_quote(struct builder *b, const char *s);

/* A copy in the snapshot's arena, sorted and unique. */
struct string_list config_copy_names(struct builder *b, const struct string_list *names);

/* Report "duplicate definition of <type> …" once for each repeated entry. */
void config_check_names(struct subject *s, const char *type, const struct string_list *names);
void config_check_duplicates(struct subject *s, const char *type, const struct selector_list *list);

/* Resolves the communities and aliases of a BGPAdvertisement; sorted and unique, in the snapshot's
 * arena. */
const struct bgp_community *config_communities(struct subject *s, const struct string_list *names,
                                               size_t *ret_count);

/* The field of a selector, which determines the text of its error. */
enum selector_use {
    SELECTS_POOL_NAMESPACES,
    SELECTS_POOL_SERVICES,
    SELECTS_PEER_NODES,
    SELECTS_ADV_NODES,
    SELECTS_ADV_POOLS,
    SELECTS_ADV_SERVICES,
    SELECTS_PREFERRED_NODES,
};

/* False, with faults, when Kubernetes would refuse a selector. Duplicates are not checked. */
bool config_check_selector(struct subject *s, enum selector_use use, const struct selector *sel);
bool config_check_selectors(struct subject *s, enum selector_use use,
                            const struct selector_list *list);
/* The same, and returns a copy in the snapshot's arena, sorted by text; empty after a fault. */
struct selector_list config_selectors(struct subject *s, enum selector_use use,
                                      const struct selector_list *list);

/* Sets *ret to the nodes that the selectors match, or to all nodes without selectors. False, with
 * an empty set, when a selector is invalid. */
bool config_node_set(struct bitset *ret, struct subject *s, enum selector_use use,
                     const struct selector_list *selectors);

/* Reads ANNOTATION_PEER_FROM. True if the BGPPeer has it, even with an invalid value. */
bool config_add_peer_from(struct subject *s, struct peer *p);
/* Reads ANNOTATION_SOURCE_FROM, after the peer's addresses. */
void config_add_source_from(struct subject *s, struct peer *p);

/* Reads ANNOTATION_GATEWAY, once all L2Advertisements have their nodes and pools. */
void config_add_l2_gateways(struct builder *b, struct l2_adv *advs);

/* The steps of config_build, in the order of their dependencies. */
void config_add_node_asns(struct builder *b);
void config_add_peers(struct builder *b);    /* and their BFD profiles */
void config_add_failover(struct builder *b); /* of the peers */
void config_add_aliases(struct builder *b);  /* of communities */
void config_add_pools(struct builder *b);
void config_add_advs(struct builder *b); /* attaches them to the pools */
void config_add_gateways(struct builder *b);
