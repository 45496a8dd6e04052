/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages of kind 3: the question to a node whose heartbeat is late, and its answer. They travel
 * on the port of the gossip, which is open if the node is a member. The header is that of
 * heartbeat_wire.h, without entries. It is followed by:
 *
 *     flags 1: 1 an answer, 2 about the heartbeats of ring_fsm.h, 4 the sender sends these
 *
 * The seq of a question is its time on the sender's clock. The answer has it as its echo, and the
 * boot of the question as to_boot.
 */
#pragma once

#include "heartbeat/heartbeat_wire.h"

struct heartbeat_question {
    struct heartbeat_head head;
    bool is_answer;
    bool is_of_ring;
    bool sends; /* in an answer: the node that has asked should be getting heartbeats */
};

/* Returns the length; `ret` has room for HEARTBEAT_PACKET_MAX bytes. */
size_t heartbeat_question_write(uint8_t *ret, const struct heartbeat_question *q,
                                const struct heartbeat_key *key);

enum heartbeat_reading heartbeat_question_read(struct heartbeat_question *ret, const uint8_t *bytes,
                                               size_t len, const struct heartbeat_key *key);
