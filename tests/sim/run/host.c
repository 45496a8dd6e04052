/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host runs the real run_plan.c, run_holdings.c and run_memory.c. This file takes the place of
 * what they call: the threads, the state file, the gossip and the announcer.
 */
#include "base/hash.h"
#include "base/text.h"
#include "run/state_dir.h"
#include "world.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define PROBE_NS MS(300)      /* the check of a new IP */
#define EXCHANGE_NS MS(30000) /* the gossip's periodic exchange */

/* The host is its own announcer, membership and worker. */
static struct host *host_of(const void *part)
{
    for (struct host *h = world.hosts;; h++) {
        if ((const char *)part >= (const char *)h && (const char *)part < (const char *)(h + 1))
            return h;
    }
}

static bool can_talk(const struct host *x, const struct host *y)
{
    return x != y && x->is_up && y->is_up && !x->is_cut && !y->is_cut;
}

/* --- threads --- */

static struct job {
    struct host *host; /* NULL: unused */
    worker_fn work, ended;
    void *arg;
} jobs[256];

static void finish_job(void *arg)
{
    const struct job job = *(struct job *)arg;

    *(struct job *)arg = (struct job){0};
    job.work(job.arg);
    job.ended(job.arg);
}

static void add_job(struct host *h, int64_t ns, worker_fn work, worker_fn ended, void *arg)
{
    struct job *job = jobs;

    while (job->host != NULL)
        job++;
    *job = (struct job){h, work, ended, arg};
    event_after(ns, job, finish_job, job);
}

/* The chores take a fixed time, so they end in their order. */
void worker_do(struct worker *w, worker_fn work, worker_fn ended, void *arg)
{
    struct host *h = host_of(w);

    add_job(h, w == h->run.chores ? MS(10) : MS(any_between(1, 20)), work, ended, arg);
}

bool worker_is_busy(const struct worker *)
{
    return false;
}

static void free_state(void *state)
{
    folder_state_free(state);
}

static void do_nothing(void *)
{
}

void run_free_state(struct run *run, struct folder_state *state_take)
{
    add_job(host_of(run), MS(10), free_state, do_nothing, state_take);
}

/* --- the state file --- */

int state_dir_open(struct state_dir *ret, const struct run_options *o, const struct caps_user *,
                   struct arena *, struct err *)
{
    *ret = (struct state_dir){open(".", O_RDONLY | O_CLOEXEC), ".", o->node_name, ""};
    return 0;
}

int state_dir_read(struct saved_state *ret, const struct state_dir *d, struct arena *a,
                   struct err *err)
{
    const struct host *h = host_of(d->manifests);

    return h->saved.len > 0 ? state_parse(ret, &h->saved, a, err) : -ENOENT;
}

int state_dir_write(const struct state_dir *d, const struct saved_state *s, struct err *)
{
    struct host *h = host_of(d->manifests);

    if (!h->is_up) /* it has crashed meanwhile */
        return 0;
    text_done(&h->saved);
    state_format(&h->saved, s);
    return 0;
}

/* --- the gossip --- */

static void deliver(const struct host *from, struct host *to, const struct text *bytes,
                    struct mono shared_at, bool is_lost)
{
    judge_message(from, to, is_lost);
    if (is_lost)
        trace("%s loses a message of %s", to->name, from->name);
    else if (bytes->len > 0)
        holdings_heard(&to->run, (const uint8_t *)bytes->chars, bytes->len,
                       mono_sub(mono_now(), shared_at));
}

/* A push/pull. */
static void exchange(struct host *x, struct host *y)
{
    CLEANUP(text_done) struct text of_y = {0};
    const struct mono at = y->shared_at;

    text_add_n(&of_y, text_str(&y->shared), y->shared.len);
    deliver(x, y, &x->shared, x->shared_at, any_percent(world.loss_percent));
    deliver(y, x, &of_y, at, any_percent(world.loss_percent));
}

static void exchange_with_all(void *host)
{
    for (struct host *peer = world.hosts; peer < world.hosts + world.host_count; peer++) {
        if (can_talk(host, peer))
            exchange(host, peer);
    }
}

