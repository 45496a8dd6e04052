/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_browser.h"

#include "base/mem.h"
#include "base/system.h"
#include "base/text.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* It gets a process group of its own, or Ctrl-C would end the browser, too. */
static bool start(struct web_browser *b, const char *program, char *link)
{
    CLEANUP(xfreep) char *name = xstrdup(program);
    char *argv[] = {name, link, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t ignored;
    int r;

    sigemptyset(&ignored);
    sigaddset(&ignored, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &ignored);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
    r = posix_spawnp(&b->pid, name, &files, &attributes, argv, system_environment());
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    b->program = program;
    return r == 0;
}

static void report_failure(const struct web_browser *b)
{
    fprintf(stderr, "steellb web: %s has not opened the link; open it in a browser\n", b->program);
}

/* The program may end at once, or be the browser itself. */
static void on_timer(void *arg)
{
    struct web_browser *b = arg;
    int status = 0;

    if (waitpid(b->pid, &status, WNOHANG) == 0)
        timer_in(&b->timer, NS_PER_SEC);
    else if (WIFEXITED(status) && WEXITSTATUS(status) != 0)
        report_failure(b);
}

/* $BROWSER may also be a list, or have arguments; xdg-open understands that. */
void web_browser_open(struct web_browser *ret, struct event_base *base, char *link_take)
{
    CLEANUP(xfreep) char *link = link_take;
    const char *chosen = getenv("BROWSER");

    timer_init(&ret->timer, base, LOOP_PRIORITY_USUAL, on_timer, ret);
    if ((!str_empty(chosen) && start(ret, chosen, link)) || start(ret, system_opener(), link))
        timer_in(&ret->timer, NS_PER_SEC);
    else
        report_failure(ret);
}

void web_browser_done(struct web_browser *b)
{
    timer_stop(&b->timer);
}
