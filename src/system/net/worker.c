/* SPDX-License-Identifier: Apache-2.0 */
#include "net/worker.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/thread.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct job {
    struct job *next;
    worker_fn work, ended;
    void *arg;
};

struct worker {
    int done_fd; /* an eventfd: readable when the job is done */
    struct event done;
    struct thread thread;
    struct job *first, *last; /* the first one is running */
};

/* Once done_fd is written, `w` may be freed. */
static void *run(void *arg)
{
    struct worker *w = arg;

    w->first->work(w->first->arg);
    (void)eventfd_write(w->done_fd, 1); /* cannot fail: it is read before the next write */
    return NULL;
}

/* Waits for the end of the first job. */
static void finish_job(struct worker *w)
{
    struct pollfd done = {.fd = w->done_fd, .events = POLLIN};
    struct job *j = w->first;
    eventfd_t count;

    while (eventfd_read(w->done_fd, &count) < 0)
        (void)poll(&done, 1, -1);
    thread_done(&w->thread);
    w->first = j->next;
    if (w->first != NULL)
        thread_start(&w->thread, run, w);
    j->ended(j->arg);
    free(j);
}

bool worker_finish_one(struct worker *w, int64_t ns)
{
    const struct timespec patience = {(time_t)(ns / NS_PER_SEC), (long)(ns % NS_PER_SEC)};
    struct pollfd done = {.fd = w->done_fd, .events = POLLIN};

    if (w->first == NULL || ppoll(&done, 1, &patience, NULL) <= 0)
        return false;
    finish_job(w);
    return true;
}

static void on_done(evutil_socket_t, short, void *arg)
{
    (void)worker_finish_one(arg, 0); /* another caller may have finished it since the poll */
}

void worker_do(struct worker *w, worker_fn work, worker_fn ended, void *arg)
{
    struct job *j = xcalloc(1, sizeof(*j));
    bool is_idle = w->first == NULL;

    *j = (struct job){.work = work, .ended = ended, .arg = arg};
    if (is_idle)
        w->first = j;
    else
        w->last->next = j;
    w->last = j;
    if (is_idle)
        thread_start(&w->thread, run, w);
}

bool worker_is_busy(const struct worker *w)
{
    return w->first != NULL;
}

int worker_new(struct worker **ret, struct event_base *base, struct err *err)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct worker *w;

    if (fd < 0)
        return err_set(err, -errno, "eventfd: %s", strerror(errno));
    w = xcalloc(1, sizeof(*w));
    w->done_fd = fd;
    event_assign(&w->done, base, fd, EV_READ | EV_PERSIST, on_done, w);
    event_add(&w->done, NULL);
    *ret = w;
    return 0;
}

struct worker *worker_free(struct worker *w)
{
    if (w == NULL)
        return NULL;
    while (w->first != NULL)
        finish_job(w);
    event_del(&w->done);
    close(w->done_fd);
    free(w);
    return NULL;
}
