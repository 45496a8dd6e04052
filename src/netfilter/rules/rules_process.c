/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/rules_process.h"

#include "base/fd.h"
#include "base/log.h"
#include "rules_server/rules_child.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* A request that waits this long is a hang. The relay tables expire after five minutes. Counting
 * checks instead of time keeps a pause of the whole machine from looking like one. */
#define CHECK_NS (10 * NS_PER_SEC)
enum { CHECKS_UNANSWERED_MAX = 12 };
#define STOP_NS (3 * NS_PER_SEC)

static struct {
    pid_t pid; /* 0: there is no process */
    bool is_reaped, has_died, has_net_admin;
    int lifeline, captures; /* see struct rules_child */
    struct rules_channel channels[RULES_JOBS];
    struct {
        uint64_t replies;
        unsigned unanswered; /* checks since the last reply, while a request was waiting */
    } seen[RULES_JOBS];
    struct event child_ended;
    struct timer check;
    void (*died)(void *arg);
    void *arg;
} self;

/* --- supervision --- */

static void report_death(void)
{
    self.has_died = true;
    event_del(&self.child_ended);
    timer_stop(&self.check);
    self.died(self.arg);
}

static void on_child_ended(evutil_socket_t, short, void *)
{
    bool is_killed;
    int status;

    if (waitpid(self.pid, &status, WNOHANG) != self.pid)
        return;
    self.is_reaped = true;
    is_killed = WIFSIGNALED(status);
    log_error(
        "the rules process has ended, so this process exits too", F_S("op", "rules"),
        F_I("pid", self.pid),
        F_I(is_killed ? "signal" : "status", is_killed ? WTERMSIG(status) : WEXITSTATUS(status)));
    report_death();
}

static void on_check(void *)
{
    bool hangs = false;

    for (size_t i = 0; i < RULES_JOBS; i++) {
        const struct rules_channel *c = &self.channels[i];
        const bool waits = rules_channel_is_busy(c) && c->replies == self.seen[i].replies;

        self.seen[i].replies = c->replies;
        self.seen[i].unanswered = waits ? self.seen[i].unanswered + 1 : 0;
        hangs = hangs || self.seen[i].unanswered >= CHECKS_UNANSWERED_MAX;
    }
    timer_in(&self.check, CHECK_NS);
    if (!hangs)
        return;
    log_error("the rules process has not answered for two minutes, so this process exits",
              F_S("op", "rules"), F_I("pid", self.pid));
    (void)kill(self.pid, SIGKILL);
    report_death();
}

/* --- start and end --- */

static int open_pipe(int *ret_read, int *ret_write)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    *ret_read = ends[0];
    *ret_write = ends[1];
    return 0;
}

static int open_job(struct rules_child *child, enum rules_job job, struct event_base *base)
{
    CLEANUP(fd_closep) int requests = -1;
    int replies = -1, r = open_pipe(&child->requests[job], &requests);

    if (r == 0)
        r = open_pipe(&replies, &child->replies[job]);
    if (r == 0)
        rules_channel_init(&self.channels[job], base, fd_hand_over(&requests), replies);
    return r;
}

static int open_descriptors(struct rules_child *child, struct event_base *base)
{
    int r = 0, ends[2];

    self.lifeline = self.captures = child->lifeline = child->captures = -1;
    for (size_t i = 0; i < RULES_JOBS; i++) {
        child->requests[i] = child->replies[i] = -1;
        if (r == 0 && rules_has_job(child->options, (enum rules_job)i))
            r = open_job(child, (enum rules_job)i, base);
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0) {
        self.captures = ends[0];
        child->captures = ends[1];
    }
    return r < 0 ? r : open_pipe(&self.lifeline, &child->lifeline);
}

/* Returns the ID of the child, or -errno. */
static pid_t fork_child(const struct rules_options *options, struct event_base *base)
{
    struct rules_child child = {.options = options};
    pid_t pid = open_descriptors(&child, base);

    if (pid == 0 && (pid = fork()) < 0)
        pid = -errno;
    if (pid == 0)
        rules_child_run(&child);
    fd_closep(&child.lifeline);
    fd_closep(&child.captures);
    for (size_t i = 0; i < RULES_JOBS; i++) {
        fd_closep(&child.requests[i]);
        fd_closep(&child.replies[i]);
    }
    if (pid < 0) {
        fd_closep(&self.lifeline);
        fd_closep(&self.captures);
    }
    return pid;
}

