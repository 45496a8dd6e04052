/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out that this node is unreachable for clients, though it lives and has a carrier.
 *
 * The standby of an address complains to its owner when a probe fails (monitor.h). The owner asks
 * the standby and up to two more nodes to probe it, the standby and the router (witness.h), and
 * judges their answers (reachability_fsm.h). Only the owner concludes that it is unreachable, and
 * says so in its report to all members. So all nodes have the same input for the election. The
 * standby has its own link tested in the same way.
 */
#pragma once

#include "model/unreachable.h"
#include "monitor/mac_owners.h"

struct reachability;

struct reachability_options {
    const struct asking_tools *tools;
    const char *node; /* ours */
    struct membership *membership;
    bool (*announces)(void *arg, struct ip ip); /* by Layer 2, on this node */
    /* Every address that a Service has. */
    void (*each_address)(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg);
    void (*changed)(void *arg); /* the result of reachability_list */
    void *arg;
};

struct reachability *reachability_new(const struct reachability_options *options);
/* Before the prober; accepts and returns NULL. */
struct reachability *reachability_free(struct reachability *r);

/* Whether the reports of unreachable nodes count: every live speaker takes part. */
bool reachability_is_in_effect(const struct membership *m);

/* Tells `owner` that the address has failed a probe, at that port if it is not 0. NULL: it is not
 * known which node has the address. Unless the failure `is_expected`, silence also makes this node
 * test its own link. */
void reachability_complain(struct reachability *r, const char *owner, struct ip ip, uint16_t port,
                           bool is_expected);
/* A message of a member. Returns false if it is of another kind. */
bool reachability_heard(struct reachability *r, const uint8_t *bytes, size_t len);
void reachability_on_members(struct reachability *r); /* after each change of the membership */
/* Call it before changed interfaces are reported to the members. An interface on which this node is
 * unreachable is also unreachable in the subnets that it gains. */
void reachability_on_interfaces(struct reachability *r);

/* The addresses and ports of a holder (a Service) whose failure moves it, after each evaluation.
 * A port that no holder has any more is forgotten. Returns whether this node is unreachable at
 * one of them. */
bool reachability_put(struct reachability *r, const void *holder, const struct ip *ips,
                      size_t ip_count, const uint16_t *ports, size_t port_count);
bool reachability_has_ports(const struct reachability *r); /* false: the call above does nothing */

/* Where this node is unreachable; returns the number. */
size_t reachability_list(const struct reachability *r,
                         struct unreachable ret[MEMBER_UNREACHABLE_MAX]);
