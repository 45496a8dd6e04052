/* SPDX-License-Identifier: Apache-2.0 */
#include "model_events.h"

#include <stdio.h>

enum { DETECTION_MS = 400, WAIT_MS = 8000, GIVE_UP_MS = 65000, STEP_MS = 50 };

const char *const event_names[EVENTS] = {
    "data",
    "client-fin",
    "pod-fin",
    "reset",
    "reuse",
    "new-client",
    "to-entry",
    "to-home",
    "to-third",
    "wait",
    "entry-returns",
    "home-returns",
    "entry-pauses",
    "home-pauses",
    "home-is-cut-off",
    "gossip-fails",
    "entry-crashes",
    "home-crashes",
    "entry-restarts",
    "home-restarts",
    "home-false-shutdown",
    "false-shutdown",
    "shutdown",
    "power-loss",
    "tests-fail",
    "tests-have-failed",
    "node-is-deleted",
    "reset-is-lost",
    "messages-are-lost",
    "reply-is-late",
    "token-is-late",
};

void events_begin(enum model_product product, bool traces)
{
    world = (struct model_world){.product = product, .now_ms = 1000000, .pod_port = 8080};
    for (int n = 0; n < NODES; n++)
        speaker_start(n);
    speakers_run(4000);
    world.traces = traces;
    traffic_connect(CLIENT);
}

static int node_of(enum model_event e)
{
    const bool is_home = e == TO_HOME || e == HOME_RETURNS || e == HOME_PAUSES ||
                         e == HOME_IS_CUT_OFF || e == HOME_CRASHES || e == HOME_RESTARTS ||
                         e == HOME_FALSE_SHUTDOWN;

    return e == TO_THIRD ? THIRD : is_home ? HOME : ENTRY;
}

static bool can_write(const struct model_socket *k)
{
    return k != NULL && k->state == OPEN && !k->has_sent_fin;
}

bool event_is_possible(enum model_event e)
{
    const struct model_node *n = &world.nodes[node_of(e)];
    const struct model_socket *client = &world.clients[CLIENT];
    const bool works = !n->is_cut && n->speaker == RUNS;

    switch (e) {
    case DATA:
        return can_write(client) || can_write(traffic_pod_socket(CLIENT));
    case CLIENT_FIN:
        return can_write(client);
    case POD_FIN:
        return can_write(traffic_pod_socket(CLIENT));
    case RESET:
    case RESET_IS_LOST:
        return client->state == OPEN;
    case REUSE:
        return world.connections == 1 && !world.reconnects;
    case NEW_CLIENT:
        return world.gate == ENTRY && world.clients[STRANGER].connection == 0;
    case TO_ENTRY:
    case TO_HOME:
    case TO_THIRD:
        return works && !n->is_deleted && world.gate != node_of(e);
    case ENTRY_RETURNS:
    case HOME_RETURNS:
        return !works || (e == ENTRY_RETURNS && world.has_blocked_gossip);
    case ENTRY_PAUSES:
    case HOME_PAUSES:
    case HOME_IS_CUT_OFF:
        return !n->is_cut;
    case GOSSIP_FAILS:
        return works && !world.has_blocked_gossip;
    case ENTRY_CRASHES:
    case HOME_CRASHES:
    case ENTRY_RESTARTS:
    case HOME_RESTARTS:
    case HOME_FALSE_SHUTDOWN:
    case FALSE_SHUTDOWN:
    case SHUTDOWN:
        return works;
    case POWER_LOSS:
        return !n->is_off;
    case TESTS_FAIL:
    case TESTS_HAVE_FAILED:
        return !world.has_broken_path &&
               (e == TESTS_FAIL || (!world.loses_messages && world.delays == NULL));
    case NODE_IS_DELETED:
        return !n->is_deleted;
    case MESSAGES_ARE_LOST:
    case REPLY_IS_LATE:
    case TOKEN_IS_LATE:
        return !world.loses_messages && world.delays == NULL;
    case WAIT:
        break;
    }
    return true;
}

