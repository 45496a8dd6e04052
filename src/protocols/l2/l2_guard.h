/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a node that may be cut off from disturbing the IPs of other nodes. Such a node cannot rely
 * on its election, so it runs an owner check (owner_fsm.h) on the link:
 *
 *   - It begins to announce an IP only if no other node answers for it.
 *   - It checks again before each gratuitous round, and before its first reply. Its link may have
 *     been blocked during the earlier check.
 *   - While its link receives nothing, it begins late, and sends only one gratuitous round.
 *   - It checks when it sees a request or another node's claim, and stops if a node answers.
 *   - It does not answer the question of a node that outranks it. So one of two owners remains.
 */
#pragma once

#include "base/ip.h"
#include "base/mono.h"
#include "health/health_fsm.h"
#include "l2/l2_rule.h"
#include "l2/owner_wire.h"

struct l2;

/* Who has sent a frame. */
enum l2_sender {
    SENDER_HOST,    /* it is no node */
    SENDER_PEER,    /* the election or a handover settles conflicts with this node */
    SENDER_RIVAL,   /* a node that this one cannot rely on reaching */
    SENDER_UNKNOWN, /* either a rival or a host */
};

struct l2_guard_options {
    uint32_t node;                             /* a hash of our name */
    enum self_standing (*standing)(void *arg); /* NULL: always STANDING_MAJORITY */
    enum l2_sender (*sender)(void *arg, const uint8_t mac[MAC_LEN]);
    /* A SENDER_UNKNOWN has answered. It may be a router with proxy ARP, which is a SENDER_HOST. */
    void (*doubt)(void *arg, const struct owner_answer *answer);
    bool (*wants)(void *arg, struct ip ip); /* this node still waits to announce it */
    /* With `is_free`, call l2_may_begin again. Otherwise another node has or just had the IP, and
     * the caller must withdraw it. */
    void (*checked)(void *arg, struct ip ip, bool is_free);
};

/* Whether this node may begin to announce an IP that no peer has handed to it. If not, `checked` is
 * called when that may have changed. */
bool l2_may_begin(struct l2 *l2, struct ip ip, struct rule *rule);

/* Call it when the results of `standing` or `sender` may have changed. */
void l2_on_members(struct l2 *l2);

/* This process has just resumed, and does not know yet whether it still owns the IP. If so, the
 * call starts a check. */
bool l2_is_in_doubt(struct l2 *l2, struct ip ip);

/* Each IP that this node does not announce because the node with that MAC address does. */
typedef void (*l2_taken_fn)(void *arg, struct ip ip, const uint8_t mac[MAC_LEN]);
void l2_each_taken(const struct l2 *l2, l2_taken_fn fn, void *arg);
const uint8_t *l2_taken_by(const struct l2 *l2, struct ip ip); /* that MAC address, or NULL */
