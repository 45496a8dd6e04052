/* SPDX-License-Identifier: Apache-2.0 */
/* Carries out the requests of one job in the rules process. Every call can wait for the kernel. */
#pragma once

#include "net/privileges.h"
#include "requests/rules_wire.h"

/* Shows the latest request of RULES_RETURN to the threads of the other jobs. */
struct rules_board {
    void (*put)(struct rules_board *b, struct rd request);
    /* A copy in the arena, or NULL before the first request. */
    const struct return_wish *(*get)(struct rules_board *b, struct arena *a);
};

bool rules_has_job(const struct rules_options *o, enum rules_job job);

struct rules_server;

/* Borrows the options. Call it before privileges are dropped. */
struct rules_server *rules_server_new(const struct rules_options *o, enum rules_job job);
/* Removes the job's rules, except for those that outlive the speaker. */
void rules_server_free(struct rules_server *s);

/* Appends the further bytes of the reply, and returns its result. -EINVAL: a malformed request. */
int rules_server_do(struct rules_server *s, struct rd request, struct wr *reply);
