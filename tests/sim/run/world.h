/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the simulation of `steellb run --peers`. main.c describes it. */
#pragma once

#include "run/run_int.h"

enum { HOSTS_MAX = 4, SERVICES_MAX = 8, POOL_MAX = 16 };

/* An IP is a number: the first pool, then the IPs that Services request, then the second pool. */
enum { FIRST_REQUESTED = POOL_MAX, FIRST_OF_SECOND = 32, IPS = 64, NO_IP = -1 };

#define MS(n) ((int64_t)(n) * NS_PER_MS)

/* One version of the file of a Service. */
struct file {
    bool exists, has_endpoints, is_dual, wants_second_pool;
    int request; /* 0: none */
};

struct folder {
    struct file services[SERVICES_MAX];
    bool has_second_pool;
};

struct host {
    char name[8];
    struct folder folder;
    struct text saved, older_saved; /* ips.json, and an earlier version of it */
    bool is_cut;                    /* it has started without a network */
    bool is_up, is_member;          /* the second is true once it may announce */
    struct run run;
    struct run_options options;
    struct text shared;
    struct mono shared_at;
    int ips[SERVICES_MAX]; /* of the plan that it has applied */
    bool announces[SERVICES_MAX];
    struct mono probes_until[SERVICES_MAX];
    unsigned alive;         /* a bit for each host that counts as alive in that plan */
    unsigned planned_alive; /* the same for the plan that is under way */
};

struct world {
    uint64_t random;
    bool is_verbose;
    struct host hosts[HOSTS_MAX];
    size_t host_count;
    int pool_size;
    unsigned loss_percent;
    bool probes_new_ips; /* as in Layer 2; with BGP alone, a new IP is announced at once */
    struct folder repository;
    size_t changes_shared;
};

extern struct world world;

/* --- events.c: the clock --- */

int64_t any_between(int64_t low, int64_t high);
bool any_percent(unsigned percent);
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* `owner` is what events_cancel compares, and may be NULL. */
void event_after(int64_t ns, const void *owner, void (*fn)(void *arg), void *arg);
void events_cancel(const void *owner);
void events_run_for(int64_t ns);
void events_reset(void);

/* --- repository.c: the files --- */

void folder_read_into(struct manifest *m, const struct folder *f);
int service_ip(const struct plan *p, size_t service); /* its IPv4 address */
struct ip ip_numbered(int ip);

/* --- host.c: the processes and their network --- */

void host_start(struct host *h);
void host_crash(struct host *h);
void host_connect(struct host *h); /* ends `is_cut` */
void host_read_folder(struct host *h);

/* --- judge.c: the rules --- */

void judge_reset(void);
void judge_edit(size_t service); /* the repository has removed or moved it */
void judge_crash(const struct host *h);
void judge_lost_state(const struct host *h); /* it is down, and now has an old state or none */
void judge_start(const struct host *h);      /* also after a host was connected */
void judge_plan(const struct host *h);       /* it has applied one */
void judge_message(const struct host *from, const struct host *to, bool is_lost);
void judge_announcements(void);
void judge_step(void); /* the pause after one has ended */
void judge_end(void);
bool judge_has_failed(void);
bool judge_has_excused(void);
