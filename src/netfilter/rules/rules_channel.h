/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event loop's end of the two pipes for one job of the rules process. Requests are answered in
 * their order. If the process has died, they are never answered, and the daemon is about to exit.
 */
#pragma once

#include "base/timer.h"
#include "base/wire.h"

/* `result` is -errno on failure. `rest` is valid only during the call. The function may send
 * further requests, but must not wait for them. */
typedef void (*rules_reply_fn)(void *arg, int result, struct rd rest);

struct rules_call;

/* A zeroed channel behaves like that of a dead process. It must not move after rules_channel_init.
 */
struct rules_channel {
    bool is_open, has_ended;
    int to_child, from_child;
    struct event readable, writable;
    struct wr out, in;
    size_t sent;                     /* bytes of `out` */
    struct rules_call *first, *last; /* requests without a reply */
    uint64_t replies;
};

/* The process must ignore SIGPIPE. */
void rules_channel_init(struct rules_channel *c, struct event_base *base, int to_child_take,
                        int from_child_take);
void rules_channel_done(struct rules_channel *c);

/* Copies the request, which must not be empty. `fn` may be NULL, and is never called from
 * this function. */
void rules_channel_ask(struct rules_channel *c, const struct wr *request, rules_reply_fn fn,
                       void *arg);
bool rules_channel_is_busy(const struct rules_channel *c); /* false during the last reply's call */
/* Both block, but not beyond `end`: for the next reply, or for all. False if the time ran out. */
bool rules_channel_wait_one(struct rules_channel *c, struct mono end);
bool rules_channel_wait(struct rules_channel *c, struct mono end);
/* Tells the process to remove the job's rules. No function is called for a reply afterwards. */
void rules_channel_end(struct rules_channel *c);
