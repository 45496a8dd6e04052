/* SPDX-License-Identifier: Apache-2.0 */
#include "run/folder_reader.h"

#include "base/mem.h"
#include "base/thread.h"
#include "manifest/manifest.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <malloc.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct folder_reader {
    const char *path, *namespace;
    folder_reader_fn fn;
    void *arg;
    int done_fd; /* an eventfd, readable when the thread has finished */
    struct event done;
    struct thread thread;

    bool reading, again;

    /* Owned by the thread while it reads. */
    struct manifest_cache *cache;
    struct manifest m;
    int result;
    struct err err;
};

/* The loop may free `r` as soon as done_fd is written. */
static void *read_all(void *arg)
{
    struct folder_reader *r = arg;

    manifest_init(&r->m, r->namespace);
    r->m.cache = r->cache;
    r->result = manifest_load(&r->m, r->path, &r->err);
    if (r->result == 0) {
        manifest_finish(&r->m);
        manifest_cache_sweep(r->cache);
    }
    (void)eventfd_write(r->done_fd, 1); /* cannot fail: it is read before the next write */
    return NULL;
}

static void start(struct folder_reader *r)
{
    r->reading = true;
    r->again = false;
    thread_start(&r->thread, read_all, r);
}

/* Waits until the thread has finished reading; the loop then owns its data. */
static void await_end(struct folder_reader *r)
{
    struct pollfd done = {.fd = r->done_fd, .events = POLLIN};
    eventfd_t count;

    while (eventfd_read(r->done_fd, &count) < 0)
        (void)poll(&done, 1, -1);
    thread_done(&r->thread);
}

static void on_done(evutil_socket_t fd, short what, void *arg)
{
    struct folder_reader *r = arg;

    (void)fd;
    (void)what;
    await_end(r);
    if (!r->again)
        r->fn(r->arg, r->result == 0 ? &r->m : NULL, &r->err);
    manifest_done(&r->m);
    err_done(&r->err);
    r->reading = false;
    if (r->again)
        start(r);
}

int folder_reader_new(struct folder_reader **ret, struct event_base *base, const char *path,
                      const char *namespace, folder_reader_fn fn, void *arg, struct err *err)
{
    struct folder_reader *r;
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    if (fd < 0)
        return err_set(err, -errno, "eventfd: %s", strerror(errno));
    r = xcalloc(1, sizeof(*r));
    *r = (struct folder_reader){
        .path = path, .namespace = namespace, .fn = fn, .arg = arg, .done_fd = fd};
    r->cache = manifest_cache_new();
    event_assign(&r->done, base, fd, EV_READ | EV_PERSIST, on_done, r);
    event_add(&r->done, NULL);
    (void)mallopt(M_ARENA_MAX, 1); /* the loop frees memory that the thread allocated */
    *ret = r;
    return 0;
}

struct folder_reader *folder_reader_free(struct folder_reader *r)
{
    if (r == NULL)
        return NULL;
    if (r->reading) {
        await_end(r);
        manifest_done(&r->m);
        err_done(&r->err);
    }
    manifest_cache_free(r->cache);
    event_del(&r->done);
    close(r->done_fd);
    free(r);
    return NULL;
}

void folder_reader_begin(struct folder_reader *r)
{
    if (r->reading)
        r->again = true;
    else
        start(r);
}
