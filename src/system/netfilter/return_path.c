/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/return_path.h"

#include "base/log.h"
#include "net/sysctl.h"
#include "netfilter/rules_process.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define START_WAIT_NS (2 * NS_PER_SEC)

struct return_path {
    struct rules_channel *channel;
    struct wr next; /* the latest request, while an earlier one is under way */
    struct return_state state;
    void (*changed)(void *arg); /* NULL during the start */
    void *arg;
};

/* --- requests --- */

static void on_reply(void *arg, int result, struct rd rest);

static void send_next(struct return_path *p)
{
    if (p->next.len == 0 || rules_channel_is_busy(p->channel))
        return;
    rules_channel_ask(p->channel, &p->next, on_reply, p);
    wr_done(&p->next);
}

static void on_reply(void *arg, int result, struct rd rest)
{
    struct return_path *p = arg;
    const int before = p->state.error;

    p->state = result < 0 ? (struct return_state){.error = result} : return_reply_read(rest);
    send_next(p);
    if (p->changed == NULL)
        return;
    if (p->state.error < 0 && p->state.error != before)
        log_warn("replies may not leave the way their requests came",
                 F_S("error", strerror(-p->state.error)));
    p->changed(p->arg);
}

void return_path_set(struct return_path *p, const struct return_route *routes, size_t count,
                     const struct prefix *addresses, size_t address_count)
{
    wr_done(&p->next);
    return_request_write(&p->next, &(struct return_wish){routes, count, addresses, address_count});
    send_next(p);
}

/* --- diagnostics --- */

static char rp_filter(const char *interface)
{
    char path[96];

    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", interface);
    return sysctl_digit(path);
}

/* The kernel takes the larger value of "all" and the interface: 1 is strict, 2 is loose. */
static bool is_strict(uint32_t ifindex)
{
    char name[IF_NAMESIZE], all = rp_filter("all"), own;

    if (if_indextoname(ifindex, name) == NULL)
        return false;
    own = rp_filter(name);
    return (all > own ? all : own) == '1';
}

static bool lacks_mark(const struct return_path *p, uint32_t ifindex)
{
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (p->state.ifindexes[i] == ifindex || p->state.ifindexes[i] == 0)
            return false;
    }
    return true;
}

const char *return_path_obstacle(const struct return_path *p, uint32_t ifindex)
{
    if (lacks_mark(p, ifindex))
        return "there are peers with steellb.io/return on 3 other interfaces, which is the limit";
    if (p->state.error < 0)
        return "the kernel refuses a route, a rule or a mark, see the log";
    if (p->state.is_mark_used)
        return "an ip rule of another program selects packets by the marks 0x1000 or 0x2000";
    if (is_strict(ifindex))
        return "rp_filter of the interface is 1, so the kernel drops requests from networks to "
               "which the main table has another way: set it to 2";
    return NULL;
}

/* --- start and end --- */

int return_path_new(struct return_path **ret, void (*changed)(void *arg), void *arg,
                    struct err *err)
{
    struct return_path *p = xcalloc(1, sizeof(*p));
    int r;

    p->channel = rules_process_channel(RULES_RETURN);
    return_path_set(p, NULL, 0, NULL, 0);
    (void)rules_channel_wait(p->channel, mono_add(mono_now(), START_WAIT_NS));
    r = p->state.error;
    if (r < 0) {
        return_path_free(p);
        return err_set(err, r, "%s", strerror(-r));
    }
    p->changed = changed;
    p->arg = arg;
    *ret = p;
    return 0;
}

struct return_path *return_path_free(struct return_path *p)
{
    if (p == NULL)
        return NULL;
    rules_channel_end(p->channel);
    wr_done(&p->next);
    free(p);
    return NULL;
}
