/* SPDX-License-Identifier: Apache-2.0 */
/* Nothing is written when a file that exists differs, unless forced. */
#include "control_plane/control_plane.h"

#include "base/fd.h"
#include "base/mem.h"
#include "cli/cli.h"
#include "manifest/manifest_documents.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define UNIT "steellb-control-plane"
enum { SECRET_LEN = 32, SECRET_MAX = 65536 };

enum file_state { FILE_NEW, FILE_SAME, FILE_DIFFERS };

struct file {
    char *path;
    mode_t mode;
    struct text bytes;
    enum file_state state;
    bool is_private; /* missing folders above it are for the owner alone */
};

/* The kubelet starts the Pod as soon as its manifest exists, so that file is written last. */
enum { FILE_SECRET, FILE_MANIFESTS, FILE_START, FILES };

struct files {
    char *folder; /* of the manifests */
    struct file items[FILES];
};

static void files_done(struct files *f)
{
    free(f->folder);
    for (size_t i = 0; i < FILES; i++) {
        free(f->items[i].path);
        text_done(&f->items[i].bytes);
    }
}

/* --- the files --- */

/* The manifests may hold the password of a BGP peer. The unit reads them through the group
 * permission of their folder, and gets the secret from systemd. */
static void files_make(struct files *f, const struct control_plane *c)
{
    const char *top = control_plane_folder(c);
    struct file *start = &f->items[FILE_START];

    f->folder = xasprintf("%s/%s", top, c->is_systemd ? UNIT : "steellb");
    f->items[FILE_SECRET] = (struct file){xasprintf("%s/secret", f->folder), .mode = 0600};
    f->items[FILE_MANIFESTS] =
        (struct file){xasprintf("%s/control-plane.yaml", f->folder), .mode = 0640};
    control_plane_add_manifests(&f->items[FILE_MANIFESTS].bytes, c);
    if (c->is_systemd) {
        *start = (struct file){xasprintf("%s/default/" UNIT, top), .mode = 0644};
        control_plane_add_unit_options(&start->bytes, c);
    } else {
        start->path = c->pods != NULL ? xasprintf("%s/" UNIT ".yaml", c->pods)
                                      : xasprintf("%s/manifests/" UNIT ".yaml", top);
        start->mode = 0600;
        /* k3s keeps the mode of an `agent` folder that exists, and puts keys there. */
        start->is_private = c->pods != NULL;
        control_plane_add_pod(&start->bytes, c, f->folder);
    }
}

int control_plane_print(const struct control_plane *c)
{
    CLEANUP(files_done) struct files f = {0};

    files_make(&f, c);
    for (size_t i = FILES; --i > FILE_SECRET;)
        printf("%s# %s\n%s", i < FILE_START ? "---\n" : "", f.items[i].path,
               text_str(&f.items[i].bytes));
    fprintf(stderr, "Nothing is written; --write=%s does it, and makes the secret of the gossip.\n",
            c->is_systemd ? "/etc" : "/etc/kubernetes");
    return CLI_OK;
}

/* --- comparison --- */

/* Returns -ENOENT if the file does not exist. */
NODISCARD static int read_file(struct text *ret, const char *path, struct err *err)
{
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : fd_read_all(ret, fd, INPUT_BYTES_MAX);

    /* The start of a longer file is enough to see that it differs. */
    return r < 0 && r != -EFBIG ? err_set(err, r, "%s: %s", path, strerror(-r)) : 0;
}

NODISCARD static int make_secret(struct text *ret, struct err *err)
{
    uint8_t bytes[SECRET_LEN];

    if (getentropy(bytes, sizeof(bytes)) < 0)
        return err_set(err, -EIO, "no random bytes for the secret");
    for (size_t i = 0; i < sizeof(bytes); i++)
        text_printf(ret, "%02x", bytes[i]);
    text_add(ret, "\n");
    return 0;
}

/* Reads the --secret-file, which must not be empty. */
NODISCARD static int read_secret(struct text *ret, const char *path, struct err *err)
{
    int r = read_file(ret, path, err);

    if (r == 0 && ret->len == 0)
        r = err_set(err, -EINVAL, "--secret-file: %s is empty", path);
    return r;
}

/* A secret that exists is kept, since the other nodes have it too. */
NODISCARD static int find_secret(struct file *f, const struct control_plane *c, struct err *err)
{
    int r;

    if (c->secret_file != NULL)
        return read_secret(&f->bytes, c->secret_file, err);
    r = read_file(&f->bytes, f->path, err);
    return r == -ENOENT || (r == 0 && f->bytes.len == 0) ? make_secret(&f->bytes, err) : r;
}

NODISCARD static int compare(struct file *f, struct err *err)
{
    CLEANUP(text_done) struct text have = {0};
    int r = read_file(&have, f->path, err);

    if (r < 0 && r != -ENOENT)
        return r;
    if (r == -ENOENT)
        f->state = FILE_NEW;
    else
        f->state =
            have.len == f->bytes.len && memcmp(text_str(&have), f->bytes.chars, have.len) == 0
                ? FILE_SAME
                : FILE_DIFFERS;
    return 0;
}

NODISCARD static int compare_all(struct files *f, const struct control_plane *c, struct err *err)
{
    CLEANUP(text_done) struct text others = {0};
    int r = find_secret(&f->items[FILE_SECRET], c, err);

    for (size_t i = 0; r == 0 && i < FILES; i++) {
        r = compare(&f->items[i], err);
        if (f->items[i].state == FILE_DIFFERS)
            text_printf(&others, "%s%s", others.len > 0 ? ", " : "", f->items[i].path);
    }
    if (r == 0 && others.len > 0 && !c->force)
        r = err_set(err, -EEXIST,
                    "nothing is written, as other content would be lost (--force): %s",
                    text_str(&others));
    return r;
}

