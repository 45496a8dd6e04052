/* SPDX-License-Identifier: Apache-2.0 */
#include "run/state_dir.h"

#include "base/fd.h"
#include "base/hash.h"
#include "run/absent.h"
#include "run/file_replace.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_NAME "ips.json"

enum { FILE_MAX = 256 << 20, HASH_LEN = 16 };

/* --- names --- */

/* From the option, or from systemd, which separates several directories with colons. Else NULL. */
static const char *given_root(const struct run_options *o, struct arena *a)
{
    const char *of_unit = getenv("STATE_DIRECTORY");

    if (o->state_dir != NULL || of_unit == NULL || *of_unit == '\0')
        return o->state_dir;
    return arena_strndup(a, of_unit, strcspn(of_unit, ":"));
}

static const char *default_root(struct arena *a)
{
    const char *state_home = getenv("XDG_STATE_HOME"), *home = getenv("HOME");

    if (geteuid() == 0 || access(DEFAULT_STATE_DIR, W_OK) == 0)
        return DEFAULT_STATE_DIR;
    if (!str_empty(state_home))
        return arena_printf(a, "%s/steellb", state_home);
    return str_empty(home) ? DEFAULT_STATE_DIR : arena_printf(a, "%s/.local/state/steellb", home);
}

/* As the shell has reached it, if that is known. The caller frees it. */
static char *working_directory(void)
{
    const char *of_shell = getenv("PWD");

    if (of_shell != NULL && *of_shell == '/' && is_same_directory(of_shell, "."))
        return xstrdup(of_shell);
    return realpath(".", NULL);
}

/* Symbolic links stay, because some tools deliver each version of the manifests by changing one. */
static const char *absolute_path(const char *path, struct arena *a)
{
    CLEANUP(xfreep) char *here = path[0] != '/' ? working_directory() : NULL;
    CLEANUP(text_done) struct text clean = {0};
    char *rest = arena_printf(a, "%s/%s", here != NULL ? here : "", path), *name;

    while ((name = strsep(&rest, "/")) != NULL) {
        if (!str_empty(name) && !str_eq(name, "."))
            text_printf(&clean, "/%s", name);
    }
    return arena_strdup(a, clean.len > 0 ? clean.chars : "/");
}

static const char *subdirectory_name(const struct run_options *o, struct arena *a)
{
    const uint64_t hash =
        hash_text(hash_text(HASH_START, absolute_path(o->folder, a)), o->lb_class);
    char *name = arena_printf(a, "%0*" PRIx64 "-%.200s", HASH_LEN, hash,
                              o->node_name != NULL ? o->node_name : "");

    for (char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash, '/'))
        *slash = '_';
    return name;
}