static void act(enum model_event e)
{
    struct model_socket *client = &world.clients[CLIENT];

    for (int i = 0; i < 2 * CLIENTS && e == DATA; i++) {
        traffic_write(&world.clients[i % CLIENTS]);
        traffic_write(traffic_pod_socket(i % CLIENTS));
    }
    world.reconnects |= e == REUSE;
    if (e == POD_FIN || e == REUSE)
        traffic_close(e == POD_FIN || client->state == OPEN ? traffic_pod_socket(CLIENT) : NULL);
    else if (e == CLIENT_FIN)
        traffic_close(client);
    else if (e == RESET || e == RESET_IS_LOST)
        traffic_reset(client, e == RESET_IS_LOST);
    else if (e == NEW_CLIENT)
        traffic_connect(STRANGER);
}

static void bring_back(int i)
{
    struct model_node *n = &world.nodes[i];

    n->is_cut = n->is_paused = n->is_off = false;
    world.has_blocked_gossip &= i != ENTRY;
    if (n->speaker != RUNS)
        speaker_start(i);
}

static void cause_fault(enum model_event e, int i)
{
    struct model_node *n = &world.nodes[i];
    const bool restarts = e == ENTRY_RESTARTS || e == HOME_RESTARTS;

    if (restarts || e == HOME_FALSE_SHUTDOWN || e == FALSE_SHUTDOWN || e == SHUTDOWN)
        speaker_terminate(i, !restarts);
    if (e == ENTRY_CRASHES || e == HOME_CRASHES || e == POWER_LOSS)
        speaker_kill(i);
    if (e == SHUTDOWN || e == POWER_LOSS) {
        n->is_off = true;
        n->kernel = (struct model_kernel){0};
    }
    n->is_paused |= e == ENTRY_PAUSES || e == HOME_PAUSES;
    n->is_cut |= n->is_paused || n->is_off || e == HOME_IS_CUT_OFF;
    n->is_deleted |= e == NODE_IS_DELETED;
    world.has_blocked_gossip |= e == GOSSIP_FAILS;
    world.has_broken_path |= e == TESTS_FAIL || e == TESTS_HAVE_FAILED;
    speakers_run(e == TESTS_HAVE_FAILED ? GIVE_UP_MS : DETECTION_MS);
    if (restarts)
        speaker_start(i);
}

static bool is_reply(const struct handoff_note *note)
{
    return note->kind == HANDOFF_SHADOWED || note->kind == HANDOFF_TAKEN;
}

static bool returns_token(const struct handoff_note *note)
{
    return note->kind == HANDOFF_SHADOW && note->flows[0].attempt % 2 == 1;
}

/* The next event comes just after such a message was sent, if one is due within a few seconds. */
static void delay(bool (*delays)(const struct handoff_note *note))
{
    world.delays = delays;
    world.delayed = 0;
    for (int ms = 0; ms < 3000 && world.delayed == 0; ms += STEP_MS)
        speakers_run(STEP_MS);
}

void event_play(enum model_event e)
{
    if (!event_is_possible(e))
        return;
    if (world.traces)
        printf("#   %s, at %d ms\n", event_names[e], (int)(world.now_ms % 1000000));
    world.loses_messages |= e == MESSAGES_ARE_LOST;
    if (e > MESSAGES_ARE_LOST)
        delay(e == REPLY_IS_LATE ? is_reply : returns_token);
    if (e >= MESSAGES_ARE_LOST)
        return;
    if (e >= ENTRY_PAUSES && e != RESET_IS_LOST)
        cause_fault(e, node_of(e));
    else if (e == ENTRY_RETURNS || e == HOME_RETURNS)
        bring_back(node_of(e));
    else if (e >= TO_ENTRY && e <= TO_THIRD)
        speakers_move_traffic(node_of(e));
    else
        act(e);
    speakers_notice();
    speakers_run(e == WAIT ? WAIT_MS : STEP_MS);
    world.loses_messages = false;
    world.delays = NULL;
}
