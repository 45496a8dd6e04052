/* SPDX-License-Identifier: Apache-2.0 */
#include "membership/kernel_probes.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <unistd.h>

/* Bounds the descriptors of a node that has lost all its peers. The oldest probe gives way. */
enum { PROBES_MAX = 128 };

/* Shorter than the time after which the kernel repeats a SYN. */
static const struct timeval timeout = {.tv_usec = 900000};

struct kernel_probe {
    TAILQ_ENTRY(kernel_probe) entry;
    struct kernel_probes *of;
    char *node; /* owned */
    int fd;
    struct event connected;
};

struct kernel_probes {
    struct event_base *base;
    kernel_answer_fn answered;
    void *arg;
    TAILQ_HEAD(, kernel_probe) pending;
    size_t count;
    struct log_limit full_logged;
};

static void probe_free(struct kernel_probes *k, struct kernel_probe *p)
{
    TAILQ_REMOVE(&k->pending, p, entry);
    k->count--;
    event_del(&p->connected);
    close(p->fd);
    free(p->node);
    free(p);
}

static void on_connected(evutil_socket_t fd, short what, void *arg)
{
    struct kernel_probe *p = arg;
    struct kernel_probes *k = p->of;
    CLEANUP(xfreep) char *node = TAKE(p->node);
    int error = ETIMEDOUT;
    socklen_t len = sizeof(error);

    if ((what & EV_WRITE) != 0)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len); /* a failure is no answer */
    probe_free(k, p);
    if (error == 0 || error == ECONNREFUSED || error == ECONNRESET)
        k->answered(k->arg, node, error == 0);
}

void kernel_probes_send(struct kernel_probes *k, const char *node, struct endpoint to)
{
    socklen_t len;
    const struct sockaddr_storage address = endpoint_to_sockaddr(to, &len);
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct kernel_probe *p;

    if (fd < 0)
        return;
    if (connect(fd, (const struct sockaddr *)&address, len) < 0 && errno != EINPROGRESS) {
        close(fd);
        return;
    }
    p = xcalloc(1, sizeof(*p));
    *p = (struct kernel_probe){.of = k, .node = xstrdup(node), .fd = fd};
    event_assign(&p->connected, k->base, fd, EV_WRITE, on_connected, p);
    event_priority_set(&p->connected, LOOP_PRIORITY_URGENT); /* like the heartbeat timeout */
    event_add(&p->connected, &timeout);
    TAILQ_INSERT_TAIL(&k->pending, p, entry);
    if (++k->count > PROBES_MAX) {
        if (log_limit_pass(&k->full_logged, mono_now().ns, 60 * NS_PER_SEC))
            log_info("too many silent nodes to probe at once, ending the oldest probes",
                     F_U("limit", PROBES_MAX));
        probe_free(k, TAILQ_FIRST(&k->pending));
    }
}

struct kernel_probes *kernel_probes_new(struct event_base *base, kernel_answer_fn answered,
                                        void *arg)
{
    struct kernel_probes *k = xcalloc(1, sizeof(*k));

    *k = (struct kernel_probes){.base = base, .answered = answered, .arg = arg};
    TAILQ_INIT(&k->pending);
    return k;
}

struct kernel_probes *kernel_probes_free(struct kernel_probes *k)
{
    if (k == NULL)
        return NULL;
    for (struct kernel_probe *p = TAILQ_FIRST(&k->pending), *next; p != NULL; p = next) {
        next = TAILQ_NEXT(p, entry);
        probe_free(k, p);
    }
    free(k);
    return NULL;
}
