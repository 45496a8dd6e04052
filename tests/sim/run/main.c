/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generated histories of two to four hosts of `steellb run --peers`, on a simulated clock.
 *
 *     run_sim SEED COUNT      with a COUNT of 1, it prints what happens
 *
 * Services are added to a repository, moved and removed. Each host gets the files one by one and in
 * any order, or all at once, and loses some for a while. Hosts crash, and return with their state,
 * an old one or none, and sometimes without a network at first. Messages get lost. judge.c has the
 * rules.
 */
#include "base/log.h"
#include "base/text.h"
#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS = 30 };

struct world world;

static size_t added;     /* Services; a name is used only once */
static int next_request; /* likewise */
static size_t order[SERVICES_MAX];

static struct host *any_host(void)
{
    return &world.hosts[any_between(0, (int64_t)world.host_count - 1)];
}

static size_t any_service(void)
{
    return order[any_between(0, added > 0 ? (int64_t)added - 1 : 0)];
}

/* --- files --- */

static void pull(struct host *h)
{
    trace("%s gets all files", h->name);
    h->folder = world.repository;
    host_read_folder(h);
}

static void copy_file(struct host *h, size_t service)
{
    trace("%s gets the file of s%zu", h->name, service);
    h->folder.services[service] = world.repository.services[service];
    host_read_folder(h);
}

static void lose_file(struct host *h, size_t service)
{
    trace("%s loses the file of s%zu", h->name, service);
    h->folder.services[service].exists = false;
    host_read_folder(h);
}

static void add_service(void)
{
    const size_t s = order[added++];

    trace("s%zu is added", s);
    world.repository.services[s] =
        (struct file){.exists = true, .has_endpoints = any_percent(85), .is_dual = any_percent(20)};
    if (any_percent(70))
        copy_file(any_host(), s);
}

static void edit_service(size_t s)
{
    struct file *f = &world.repository.services[s];

    judge_edit(s);
    if (any_percent(40)) {
        trace("s%zu is removed", s);
        f->exists = false;
    } else if (f->request != 0) {
        trace("s%zu no longer has a request", s);
        f->request = 0;
    } else if (f->is_dual || f->wants_second_pool || any_percent(40)) {
        trace("s%zu requests the second pool", s);
        world.repository.has_second_pool = f->wants_second_pool = true;
    } else if (next_request < FIRST_OF_SECOND) {
        f->request = next_request++;
        trace("s%zu requests %d", s, f->request);
    }
    copy_file(any_host(), s);
}

/* --- faults --- */

static void copy_text(struct text *to, const struct text *from)
{
    text_done(to);
    text_add_n(to, text_str(from), from->len);
}

static void restart(struct host *h)
{
    if (any_percent(35)) {
        copy_text(&h->saved, any_percent(50) ? &h->older_saved : &(struct text){0});
        judge_lost_state(h);
    }
    if (any_percent(50))
        h->folder = world.repository;
    h->is_cut = any_percent(20);
    host_start(h);
    if (!h->is_cut)
        return;
    events_run_for(MS(any_between(500, 6000)));
    host_connect(h);
}

static void start_together(void)
{
    const size_t first = (size_t)(any_host() - world.hosts);

    for (struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        if (h->is_up)
            host_crash(h);
    }
    for (size_t i = 0; i < world.host_count; i++) {
        host_start(&world.hosts[(first + i) % world.host_count]);
        events_run_for(MS(any_between(0, 400)));
    }
    events_run_for(MS(2000));
}

/* --- histories --- */

static void take_step(void)
{
    struct host *h = any_host();
    const size_t s = any_service();
    const int64_t kind = any_between(0, 99);

    if (kind < 25 && added < SERVICES_MAX)
        add_service();
    else if (kind < 50)
        copy_file(h, s);
    else if (kind < 65)
        pull(h);
    else if (kind < 72 && world.repository.services[s].exists)
        edit_service(s);
    else if (kind < 76 && world.pool_size == POOL_MAX) /* a full pool gives such an IP away */
        lose_file(h, s);
    else if (kind < 80)
        copy_text(&h->older_saved, &h->saved);
    else if (kind < 83)
        start_together();
    else if (!h->is_up)
        restart(h);
    else if (kind < 92)
        host_crash(h);
}

/* Without the check of a new IP, nothing can stop two hosts that assign it in the same moment. */
static int64_t any_pause(void)
{
    if (any_percent(30))
        return MS(any_between(world.probes_new_ips ? 0 : 100, 400));
    return MS(any_between(400, 8000));
}

static void begin_history(uint64_t seed, bool is_verbose)
{
    memset(&world, 0, sizeof(world));
    world.random = seed;
    world.is_verbose = is_verbose;
    world.host_count = (size_t)any_between(2, HOSTS_MAX);
    world.pool_size = any_percent(25) ? 3 : POOL_MAX;
    world.probes_new_ips = any_percent(80);
    added = 0;
    next_request = FIRST_REQUESTED;
    for (size_t i = 0; i < SERVICES_MAX; i++) {
        const size_t k = (size_t)any_between(0, (int64_t)i);

        order[i] = order[k];
        order[k] = i;
    }
    judge_reset();
    for (size_t i = 0; i < world.host_count; i++) {
        struct host *h = &world.hosts[i];

        (void)snprintf(h->name, sizeof(h->name), "host%c", (char)('A' + i));
        for (size_t s = 0; s < SERVICES_MAX; s++)
            h->ips[s] = NO_IP;
    }
    for (size_t i = 0; i < world.host_count; i++) {
        host_start(&world.hosts[i]);
        events_run_for(MS(any_between(0, 5000)));
    }
    events_run_for(MS(2000));
    world.loss_percent = any_percent(30) ? 10 : 0;
}

static void end_history(void)
{
    world.loss_percent = 0;
    for (struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        if (!h->is_up)
            host_start(h);
        events_run_for(any_pause());
        pull(h);
        events_run_for(any_pause());
    }
    events_run_for(MS(600000));
    world.changes_shared = 0;
    events_run_for(MS(100000));
    judge_end();
    world.is_verbose = false;
    for (struct host *h = world.hosts; h < world.hosts + world.host_count; h++) {
        host_crash(h);
        text_done(&h->saved);
        text_done(&h->older_saved);
    }
    events_reset();
}

int main(int argc, char **argv)
{
    const uint64_t first = argc == 3 ? strtoull(argv[1], NULL, 10) : 0;
    const uint64_t count = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
    unsigned failed = 0, excused = 0;

    if (count == 0) {
        fprintf(stderr, "usage: run_sim SEED COUNT\n");
        return 2;
    }
    log_set_silent();
    for (uint64_t seed = first; seed < first + count; seed++) {
        begin_history(seed, count == 1);
        for (int i = 0; i < STEPS; i++) {
            take_step();
            events_run_for(any_pause());
            judge_step();
        }
        end_history();
        if (judge_has_failed())
            printf("the history with the seed %llu has failed\n", (unsigned long long)seed);
        failed += judge_has_failed();
        excused += judge_has_excused();
    }
    printf("%llu histories: %u failed, and %u had a host that could not know an IP\n",
           (unsigned long long)count, failed, excused);
    return failed > 0;
}
