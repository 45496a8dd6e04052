/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records why an address moved. The node that takes it over looks up the previously elected node in
 * the current decision, which is the same on all nodes; the membership reports how long that node
 * has been silent. BGP has no single owner, so there a node records only its own announcements.
 *
 * Reasons in the history, beside those of the log and of l2_reason_name:
 *
 *     silent         the other node does not answer any more
 *     cut-off        the same, but this node hears few others or none: the fault may be its own.
 *                    Also the end of such an announcement, or of one that went on while the others
 *                    had lost this node
 *     left           its speaker has shut down and sent a leave message
 *     no-session     this node has no established session with any peer of the Service
 *     node-deleted   its Node object is gone
 *     joined         this node has just become a live member
 *     elected        both may announce it: the election prefers this node
 */
#pragma once

#include "announce/history.h"
#include "base/ip_list.h"
#include "base/map.h"
#include "base/mono.h"
#include "decide/decide_node.h"
#include "membership/membership.h"
#include "monitor/monitor.h"

enum { MOVES_GONE = 8 };

/* How often this node began or ceased to announce a Service for a reason. */
struct move_count {
    char *reason; /* owned; "": none, as for a new Service */
    bool is_end;
    enum announce_protocol protocol;
    uint64_t count;
};

struct moves {
    const char *node;                    /* ours; borrowed */
    const struct membership *membership; /* borrowed; NULL: off */
    struct history *history;             /* owned */
    const struct node_verdict *verdict;  /* the decision under way; NULL: none */
    const struct snapshot *cfg;          /* in force; borrowed */
    struct mono joined;        /* when this node became a live member; unset: not a member */
    bool was_cut_off;          /* the history may have that reason */
    char *gone[MOVES_GONE];    /* the last nodes that were deleted; owned */
    size_t gone_count;         /* so far */
    struct move_count *counts; /* owned; one for each reason */
    size_t count_count, count_cap;
    struct map deferred; /* Service -> the edit that has yet to move it; owned */
};

void moves_init(struct moves *m, const char *node);
void moves_done(struct moves *m);

/* The configuration in force, before the decisions that follow from it. */
void moves_configure(struct moves *m, const struct snapshot *cfg);

/* The Service being evaluated. */
struct move {
    const char *service; /* "namespace/name" */
    const struct ip *ips;
    size_t ip_count;
    struct ip_list held; /* those that another host has, so they do not move; borrowed */
    const char *edited;  /* the object whose edit led to the decision; "": none, or unknown */
    uint32_t last_node;  /* moves_node_id of the previous decision; 0: no node */
    uint32_t last_node_since_s; /* since 1970; 0: unknown */
};

/* Hashes the node that announces the address by Layer 2; 0 if `node` is NULL. */
uint32_t moves_node_id(const char *node, struct ip first);
/* The reverse: decide_announcer_hash of that node, or 0. */
uint32_t moves_node_hash(uint32_t last_node, struct ip first);
/* moves_node_id of the current decision. */
uint32_t moves_next_node_id(const struct moves *m);

/* The current decision about a Service takes effect after a handover: `edited` is remembered for
 * moves_note. NULL: no decision is pending. */
void moves_defer(struct moves *m, const char *service, const char *edited);

/* Records that this node starts announcing the Service, or stops for the logged reason `ended`. */
void moves_note(struct moves *m, const struct move *move, enum announce_protocol protocol,
                const char *ended);
/* This node begins by Layer 2. If that is because clients cannot reach the last one, which lives,
 * adds the sentence for it and returns true. */
bool moves_add_fault(struct text *t, const struct moves *m, const struct move *move);
/* Records that an address of another node stopped or resumed answering. */
void moves_asked(struct moves *m, const char *service, uint32_t last_node,
                 const struct monitor_change *change);
/* Records that this node has adopted connections that had entered through `node`. */
void moves_kept(struct moves *m, const char *service, struct ip ip, const char *node, size_t count);
/* Merges the history that another member sent at shutdown (history_wire.h). */
void moves_heard(struct moves *m, const uint8_t *bytes, size_t len);
