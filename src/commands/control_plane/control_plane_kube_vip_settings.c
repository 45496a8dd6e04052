/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of kube-vip in a file, which also has its ConfigMaps and Secrets. */
#include "control_plane/control_plane_kube_vip.h"

#include "base/mem.h"

#include <string.h>

void kube_vip_done(struct kube_vip *k)
{
    map_done(&k->settings);
}

const char *kube_vip_value(const struct kube_vip *k, const char *name)
{
    const struct kube_vip_setting *s = map_find_str(&k->settings, name);

    return s != NULL ? s->value : NULL;
}

const struct kube_vip_setting *kube_vip_take(struct kube_vip *k, const char *name)
{
    struct kube_vip_setting *s = map_find_str(&k->settings, name);

    if (s == NULL || s->value == NULL)
        return NULL;
    s->is_taken = true;
    return s;
}

bool kube_vip_is_placeholder(const char *text)
{
    return strstr(text, "${") != NULL || strstr(text, "$(") != NULL || strstr(text, "{{") != NULL;
}

struct file {
    struct change *ch;
    const json_t *objects;
};

static const json_t *find_object(void *arg, const char *kind, const char *name)
{
    const struct file *f = arg;

    return json_object_get(f->objects, arena_printf(f->ch->words, "%s/%s", kind, name));
}

static void note_missing(void *arg, const char *kind, const char *name)
{
    const struct file *f = arg;

    change_note(f->ch, "envFrom", CHANGE_LOST,
                "the %s %s is not in this file; append it as another document", kind, name);
}

static void note_ignored(void *arg, const char *label, bool is_lost, const char *why)
{
    const struct file *f = arg;

    change_note(f->ch, label, is_lost ? CHANGE_LOST : CHANGE_NOT_NEEDED, "%s", why);
}

void kube_vip_read_container(struct kube_vip *k, const json_t *container, const json_t *objects)
{
    struct file f = {k->ch, objects};
    const struct kube_vip_source source = {k->ch->words, find_object, note_missing, note_ignored,
                                           &f};

    k->is_incomplete |= !kube_vip_read(&k->settings, container, &source);
}
