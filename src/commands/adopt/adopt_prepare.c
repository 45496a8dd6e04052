/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_prepare.h"

#include "adopt/adopt_objects.h"
#include "base/mem.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "model/json_text.h"
#include "model/yaml_json.h"

#include <errno.h>
#include <string.h>

enum { LINES = 1000 }; /* number of lines at the end of the log */

/* --- why a speaker fails: its log --- */

static char *sentence_of(const json_t *entry)
{
    static const struct {
        const char *name, *before;
    } parts[] = {{"msg", ""}, {"error", ": "}, {"advice", "; "}};
    CLEANUP(text_done) struct text t = {0};

    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        const char *text = json_member_text(entry, parts[i].name);

        if (*text == '\0')
            continue;
        if (t.len > 0)
            text_add(&t, parts[i].before);
        text_add_one_line(&t, text);
    }
    return t.len > 0 ? text_take(&t) : NULL;
}

char *adopt_reason_in_log(const char *log)
{
    char *error = NULL, *warning = NULL;

    for (const char *line = log; *line != '\0';) {
        size_t len = strcspn(line, "\n");
        json_t *entry = json_loadb(line, len, 0, NULL);
        const char *level = json_member_text(entry, "level");
        char **last = str_eq(level, "error") ? &error : str_eq(level, "warn") ? &warning : NULL;

        if (last != NULL) {
            xfreep(last);
            *last = sentence_of(entry);
        }
        json_decref(entry);
        line += len + (line[len] == '\n');
    }
    if (error == NULL)
        return warning;
    xfreep(&warning);
    return error;
}

static char *reason_of_log(const struct adopt_change *c, const struct adopt_pod *p)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *pod = kube_path(OBJ_POD, c->namespace, p->name, "log");
    CLEANUP(xfreep)
    char *path =
        xasprintf("%s?container=%s&tailLines=%d", pod, adopt_role_name(ADOPT_SPEAKER), LINES);
    CLEANUP(xfreep) char *log = NULL, *said = NULL;

    if (sync_api_text(c->api, path, &log, &err) < 0)
        return NULL;
    said = adopt_reason_in_log(log);
    return said != NULL ? xasprintf("its log says: %s", said) : NULL;
}

/* --- why a speaker fails: its ConfigurationState --- */

struct state_search {
    const char *node;
    char *reason; /* owned; NULL: none yet */
};

static void take_state(void *arg, json_t *state)
{
    struct state_search *s = arg;
    const json_t *labels = json_object_get(json_object_get(state, "metadata"), "labels");
    const json_t *status = json_object_get(state, "status");

    if (s->reason == NULL && str_eq(json_member_text(labels, LABEL_STATE_NODE), s->node) &&
        str_eq(json_member_text(status, "result"), "Invalid"))
        s->reason =
            xasprintf("it refuses the configuration: %s", json_member_text(status, "errorSummary"));
}

char *adopt_reason(const struct adopt_change *c, const struct adopt_pod *p)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *path = kube_path(OBJ_CONFIGURATION_STATE, c->namespace, NULL, NULL);
    struct state_search s = {.node = p->node};

    if (sync_api_each(c->api, path, take_state, &s, &err) == 0 && s.reason != NULL)
        return s.reason;
    xfreep(&s.reason);
    return reason_of_log(c, p);
}

/* --- the Service of the webhooks --- */

#define CONFIGURATION                                                                              \
    "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/"                       \
    "metallb-webhook-configuration"
#define DEFINITION "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/bgppeers.metallb.io"

static const char *service_of(const json_t *client_config)
{
    return json_string_value(json_object_get(json_object_get(client_config, "service"), "name"));
}

static const char *service_of_configuration(const json_t *object)
{
    const json_t *first = json_array_get(json_object_get(object, "webhooks"), 0);

    return service_of(json_object_get(first, "clientConfig"));
}

static const char *service_of_definition(const json_t *object)
{
    const json_t *conversion = json_object_get(json_object_get(object, "spec"), "conversion");

    return service_of(json_object_get(json_object_get(conversion, "webhook"), "clientConfig"));
}

int adopt_webhook_service(char **ret, struct sync_api *api, struct err *err)
{
    static const struct {
        const char *path;
        const char *(*service)(const json_t *object);
    } places[] = {
        {CONFIGURATION, service_of_configuration},
        {DEFINITION, service_of_definition},
    };

    *ret = NULL;
    for (size_t i = 0; i < ARRAY_SIZE(places) && *ret == NULL; i++) {
        json_t *object = NULL;
        int r = sync_api_get(api, places[i].path, &object, err);
        const char *name = places[i].service(object);

        if (name != NULL)
            *ret = xstrdup(name);
        json_decref(object);
        if (r < 0 && r != -ENOENT && r != -EACCES)
            return r;
        err_done(err);
    }
    return 0;
}

