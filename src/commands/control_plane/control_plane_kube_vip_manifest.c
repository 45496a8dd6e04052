/* SPDX-License-Identifier: Apache-2.0 */
/* Finds kube-vip in a file: a Pod or a DaemonSet, also inside another object, as in the templates
 * of Cluster API and the machine configuration of Talos. */
#include "control_plane/control_plane_kube_vip.h"

#include "base/mem.h"
#include "model/dns_name.h"
#include "model/json_text.h"

#include <errno.h>
#include <string.h>

enum {
    NESTING_MAX = 3,     /* YAML in a string of YAML; a ClusterClass has two such levels */
    PODS_MAX = 16,       /* of kube-vip in one file */
    NESTED_MAX = 1 << 24 /* bytes of such YAML: aliases can repeat a string */
};

/* A Pod or a DaemonSet with a container of kube-vip. Borrowed from `kept` of struct search. */
struct found {
    const json_t *object, *spec, *container;
    const char *path;    /* of the file that a template writes; may be NULL */
    bool is_cluster_api; /* inside one of its objects */
};

struct search {
    struct arena *arena;
    json_t *kept;                        /* owned: the documents */
    json_t *objects;                     /* owned: ConfigMaps and Secrets by "KIND/NAME" */
    struct found pods[PODS_MAX], around; /* `around`: what the enclosing objects say */
    size_t count, nesting, nested;
    bool has_too_many, has_unread; /* a string that looks like its manifest is not YAML */
};

static void search_done(struct search *s)
{
    json_decref(s->kept);
    json_decref(s->objects);
}

static int on_document(void *arg, json_t *doc, unsigned line, struct err *err);

static void search_text(struct search *s, const json_t *string)
{
    const char *text = json_string_value(string);
    size_t len = json_string_length(string);
    CLEANUP(input_bytes_done) struct input_bytes bytes = input_bytes_borrow("text", text, len);
    CLEANUP(err_done) struct err err = {0};

    if (s->nesting == NESTING_MAX || s->nested > NESTED_MAX || strstr(text, "kube-vip") == NULL ||
        strstr(text, "containers") == NULL)
        return;
    s->nested += len;
    s->nesting++;
    s->has_unread |= documents_read_yaml(&bytes, on_document, s, &err) < 0;
    s->nesting--;
}

/* Returns true if it is a Pod or a DaemonSet of kube-vip. */
static bool take_pod(struct search *s, const json_t *object)
{
    const json_t *spec = json_object_get(object, "spec");
    const json_t *template = json_object_get(json_object_get(spec, "template"), "spec");
    struct found f = s->around;

    f.object = object;
    f.spec = template != NULL ? template : spec;
    f.container = kube_vip_container(f.spec, false);
    if (f.container != NULL && s->count < PODS_MAX)
        s->pods[s->count++] = f;
    else if (f.container != NULL)
        s->has_too_many = true;
    return f.container != NULL;
}

static void search_value(struct search *s, json_t *value)
{
    const struct found around = s->around;

    if (json_is_string(value))
        search_text(s, value);
    for (size_t i = 0; i < json_array_size(value); i++)
        search_value(s, json_array_get(value, i));
    if (!json_is_object(value) || take_pod(s, value))
        return;
    s->around.is_cluster_api |=
        strstr(json_member_text(value, "apiVersion"), "cluster.x-k8s.io/") != NULL;
    if (json_object_get(value, "content") != NULL && json_member_text(value, "path")[0] == '/')
        s->around.path = json_member_text(value, "path");
    for (void *at = json_object_iter(value); at != NULL; at = json_object_iter_next(value, at)) {
        /* kubectl keeps a copy of the object in an annotation. */
        if (!str_eq(json_object_iter_key(at), "metadata"))
            search_value(s, json_object_iter_value(at));
    }
    s->around = around;
}

static int on_document(void *arg, json_t *doc, unsigned, struct err *)
{
    struct search *s = arg;
    const char *kind = json_member_text(doc, "kind");
    const char *name = json_member_text(json_object_get(doc, "metadata"), "name");

    json_array_append(s->kept, doc);
    if (change_lists("ConfigMap Secret", kind))
        json_object_set(s->objects, arena_printf(s->arena, "%s/%s", kind, name), doc);
    search_value(s, doc);
    return 0;
}

/* --- the Pod that was found --- */

/* Early releases served only the control plane, and had neither setting. */
static bool serves_control_plane(const struct kube_vip *k)
{
    if (map_find_str(&k->settings, "cp_enable") != NULL)
        return kube_vip_bool(kube_vip_value(k, "cp_enable")) != TRI_FALSE;
    return k->is_incomplete || kube_vip_bool(kube_vip_value(k, "svc_enable")) != TRI_TRUE;
}

static bool is_for_control_plane(const struct search *s, const struct found *f)
{
    CLEANUP(change_done) struct change unprinted = {.words = s->arena};
    CLEANUP(kube_vip_done) struct kube_vip k = {.ch = &unprinted};

    kube_vip_read_container(&k, f->container, s->objects);
    return serves_control_plane(&k);
}

