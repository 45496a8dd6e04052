/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the connections in passes, and connects handoff_fsm with gossip and the rules process. */
#include "relay/handoff.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/timer.h"
#include "relay/handoff_fsm.h"
#include "relay/handoff_pace_fsm.h"
#include "relay/handoff_post.h"
#include "relay/handoff_remnants.h"
#include "relay/shadows.h"

#include <event2/util.h>
#include <stdlib.h>
#include <string.h>

#define REST_NS ((FREEZE_MS + 1000) * NS_PER_MS)
/* How long to wait for a reply to SEEK. Only the node that has the Pod sends one. */
#define SEEK_WAIT_NS NS_PER_SEC
/* How long a shutdown waits for young connections to get their shadows. */
#define SHADOW_WAIT_NS NS_PER_SEC

enum {
    /* The most offers at a time. Their messages fit into a socket's default buffer. */
    WINDOW = 256,
    CHECKS_MAX = 2048, /* the most connections that one turn checks */
};

struct flows {
    struct handoff_flow *items;
    size_t count, cap;
    struct mono deadline; /* the earliest one */
};

struct handoff {
    struct handoff_checks checks;
    const struct relay_options *options;
    struct handoff_post post;
    struct handoff_fsm fsm;
    struct handoff_pace pace;
    struct handoff_remnants *remnants;
    void (*finished)(void *arg);
    void *finished_arg;
    struct timer work, tick, next_pass, rest, finish;
    bool is_draining, has_frozen;
    struct shadows *shadows; /* from handoff_prefer_adoption */
    struct mono shadows_until;

    /* The connections that wait for the rules process, by action. */
    struct flows waiting[HANDOFF_ACTIONS];
    struct flows asked; /* those on which the rules process is working */

    struct mono pass_began; /* unset: no pass is under way */
    struct mono first_seek; /* the first SEEK since handoff_leave */
    bool is_listing;
    /* The connections of this pass. A speaker that leaves keeps the last list, for its remnants. */
    struct flows listed;
    size_t offered; /* how many of `listed` have been handled */
    uint32_t attempt;
    int64_t list_ns;
    size_t results[HANDOFF_RESULTS];
    struct handoff_report report;
};

static void flows_add(struct flows *all, const struct handoff_flow *f)
{
    all->items = array_grow(all->items, &all->cap, all->count + 1, sizeof(*f));
    all->items[all->count++] = *f;
}

static void flows_done(struct flows *all)
{
    free(all->items);
    *all = (struct flows){0};
}

/* --- messages --- */

static void on_send(void *arg, uint64_t peer, enum handoff_kind kind, const struct handoff_flow *f)
{
    struct handoff *h = arg;

    handoff_post_send(&h->post, peer, kind, f);
}

static bool is_dead(void *arg, uint64_t peer)
{
    const struct handoff *h = arg;
    const struct known_node *n = handoff_node_with(h->options->membership, peer);

    return n == NULL || !n->is_watched || n->health.state == PEER_DEAD;
}

static bool has_left(void *arg, uint64_t peer)
{
    const struct handoff *h = arg;
    const struct known_node *n = handoff_node_with(h->options->membership, peer);

    return n != NULL && relay_member_has_left(h->options->membership, n->name);
}

void handoff_heard(struct handoff *h, struct handoff_note *note, const char *from)
{
    if (note->kind == HANDOFF_REMAINS)
        handoff_remnants_heard(h->remnants, from, note);
    if (!membership_has_key(h->options->membership))
        return;
    for (size_t i = 0; i < note->count; i++) {
        if (note->kind == HANDOFF_OFFER)
            note->flows[i].result = handoff_checks_take(&h->checks, &note->flows[i], from);
        if (note->kind == HANDOFF_HERE &&
            handoff_checks_on_found(&h->checks, note->flows[i].pod.ip, from))
            handoff_hurry(h);
        handoff_fsm_on_note(&h->fsm, note->sender, note->kind, &note->flows[i]);
    }
    timer_soon(&h->work);
}

/* --- the rules process --- */

static void ask(struct handoff *h, struct handoff_request *q, rules_reply_fn fn)
{
    handoff_post_ask(&h->post, q, fn, h);
}

static void on_act(void *arg, enum handoff_action action, const struct handoff_flow *f,
                   struct mono deadline)
{
    struct handoff *h = arg;

