/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out which program the file of --from belongs to, and which distribution runs it. */
#include "control_plane/control_plane_change.h"

#include "base/mem.h"
#include "control_plane/control_plane_keepalived_file.h"

#include <string.h>
#include <unistd.h>

enum { RKE2_JOIN_PORT = 9345 };

static bool mentions(const struct input_bytes *file, const char *word)
{
    return file->len > 0 && memmem(file->bytes, file->len, word, strlen(word)) != NULL;
}

/* k3s and RKE2 keep their files in folders named rancher/k3s and rancher/rke2. */
static const char *find_distribution(const struct control_plane *c, const struct input_bytes *file)
{
    static const struct {
        const char *name, *folder, *kind;
    } all[] = {{"rke2", "rancher/rke2", "RKE2ControlPlane"},
               {"k3s", "rancher/k3s", "KThreesControlPlane"}};

    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if (strstr(c->from, all[i].folder) != NULL || mentions(file, all[i].folder) ||
            mentions(file, all[i].kind) ||
            (c->pods != NULL && strstr(c->pods, all[i].folder) != NULL))
            return all[i].name;
    }
    for (size_t i = 0; i < ARRAY_SIZE(all) && file->path != NULL; i++) {
        if (access(arena_printf(c->words, "/var/lib/%s/server", all[i].folder), F_OK) == 0)
            return all[i].name;
    }
    return NULL;
}

static void take_distribution(struct change *ch, struct control_plane *c)
{
    if (c->pods == NULL && !c->is_systemd) {
        c->pods =
            arena_printf(c->words, "/var/lib/rancher/%s/agent/pod-manifests", ch->distribution);
        change_note(ch, ch->distribution, CHANGE_CARRIED, "--pods, its folder for static Pods");
    }
    if (str_eq(ch->distribution, "rke2"))
        change_take_port(ch, c, "rke2",
                         (struct control_plane_port){RKE2_JOIN_PORT, RKE2_JOIN_PORT});
}

int change_read(struct change *ret, struct control_plane *c, struct input_bytes *file,
                struct err *err)
{
    bool is_manifest = mentions(file, "kube-vip") &&
                       (mentions(file, "containers:") || mentions(file, "containers\""));
    int r;

    ret->words = c->words;
    ret->distribution = c->is_talos ? NULL : find_distribution(c, file);
    r = !is_manifest && keepalived_is_file(file) ? change_read_keepalived(ret, c, file, err)
                                                 : change_read_kube_vip(ret, c, file, err);
    if (r < 0)
        return err_wrap(err, "--from");
    if (ret->distribution != NULL)
        take_distribution(ret, c);
    return 0;
}
