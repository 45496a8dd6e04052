/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/captures.h"

#include "base/mem.h"
#include "base/timer.h"
#include "net/reverse_path.h"
#include "net/sysctl.h"
#include "trace/capture_socket.h"

#include <stdlib.h>

enum { REQUESTS_MAX = 16 }; /* at a time; further ones get no answer, and count as not tested */

#define ABANDONED_NS (20 * NS_PER_SEC) /* longer than the slowest hop test */
#define REPEAT_NS NS_PER_SEC /* the summary is kept so long, in case its message is lost */

struct request {
    struct request *next;
    struct captures *all;
    uint32_t id;
    struct ip ip, prober;
    struct capture *capture; /* NULL: finished */
    struct capture_summary summary;
    struct timer expiry;
};

struct captures {
    struct captures_options options;
    struct worker *closer; /* created for the first capture */
    struct request *requests;
    size_t count;
};

static void request_free(void *arg)
{
    struct request *r = arg, **at = &r->all->requests;

    while (*at != r)
        at = &(*at)->next;
    *at = r->next;
    r->all->count--;
    if (r->capture != NULL)
        (void)capture_end(r->capture, r->all->closer);
    timer_stop(&r->expiry);
    free(r);
}

static struct request *start(struct captures *all, const struct trace_message *m)
{
    CLEANUP(err_done) struct err err = {0};
    const struct captures_options *o = &all->options;
    struct capture *capture;
    struct request *r;

    if (all->count == REQUESTS_MAX || o->role_of(o->arg, m->target.ip) == CAPTURE_FOREIGN)
        return NULL;
    capture = capture_begin(o->base, o->routes, &m->target);
    if (capture == NULL)
        return NULL;
    if (all->closer == NULL && worker_new(&all->closer, o->base, &err) < 0)
        all->closer = NULL;
    r = xcalloc(1, sizeof(*r));
    *r = (struct request){.next = all->requests,
                          .all = all,
                          .id = m->id,
                          .ip = m->target.ip,
                          .prober = m->target.prober,
                          .capture = capture};
    timer_init(&r->expiry, o->base, LOOP_PRIORITY_WORK, request_free, r);
    timer_in(&r->expiry, ABANDONED_NS);
    all->requests = r;
    all->count++;
    return r;
}

/* Whether rp_filter drops the packets of `from` that arrive on that link. */
static bool is_filtered(const struct captures_options *o, struct ip from, uint32_t link)
{
    struct route_reply route;

    return from.family == IP_V4 && link != 0 &&
           routes_ask(o->routes, &(struct route_question){.to = from}, &route) &&
           route.ifindex != link && reverse_path_of(link) >= REVERSE_PATH_STRICT;
}

static void finish(struct request *r)
{
    const struct captures_options *o = &r->all->options;
    struct capture_summary *s = &r->summary;
    struct route_reply route = {0};

    *s = capture_end(TAKE(r->capture), r->all->closer);
    s->is_next_hop = o->role_of(o->arg, r->ip) == CAPTURE_NEXT_HOP;
    s->cannot_forward =
        sysctl_is_off(r->ip.family == IP_V4 ? "/proc/sys/net/ipv4/ip_forward"
                                            : "/proc/sys/net/ipv6/conf/all/forwarding");
    s->lacks_route = s->client.family != IP_NONE &&
                     !routes_ask(o->routes, &(struct route_question){.to = s->client}, &route);
    s->is_filtered = is_filtered(o, s->client, s->client_link);
    s->filters_probes = is_filtered(o, r->prober, s->probe_link);
    timer_in(&r->expiry, REPEAT_NS);
}

void captures_heard(struct captures *all, const struct trace_message *m)
{
    struct trace_message reply = {.kind = TRACE_STARTED, .id = m->id};
    struct request *r = all->requests;

    while (r != NULL && r->id != m->id)
        r = r->next;
    if (r == NULL && m->kind == TRACE_START)
        r = start(all, m);
    if (r == NULL)
        return;
    if (m->kind == TRACE_FINISH && (r->capture == NULL || !capture_needs_time(r->capture))) {
        if (r->capture != NULL)
            finish(r);
        reply.kind = TRACE_SUMMARY;
        reply.summary = r->summary;
    }
    all->options.send(all->options.arg, m->sender, &reply);
}

struct captures *captures_new(const struct captures_options *options)
{
    struct captures *all = xcalloc(1, sizeof(*all));

    all->options = *options;
    return all;
}

void captures_free(struct captures *all)
{
    for (struct request *r = all->requests, *next; r != NULL; r = next) {
        next = r->next;
        request_free(r);
    }
    worker_free(all->closer);
    free(all);
}