    flows_add(&h->waiting[action], f);
    h->waiting[action].deadline = mono_earlier(h->waiting[action].deadline, deadline);
}

static void on_acted(void *arg, int result, struct rd rest)
{
    struct handoff *h = arg;

    for (size_t i = 0; i < h->asked.count; i++) {
        h->asked.items[i].result = result < 0 ? HANDOFF_KERNEL : handoff_flow_read(&rest).result;
        handoff_fsm_on_kernel(&h->fsm, mono_now(), &h->asked.items[i]);
    }
    flows_done(&h->asked);
    timer_soon(&h->work);
}

/* Sends the next batch to the rules process. Only one request runs at a time, so that the next one
 * collects what arrives meanwhile. */
static void act(struct handoff *h)
{
    static const enum handoff_step steps[HANDOFF_ACTIONS] = {
        [HANDOFF_DO_TAKE] = HANDOFF_TAKE,       [HANDOFF_DO_UNDO] = HANDOFF_UNDO,
        [HANDOFF_DO_RELEASE] = HANDOFF_RELEASE, [HANDOFF_DO_CHECK] = HANDOFF_CHECK,
        [HANDOFF_DO_FIND] = HANDOFF_FIND,
    };

    for (size_t i = HANDOFF_ACTIONS; i-- > 0 && h->asked.count == 0;) {
        if (h->waiting[i].count == 0)
            continue;
        h->asked = TAKE_STRUCT(h->waiting[i]);
        h->has_frozen = h->has_frozen || steps[i] == HANDOFF_TAKE;
        ask(h,
            &(struct handoff_request){.step = steps[i],
                                      .flows = h->asked.items,
                                      .count = h->asked.count,
                                      .deadline = h->asked.deadline},
            on_acted);
    }
}

/* --- passes --- */

static void on_ended(void *arg, enum handoff_result result)
{
    struct handoff *h = arg;

    h->results[result]++;
    h->report.done += result == HANDOFF_OK;
}

static void on_listed(void *arg, int result, struct rd rest)
{
    struct handoff *h = arg;

    h->is_listing = false;
    h->listed.count = h->offered = 0;
    h->list_ns = mono_sub(mono_now(), h->pass_began);
    while (result == 0 && rest.left > 0) {
        const struct handoff_flow f = handoff_flow_read(&rest);

        flows_add(&h->listed, &f);
    }
    timer_soon(&h->work);
}

/* Schedules the next pass. An unset time ends the passes. */
static void plan_pass(struct handoff *h, struct mono at)
{
    timer_at(&h->next_pass, at);
    if (!mono_is_set(at) && timer_is_pending(&h->finish))
        timer_in(&h->finish, 0);
}

static void begin_pass(void *arg)
{
    struct handoff *h = arg;

    h->report.obstacle = handoff_checks_obstacle(&h->checks);
    /* Skip the pass if there is an obstacle. A speaker that leaves still needs the list, for its
     * remnants. */
    if (h->report.obstacle != HANDOFF_OK && !h->checks.is_leaving) {
        plan_pass(h, handoff_pace_on_obstacle(mono_now()));
        return;
    }
    h->pass_began = mono_now();
    h->is_listing = true;
    h->attempt++;
    h->fsm.silent_count = 0;
    ask(h, &(struct handoff_request){.step = HANDOFF_LIST, .ips = *h->checks.addresses}, on_listed);
}

static void end_pass(struct handoff *h)
{
    const size_t done = h->results[HANDOFF_OK];
    const struct handoff_pass pass = {
        .began = h->pass_began,
        .list_ns = h->list_ns,
        .has_progress = done + h->results[HANDOFF_UNCONFIRMED] > 0,
        .needs_retry = h->results[HANDOFF_NO_ANSWER] + h->results[HANDOFF_NOT_DRAINED] > 0 ||
                       (h->results[HANDOFF_NO_ENDPOINT] > 0 &&
                        mono_sub(h->pass_began, h->first_seek) < SEEK_WAIT_NS),
    };

    if (done > 0)
        log_info("handed connections to the nodes of their Pods", F_S("event", "handOff"),
                 F_U("count", done),
                 F_U("remaining", h->listed.count - done - h->results[HANDOFF_KNOWN]));
    h->results[HANDOFF_OK] = h->results[HANDOFF_KNOWN] = 0;
    memcpy(h->report.remaining, h->results, sizeof(h->results));
    memset(h->results, 0, sizeof(h->results));
    if (!h->checks.is_leaving)
        flows_done(&h->listed);
    h->offered = h->listed.count;
    h->pass_began = (struct mono){0};
    plan_pass(h,
              h->is_draining ? handoff_pace_on_pass(&h->pace, mono_now(), pass) : (struct mono){0});
}

