/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the monitor. */
#pragma once

#include "base/timer.h"
#include "model/finding_json.h"
#include "monitor/monitor.h"
#include "probe/schedule.h"
#include "trace/tracer.h"

enum { TIME_BOUNDS = 9 };

struct watched {
    struct scheduled scheduled; /* must be the first member */
    struct watched *next;       /* the next address of the same holder */
    const void *holder;
    struct ip ip;
    /* Describes the cause in `scheduled`; owned. It is NULL while the address answers. */
    char *text;
    /* The same as a problem, from finding_problem_json; owned. */
    json_t *problem;
    /* A bit for each port that has ever accepted or refused a probe, by index. */
    uint64_t answered;
    /* A bit for each port that has ever accepted one, also from another node or process. */
    uint64_t used;
    /* Its hop tests, which the tracer owns. It is NULL until a probe is lost. */
    struct traced *traced;
    struct grace *grace; /* borrowed from the holder */
    uint32_t announcer;
    uint32_t targets;  /* hash of the Pods' ports; a change makes the last probe outdated */
    uint32_t last_hop; /* hash of the node that answered last, or of the next hop probed last */
    /* The hash of the BGP peer through which the probes go. `answered` holds only for that peer. */
    uint32_t router;
    uint32_t took_us, since_s;
    uint8_t result, owners; /* enum probe_result; diagnosis_owners */
    /* `port` is the index of the port that the cause refers to. */
    uint8_t port, port_count;
    uint8_t complaints; /* enum monitor_complaints */
    /* The enum cause that was last reported, which includes the result of hop tests. */
    uint8_t reported;
    struct {
        uint8_t port;     /* the index of the next port to probe */
        uint8_t failures; /* in a row, up to SCHEDULE_FAILURES */
        bool is_due;
    } own_share; /* monitor_own_share.c */
    bool is_turn_of_hop : 1;
    bool is_routed : 1, keeps_source : 1, is_seen : 1, is_steady : 1;
    bool was_resolved : 1; /* a host has ever answered for it by ARP or NDP */
    /* No host has answered since the address was added or has moved. */
    bool is_awaited : 1;
    bool was_silent : 1; /* to ARP or NDP, in several probes since its last answer */
    /* The ports to probe, and then for each the source port of the last SYN that it has
     * accepted. */
    uint16_t ports[];
};

/* One round over the ports of an address. Its result is the worst one. */
struct asking {
    struct asking *next;
    struct monitor *monitor;
    struct watched *watched;
    struct probe_path path;
    size_t port; /* the index of the port that is being probed */
    unsigned owners;
    unsigned controls; /* probes of check_isolation that are under way */
    bool is_recalled;  /* the result is a failure only because of monitor_memory */
    /* A port that needed a second SYN or has failed, or 0. */
    uint16_t lossy_port;
    struct ip gateway; /* the gateway that check_isolation probes */
    struct {
        enum cause cause;
        enum probe_result result;
        /* The port may be unused, so its result counts only if all others may be unused too. */
        bool may_be_unused;
        size_t port;
        int64_t took_ns;
        struct text text;
        json_t *problem; /* owned; may be NULL */
    } worst;
};

struct monitor {
    struct monitor_options options;
    struct schedule schedule;
    struct timer timer;
    struct asking_tools tools;
    struct tracer *tracer; /* NULL: no hop tests */
    struct asking *asking;
    size_t asking_count;
    /* The probes that other nodes have requested (monitor_own_share.c). */
    struct share_request *requests;
    struct prefix *subnets; /* of this node; owned */
    size_t subnet_count, subnet_cap;
    bool knows_subnets;
    uint64_t counts[TIME_BOUNDS + 1];
    int64_t sum_ns;
};

/* monitor_results.c */
/* Tells the owner of the monitor that the finding has changed. `text` describes a successful probe,
 * and may be NULL. */
void monitor_report(struct monitor *m, struct watched *w, const char *text);
void monitor_each_watched(const struct monitor *m, void (*fn)(void *arg, struct watched *w),
                          void *arg);

/* monitor_used_ports.c; `index` is that of a port */
bool used_ports_has(const struct watched *w, size_t index);
bool used_ports_are_unknown(const struct watched *w); /* none of several ports has accepted yet */
bool used_ports_excludes(const struct watched *w, size_t index); /* only other ports have */
void used_ports_add(struct monitor *m, struct watched *w, size_t index);

/* monitor_shares.c */
struct prefix monitor_subnet_of(struct monitor *m, struct ip ip); /* zeroed: none of this node */

/* monitor_hops.c */
/* Chooses the BGP peer through which a routed IP is probed, and returns true if that has changed.
 * Probes stay with one peer while it has a session. `skips` moves on to the next one, because a
 * peer may forward nothing, as a route reflector does. */
bool monitor_choose_router(const struct monitor *m, struct watched *w, bool skips);
bool monitor_path(const struct monitor *m, const struct watched *w, struct probe_path *ret);
struct tracer *monitor_new_tracer(struct monitor *m);
void monitor_hint(struct monitor *m, struct watched *w, enum retest_hint hint, uint16_t port);
/* Returns the next hop to probe directly in this turn, or IP_NONE for a probe through the router.
 * Every second probe of a routed IP goes to one of the next hops in turn, because a router may send
 * all probes to the same node. */
struct ip monitor_next_hop(const struct monitor *m, struct watched *w,
                           const struct probe_path *path);

/* monitor_own_share.c */
/* Whether this turn of the IP belongs to this node's share of a balanced Service. */
bool own_share_takes_turn(const struct monitor *m, struct watched *w);
void own_share_ask(struct monitor *m, struct watched *w, const struct probe_path *path);
bool own_share_heard(struct monitor *m, const uint8_t *bytes, size_t len); /* as monitor_heard */
void own_share_done(struct monitor *m);

/* monitor_share_finding.c */
bool own_share_exists(const struct monitor *m, const struct watched *w);
const char *own_share_announcer(const struct monitor *m, const struct watched *w); /* or NULL */
/* Replaces `f` if this node drops its share, and nothing else is known to fail. */
void own_share_add_finding(const struct monitor *m, const struct watched *w, struct finding *f,
                           struct arena *a);

/* --- monitor_failed_pods.c --- */

/* Records the holder's failed Pods in the memory. It does so only while the IP has a failure, so
 * that a harmless failure of a Pod costs no write. */
void failed_pods_save(const struct monitor *m, const struct watched *w);
/* Reads the failed Pods from the memory. Returns true if one of them seemed to be starting. */
bool failed_pods_recall(const struct monitor *m, struct watched *w);
