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
    struct scheduled scheduled; /* the first member */
    struct watched *next;       /* of the same holder */
    const void *holder;
    struct ip ip;
    char *text;            /* of the cause in `scheduled`; owned; NULL while it answers */
    json_t *problem;       /* likewise, from finding_problem_json */
    uint64_t answered;     /* the ports that have ever accepted or refused a probe, by index */
    uint64_t used;         /* those that have ever accepted one */
    struct traced *traced; /* NULL until a probe is lost; the tracer owns it */
    struct grace *grace;   /* of the holder */
    uint32_t announcer;
    uint32_t last_hop; /* hash of the node that answered last, or of the next hop probed last */
    uint32_t router;   /* hash of the BGP peer through which `answered` was found */
    uint32_t took_us, since_s;
    uint8_t result, owners;   /* enum probe_result; diagnosis_owners */
    uint8_t port, port_count; /* `port`: the index of that of the cause */
    uint8_t complaints;       /* enum monitor_complaints */
    uint8_t reported;         /* enum cause, with the result of hop tests */
    struct {
        uint8_t port;     /* the index of the next one to probe */
        uint8_t failures; /* in a row, up to SCHEDULE_FAILURES */
        bool is_due;
    } own_share; /* monitor_own_share.c */
    bool is_turn_of_hop : 1;
    bool is_routed : 1, keeps_source : 1, is_seen : 1, is_steady : 1;
    bool was_resolved : 1; /* a host has ever answered for it by ARP or NDP */
    bool is_awaited : 1;   /* none has since it was added, or has moved */
    uint16_t ports[];      /* followed by the source port of the last SYN that each has accepted */
};

/* One round over the ports of an address. Its result is the worst one. */
struct asking {
    struct asking *next;
    struct monitor *monitor;
    struct watched *watched;
    struct probe_path path;
    size_t port; /* index of the one that is being asked */
    unsigned owners;
    unsigned controls;   /* probes of check_isolation that are under way */
    bool is_recalled;    /* the result is a failure only because of monitor_memory */
    uint16_t lossy_port; /* one that needed a second SYN, or failed; 0: none */
    struct ip gateway;   /* the target of one of them */
    struct {
        enum cause cause;
        enum probe_result result;
        bool may_be_unused; /* it stops counting when another port accepts */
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
    struct share_request *requests; /* of other nodes; monitor_own_share.c */
    struct prefix *subnets;         /* of this node; owned */
    size_t subnet_count, subnet_cap;
    bool knows_subnets;
    uint64_t counts[TIME_BOUNDS + 1];
    int64_t sum_ns;
};

/* monitor_results.c */
/* Tells the owner of the monitor that the finding has changed. `text`: of a successful probe. */
void monitor_report(struct monitor *m, struct watched *w, const char *text);
void monitor_each_watched(const struct monitor *m, void (*fn)(void *arg, struct watched *w),
                          void *arg);

/* monitor_shares.c */
struct prefix monitor_subnet_of(struct monitor *m, struct ip ip); /* zeroed: none of this node */

/* monitor_hops.c */
/* A peer may forward nothing, as a route reflector does. So probes stay with one peer while it has
 * a session, unless `skips`. Returns true if they have changed to another. */
bool monitor_choose_router(const struct monitor *m, struct watched *w, bool skips);
bool monitor_path(const struct monitor *m, const struct watched *w, struct probe_path *ret);
struct tracer *monitor_new_tracer(struct monitor *m);
void monitor_hint(struct monitor *m, struct watched *w, enum retest_hint hint, uint16_t port);
/* A router may send all probes to the same node. So every second probe of a routed IP goes straight
 * to one of the next hops, in turn. Returns its IP, or IP_NONE for a probe through the router. */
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

/* Saves them only while the IP has a failure, so that a harmless one costs no write. */
void failed_pods_save(const struct monitor *m, const struct watched *w);
/* Returns true if a Pod that seemed to be starting has failed. */
bool failed_pods_recall(const struct monitor *m, struct watched *w);