/* Asks all peers which of them has the connection's Pod. A Pod keeps its connections when it leaves
 * the EndpointSlices, which then no longer name its node. */
static void seek(struct handoff *h, const struct handoff_flow *f)
{
    const char *peers[RELAY_PEERS_MAX];

    if (!handoff_checks_should_seek(&h->checks, f->pod.ip))
        return;
    h->first_seek = mono_earlier(h->first_seek, mono_now());
    for (size_t i = handoff_checks_peers(&h->checks, peers); i-- > 0;)
        on_send(h, handoff_id_of(peers[i]), HANDOFF_SEEK, f);
}

/* Tries to have the connection adopted instead of handed off. Returns HANDOFF_KNOWN if it has been
 * adopted, HANDOFF_UNCONFIRMED if that may still happen, and HANDOFF_OK if it must be offered. */
static enum handoff_result try_adoption(const struct handoff *h, const struct handoff_flow *f,
                                        const char *node)
{
    const enum handoff_result r = shadows_leave(h->shadows, f, node);

    if (r == HANDOFF_OK || (r == HANDOFF_UNCONFIRMED && mono_before(mono_now(), h->shadows_until)))
        return HANDOFF_UNCONFIRMED;
    return r == HANDOFF_KNOWN ? r : HANDOFF_OK;
}

static void offer_some(struct handoff *h, struct flows *ret_offered)
{
    const bool is_late = !handoff_pace_may_offer(&h->pace, mono_now());

    for (size_t n = 0; h->is_draining && h->offered < h->listed.count && h->fsm.offers < WINDOW;
         n++) {
        struct handoff_flow *f = &h->listed.items[h->offered];
        const char *node = NULL;

        if (n == CHECKS_MAX) {
            timer_in(&h->work, NS_PER_MS);
            return;
        }
        h->offered++;
        f->attempt = h->attempt;
        if (h->report.obstacle != HANDOFF_OK)
            f->result = h->report.obstacle;
        if (f->result == HANDOFF_OK)
            f->result = handoff_checks_give(&h->checks, f, &node);
        if (f->result == HANDOFF_NO_ENDPOINT)
            seek(h, f);
        if (f->result == HANDOFF_OK)
            f->result = try_adoption(h, f, node);
        if (f->result == HANDOFF_OK && is_late)
            f->result = HANDOFF_NO_TIME;
        if (f->result == HANDOFF_OK && handoff_fsm_is_silent(&h->fsm, handoff_id_of(node)))
            f->result = HANDOFF_NO_ANSWER;
        if (f->result != HANDOFF_OK) {
            h->results[f->result]++;
            continue;
        }
        flows_add(ret_offered, f);
        handoff_fsm_offer(&h->fsm, mono_now(), handoff_id_of(node), f);
    }
    if (mono_is_set(h->pass_began) && !h->is_listing && h->fsm.offers == 0)
        end_pass(h);
}

/* --- events --- */

static void on_work(void *arg)
{
    CLEANUP(flows_done) struct flows offered = {0};
    struct handoff *h = arg;

    offer_some(h, &offered);
    if (offered.count > 0)
        ask(h, &(struct handoff_request){HANDOFF_LOOSEN, offered.items, .count = offered.count},
            NULL);
    act(h);
    handoff_post_flush(&h->post);
    if (h->fsm.items.count > 0 && !timer_is_pending(&h->tick))
        timer_in(&h->tick, HANDOFF_TICK_NS);
    timer_in(&h->rest, REST_NS);
}

static void on_tick(void *arg)
{
    struct handoff *h = arg;

    handoff_fsm_tick(&h->fsm, mono_now());
    on_work(h);
}

