/* SPDX-License-Identifier: Apache-2.0 */
#include "run/respawn.h"

#include "base/log.h"
#include "base/macro.h"
#include "base/mono.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* If the child repeatedly dies soon after its start, restarting does not help. The parent then
 * exits too, and the kubelet or systemd applies its backoff. */
enum { SOON_SECONDS = 10, SOON_MAX = 3 };

enum { SIGNALLED = 128 }; /* added to the signal number in the exit status, as in a shell */

static const int passed_on[] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1};

struct second {
    pid_t pid;
    int signals; /* pipe that forwards signals to the child */
    struct mono since;
    unsigned soon; /* consecutive deaths within SOON_SECONDS of the start */
    bool shall_end;
};

static void log_no_process(void)
{
    log_error("cannot start a process", F_S("op", "startup"), F_S("error", strerror(errno)));
}

/* Forks, and returns like fork(). The child gets the read end of the pipe in *ret_signals. */
static pid_t start(struct second *s, int *ret_signals)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    s->since = mono_now();
    s->pid = fork();
    if (s->pid == 0) {
        *ret_signals = ends[0];
        close(ends[1]);
        return 0;
    }
    s->signals = ends[1];
    close(ends[0]);
    return s->pid;
}

static void pass_on(struct second *s, int number)
{
    const uint8_t byte = (uint8_t)number;

    s->shall_end |= number != SIGHUP;
    if (write(s->signals, &byte, 1) < 0)
        log_warn("the worker process has exited", F_I("signal", number));
}

/* Waits for the child and returns its wait status. Also reaps orphans, as PID 1 of a container. */
static int wait_for(struct second *s, const sigset_t *waited)
{
    for (;;) {
        int number = sigwaitinfo(waited, NULL), status;
        pid_t ended;

        if (number > 0 && number != SIGCHLD)
            pass_on(s, number);
        while ((ended = waitpid(-1, &status, WNOHANG)) > 0) {
            if (ended == s->pid)
                return status;
        }
    }
}

/* Whether to restart a child that ended with this wait status. */
static bool goes_on(struct second *s, int status)
{
    bool is_soon = mono_sub(mono_now(), s->since) < SOON_SECONDS * NS_PER_SEC;

    if (!WIFSIGNALED(status) || s->shall_end)
        return false;
    s->soon = is_soon ? s->soon + 1 : 0;
    log_error(s->soon < SOON_MAX
                  ? "a signal killed the worker process; starting again"
                  : "a signal killed the worker process soon after each start; giving up",
              F_I("signal", WTERMSIG(status)), F_I("pid", s->pid));
    return s->soon < SOON_MAX;
}

bool respawn(int *ret_signals, int *ret_exit)
{
    struct second s = {0};
    sigset_t waited, before;
    int status;

    sigemptyset(&waited);
    sigaddset(&waited, SIGCHLD);
    for (size_t i = 0; i < ARRAY_SIZE(passed_on); i++)
        sigaddset(&waited, passed_on[i]);
    sigprocmask(SIG_BLOCK, &waited, &before);
    do {
        pid_t pid = start(&s, ret_signals);

        if (pid < 0) {
            log_no_process();
            *ret_exit = 1;
            return false;
        }
        if (pid == 0) {
            for (size_t i = 0; i < ARRAY_SIZE(passed_on); i++)
                (void)signal(passed_on[i], SIG_IGN);
            sigprocmask(SIG_SETMASK, &before, NULL);
            return true;
        }
        status = wait_for(&s, &waited);
        close(s.signals);
    } while (goes_on(&s, status));
    *ret_exit = WIFEXITED(status) ? WEXITSTATUS(status) : SIGNALLED + WTERMSIG(status);
    return false;
}