/* --- types and roles --- */

#define PREFIX "steellb-adopted:"

/* The path of each kind in the API. */
static const struct place {
    const char *kind, *collection; /* "%s" is replaced by the namespace */
} places[] = {
    {"CustomResourceDefinition", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"},
    {"ClusterRole", "/apis/rbac.authorization.k8s.io/v1/clusterroles"},
    {"ClusterRoleBinding", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"},
    {"Role", "/apis/rbac.authorization.k8s.io/v1/namespaces/%s/roles"},
    {"RoleBinding", "/apis/rbac.authorization.k8s.io/v1/namespaces/%s/rolebindings"},
};

static bool is_type(const json_t *object)
{
    return str_eq(json_member_text(object, "kind"), places[0].kind);
}

/* The path of an object, which the caller frees. NULL for kinds that are not created here. */
static char *path_of(const json_t *object, const char *namespace)
{
    const char *name = json_member_text(json_object_get(object, "metadata"), "name");

    for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
        const char *gap = strstr(places[i].collection, "%s");
        const char *whole = places[i].collection;

        if (!str_eq(places[i].kind, json_member_text(object, "kind")))
            continue;
        if (gap == NULL)
            return xasprintf("%s/%s", whole, name);
        return xasprintf("%.*s%s%s/%s", (int)(gap - whole), whole, namespace, gap + 2, name);
    }
    return NULL;
}

/* --- types and roles: adapted to this cluster --- */

/* Our roles have names of their own, so that no object of MetalLB changes. */
static json_t *own_name(const char *name, const char *namespace)
{
    const char *colon = strrchr(name, ':');
    CLEANUP(xfreep)
    char *own = xasprintf(PREFIX "%s:%s", namespace, colon != NULL ? colon + 1 : name);

    return json_string(own);
}

static const char *account_of(const json_t *workload)
{
    const json_t *spec = json_object_get(json_object_get(workload, "spec"), "template");
    const char *name = json_member_text(json_object_get(spec, "spec"), "serviceAccountName");

    return *name != '\0' ? name : "default";
}

struct wanted {
    const struct adopt_change *c;
    const json_t *speaker, *controller; /* NULL while only names matter */
};

static void fill_rights(const struct wanted *w, json_t *object)
{
    json_t *metadata = json_object_get(object, "metadata"), *role, *subject;
    size_t i;

    json_object_set_new(metadata, "name",
                        own_name(json_member_text(metadata, "name"), w->c->namespace));
    if (json_object_get(metadata, "namespace") != NULL)
        json_object_set_new(metadata, "namespace", json_string(w->c->namespace));
    role = json_object_get(object, "roleRef");
    if (role != NULL)
        json_object_set_new(role, "name",
                            own_name(json_member_text(role, "name"), w->c->namespace));
    json_array_foreach(json_object_get(object, "subjects"), i, subject)
    {
        bool is_speaker = str_eq(json_member_text(subject, "name"), adopt_role_name(ADOPT_SPEAKER));

        json_object_set_new(subject, "name",
                            json_string(account_of(is_speaker ? w->speaker : w->controller)));
        json_object_set_new(subject, "namespace", json_string(w->c->namespace));
    }
}

/* Copies the annotations by which Helm accepts an existing object as a part of its release. */
static void copy_release(json_t *metadata, const json_t *workload)
{
    static const char *const names[] = {"meta.helm.sh/release-name",
                                        "meta.helm.sh/release-namespace"};
    const json_t *from = json_object_get(json_object_get(workload, "metadata"), "annotations");
    json_t *annotations = json_object();

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        json_t *value = json_object_get(from, names[i]);

        if (value != NULL)
            json_object_set(annotations, names[i], value);
    }
    if (json_object_size(annotations) == ARRAY_SIZE(names))
        json_object_set_new(json_object_get(metadata, "labels"), "app.kubernetes.io/managed-by",
                            json_string("Helm"));
    json_object_set_new(metadata, "annotations", annotations);
}

/* Adapts an object. A new reference; NULL for kinds that are not created. */
static json_t *make(const struct wanted *w, const json_t *document)
{
    CLEANUP(xfreep) char *path = path_of(document, "");
    json_t *object, *metadata;

    if (path == NULL)
        return NULL;
    object = json_deep_copy(document);
    metadata = json_object_get(object, "metadata");
    json_object_set_new(metadata, "labels", json_pack("{s:s}", ANNOTATION_ADOPTED, "true"));
    copy_release(metadata, w->speaker);
    if (!is_type(object))
        fill_rights(w, object);
    return object;
}

