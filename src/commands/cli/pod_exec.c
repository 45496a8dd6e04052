/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/pod_exec.h"

#include "base/fd.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/system.h"
#include "decide/decide.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define PATIENCE_NS (20 * NS_PER_SEC)

const struct object *pod_exec_find(struct store *store, const char *node)
{
    struct object_list pods = store_list(store, OBJ_POD);
    const struct object *found = NULL;

    for (size_t i = 0; i < pods.count; i++) {
        const struct object *o = pods.items[i];

        if (str_eq(o->pod.node, node) && decide_pod_runs(o, o->meta.namespace, "speaker") &&
            !decide_pod_has_ended(&o->pod) && (found == NULL || o->pod.ready == TRI_TRUE))
            found = o;
    }
    return found;
}

char **pod_exec_argv(const struct object *pod, const struct cluster_access *access,
                     const char *const *words, size_t count, struct arena *a)
{
    return pod_exec_argv_of(pod, access, &(struct pod_command){"speaker", "/steellb", words, count},
                            a);
}

char **pod_exec_argv_of(const struct object *pod, const struct cluster_access *access,
                        const struct pod_command *command, struct arena *a)
{
    const char *container = arena_printf(a, "--container=%s", command->container);
    const char *const begin[] = {"exec",    "--namespace", pod->meta.namespace, pod->meta.name,
                                 container, "--",          command->program};
    char **argv = arena_calloc(a, ARRAY_SIZE(begin) + command->count + 4, sizeof(*argv));
    size_t n = 0;

    argv[n++] = arena_strdup(a, "kubectl");
    if (access->kubeconfig != NULL)
        argv[n++] = arena_printf(a, "--kubeconfig=%s", access->kubeconfig);
    if (access->context != NULL)
        argv[n++] = arena_printf(a, "--context=%s", access->context);
    for (size_t i = 0; i < ARRAY_SIZE(begin); i++)
        argv[n++] = arena_strdup(a, begin[i]);
    for (size_t i = 0; i < command->count; i++)
        argv[n++] = arena_strdup(a, command->words[i]);
    return argv;
}

/* --- its output --- */

static int start(pid_t *ret, char **argv, const int out[2], const int errors[2])
{
    posix_spawn_file_actions_t files;
    int r;

    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, out[1], STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&files, errors[1], STDERR_FILENO);
    r = posix_spawnp(ret, argv[0], &files, NULL, argv, system_environment());
    posix_spawn_file_actions_destroy(&files);
    return -r;
}

/* Reads both streams until EOF. Returns false on timeout. */
static bool read_both(const int fds[2], struct text *const texts[2])
{
    struct pollfd polled[2] = {{.fd = fds[0], .events = POLLIN}, {.fd = fds[1], .events = POLLIN}};
    struct mono end = mono_add(mono_now(), PATIENCE_NS);
    char chunk[4096];

    while (polled[0].fd >= 0 || polled[1].fd >= 0) {
        int64_t left_ms = mono_sub(end, mono_now()) / NS_PER_MS;

        if (left_ms <= 0 || (poll(polled, 2, (int)left_ms) < 0 && errno != EINTR))
            return false;
        for (int i = 0; i < 2; i++) {
            ssize_t n;

            if (polled[i].fd < 0 || polled[i].revents == 0)
                continue;
            n = read(fds[i], chunk, sizeof(chunk));
            if (n <= 0)
                polled[i].fd = -1; /* poll ignores it */
            else
                text_add_n(texts[i], chunk, (size_t)n);
        }
    }
    return true;
}

static int open_pipes(struct pod_exec *x, int out[2], int errors[2])
{
    int r = system_pipe(out);

    if (r < 0)
        return r;
    r = system_pipe(errors);
    if (r < 0) {
        close(out[0]);
        close(out[1]);
        return r;
    }
    x->out = out[0];
    x->errors = errors[0];
    return 0;
}

void pod_exec_begin(struct pod_exec *ret, char **argv)
{
    int out[2], errors[2];

    *ret = (struct pod_exec){.out = -1, .errors = -1};
    ret->failure = open_pipes(ret, out, errors);
    if (ret->failure < 0)
        return;
    ret->failure = start(&ret->pid, argv, out, errors);
    close(out[1]);
    close(errors[1]);
}

static int finish(struct pod_exec *x, struct text *ret, struct text *errors, struct err *err)
{
    int r = 0;

    if (x->failure < 0)
        return err_set(err, x->failure, "cannot start kubectl: %s", strerror(-x->failure));
    if (!read_both((const int[]){x->out, x->errors}, (struct text *const[]){ret, errors})) {
        (void)kill(x->pid, SIGKILL);
        r = err_set(err, -ETIMEDOUT, "kubectl exec did not end in time");
    }
    while (waitpid(x->pid, NULL, 0) < 0 && errno == EINTR)
        ;
    return r;
}

int pod_exec_end(struct pod_exec *x, struct text *ret, struct err *err)
{
    CLEANUP(text_done) struct text errors = {0};
    int r = finish(x, ret, &errors, err);

    fd_closep(&x->out);
    fd_closep(&x->errors);
    if (r == 0 && ret->len == 0) {
        while (errors.len > 0 && errors.chars[errors.len - 1] == '\n')
            text_end_at(&errors, errors.chars + errors.len - 1);
        return err_set(err, -EIO, "%s", errors.len > 0 ? text_str(&errors) : "no output");
    }
    return r;
}

int pod_exec_read(struct text *ret, char **argv, struct err *err)
{
    struct pod_exec x;

    pod_exec_begin(&x, argv);
    return pod_exec_end(&x, ret, err);
}