static void exchange_periodically(void *host)
{
    struct host *peer = &world.hosts[any_between(0, (int64_t)world.host_count - 1)];

    if (can_talk(host, peer))
        exchange(host, peer);
    event_after(EXCHANGE_NS / 2, host, exchange_periodically, host);
}

void membership_share(struct membership *m, const uint8_t *bytes, size_t len)
{
    struct host *h = host_of(m);

    text_done(&h->shared);
    text_add_n(&h->shared, (const char *)bytes, len);
    h->shared_at = mono_now();
    world.changes_shared++;
    event_after(MS(any_between(1, 20)), h, exchange_with_all, h);
}

bool membership_is_alive(const struct membership *m, const char *node)
{
    const struct host *h = host_of(m);

    for (const struct host *peer = world.hosts; peer < world.hosts + world.host_count; peer++) {
        if (str_eq(peer->name, node))
            return peer->is_member && (peer == h || can_talk(h, peer));
    }
    return false;
}

static void on_members(void)
{
    for (struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        if (h->is_up)
            run_decide_again(&h->run);
    }
}

static void join(void *host)
{
    exchange_with_all(host);
    ((struct host *)host)->is_member = true;
    on_members();
}

/* --- the announcer --- */

struct membership *announcer_membership(const struct announcer *a)
{
    return (struct membership *)host_of(a);
}

bool announcer_is_leaving(const struct announcer *)
{
    return false;
}

void announcer_know(const struct announcer *, const char *, struct decide_node *, struct arena *)
{
}

static void set_announced(struct host *h, size_t service, bool is_announced)
{
    static struct run_service announced = {.announced.protocols = 1};
    static const char *const keys[SERVICES_MAX] = {"default/s0", "default/s1", "default/s2",
                                                   "default/s3", "default/s4", "default/s5",
                                                   "default/s6", "default/s7"};

    h->announces[service] = is_announced;
    h->probes_until[service] = (struct mono){0};
    if (is_announced)
        (void)map_put_str(&h->run.services, keys[service], &announced);
    else
        (void)map_del_str(&h->run.services, keys[service]);
}

static bool is_elected(const struct host *h, int ip)
{
    const struct host *best = NULL;
    uint64_t top = 0;

    for (size_t i = 0; i < world.host_count; i++) {
        const uint64_t weight =
            hash_text(HASH_START * (uint64_t)(ip + 1), world.hosts[i].name) >> 8;

        if ((h->alive & 1u << i) != 0 && weight % 1000 >= top) {
            top = weight % 1000;
            best = &world.hosts[i];
        }
    }
    return best == h;
}

/* The statements of the handover tell the other hosts only the IP, and not its Service. */
static void begin_announcing(struct host *h, size_t service)
{
    trace("%s announces s%zu at %d", h->name, service, h->ips[service]);
    set_announced(h, service, true);
    for (struct host *peer = world.hosts; peer < world.hosts + world.host_count; peer++) {
        if (peer == h || can_talk(h, peer))
            run_memory_establish(peer->run.memory, ip_numbered(h->ips[service]));
    }
}

static void announce(void *host)
{
    struct host *h = host;

    for (size_t i = 0; i < SERVICES_MAX; i++) {
        if (h->ips[i] == NO_IP || !h->folder.services[i].has_endpoints ||
            !is_elected(h, h->ips[i])) {
            set_announced(h, i, false);
        } else if (h->announces[i]) {
            continue;
        } else if (!world.probes_new_ips || mono_is_due(h->probes_until[i], mono_now()) ||
                   !run_memory_is_new(h->run.memory, ip_numbered(h->ips[i]))) {
            begin_announcing(h, i);
        } else if (!mono_is_set(h->probes_until[i])) {
            h->probes_until[i] = mono_add(mono_now(), PROBE_NS);
            event_after(PROBE_NS, h, announce, h);
        }
    }
}