/* --- writing --- */

/* Creates all parent folders of `path`. */
NODISCARD static int make_folder(const char *path, mode_t mode, struct err *err)
{
    CLEANUP(xfreep) char *folder = xstrdup(path);

    for (char *slash = strchr(folder + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(folder, mode) < 0 && errno != EEXIST)
            return err_set(err, -errno, "%s: %s", folder, strerror(errno));
        *slash = '/';
    }
    return 0;
}

/* Writes to a dot file, which kubelet and `steellb run` skip, and renames it when complete. */
NODISCARD static int write_file(const struct file *f, struct err *err)
{
    const char *name = strrchr(f->path, '/') + 1;
    CLEANUP(xfreep)
    char *scratch = xasprintf("%.*s.%s.new", (int)(name - f->path), f->path, name);
    CLEANUP(fd_closep) int fd = -1;
    int r = make_folder(f->path, f->is_private ? 0700 : 0755, err);

    if (r < 0)
        return r;
    (void)unlink(scratch); /* left by an interrupted run; may have other permissions */
    fd = open(scratch, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set(err, -errno, "%s: %s", scratch, strerror(errno));
    r = fd_write_all(fd, f->bytes.chars, f->bytes.len);
    if (r == 0 && (fchmod(fd, f->mode) < 0 || fsync(fd) < 0))
        r = -errno;
    if (close(fd_hand_over(&fd)) < 0 && r == 0)
        r = -errno;
    if (r == 0 && rename(scratch, f->path) < 0)
        r = -errno;
    if (r < 0) {
        (void)unlink(scratch); /* best effort: the first error is reported */
        return err_set(err, r, "%s: %s", f->path, strerror(-r));
    }
    return 0;
}

/* --- what to do next --- */

/* The commands that copy the files to the other nodes. */
static void print_copies(const struct control_plane *c, const struct files *f)
{
    for (size_t i = 0; i < c->node_count; i++) {
        struct ip ip = c->nodes[i].ips.items[0];

        if (!control_plane_is_here(ip))
            printf("  tar -C / -c %s %s | ssh root@%s tar -C / -x\n", f->folder + 1,
                   f->items[FILE_START].path + 1, ip_format(ip).s);
    }
}

static void print_next(const struct control_plane *c, const struct files *f)
{
    struct ip ip = c->ips.items[0];

    if (c->from != NULL) { /* the steps of the change follow */
        puts("\nThese commands copy the files, when the steps below say so:");
        print_copies(c, f);
        return;
    }
    /* The command that --from prints may lack --from. */
    puts(
        "\nIf this replaces kube-vip or keepalived, go on with the steps that --from has printed.");
    if (!c->is_systemd)
        printf("\nOnly for a new cluster, with kubeadm:\n"
               "  kubeadm init --control-plane-endpoint=%s:%d --upload-certs\n",
               ip_format_host(ip).s, c->ports[0].port);
    if (c->node_count > 1) {
        printf("\nThe other nodes need the same files, with the same secret%s:\n",
               c->is_systemd ? "" : ". Once a node is in the cluster");
        print_copies(c, f);
    }
    if (c->is_systemd)
        puts("\nThen, on each node:\n  systemctl enable --now " UNIT);
}

int control_plane_write(const struct control_plane *c)
{
    static const char *const words[] = {
        [FILE_NEW] = "written  ", [FILE_SAME] = "unchanged", [FILE_DIFFERS] = "replaced "};
    CLEANUP(files_done) struct files f = {0};
    CLEANUP(err_done) struct err err = {0};
    int r;

    files_make(&f, c);
    r = compare_all(&f, c, &err);
    for (size_t i = 0; r == 0 && i < FILES; i++) {
        if (f.items[i].state != FILE_SAME)
            r = write_file(&f.items[i], &err);
        if (r == 0)
            printf("%s  %s\n", words[f.items[i].state], f.items[i].path);
    }
    if (r < 0) {
        fprintf(stderr, "steellb control-plane: %s\n", err_text(&err));
        return CLI_FAULTS;
    }
    print_next(c, &f);
    return CLI_OK;
}

/* The Talos configuration is YAML, so the secret must be valid text. */
NODISCARD static int check_text(const struct text *secret, const char *path, struct err *err)
{
    json_t *text = json_string(text_str(secret));
    bool is_text = text != NULL && json_string_length(text) == secret->len;

    json_decref(text);
    return is_text ? 0
                   : err_set(err, -EINVAL,
                             "--secret-file: %s is not text, which --talos requires; make one with "
                             "`openssl rand -hex 32`",
                             path);
}

int control_plane_print_talos(const struct control_plane *c)
{
    CLEANUP(text_done) struct text secret = {0}, patch = {0};
    CLEANUP(err_done) struct err err = {0};
    int r = c->secret_file != NULL ? read_secret(&secret, c->secret_file, &err)
                                   : make_secret(&secret, &err);

    if (r == 0)
        r = check_text(&secret, c->secret_file, &err);
    if (r < 0) {
        fprintf(stderr, "steellb control-plane: %s\n", err_text(&err));
        return CLI_FAULTS;
    }
    control_plane_add_talos(&patch, c, text_str(&secret));
    fputs(text_str(&patch), stdout);
    return CLI_OK;
}