static void on_rest(void *arg)
{
    struct handoff *h = arg;

    handoff_checks_reset(&h->checks);
    if (h->has_frozen)
        ask(h, &(struct handoff_request){.step = HANDOFF_THAW}, NULL);
    h->has_frozen = false;
}

void handoff_hurry(struct handoff *h)
{
    const struct mono at = handoff_pace_hurry(&h->pace, mono_now());

    if (!mono_is_set(h->pass_began))
        plan_pass(h, h->is_draining ? at : (struct mono){0});
}

void handoff_set_draining(struct handoff *h, bool is_draining)
{
    if (is_draining == h->is_draining)
        return;
    h->is_draining = is_draining;
    h->report = (struct handoff_report){0};
    handoff_hurry(h);
}

void handoff_leave(struct handoff *h, struct mono deadline)
{
    h->checks.is_leaving = true;
    h->pace.deadline = deadline;
    h->first_seek = (struct mono){0};
    handoff_hurry(h);
}

void handoff_prefer_adoption(struct handoff *h, struct shadows *shadows)
{
    h->shadows = shadows;
    h->shadows_until = mono_earlier(h->shadows_until, mono_add(mono_now(), SHADOW_WAIT_NS));
}

static void on_finish(void *arg)
{
    struct handoff *h = arg;

    handoff_remnants_tell(h->remnants, h->listed.items, h->listed.count, h->finished,
                          h->finished_arg);
}

void handoff_finish(struct handoff *h, void (*done)(void *arg), void *arg)
{
    h->finished = done;
    h->finished_arg = arg;
    timer_init(&h->finish, h->options->base, LOOP_PRIORITY_USUAL, on_finish, h);
    timer_at(&h->finish, mono_add(handoff_pace_on_moved(&h->pace, mono_now()), -HANDOFF_TELL_NS));
    handoff_hurry(h);
}

void handoff_log_remaining(const struct handoff *h)
{
    static const char *const text = "connections stay on this node";

    if (mono_is_set(h->pass_began)) { /* the deadline has interrupted a pass */
        log_info(text, F_S("op", "shutdown"), F_S("reason", handoff_result_text(HANDOFF_NO_TIME)));
        return;
    }
    for (int i = 0; i < HANDOFF_RESULTS; i++) {
        if (h->report.remaining[i] > 0)
            log_info(text, F_S("op", "shutdown"), F_U("count", h->report.remaining[i]),
                     F_S("reason", handoff_result_text((enum handoff_result)i)));
    }
}

const struct handoff_report *handoff_report(const struct handoff *h)
{
    return &h->report;
}

struct handoff *handoff_new(const struct handoff_checks *checks)
{
    struct handoff *h = xcalloc(1, sizeof(*h));
    struct event_base *base = checks->options->base;

    h->checks = *checks;
    h->options = checks->options;
    h->post = (struct handoff_post){.options = checks->options, .links = checks->links};
    h->remnants = handoff_remnants_new(&h->checks);
    h->fsm.hooks = (struct handoff_hooks){on_send, on_act, on_ended, is_dead, has_left, h};
    /* Start at a random number, so that our attempts differ from those of a predecessor. */
    evutil_secure_rng_get_bytes(&h->attempt, sizeof(h->attempt));
    timer_init(&h->work, base, LOOP_PRIORITY_USUAL, on_work, h);
    timer_init(&h->tick, base, LOOP_PRIORITY_USUAL, on_tick, h);
    timer_init(&h->next_pass, base, LOOP_PRIORITY_USUAL, begin_pass, h);
    timer_init(&h->rest, base, LOOP_PRIORITY_USUAL, on_rest, h);
    return h;
}

struct handoff *handoff_free(struct handoff *h)
{
    rules_channel_end(rules_process_channel(RULES_HANDOFF));
    timer_stop(&h->work);
    timer_stop(&h->tick);
    timer_stop(&h->next_pass);
    timer_stop(&h->rest);
    timer_stop(&h->finish);
    handoff_remnants_free(h->remnants);
    handoff_fsm_done(&h->fsm);
    handoff_checks_reset(&h->checks);
    for (size_t i = 0; i < HANDOFF_ACTIONS; i++)
        flows_done(&h->waiting[i]);
    flows_done(&h->asked);
    flows_done(&h->listed);
    handoff_post_done(&h->post);
    free(h);
    return NULL;
}