static int read_greeting(struct err *err)
{
    struct rules_greeting g;
    ssize_t n;

    do
        n = read(self.lifeline, &g, sizeof(g));
    while (n < 0 && errno == EINTR);
    if (n != sizeof(g))
        return err_set(err, -ECHILD, "the rules process has ended during its start");
    if (g.result < 0)
        return err_set(err, g.result, "%s", g.text);
    if (g.text[0] != '\0')
        log_warn("cannot install the seccomp filter, so the rules process continues without it",
                 F_S("op", "startup"), F_S("error", g.text));
    self.has_net_admin = g.has_net_admin;
    return 0;
}

int rules_process_start(const struct rules_options *options, struct event_base *base,
                        void (*died)(void *arg), void *arg, struct err *err)
{
    bool is_needed = false;
    pid_t pid;

    for (size_t i = 0; i < RULES_JOBS; i++)
        is_needed = is_needed || rules_has_job(options, (enum rules_job)i);
    if (!is_needed)
        return 0;
    pid = fork_child(options, base);
    if (pid < 0)
        return err_set(err, pid, "cannot start the rules process: %s", strerror(-pid));
    self.pid = pid;
    self.died = died;
    self.arg = arg;
    (void)event_assign(&self.child_ended, base, SIGCHLD, EV_SIGNAL | EV_PERSIST, on_child_ended,
                       NULL);
    (void)event_add(&self.child_ended, NULL);      /* fails only without memory */
    event_active(&self.child_ended, EV_SIGNAL, 1); /* it may have ended already */
    timer_init(&self.check, base, LOOP_PRIORITY_WORK, on_check, NULL);
    timer_in(&self.check, CHECK_NS);
    return read_greeting(err);
}

/* The child's end of the lifeline closes when it exits. */
static void reap(struct mono end)
{
    struct pollfd lifeline = {.fd = self.lifeline, .events = POLLIN};
    int ready;

    do {
        const int64_t left_ms = mono_sub(end, mono_now()) / NS_PER_MS;

        ready = poll(&lifeline, 1, left_ms > 0 ? (int)left_ms : 0);
    } while (ready < 0 && errno == EINTR);
    if (ready > 0) {
        (void)waitpid(self.pid, NULL, 0);
        return;
    }
    log_warn(
        "the rules process does not end, so it is killed; some rules may stay until the next start",
        F_S("op", "shutdown"), F_I("pid", self.pid));
    (void)kill(self.pid, SIGKILL);
}

bool rules_process_stop(void)
{
    const struct mono end = mono_add(mono_now(), STOP_NS);
    const bool has_died = self.has_died;

    for (size_t i = 0; i < RULES_JOBS; i++)
        rules_channel_end(&self.channels[i]);
    for (size_t i = 0; i < RULES_JOBS; i++)
        (void)rules_channel_wait(&self.channels[i], end);
    for (size_t i = 0; i < RULES_JOBS; i++)
        rules_channel_done(&self.channels[i]);
    if (self.pid == 0)
        return true;
    event_del(&self.child_ended);
    timer_stop(&self.check);
    fd_closep(&self.captures);
    if (!self.is_reaped)
        reap(end);
    close(self.lifeline);
    memset(&self, 0, sizeof(self));
    return !has_died;
}

/* --- requests --- */

struct rules_channel *rules_process_channel(enum rules_job job)
{
    return &self.channels[job];
}

bool rules_process_has_net_admin(void)
{
    return self.has_net_admin;
}

void rules_process_enlarge_buffer(int fd)
{
    alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(fd))] = {0};
    struct iovec byte = {&(uint8_t){0}, 1};
    const struct msghdr m = {.msg_iov = &byte,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    struct cmsghdr *c = CMSG_FIRSTHDR(&m);

    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){RULES_CAPTURE_BUFFER}, sizeof(int));
    if (!self.has_net_admin || self.captures < 0)
        return;
    *c = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(c), &fd, sizeof(fd));
    (void)sendmsg(self.captures, &m,
                  MSG_DONTWAIT | MSG_NOSIGNAL); /* the smaller buffer works, too */
}
