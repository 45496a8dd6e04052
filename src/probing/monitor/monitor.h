/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Monitors whether the addresses of Services answer. One node that does not announce an address
 * probes it as a client would (probe/probe.h), at each port. A lost probe starts a hop test
 * (trace/tracer.h). Results are reported; only reachability.h can make an address move because of
 * them.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/metrics.h"
#include "base/text.h"
#include "monitor/link_hosts.h"
#include "monitor/mac_owners.h"
#include "monitor/monitor_share.h"
#include "trace/summary.h"

struct monitor;
struct trace_query;
struct watched; /* an address that this node probes */

struct text;

struct monitor_change {
    struct ip ip;
    enum {
        MONITOR_LOST,
        MONITOR_CONTESTED, /* another host has the address */
        MONITOR_BACK,
        MONITOR_DEGRADED, /* some connections fail */
        MONITOR_DIFFERS,  /* any other change of what is known, which is worth no Event */
        MONITOR_IN_USE,   /* another host had it before it was announced here */
        MONITOR_MOVED,    /* this node announces it, because clients could not reach the last one */
    } kind;
    uint32_t announcer;   /* of the monitor_wish; 0: not known */
    const char *text;     /* what a client sees; "" for MONITOR_DIFFERS */
    bool is_first_answer; /* nothing was known of the address before */
};

/* The name for the Event and the log line, such as "addressSilent"; NULL: none. */
const char *monitor_event(const struct monitor_change *c);
void monitor_log(const char *service, const struct monitor_change *c);

/* A port of an IP, and what decides the path that a probe takes to it. */
struct monitor_target {
    const void *holder;
    struct ip ip, via; /* as in struct probe_question */
    uint16_t port;
    bool keeps_source;
    uint32_t failed_pod; /* unless 0, the target is that Pod of the holder: trace/grace_fsm.h */
};

/* Keeps track of the targets that have responded, beyond this process. May be all NULL. */
struct monitor_memory {
    void (*add)(void *arg, const struct monitor_target *target);
    bool (*has)(void *arg, const struct monitor_target *target);
    void *arg;
};

struct monitor_options {
    struct monitor_memory memory;
    struct event_base *base;
    int64_t interval_ns; /* --probe-interval */
    /* The peers that get the route to the address, and have a session with this node, by index.
     * IP_NONE after the last one. */
    struct ip (*router)(void *arg, struct ip ip, size_t index);
    /* Fills in the stations and the announcer (monitor_wish.announcer) of o->probe. */
    void (*identify)(void *arg, uint32_t announcer, struct observation *o);
    /* link_hosts_find for the address, with `owner` (may be NULL) as the first witness. */
    bool (*link_hosts)(void *arg, struct ip ip, const char *owner, struct link_hosts *ret);
    void (*changed)(void *arg, const void *holder, const struct monitor_change *change);
    /* As monitor_wish.complaints asks. `announcer`: 0 if the node may be another than that of the
     * wish. `port`: 0 for ARP or NDP. `may_be_early`: the address is new or has moved, and its node
     * may not have announced it yet. */
    void (*complain)(void *arg, uint32_t announcer, struct ip ip, uint16_t port, bool may_be_early);
    /* For hop tests, which are off if `node` is NULL. */
    const char *node;              /* ours */
    struct membership *membership; /* may be NULL */
    /* Lists the node with the hash `owner`, if any, and then those that announce by BGP. */
    void (*each_announcer)(void *arg, const void *holder, uint32_t owner,
                           void (*fn)(void *fn_arg, const char *node), void *fn_arg);
    /* Lists the nodes over which the port is balanced. May be NULL. */
    void (*each_target)(void *arg, struct ip ip, uint16_t port,
                        void (*fn)(void *fn_arg, const char *node), void *fn_arg);
    enum capture_role (*role_of)(void *arg, struct ip ip);
    void *arg;
};

/* The tools are borrowed. Free their prober right after the monitor. */
struct monitor *monitor_new(const struct monitor_options *options,
                            const struct asking_tools *tools);
struct monitor *monitor_free(struct monitor *m); /* accepts and returns NULL */

/* True if the message of another speaker belongs to a hop test or a probe. `m` may be NULL. */
bool monitor_heard(struct monitor *m, const uint8_t *bytes, size_t len);
/* See tracer_query. Probes go only to ports that are monitored anyway. For other targets, the test
 * just observes the connections of clients. */
struct trace_query *monitor_test_hops(struct monitor *m, const struct capture_target *target);

/* Frees the list that a holder still has after monitor_free. Returns NULL. */
struct watched *watched_free(struct watched *first);

/* The failures for which this node would take the address over. */
enum monitor_complaints {
    COMPLAIN_NEVER,
    COMPLAIN_OF_LINK,  /* each probe without a reply by ARP or NDP */
    COMPLAIN_OF_PORTS, /* also each that counts as a failure of a port */
};

/* The addresses that this node must probe for a holder (a Service). */
struct monitor_wish {
    const struct ip *ips;
    size_t ip_count; /* 0: nothing */
    const uint16_t *ports;
    size_t port_count;  /* TCP, at most 64; 0: ARP or NDP only */
    bool is_routed;     /* announced by BGP alone: probe through the router */
    bool keeps_source;  /* as in struct observation */
    uint32_t announcer; /* hash of the announcing node; changes when the address moves */
    bool is_steady;     /* another node than `announcer` may have kept the address */
    enum monitor_complaints complaints;
    /* These and `keeps_source` count without `ips` too, because this node may probe them later. */
    struct object_list slices; /* their unready Pods may refuse connections: trace/grace_fsm.h */
    bool has_affinity;         /* sessionAffinity */
    bool publishes_unready;
};

/* `of` and `grace` are in the holder's record, NULL at first. The holder releases `grace` with
 * free(). Costs little when nothing has changed. */
struct grace;
void monitor_put(struct monitor *m, struct watched **of, struct grace **grace, const void *holder,
                 const struct monitor_wish *wish);

/* The addresses of a holder that another node probes by Layer 2. They use up turns. */
struct monitor_others {
    const struct ip *ips;
    size_t ip_count;
    uint32_t announcer, prober; /* hashes of the nodes; `announcer` 0: no addresses */
};

void monitor_count(struct monitor *m, struct monitor_share *of, const struct monitor_others *o);
void monitor_on_interfaces(struct monitor *m); /* accepts NULL */

struct monitor_view {
    const void *holder;
    struct finding finding; /* without `service`; `text` is "" if it answers */
    enum probe_result result;
    unsigned owners; /* diagnosis_owners of the last probe */
    bool is_routed;
    int64_t took_ns;
};

typedef void (*monitor_view_fn)(void *arg, const struct monitor_view *v);
void monitor_each(const struct monitor *m, monitor_view_fn fn, void *arg);

/* steellb_address_answer_seconds: how long the answers took. */
void monitor_emit_times(struct exposition *x, unsigned which, const void *monitor);