/* Calls `fn` with each object and its path, until it returns an error. */
NODISCARD static int for_each(const struct wanted *w,
                              int (*fn)(const struct wanted *w, const json_t *object,
                                        const char *path, struct err *err),
                              struct err *err)
{
    CLEANUP(yaml_reader_freep)
    struct yaml_reader *reader =
        yaml_reader_new("adopt_objects", adopt_objects, strlen(adopt_objects));
    struct yaml_doc document = {0};
    int r = 0;

    while (r == 0 && yaml_reader_next(reader, &document, err) > 0) {
        json_t *object = make(w, document.value);

        if (object != NULL) {
            CLEANUP(xfreep) char *path = path_of(object, w->c->namespace);

            r = fn(w, object, path, err);
        }
        json_decref(object);
        yaml_doc_done(&document);
    }
    return r < 0 ? r : err->code;
}

/* --- types and roles: creation --- */

/* Waits until the API server serves a new type. Speakers that start earlier would work without it
 * at first. */
static int is_served(const struct adopt_change *c, void *arg, struct err *err)
{
    json_t *list = NULL;
    int r = sync_api_get(c->api, arg, &list, err);

    json_decref(list);
    return r == -ENOENT ? 0 : r < 0 ? r : 1;
}

/* Creates a missing type. Does nothing without the right to list its objects, as it is unknown then
 * whether the type exists. */
NODISCARD static int create_type(const struct wanted *w, const json_t *object, const char *path,
                                 struct err *err)
{
    const json_t *names = json_object_get(json_object_get(object, "spec"), "names");
    const char *plural = json_member_text(names, "plural");
    CLEANUP(xfreep)
    char *list =
        xasprintf("/apis/metallb.io/v1beta1/namespaces/%s/%s?limit=1", w->c->namespace, plural);
    int r = is_served(w->c, list, err);

    if (r != 0) {
        if (r < 0 && r != -EACCES)
            return r;
        err_done(err);
        return 0;
    }
    r = sync_api_apply(w->c->api, path, object, err);
    if (r == 0)
        r = adopt_wait_until(w->c, is_served, list, err);
    if (r == 0) {
        adopt_say("type %s: created for the speakers' reports", plural);
        return 0;
    }
    if (!w->c->is_forced)
        return err_wrap(err,
                        "type %s cannot be created, but is needed to check what speakers "
                        "announce; apply deploy/crds first",
                        plural);
    adopt_say("type %s: cannot be created: %s", plural, err_text(err));
    err_done(err);
    return 0;
}

NODISCARD static int create(const struct wanted *w, const json_t *object, const char *path,
                            struct err *err)
{
    int r;

    if (is_type(object))
        return create_type(w, object, path, err);
    r = sync_api_apply(w->c->api, path, object, err);
    if (r != -EACCES)
        return r;
    adopt_say("%s %s: cannot be given, and SteelLB does without: %s",
              json_member_text(object, "kind"),
              json_member_text(json_object_get(object, "metadata"), "name"), err_text(err));
    err_done(err);
    return 0;
}

int adopt_prepare(const struct adopt_change *c, const json_t *speaker, const json_t *controller,
                  struct err *err)
{
    const struct wanted w = {.c = c, .speaker = speaker, .controller = controller};

    return for_each(&w, create, err);
}

/* --- types and roles: removal --- */

/* True for an object that adopt_prepare created and no other manager has written since. A type that
 * `kubectl apply` or Helm has taken over stays. */
static bool is_ours(const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata"), *entry;
    size_t i;

    if (json_object_get(json_object_get(metadata, "labels"), ANNOTATION_ADOPTED) == NULL)
        return false;
    json_array_foreach(json_object_get(metadata, "managedFields"), i, entry)
    {
        if (*json_member_text(entry, "subresource") == '\0' &&
            !str_eq(json_member_text(entry, "manager"), ADOPT_FIELD_MANAGER))
            return false;
    }
    return true;
}

NODISCARD static int remove_object(const struct wanted *w, const json_t *, const char *path,
                                   struct err *err)
{
    json_t *found = NULL;
    int r = sync_api_get(w->c->api, path, &found, err);

    if (r == 0 && is_ours(found))
        r = sync_api_delete(w->c->api, path,
                            json_member_text(json_object_get(found, "metadata"), "uid"), err);
    json_decref(found);
    if (r != -ENOENT && r != -EACCES) /* without the right to read it, it was not created */
        return r;
    err_done(err);
    return 0;
}

int adopt_clean(const struct adopt_change *c, struct err *err)
{
    const struct wanted w = {.c = c};

    return for_each(&w, remove_object, err);
}
