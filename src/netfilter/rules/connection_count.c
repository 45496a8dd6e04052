/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/connection_count.h"

#include "base/mem.h"
#include "rules/rules_process.h"

#include <errno.h>
#include <stdlib.h>

#define PATIENCE_NS (8 * NS_PER_SEC) /* `steellb status` waits for 10 s */

static void end_wait(struct connection_count *c, int result)
{
    void (*done)(void *arg) = c->done;

    timer_stop(&c->patience);
    c->result = result;
    c->done = NULL;
    if (done != NULL)
        done(c->arg);
}

static void on_reply(void *arg, int result, struct rd rest)
{
    struct connection_count *c = arg;

    if (c->done == NULL) /* the wait has timed out */
        return;
    for (c->count = 0; result == 0 && rest.left > 0; c->count++) {
        c->groups = array_grow(c->groups, &c->cap, c->count + 1, sizeof(*c->groups));
        c->groups[c->count] = flow_group_read(&rest);
    }
    end_wait(c, result == 0 && rest.bad ? -EBADMSG : result);
}

/* An old count of 0 would tell an operator that the node can be rebooted. */
static void on_timeout(void *arg)
{
    end_wait(arg, -ETIMEDOUT);
}

void connection_count_ask(struct connection_count *c, const struct ip *ips, size_t count,
                          void (*done)(void *arg), void *arg)
{
    struct rules_channel *channel = rules_process_channel(RULES_COUNT);
    CLEANUP(wr_done) struct wr w = wr_growing();

    if (c->done == NULL)
        timer_in(&c->patience, PATIENCE_NS);
    c->done = done;
    c->arg = arg;
    if (rules_channel_is_busy(channel))
        return;
    ips_request_write(&w, ips, count);
    rules_channel_ask(channel, &w, on_reply, c);
}

void connection_count_init(struct connection_count *c, struct event_base *base)
{
    *c = (struct connection_count){.result = -EAGAIN};
    timer_init(&c->patience, base, LOOP_PRIORITY_USUAL, on_timeout, c);
}

void connection_count_done(struct connection_count *c)
{
    timer_stop(&c->patience);
    free(c->groups);
    rules_channel_end(rules_process_channel(RULES_COUNT));
}