/* Names go into commands for a shell. */
static const char *name_or(struct arena *a, const json_t *object, const char *key,
                           const char *other)
{
    const char *name = json_member_text(json_object_get(object, "metadata"), key);

    return dns_is_subdomain(name, strlen(name)) ? arena_strdup(a, name) : other;
}

static const char *selector_of(struct arena *a, const json_t *daemon_set)
{
    const json_t *selector = json_object_get(json_object_get(daemon_set, "spec"), "selector");
    json_t *labels = json_object_get(selector, "matchLabels");
    CLEANUP(text_done) struct text t = {0};

    for (void *at = json_object_iter(labels); at != NULL; at = json_object_iter_next(labels, at))
        text_printf(&t, "%s%s=%s", t.len > 0 ? "," : "", json_object_iter_key(at),
                    json_member_text(labels, json_object_iter_key(at)));
    return control_plane_is_plain(text_str(&t)) ? arena_strdup(a, text_str(&t)) : NULL;
}

static void note_other_containers(struct change *ch, const struct found *f, const char *key)
{
    const json_t *container;
    size_t i;

    json_array_foreach(json_object_get(f->spec, key), i, container)
    {
        if (container != f->container)
            change_note(ch, key, CHANGE_LOST, "the container %s ends with the Pod of kube-vip",
                        json_member_text(container, "name"));
    }
}

static bool is_of_daemon_set(const json_t *pod)
{
    const json_t *owners = json_object_get(json_object_get(pod, "metadata"), "ownerReferences");

    return str_eq(json_member_text(json_array_get(owners, 0), "kind"), "DaemonSet");
}

static void take_found(struct kube_vip *k, const struct search *s, const struct found *f)
{
    struct change *ch = k->ch;
    const char *kind = json_member_text(f->object, "kind");
    bool is_pod = f->spec == json_object_get(f->object, "spec");

    kube_vip_read_container(k, f->container, s->objects);
    k->is_for_all_nodes = !is_pod || f->is_cluster_api;
    ch->source = is_pod ? CHANGE_STATIC_POD : CHANGE_DAEMON_SET;
    ch->manifest = f->path != NULL ? arena_strdup(ch->words, f->path) : NULL;
    ch->name = name_or(ch->words, f->object, "name", "kube-vip-ds");
    ch->namespace = name_or(ch->words, f->object, "namespace", "kube-system");
    ch->selector = selector_of(ch->words, f->object);
    note_other_containers(ch, f, "containers");
    note_other_containers(ch, f, "initContainers");
    if (!is_pod && *kind != '\0' && !str_eq(kind, "DaemonSet"))
        change_note(ch, "kind", CHANGE_LOST, "the steps are for a DaemonSet; adjust them");
    if (is_of_daemon_set(f->object))
        change_note(ch, "ownerReferences", CHANGE_LOST,
                    "a DaemonSet would start this Pod again; use `kubectl get daemonset -o yaml`");
    if (f->is_cluster_api)
        change_note(ch, "Cluster API", CHANGE_LOST,
                    "it replaces machines, and the new ones are not among --nodes; a change of the "
                    "template replaces all. Keep kube-vip unless names and addresses stay");
}

int kube_vip_find(struct kube_vip *k, struct input_bytes *file, struct err *err)
{
    CLEANUP(search_done)
    struct search s = {.arena = k->ch->words, .kept = json_array(), .objects = json_object()};
    bool is_found = false;

    if (documents_read_yaml(file, on_document, &s, err) < 0)
        return -EBADMSG;
    if (s.has_too_many)
        return err_set(err, -E2BIG, "%s has more than %d Pods of kube-vip; keep one", file->name,
                       PODS_MAX);
    if (s.count == 0)
        return err_set(
            err, -ENOENT,
            "%s has no container of kube-vip%s, and is not a keepalived.conf; for a chart "
            "or a template, use the file of a node or `kubectl get daemonset -o yaml`",
            file->name, s.has_unread ? " that is valid YAML" : "");
    for (size_t i = 0; i < s.count; i++) {
        const char *name = name_or(s.arena, s.pods[i].object, "name", "kube-vip");

        if (!is_for_control_plane(&s, &s.pods[i])) {
            change_note(k->ch, name, CHANGE_NOT_NEEDED,
                        "this one serves Services alone, and stays");
        } else if (is_found) {
            change_note(k->ch, name, CHANGE_LOST,
                        "only the first kube-vip for a control plane in this file was read");
        } else {
            take_found(k, &s, &s.pods[i]);
            is_found = true;
        }
    }
    return is_found ? 0
                    : err_set(err, -EINVAL,
                              "%s serves Services alone (cp_enable is not true); for them, see "
                              "`steellb adopt --from=kube-vip`",
                              file->name);
}