bool is_same_directory(const char *x, const char *y)
{
    struct stat a, b;

    return stat(x, &a) == 0 && stat(y, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* --- the file --- */

static int read_state(struct saved_state *ret, const char *subdirectory, struct arena *a,
                      struct err *err)
{
    const char *path = arena_printf(a, "%s/" FILE_NAME, subdirectory);
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    CLEANUP(text_done) struct text bytes = {0};
    int r = fd < 0 ? -errno : fd_read_all(&bytes, fd, FILE_MAX);

    if (r < 0)
        return err_set(err, r, "%s: %s", path, strerror(-r));
    return state_parse(ret, &bytes, a, err) < 0 ? err_wrap(err, "%s", path) : 0;
}

int state_dir_read(struct saved_state *ret, const struct state_dir *d, struct arena *a,
                   struct err *err)
{
    return read_state(ret, d->path, a, err);
}

int state_dir_write(const struct state_dir *d, const struct saved_state *s, struct err *err)
{
    CLEANUP(text_done) struct text bytes = {0};
    int result;

    state_format(&bytes, s);
    result = file_replace(d->fd, FILE_NAME, &bytes);
    if (result < 0)
        return err_set(err, result, "%s/" FILE_NAME ": %s", d->path, strerror(-result));
    return 0;
}

/* --- searching --- */

struct search {
    const struct run_options *options; /* without a node name, the state of any node matches */
    struct arena *arena;
    const char *path; /* of the subdirectory with the highest revision; NULL if none matches */
    struct remembered found;
    struct err *unreadable; /* is set if a subdirectory has the right name, but cannot be read */
};

/* The hash is that of the first path of the manifests, and the file has the last one. */
static bool is_for_manifests(const struct search *s, const struct saved_state *state)
{
    return str_eq(state->lb_class, s->options->lb_class) &&
           (str_eq(state->manifests, absolute_path(s->options->folder, s->arena)) ||
            is_same_directory(state->manifests, s->options->folder));
}

static void search_subdirectory(struct search *s, const char *path, bool has_own_hash)
{
    CLEANUP(err_done) struct err err = {0};
    struct saved_state state;
    int r = read_state(&state, path, s->arena, &err);

    if (r < 0) {
        if (r != -ENOENT && has_own_hash)
            (void)err_set(s->unreadable, r, "%s", err_text(&err));
        return;
    }
    if (!has_own_hash && !is_for_manifests(s, &state))
        return;
    if (s->path == NULL || state.remembered.revision > s->found.revision) {
        const struct holdings *assigned = &state.remembered.assigned;
        const struct holdings untaken = absent_untaken(&state.absent, assigned, s->arena);

        s->path = path;
        s->found = state.remembered;
        s->found.assigned = holdings_union(assigned, &untaken, s->arena);
    }
}

static void search_root(struct search *s, const char *root)
{
    const char *own = subdirectory_name(s->options, s->arena);
    DIR *dir = opendir(root);
    const struct dirent *e;

    if (dir == NULL)
        return;
    while ((e = readdir(dir)) != NULL) {
        if (strlen(e->d_name) > HASH_LEN &&
            (s->options->node_name == NULL || str_eq(e->d_name + HASH_LEN, own + HASH_LEN)))
            search_subdirectory(s, arena_printf(s->arena, "%s/%s", root, e->d_name),
                                strncmp(e->d_name, own, HASH_LEN) == 0);
    }
    closedir(dir);
}

int state_dir_find(struct remembered *ret, const struct run_options *o, struct arena *a,
                   struct err *err)
{
    struct search s = {.options = o, .arena = a, .unreadable = err};
    const char *given = given_root(o, a), *root = given != NULL ? given : default_root(a);

    (void)err_set(err, -ENOENT, "%s has no state for %s", root, o->folder);
    search_root(&s, root);
    if (given == NULL && !str_eq(root, DEFAULT_STATE_DIR))
        search_root(&s, DEFAULT_STATE_DIR); /* the process may belong to another user */
    if (s.path == NULL)
        return err->code;
    err_done(err);
    *ret = s.found;
    return 0;
}

/* --- opening --- */

static const char *subdirectory_path(const struct run_options *o, const char *root, struct arena *a)
{
    const char *own = arena_printf(a, "%s/%s", root, subdirectory_name(o, a));
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    CLEANUP(err_done) struct err ignored = {0};
    struct search s = {.options = o, .arena = scratch, .unreadable = &ignored};

    if (access(own, F_OK) < 0)
        search_root(&s, root);
    return s.path != NULL ? arena_strdup(a, s.path) : own;
}

static int make_directories(const char *path)
{
    CLEANUP(xfreep) char *all = xasprintf("%s/", path);

    for (char *slash = strchr(all + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (access(all, F_OK) < 0 && mkdir(all, 0755) < 0 && errno != EEXIST)
            return -errno;
        *slash = '/';
    }
    return 0;
}

/*
 * Even root needs permission to write once it has dropped its capabilities. The group of the state
 * directory keeps its access, so that the systemd unit can go on after a start by hand.
 */
static void take_ownership(int fd, const char *root, const struct caps_user *user)
{
    struct stat parent;

    if (geteuid() != 0 || stat(root, &parent) < 0)
        return;
    /* If this fails and matters, the first write reports it. */
    if (fchown(fd, user != NULL ? user->uid : 0, parent.st_gid) == 0)
        (void)fchmod(fd, 0755 | (parent.st_uid != 0 ? S_IWGRP : 0));
}

int state_dir_open(struct state_dir *ret, const struct run_options *o, const struct caps_user *user,
                   struct arena *a, struct err *err)
{
    const char *given = given_root(o, a), *root = given != NULL ? given : default_root(a);
    int r;

    /* The state has no secret, and the next process may belong to another user. */
    (void)umask(S_IWGRP | S_IWOTH);
    *ret = (struct state_dir){.fd = -1,
                              .path = subdirectory_path(o, root, a),
                              .manifests = absolute_path(o->folder, a),
                              .lb_class = o->lb_class};
    r = make_directories(ret->path);
    if (r < 0)
        return err_set(err, r, "%s: %s", root, strerror(-r));
    ret->fd = open(ret->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (ret->fd < 0)
        return err_set(err, -errno, "%s: %s", ret->path, strerror(errno));
    take_ownership(ret->fd, root, user);
    return 0;
}
