/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dead_nodes.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "net/tcp.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* A node that reboots answers before its Pods run again, so it is not asked more often than
 * Kubernetes needs to remove their endpoints. */
#define PAUSE_NS (60 * NS_PER_SEC)
static const struct timeval patience = {.tv_sec = 3};

/* A node whose speaker was lost. It is remembered for longer than gossip does. */
struct lost_node {
    struct dead_nodes *of;
    struct gossip_addr addr;
    bool answers;
    int fd; /* connecting; -1: none */
    struct event connected;
    struct timer pause;
    char name[];
};

struct dead_nodes {
    struct dead_nodes_options options;
    struct map lost; /* name -> struct lost_node, owned */
    size_t silent;   /* of those, the ones that do not answer */
    size_t alive;    /* nodes with a live speaker, and this one */
};

/* --- does the kernel of the node answer? --- */

static void hang_up(struct lost_node *n)
{
    if (n->fd < 0)
        return;
    event_del(&n->connected);
    close(n->fd);
    n->fd = -1;
}

static void on_connected(evutil_socket_t fd, short what, void *arg)
{
    struct lost_node *n = arg;
    struct dead_nodes *d = n->of;
    int error = 0;
    socklen_t len = sizeof(error);

    n->answers = (what & EV_WRITE) != 0 &&
                 getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 &&
                 (error == 0 || error == ECONNREFUSED || error == ECONNRESET);
    hang_up(n);
    if (!n->answers)
        return;
    timer_stop(&n->pause);
    d->silent--;
    log_info("the node answers without its speaker, so its endpoints stay in use",
             F_S("event", "nodeAnswers"), F_S("node", n->name));
    d->options.changed(d->options.arg);
}

static void lost_node_free(struct lost_node *n)
{
    n->of->silent -= !n->answers;
    (void)map_del_str(&n->of->lost, n->name); /* it is `n` */
    hang_up(n);
    timer_stop(&n->pause);
    free(n);
}

static void ask(struct lost_node *n)
{
    socklen_t len;
    const struct sockaddr_storage to =
        endpoint_to_sockaddr((struct endpoint){n->addr.ip, n->addr.port}, &len);
    const int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    timer_in(&n->pause, PAUSE_NS);
    if (fd < 0)
        return;
    if (connect(fd, (const struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS) {
        close(fd);
        return;
    }
    n->fd = fd;
    event_assign(&n->connected, n->of->options.base, fd, EV_WRITE, on_connected, n);
    event_add(&n->connected, &patience);
}

static void on_pause_over(void *arg)
{
    struct lost_node *n = arg;
    const struct dead_nodes_options *o = &n->of->options;

    hang_up(n);
    if (o->exists(o->arg, n->name))
        ask(n);
    else
        o->changed(o->arg); /* dead_nodes_on_members forgets it */
}

/* --- members --- */

static void lost_node_add(struct dead_nodes *d, const struct membership_peer *p)
{
    const size_t size = strlen(p->node) + 1;
    struct lost_node *n = xcalloc(1, sizeof(*n) + size);

    *n = (struct lost_node){.of = d, .addr = p->addr, .fd = -1};
    memcpy(n->name, p->node, size);
    timer_init(&n->pause, d->options.base, LOOP_PRIORITY_USUAL, on_pause_over, n);
    (void)map_put_str(&d->lost, n->name, n); /* it is new */
    d->silent++;
    ask(n);
}

static void on_member(const struct membership_peer *p, void *arg)
{
    struct dead_nodes *d = arg;
    const struct membership *m = d->options.membership;
    struct lost_node *n = map_find_str(&d->lost, p->node);
    bool has_left = false;
    int64_t silent_ns;

    if (str_eq(p->node, d->options.node))
        return;
    if (p->alive || membership_is_returning(m, p->node)) {
        d->alive++;
    } else if (!membership_loss(m, p->node, &has_left, &silent_ns)) {
        return; /* gossip has forgotten it */
    } else if (!has_left) {
        if (n == NULL && d->options.exists(d->options.arg, p->node))
            lost_node_add(d, p);
        return;
    }
    if (n != NULL)
        lost_node_free(n);
}

void dead_nodes_on_members(struct dead_nodes *d)
{
    d->alive = 1;
    membership_each(d->options.membership, on_member, d);
    MAP_EACH (&d->lost, e) {
        if (!d->options.exists(d->options.arg, e->key))
            lost_node_free(e->value);
    }
}

bool dead_nodes_any(const struct dead_nodes *d)
{
    return d != NULL && d->silent > 0 && d->silent <= d->alive + (d->lost.count - d->silent);
}

bool dead_nodes_has(const struct dead_nodes *d, const char *node)
{
    const struct lost_node *n = dead_nodes_any(d) ? map_find_str(&d->lost, node) : NULL;

    return n != NULL && !n->answers;
}

struct dead_nodes *dead_nodes_new(const struct dead_nodes_options *options)
{
    struct dead_nodes *d = xcalloc(1, sizeof(*d));

    d->options = *options;
    return d;
}

struct dead_nodes *dead_nodes_free(struct dead_nodes *d)
{
    if (d == NULL)
        return NULL;
    MAP_EACH (&d->lost, e)
        lost_node_free(e->value);
    map_done(&d->lost);
    free(d);
    return NULL;
}
