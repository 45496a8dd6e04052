/* SPDX-License-Identifier: Apache-2.0 */
/* What can happen in the world of model_world.h. */
#pragma once

#include "model_world.h"

enum model_event {
    DATA,
    CLIENT_FIN,
    POD_FIN,
    RESET,
    REUSE,      /* the Pod closes, the client does too, and connects again from the same port */
    NEW_CLIENT, /* it gets the source port of the first connection, if that is free */
    TO_ENTRY,
    TO_HOME,
    TO_THIRD,
    WAIT,
    ENTRY_RETURNS,
    HOME_RETURNS,

    ENTRY_PAUSES, /* this is the first fault */
    HOME_PAUSES,
    HOME_IS_CUT_OFF, /* so it takes the entry node for dead */
    GOSSIP_FAILS,    /* so the entry node seems dead, but keeps its traffic */
    ENTRY_CRASHES,
    HOME_CRASHES,
    ENTRY_RESTARTS,
    HOME_RESTARTS,
    HOME_FALSE_SHUTDOWN,
    FALSE_SHUTDOWN,
    SHUTDOWN,
    POWER_LOSS,
    TESTS_FAIL,
    TESTS_HAVE_FAILED, /* for so long that the nodes have given each other up */
    NODE_IS_DELETED,
    RESET_IS_LOST,
    /* These three last until the end of the next event. */
    MESSAGES_ARE_LOST,
    REPLY_IS_LATE,
    TOKEN_IS_LATE,
};
enum { FIRST_FAULT = ENTRY_PAUSES, EVENTS = TOKEN_IS_LATE + 1 };

extern const char *const event_names[EVENTS];

void events_begin(enum model_product product, bool traces); /* the connection has just opened */
bool event_is_possible(enum model_event e);
void event_play(enum model_event e); /* it skips an impossible one */