static void end_applying(void *host)
{
    struct host *h = host;

    for (size_t i = 0; i < SERVICES_MAX; i++) {
        const int ip = service_ip(h->run.state->plan, i);

        if (ip == h->ips[i])
            continue;
        trace("%s gives s%zu the IP %d", h->name, i, ip);
        h->ips[i] = ip;
        set_announced(h, i, false);
    }
    h->alive = h->planned_alive;
    judge_plan(h);
    announce(h);
    h->run.applying = NULL;
    h->run.is_applying_plan = false;
    holdings_share(&h->run);
    run_go_on(&h->run);
}

void run_apply(struct run *run, struct folder_state *old_take)
{
    struct host *h = host_of(run);

    if (old_take != NULL)
        run_free_state(run, old_take);
    run->applying = (struct applying *)h;
    run->is_applying_plan = true;
    event_after(MS(any_between(1, 5)), h, end_applying, h);
}

/* Each plan calls it when it begins, which is when it copies the membership. */
void run_endpoints_know(const struct run_endpoints *e, struct store *, const struct map *,
                        struct arena *)
{
    struct host *h = host_of(e);

    h->planned_alive = 0;
    for (size_t i = 0; i < world.host_count; i++)
        h->planned_alive |= (unsigned)membership_is_alive((void *)h, world.hosts[i].name) << i;
}

/* --- what the hosts do not simulate --- */

/* They only crash, and never leave. */
bool membership_loss(const struct membership *, const char *, bool *, int64_t *)
{
    return false;
}

void run_apply_due(struct run *)
{
}

void run_endpoints_follow(struct run_endpoints *, struct store *)
{
}

bool run_endpoints_any(const struct run_endpoints *)
{
    return false;
}

void run_host_keep_owners(const struct map *, struct arena *)
{
}

void control_hold(struct control *, bool)
{
}

void report_refusal(const struct plan *)
{
    abort(); /* the generated files have no faults */
}

/* --- start and end --- */

static void on_established(void *host)
{
    holdings_share(&((struct host *)host)->run);
}

static void read_folder(void *host)
{
    host_read_folder(host);
}

void host_read_folder(struct host *h)
{
    CLEANUP(manifest_done) struct manifest m;

    folder_read_into(&m, &h->folder);
    if (h->is_up)
        run_decide(&h->run, &m, NULL);
}

void host_start(struct host *h)
{
    trace("%s starts%s%s", h->name, h->saved.len > 0 ? "" : " without a state",
          h->is_cut ? ", and has no network" : "");
    h->is_up = true;
    h->options =
        (struct run_options){.node_name = h->name, .namespace = DEFAULT_NAMESPACE, .lb_class = ""};
    h->run = (struct run){.options = &h->options,
                          .announcer = (void *)h,
                          .endpoints = (void *)h,
                          .decider = (void *)&h->run.decider,
                          .chores = (void *)&h->run.chores};
    h->run.memory = run_memory_new(&(struct run_memory_options){.run = &h->options,
                                                                .worker = h->run.chores,
                                                                .saved = do_nothing,
                                                                .established = on_established,
                                                                .arg = h});
    judge_start(h);
    holdings_start(&h->run);
    event_after(MS(any_between(1, 50)), h, read_folder, h);
    event_after(MS(any_between(1, 50)), h, join, h);
    event_after(any_between(1, EXCHANGE_NS), h, exchange_periodically, h);
}

void host_connect(struct host *h)
{
    trace("%s gets its network", h->name);
    h->is_cut = false;
    judge_start(h);
    join(h);
}

void host_crash(struct host *h)
{
    trace("%s crashes", h->name);
    judge_crash(h);
    h->is_up = h->is_member = h->is_cut = false;
    h->run.is_closing = true;
    events_cancel(h);
    for (struct job *job = jobs; job < jobs + ARRAY_SIZE(jobs);) {
        if (job->host != h) {
            job++;
            continue;
        }
        events_cancel(job);
        finish_job(job);
        job = jobs; /* it may have added one */
    }
    run_reading_done(&h->run.read);
    holdings_done(&h->run);
    run_memory_free(h->run.memory);
    folder_state_free(h->run.state);
    text_done(&h->shared);
    for (size_t i = 0; i < SERVICES_MAX; i++) {
        h->ips[i] = NO_IP;
        set_announced(h, i, false);
    }
    map_done(&h->run.services);
    on_members();
}
