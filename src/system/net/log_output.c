/* SPDX-License-Identifier: Apache-2.0 */
/*
 * O_NONBLOCK is a property of the open file description, which other processes may share: the shell
 * of a terminal, or all processes of a service. Setting it would make their writes fail. So a pipe
 * or terminal is opened again, which creates a description of our own.
 */
#include "net/log_output.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "net/log_repeats.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    BUFFERED_MAX = 4 << 20, /* bytes: the log of 10,000 Services that are announced at once */
    PORTION_MAX = 64 << 10,
    LEVELS = LOG_DEBUG + 1,
};
#define LAST_PATIENCE_NS (NS_PER_SEC / 2)

enum method {
    METHOD_OWN,    /* a pipe or terminal that we have opened again, non-blocking */
    METHOD_SOCKET, /* MSG_DONTWAIT */
    METHOD_SHARED, /* a pipe or terminal that could not be opened again: write only when poll
                      reports room, and at most PIPE_BUF bytes */
    METHOD_FILE,   /* a regular file, which never blocks */
};

struct log_output {
    enum method method;
    int fd; /* closed at the end if METHOD_OWN */
    struct event writable;
    struct text buffered;
    size_t at;                /* bytes of it that were written */
    uint64_t dropped[LEVELS]; /* lines by level, since the buffer was full */
    bool drops;
    struct log_repeats repeats;
};

/* --- writing --- */

static bool has_room(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLOUT};

    return poll(&p, 1, 0) > 0;
}

static ssize_t write_once(const struct log_output *o, const char *bytes, size_t len)
{
    switch (o->method) {
    case METHOD_SOCKET:
        return send(o->fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL);
    case METHOD_SHARED:
        if (!has_room(o->fd)) {
            errno = EAGAIN;
            return -1;
        }
        return write(o->fd, bytes, len < PIPE_BUF ? len : PIPE_BUF);
    case METHOD_OWN:
    case METHOD_FILE:
        break;
    }
    return write(o->fd, bytes, len);
}

/* Returns the number of bytes that are done with. After an error other than EAGAIN that is all of
 * them, since they cannot be written anywhere. */
static size_t write_some(const struct log_output *o, const char *bytes, size_t len)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = write_once(o, bytes + done, len - done);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno == EAGAIN)
            break;
        if (n < 0)
            return len;
        done += (size_t)n;
    }
    return done;
}

/* --- the buffer --- */

static size_t buffered_len(const struct log_output *o)
{
    return o->buffered.len - o->at;
}

/* Removes the written part once it is the larger one, so that each byte is moved at most once. */
static void forget_written(struct log_output *o)
{
    size_t left = buffered_len(o);

    if (left == 0) {
        text_done(&o->buffered);
        o->at = 0;
    } else if (o->at > left) {
        memmove(o->buffered.chars, o->buffered.chars + o->at, left);
        text_end_at(&o->buffered, o->buffered.chars + left);
        o->at = 0;
    }
}

static void keep(struct log_output *o, const char *bytes, size_t len)
{
    text_add_n(&o->buffered, bytes, len);
    (void)event_add(&o->writable, NULL); /* fails only without memory */
}

static void on_line(void *arg, enum log_level level, const char *line, size_t len)
{
    struct log_output *o = arg;
    size_t done = 0;

    if (buffered_len(o) == 0)
        done = write_some(o, line, len);
    if (done == len)
        return;
    o->drops |= done == 0 && buffered_len(o) + len > BUFFERED_MAX;
    if (o->drops)
        o->dropped[level]++;
    else
        keep(o, line + done, len - done);
}

static void log_dropped(struct log_output *o)
{
    uint64_t n[LEVELS], sum = 0;

    if (!o->drops)
        return;
    memcpy(n, o->dropped, sizeof(n));
    memset(o->dropped, 0, sizeof(o->dropped));
    o->drops = false;
    for (size_t i = 0; i < LEVELS; i++)
        sum += n[i];
    log_warn("log lines dropped: the reader of the log was too slow", F_U("lines", sum),
             F_U("errors", n[LOG_ERROR]), F_U("warnings", n[LOG_WARN]));
}

static void write_buffered(struct log_output *o)
{
    size_t left = buffered_len(o);

    o->at += write_some(o, o->buffered.chars + o->at, left < PORTION_MAX ? left : PORTION_MAX);
    forget_written(o);
    if (buffered_len(o) == 0)
        log_dropped(o);
}

static void on_writable(evutil_socket_t, short, void *arg)
{
    struct log_output *o = arg;

    write_buffered(o);
    if (buffered_len(o) > 0)
        (void)event_add(&o->writable, NULL);
}

/* --- start and end --- */

static bool open_again(struct log_output *o, int fd)
{
    char path[32];
    int own;

    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd); /* it fits */
    own = open(path, O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (own < 0)
        return false;
    o->fd = own;
    return true;
}

static void choose_method(struct log_output *o, int fd)
{
    struct stat st;

    o->fd = fd;
    o->method = METHOD_FILE;
    if (fstat(fd, &st) < 0)
        return;
    if (S_ISSOCK(st.st_mode))
        o->method = METHOD_SOCKET;
    else if (S_ISFIFO(st.st_mode) || isatty(fd))
        o->method = open_again(o, fd) ? METHOD_OWN : METHOD_SHARED;
}

struct log_output *log_output_new(struct event_base *base)
{
    struct log_output *o = xcalloc(1, sizeof(*o));

    choose_method(o, log_fd());
    event_assign(&o->writable, base, o->fd, EV_WRITE, on_writable, o);
    log_set_output(on_line, o);
    log_repeats_start(&o->repeats, base);
    return o;
}

static void write_last(struct log_output *o)
{
    struct mono end = mono_add(mono_now(), LAST_PATIENCE_NS);
    struct pollfd p = {.fd = o->fd, .events = POLLOUT};

    while (buffered_len(o) > 0) {
        int64_t left = mono_sub(end, mono_now());

        if (left <= 0 || poll(&p, 1, (int)(left / NS_PER_MS) + 1) < 0)
            return;
        write_buffered(o);
    }
}

struct log_output *log_output_free(struct log_output *o)
{
    if (o == NULL)
        return NULL;
    log_repeats_stop(&o->repeats);
    write_last(o);
    log_set_output(NULL, NULL);
    (void)event_del(&o->writable);
    text_done(&o->buffered);
    if (o->method == METHOD_OWN)
        fd_closep(&o->fd);
    free(o);
    return NULL;
}
