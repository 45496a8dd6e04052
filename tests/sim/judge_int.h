/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the judge. */
#pragma once

#include "bounds.h"
#include "client.h"
#include "facts.h"
#include "judge.h"

/* --- judge.c: the circumstances --- */

struct node_standing {
    int64_t view_from;    /* its speaker may still act on the objects as they were since then */
    int64_t causes_from;  /* earlier events explain nothing that it does */
    int64_t away_for;     /* how long it last did not run, or was not attached */
    int64_t alone_at;     /* last time that no other node was healthy */
    int64_t unplugged_at; /* last time that it was not attached */
    int64_t changed_at;   /* last time that it started, failed, returned, or was split off */
    bool was_told_to_end; /* its speaker got SIGTERM, and none has been healthy since */
};

/* The unsigned members are sets of nodes. */
struct circumstances {
    unsigned attached;
    unsigned healthy; /* able, if it is allowed */
    unsigned running; /* attached, and its speaker runs */
    unsigned held;    /* healthy, but fast detection may keep it out */
    unsigned leaving; /* got SIGTERM */
    unsigned unnoticed, starting;
    unsigned behind;
    unsigned bad_proxies; /* disturbed within PROXY_NS */
    unsigned filtered;    /* its ARP and NDP frames are lost */
    unsigned doubted;     /* it may count as unreachable */
    unsigned recovered;   /* of these, that may end now */
    struct node_standing nodes[NODES_MAX];
    int64_t split_until, returned_at;
    int64_t resumed_at;    /* the last time that a node returned with the same process */
    int64_t renumbered_at; /* the last change of a prefix */
    int64_t gossip_until;  /* the port of heartbeats is closed, or has just opened */
    int64_t unclear_until; /* now, while the configuration is unclear */
    int64_t busy_at;    /* the last time that a speaker was behind, or the controller not at rest */
    bool is_configured; /* the configuration is valid, and has a pool for each IP */
};

/* --- judge_addresses.c: A1 to A4 --- */

/* `before`: the facts without this change. */
void addresses_on_change(const struct api_change *c, const struct facts *before);
void addresses_on_step(void);
void addresses_on_move(int node); /* it has begun or stopped to announce, in a split */
void addresses_on_write(const struct process *author, const char *path);
void addresses_on_write_fault(int64_t duration, bool is_forbidden);
bool addresses_look(void); /* true: at rest */

/* --- judge_kept.c: the kept addresses of A3 --- */

void kept_on_deleted(int service, const struct service_facts *was,
                     const struct service_facts *rested,
                     const struct pool_facts rested_pools[POOLS]);
void kept_on_given(int service, struct ip ip);
void kept_on_edit(int service, const struct service_facts *was);
/* `requesters`: the Services with several addresses that request one of the pool. */
void kept_on_pool(int pool, unsigned requesters);
void kept_on_gateway(int service);
void kept_on_config_map(void);
bool requests_addresses(const struct service_facts *s); /* itself, or through a Gateway */
void kept_turn_off(void);                               /* for the rest of the history */
void kept_at_rest(void);

const char *mistyped_request(const struct service_facts *s); /* the value, or NULL */

/* Whether two versions of a Service ask for the same addresses. */
bool requests_are_same(const struct api_object *a, const struct api_object *b);

/* --- judge_node_ips.c: A5 --- */

void node_ips_on_change(const struct api_change *c);
/* The controller has written the Service, and no Service or pool was edited since the last rest. */
void node_ips_on_written(int service, const struct facts *rested);
void node_ips_at_rest(void);

/* --- judge_filters.c: N5 --- */

void filters_on_change(const struct api_change *c);
void filters_look_at_nodes(struct circumstances *c); /* sets the members about filters */
/* `owners`: the nodes that answer for the address; `standbys`: those that could. */
void filters_look(const struct circumstances *c, const struct address *a, unsigned owners,
                  unsigned standbys);

/* --- judge_liveness.c: L1 to L4 --- */

/* The nodes of each grade of Pods. All sets are empty if no probe may move the IP. */
struct grades {
    unsigned serving; /* with a Pod that passes its probe */
    unsigned healthy; /* with one that also stays, if terminating Pods yield */
    unsigned mixed;   /* with a starting Pod beside that, if a move is harmless */
};

struct served {
    const struct client_objects *objects;
    unsigned able[PROTOCOLS];
    struct grades grades;
    struct ip hashed; /* the IP whose hash alone elects the node; else IP_NONE */
    bool is_several, is_unclear;
};

void liveness_on_step(const struct circumstances *c, const struct step *s); /* before its effect */
void liveness_look(const struct circumstances *c, const struct address *a, const struct served *s);

/* --- judge_announcing.c: N1 to N4 --- */

void announcing_on_change(const struct api_change *c, const struct facts *before);
void announcing_look(const struct circumstances *now, struct address *a);

/* --- judge_sharing.c --- */

/* The Services with ANNOTATION_SHARE that common IPs connect to this one, if there are several. */
unsigned sharing_group_of(struct ip ip);
/* `preferred`: the nodes that may answer for the IP, and that nothing speaks against. */
void sharing_check_calm(const struct address *a, unsigned preferred);
