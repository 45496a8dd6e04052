/* SPDX-License-Identifier: Apache-2.0 */
/* In this order: reading workloads, their patches, settings without effect, the comparison. */
#include "cli/adopt_plan.h"

#include "base/flags.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "plan/plan.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define CERT_DIR "/tmp/k8s-webhook-server/serving-certs" /* the controller's default */
#define GRACE "terminationGracePeriodSeconds"

enum {
    HEALTH_PORT = 17472,   /* default of --health-probe-port, which releases before 0.16 lack */
    UNREPORTED_MAX = 1000, /* limited by the size of annotations */
    GRACE_S = 5,           /* least termination grace period, as in our manifests */
};

static const struct {
    const char *name, *kind, *resource;
} roles[] = {
    [ADOPT_SPEAKER] = {"speaker", "DaemonSet", "daemonsets"},
    [ADOPT_CONTROLLER] = {"controller", "Deployment", "deployments"},
};

const char *adopt_role_name(enum adopt_role role)
{
    return roles[role].name;
}

const char *adopt_role_kind(enum adopt_role role)
{
    return roles[role].kind;
}

const char *adopt_role_resource(enum adopt_role role)
{
    return roles[role].resource;
}

/* --- reading workloads --- */

/* Follows a path of names; NULL where one is missing. */
static json_t *at(const json_t *v, const char *const *names, size_t count)
{
    json_t *found = json_object_get(v, names[0]);

    for (size_t i = 1; i < count; i++)
        found = json_object_get(found, names[i]);
    return found;
}

#define AT_PATH(v_, ...)                                                                           \
    at((v_), (const char *const[]){__VA_ARGS__},                                                   \
       sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))

static const json_t *pod_spec(const json_t *workload)
{
    return AT_PATH(workload, "spec", "template", "spec");
}

static const json_t *named(const json_t *list, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);

        if (str_eq(json_string_value(json_object_get(item, "name")), name))
            return item;
    }
    return NULL;
}

const json_t *workload_container(const json_t *workload, enum adopt_role role)
{
    return named(json_object_get(pod_spec(workload), "containers"), adopt_role_name(role));
}

const char *workload_image(const json_t *workload, enum adopt_role role)
{
    const char *image =
        json_string_value(json_object_get(workload_container(workload, role), "image"));

    return image != NULL ? image : "";
}

/* MetalLB's manifests and its Helm chart use different labels. */
static bool runs_role(const json_t *workload, enum adopt_role role)
{
    const json_t *labels = AT_PATH(workload, "spec", "template", "metadata", "labels");
    const char *name = adopt_role_name(role);
    const char *plain = json_string_value(json_object_get(labels, "component"));
    const char *chart = json_string_value(json_object_get(labels, "app.kubernetes.io/component"));

    return (str_eq(plain, name) || str_eq(chart, name)) && workload_container(workload, role);
}

json_t *workload_find(const json_t *list, enum adopt_role role, const char *namespace,
                      struct err *err)
{
    const json_t *items = json_object_get(list, "items");
    json_t *found = NULL;

    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i);

        if (!runs_role(item, role))
            continue;
        if (found != NULL) {
            (void)err_set(err, -EEXIST, "namespace %s has more than one %s of a MetalLB %s",
                          namespace, adopt_role_kind(role), adopt_role_name(role));
            return NULL;
        }
        found = item;
    }
    if (found == NULL)
        (void)err_set(err, -ENOENT,
                      "namespace %s has no %s of a MetalLB %s; --namespace says where it runs",
                      namespace, adopt_role_kind(role), adopt_role_name(role));
    return found;
}

static const char *adopted(const json_t *workload)
{
    return json_string_value(AT_PATH(workload, "metadata", "annotations", ANNOTATION_ADOPTED));
}

bool workload_is_adopted(const json_t *workload)
{
    return adopted(workload) != NULL;
}

const char *workload_flag(const json_t *workload, enum adopt_role role, const char *name)
{
    const json_t *args = json_object_get(workload_container(workload, role), "args");
    size_t count = json_array_size(args);
    CLEANUP(xfreep) const char **items = xcalloc(count, sizeof(*items));

    for (size_t i = 0; i < count; i++) {
        const char *arg = json_string_value(json_array_get(args, i));

        items[i] = arg != NULL ? arg : "";
    }
    return flags_find(items, count, name);
}

const char *workload_env(const json_t *workload, enum adopt_role role, const char *name)
{
    const json_t *env = json_object_get(workload_container(workload, role), "env");

    return json_string_value(json_object_get(named(env, name), "value"));
}

static bool asks_metrics(const json_t *probe)
{
    return str_eq(json_string_value(AT_PATH(probe, "httpGet", "path")), "/metrics");
}

bool workload_is_before_0_16(const json_t *workload, enum adopt_role role)
{
    return asks_metrics(json_object_get(workload_container(workload, role), "livenessProbe"));
}

/* --- patches --- */

/* Containers of FRR are removed: the speaker has its own BGP and BFD, and FRR's bfdd would occupy
 * the ports of BFD. */
static bool is_of_frr(const char *name)
{
    static const char *const names[] = {"frr",          "reloader",    "frr-metrics",
                                        "cp-frr-files", "cp-reloader", "cp-metrics"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (str_eq(name, names[i]))
            return true;
    }
    return false;
}

/* Before 0.16, MetalLB's probes request the metrics without TLS. SteelLB has a separate port for
 * probes, which the speaker opens on loopback. Interval and timeout of the probe are kept. */
static void change_probe(json_t *container, enum adopt_role role, const char *probe,
                         const char *path)
{
    json_t *asks = json_object_get(container, probe);
    json_t *get = json_pack("{s:s, s:i}", "path", path, "port", HEALTH_PORT);

    if (role == ADOPT_SPEAKER)
        json_object_set_new(get, "host", json_string("127.0.0.1"));
    if (asks_metrics(asks))
        json_object_set(asks, "httpGet", get);
    json_decref(get);
}

/* Adds the name of the Pod, the owner of its status reports. MetalLB's controller gets it since
 * 0.16, its speaker since 0.14. */
static void add_pod_name(json_t *container)
{
    static const char variable[] = "METALLB_POD_NAME";
    json_t *env = json_object_get(container, "env");

    if (named(env, variable) != NULL)
        return;
    if (env == NULL) {
        env = json_array();
        json_object_set_new(container, "env", env);
    }
    json_array_append_new(env, json_pack("{s:s, s:{s:{s:s}}}", "name", variable, "valueFrom",
                                         "fieldRef", "fieldPath", "metadata.name"));
}

/* The Secret with the webhooks' certificate that is mounted into the controller, or NULL. */
static const char *webhook_secret(const json_t *workload)
{
    const json_t *mounts =
        json_object_get(workload_container(workload, ADOPT_CONTROLLER), "volumeMounts");
    const char *folder = workload_flag(workload, ADOPT_CONTROLLER, "cert-dir");
    const json_t *mount;
    size_t i;

    json_array_foreach(mounts, i, mount)
    {
        const char *volume = json_string_value(json_object_get(mount, "name"));

        if (str_eq(json_string_value(json_object_get(mount, "mountPath")),
                   folder != NULL ? folder : CERT_DIR))
            return json_string_value(
                AT_PATH(named(json_object_get(pod_spec(workload), "volumes"), volume), "secret",
                        "secretName"));
    }
    return NULL;
}

/* Names that were constants in MetalLB before 0.14 are flags in later releases, with other
 * defaults. */
static void add_webhook_flags(json_t *container, const json_t *workload,
                              const struct workload_wish *wish)
{
    const struct {
        const char *name, *value, *initial;
    } flags[] = {
        {"cert-service-name", wish->webhook_service, "metallb-webhook-service"},
        {"webhook-secret", webhook_secret(workload), "metallb-webhook-cert"},
    };
    json_t *args = json_object_get(container, "args");

    for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
        CLEANUP(xfreep) char *flag = NULL;

        if (flags[i].value == NULL || str_eq(flags[i].value, flags[i].initial) ||
            workload_flag(workload, ADOPT_CONTROLLER, flags[i].name) != NULL)
            continue;
        if (args == NULL) {
            args = json_array();
            json_object_set_new(container, "args", args);
        }
        flag = xasprintf("--%s=%s", flags[i].name, flags[i].value);
        json_array_append_new(args, json_string(flag));
    }
}

/* Changes a container. SteelLB's image contains both programs, so the command must be given. */
static json_t *change_container(json_t *container, enum adopt_role role, const json_t *workload,
                                const struct workload_wish *wish)
{
    CLEANUP(xfreep) char *program = xasprintf("/%s", adopt_role_name(role));
    json_t *changed = json_deep_copy(container);

    add_pod_name(changed);
    if (role == ADOPT_CONTROLLER)
        add_webhook_flags(changed, workload, wish);
    change_probe(changed, role, "livenessProbe", "/healthz");
    change_probe(changed, role, "readinessProbe", "/readyz");
    json_object_set_new(changed, "image", json_string(wish->image));
    json_object_set_new(changed, "command", json_pack("[s]", program));
    return changed;
}

/* Returns the containers for SteelLB; null when there are none. */
static json_t *change_containers(const json_t *workload, const char *part, enum adopt_role role,
                                 const struct workload_wish *wish)
{
    const json_t *list = json_object_get(pod_spec(workload), part);
    json_t *changed = json_array();

    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);
        const char *name = json_string_value(json_object_get(item, "name"));

        if (str_eq(name, adopt_role_name(role)))
            json_array_append_new(changed, change_container(item, role, workload, wish));
        else if (!is_of_frr(name))
            json_array_append(changed, item);
    }
    if (json_array_size(changed) > 0)
        return changed;
    json_decref(changed);
    return json_null();
}

/* The value, or null, which removes a field in a merge patch. */
static json_t *or_null(json_t *v)
{
    return v != NULL ? json_incref(v) : json_null();
}

static json_t *keys_of(json_t *set)
{
    json_t *list = json_array(), *none;
    const char *key;

    json_object_foreach(set, key, none)
    {
        json_array_append_new(list, json_string(key));
    }
    return list;
}

/* Returns the data for --undo. */
static json_t *save(const json_t *workload, json_t *unreported)
{
    const json_t *spec = pod_spec(workload);
    size_t count = json_object_size(unreported);
    json_t *saved =
        json_pack("{s:o, s:o, s:o}", "containers", or_null(json_object_get(spec, "containers")),
                  "initContainers", or_null(json_object_get(spec, "initContainers")),
                  "updateStrategy", or_null(AT_PATH(workload, "spec", "updateStrategy")));

    if (count > 0 && count <= UNREPORTED_MAX)
        json_object_set_new(saved, "unreported", keys_of(unreported));
    return saved;
}

/* Returns the value of the annotation for `saved`; NULL for NULL. */
static json_t *annotation_take(json_t *saved)
{
    CLEANUP(xfreep) char *text = json_dumps(saved, JSON_COMPACT);

    json_decref(saved);
    return json_string(text);
}

static json_t *load(const json_t *workload)
{
    const char *text = adopted(workload);

    return text != NULL ? json_loads(text, 0, NULL) : NULL;
}

static json_t *strategy(const char *type)
{
    return json_pack("{s:s, s:n}", "type", type, "rollingUpdate");
}

/* Builds a patch, and takes over its parts. `annotation` and `update` may be NULL for no change. */
static json_t *patch_take(const json_t *workload, json_t *containers, json_t *init_containers,
                          json_t *annotation, json_t *update)
{
    json_t *metadata =
        json_pack("{s:O}", "resourceVersion", AT_PATH(workload, "metadata", "resourceVersion"));
    json_t *spec = json_object();

    if (annotation != NULL)
        json_object_set_new(metadata, "annotations",
                            json_pack("{s:o}", ANNOTATION_ADOPTED, annotation));
    if (containers != NULL)
        json_object_set_new(spec, "template",
                            json_pack("{s:{s:o, s:o}}", "spec", "containers", containers,
                                      "initContainers", init_containers));
    if (update != NULL)
        json_object_set_new(spec, "updateStrategy", update);
    return json_pack("{s:o, s:o}", "metadata", metadata, "spec", spec);
}

json_t *workload_unreported(const json_t *workload)
{
    json_t *saved = load(workload), *set = json_object(), *key;
    size_t i;

    json_array_foreach(json_object_get(saved, "unreported"), i, key)
    {
        if (json_is_string(key))
            json_object_set_new(set, json_string_value(key), json_null());
    }
    json_decref(saved);
    return set;
}

/* Adds the grace period to a patch that changes the containers. */
static json_t *with_grace(json_t *patch, json_t *seconds_take)
{
    if (seconds_take != NULL)
        json_object_set_new(AT_PATH(patch, "spec", "template", "spec"), GRACE, seconds_take);
    return patch;
}

json_t *workload_adopt(const json_t *workload, enum adopt_role role,
                       const struct workload_wish *wish)
{
    json_t *containers = change_containers(workload, "containers", role, wish);
    json_t *grace = json_object_get(pod_spec(workload), GRACE), *saved, *patch;
    bool is_first = !workload_is_adopted(workload);
    bool is_short = json_is_integer(grace) && json_integer_value(grace) < GRACE_S;

    if (!is_first && json_equal(containers, json_object_get(pod_spec(workload), "containers"))) {
        json_decref(containers);
        return NULL;
    }
    saved = is_first ? save(workload, wish->unreported) : is_short ? load(workload) : NULL;
    if (is_short && json_object_get(saved, GRACE) == NULL)
        json_object_set(saved, GRACE, grace);
    patch =
        patch_take(workload, containers, change_containers(workload, "initContainers", role, wish),
                   annotation_take(saved), role == ADOPT_SPEAKER ? strategy("OnDelete") : NULL);
    return with_grace(patch, is_short ? json_integer(GRACE_S) : NULL);
}

/* Returns the name of a volume that a container mounts and the Pod does not have, or NULL. */
static const char *missing_volume(const json_t *containers, const json_t *volumes)
{
    const json_t *container, *mount;
    size_t i, j;

    json_array_foreach(containers, i, container)
    {
        json_array_foreach(json_object_get(container, "volumeMounts"), j, mount)
        {
            const char *name = json_string_value(json_object_get(mount, "name"));

            if (name != NULL && named(volumes, name) == NULL)
                return name;
        }
    }
    return NULL;
}

int workload_check_undo(const json_t *workload, enum adopt_role role, struct err *err)
{
    json_t *saved = load(workload);
    const json_t *volumes = json_object_get(pod_spec(workload), "volumes");
    const char *name = missing_volume(json_object_get(saved, "containers"), volumes);

    if (name == NULL)
        name = missing_volume(json_object_get(saved, "initContainers"), volumes);
    if (name != NULL)
        (void)err_set(err, -EINVAL,
                      "%s %s was replaced after `steellb adopt --apply`, as by Helm or kubectl "
                      "apply: MetalLB's volume \"%s\" is gone. First put MetalLB's manifests back "
                      "in the same way, for example with `helm rollback`",
                      adopt_role_kind(role),
                      json_string_value(AT_PATH(workload, "metadata", "name")), name);
    json_decref(saved);
    return err->code;
}

json_t *workload_undo(const json_t *workload, enum adopt_role role)
{
    json_t *saved = load(workload), *patch;

    if (saved == NULL)
        return NULL;
    patch = patch_take(workload, or_null(json_object_get(saved, "containers")),
                       or_null(json_object_get(saved, "initContainers")), NULL,
                       role == ADOPT_SPEAKER ? strategy("OnDelete") : NULL);
    patch = with_grace(patch, json_incref(json_object_get(saved, GRACE)));
    json_decref(saved);
    return patch;
}

json_t *workload_settle(const json_t *workload, enum adopt_role role, bool undone)
{
    json_t *saved = load(workload);
    json_t *update =
        role == ADOPT_SPEAKER ? json_incref(json_object_get(saved, "updateStrategy")) : NULL;
    json_t *patch = patch_take(workload, NULL, NULL, undone ? json_null() : NULL, update);

    json_decref(saved);
    return patch;
}

#define FIELD_MANAGER "steellb" /* the API server takes it from the User-Agent */

json_t *workload_disown(const json_t *workload)
{
    json_t *others = json_array(), *entry;
    const json_t *all = AT_PATH(workload, "metadata", "managedFields");
    json_t *patch = NULL;
    size_t i;

    json_array_foreach(all, i, entry)
    {
        if (!str_eq(json_string_value(json_object_get(entry, "manager")), FIELD_MANAGER))
            json_array_append(others, entry);
    }
    if (json_array_size(others) < json_array_size(all))
        patch =
            json_pack("{s:{s:O, s:O}}", "metadata", "resourceVersion",
                      AT_PATH(workload, "metadata", "resourceVersion"), "managedFields", others);
    json_decref(others);
    return patch;
}

/* --- settings of MetalLB that SteelLB does not follow (docs/differences.md) --- */

#define EXTRAS "bgpextras" /* the ConfigMap with raw configuration for FRR */

PRINTF_LIKE(3, 4)
static void add_setting(struct adopt_plan *p, bool is_obstacle, const char *fmt, ...)
{
    CLEANUP(xfreep) char *text = NULL;
    va_list ap;

    va_start(ap, fmt);
    text = xvasprintf(fmt, ap);
    va_end(ap);
    p->settings =
        array_grow(p->settings, &p->setting_cap, p->setting_count + 1, sizeof(*p->settings));
    p->settings[p->setting_count++] =
        (struct adopt_setting){.text = arena_strdup(p->arena, text), .is_obstacle = is_obstacle};
}

static void find_flags(struct adopt_plan *p, const json_t *workload, enum adopt_role role)
{
    static const struct {
        const char *name, *why;
    } idle[] = {
        {"pprof-bind-address", "there is no Go runtime to profile"},
        {"enable-pprof", "there is no Go runtime to profile"},
        {"disable-epslices", "EndpointSlices are always read"},
        {"bgp-debounce-timeout", "nothing is debounced"},
        {"frrk8s-namespace", "there is no FRR"},
        {"frrk8s-secret-passthrough", "there is no FRR"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(idle); i++) {
        if (workload_flag(workload, role, idle[i].name) != NULL)
            add_setting(p, false, "%s: --%s has no effect: %s", adopt_role_name(role), idle[i].name,
                        idle[i].why);
    }
}

static void find_mode(struct adopt_plan *p)
{
    const char *mode = workload_env(p->speaker, ADOPT_SPEAKER, "METALLB_BGP_TYPE");
    bool has_peers = store_list(p->in->manifest.store, OBJ_BGP_PEER).count > 0;

    if (str_eq(mode, "frr"))
        add_setting(
            p, false,
            "METALLB_BGP_TYPE=frr: the containers of FRR are left out of the speakers' Pods, for "
            "BGP and BFD are in the speaker itself");
    if (str_eq(mode, "frr-k8s") && has_peers)
        add_setting(
            p, true,
            "METALLB_BGP_TYPE=frr-k8s: frr-k8s has Pods of its own, whose BGP sessions would stay "
            "beside ours; change MetalLB to its native mode first");
}

NODISCARD static int find_extras(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_CONFIG_MAP, p->in->namespace, EXTRAS, NULL);
    json_t *extras = NULL;
    int r = sync_api_get(api, path, &extras, err);

    json_decref(extras);
    if (r == 0)
        add_setting(p, true,
                    "ConfigMap " EXTRAS ": what it tells FRR is not followed; there is no FRR");
    if (r != -ENOENT)
        return r;
    err_done(err);
    return 0;
}

/* AddressPools exist up to MetalLB 0.13. */
NODISCARD static int find_address_pools(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    CLEANUP(xfreep)
    char *path =
        xasprintf("/apis/metallb.io/v1beta1/namespaces/%s/addresspools?limit=1", p->in->namespace);
    json_t *list = NULL;
    int r = sync_api_get(api, path, &list, err);
    bool has_any = json_array_size(json_object_get(list, "items")) > 0;

    json_decref(list);
    if (has_any)
        add_setting(
            p, true,
            "AddressPools: as in MetalLB 0.14 they have no effect; write them as IPAddressPools "
            "with an L2Advertisement or a BGPAdvertisement");
    if (r < 0 && r != -ENOENT && r != -EACCES)
        return r;
    err_done(err);
    return 0;
}

/* Reports missing types for the speakers' reports: releases before 0.15.3 lack some. */
static void find_types(struct adopt_plan *p)
{
    static const enum object_kind kinds[] = {OBJ_SERVICE_L2_STATUS, OBJ_SERVICE_BGP_STATUS,
                                             OBJ_CONFIGURATION_STATE};
    CLEANUP(text_done) struct text missing = {0};

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (!p->in->is_listed[kinds[i]])
            text_printf(&missing, "%s%s", missing.len > 0 ? ", " : "", object_kind_name(kinds[i]));
    }
    if (missing.len > 0)
        add_setting(p, false,
                    "types: %s are created for the speakers' reports; --undo removes them",
                    text_str(&missing));
}

NODISCARD static int find_settings(struct adopt_plan *p, struct sync_api *api, struct err *err)
{
    int r = find_address_pools(p, api, err);

    if (r < 0)
        return r;
    find_types(p);
    if (workload_is_before_0_16(p->speaker, ADOPT_SPEAKER))
        add_setting(
            p, false,
            "metrics: as in MetalLB 0.16 they are served by HTTPS, to those who may read them; "
            "Prometheus needs a token and the right to get /metrics");
    find_mode(p);
    find_flags(p, p->speaker, ADOPT_SPEAKER);
    find_flags(p, p->controller, ADOPT_CONTROLLER);
    return find_extras(p, api, err);
}

/* --- comparison: nodes that announce now --- */

/* Uses the labels instead of the status, which may be outdated or missing: MetalLB before 0.16
 * cannot change the node in a status that another node wrote. */
static const char *label_of(const struct object *status, const char *name)
{
    const char *value = label_find(&status->meta.labels, name);

    return value != NULL ? value : "";
}

/* Statuses of one kind in the order of the Services; `next` is the first one not yet used. */
struct statuses {
    const struct object **items;
    size_t count, next;
};

static int service_cmp(const struct object *status, const char *namespace, const char *name)
{
    int c = strcmp(label_of(status, "metallb.io/service-namespace"), namespace);

    return c != 0 ? c : strcmp(label_of(status, "metallb.io/service-name"), name);
}

static int status_cmp(const void *x, const void *y)
{
    const struct object *a = *(const struct object *const *)x;
    const struct object *b = *(const struct object *const *)y;
    int c = service_cmp(a, label_of(b, "metallb.io/service-namespace"),
                        label_of(b, "metallb.io/service-name"));

    return c != 0 ? c : strcmp(label_of(a, "metallb.io/node"), label_of(b, "metallb.io/node"));
}

static struct statuses statuses_of(struct store *store, enum object_kind kind, struct arena *a)
{
    struct object_list list = store_list(store, kind);
    struct statuses s = {.items = arena_calloc(a, list.count, sizeof(*s.items)),
                         .count = list.count};

    for (size_t i = 0; i < list.count; i++)
        s.items[i] = list.items[i];
    if (s.count > 0)
        qsort(s.items, s.count, sizeof(*s.items), status_cmp);
    return s;
}

/* Must be called for the Services in their order. */
static struct string_list nodes_now(struct statuses *s, const struct meta *m, struct arena *a)
{
    struct string_list nodes = {0};
    size_t first;

    while (s->next < s->count && service_cmp(s->items[s->next], m->namespace, m->name) < 0)
        s->next++;
    first = s->next;
    while (s->next < s->count && service_cmp(s->items[s->next], m->namespace, m->name) == 0)
        s->next++;
    nodes.items = arena_calloc(a, s->next - first, sizeof(*nodes.items));
    for (size_t i = first; i < s->next; i++) {
        const char *node = label_of(s->items[i], "metallb.io/node");

        if (!string_list_has(&nodes, node))
            nodes.items[nodes.count++] = node;
    }
    return nodes;
}

/* --- comparison: nodes that would announce --- */

static struct string_list nodes_of_l2(const struct view *v, struct arena *a)
{
    struct string_list nodes = {.items = arena_calloc(a, 1, sizeof(*nodes.items))};
    const char *owner = v->owner;

    if (owner != NULL)
        nodes.items[nodes.count++] = owner;
    return nodes;
}

bool adopt_nodes_change(const struct adopt_nodes *n)
{
    if (n->now.count == 0 || n->now.count != n->then.count)
        return n->now.count > 0;
    for (size_t i = 0; i < n->now.count; i++) {
        if (!str_eq(n->now.items[i], n->then.items[i]))
            return true;
    }
    return false;
}

/* Explains why the first node that announces now would not be elected. */
static const char *why_not_l2(const struct view *v, const struct adopt_nodes *n, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};
    int node = v->l2 != NULL ? snapshot_node_index(v->plan->cfg, n->now.items[0]) : -1;
    struct l2_candidate c = {0};

    if (node < 0)
        return "";
    c.node = (size_t)node;
    c.reason = decide_l2_reason(&v->plan->world, v->decided, v->l2, c.node);
    if (c.reason != L2_OK)
        l2_candidate_text(&t, &v->plan->world, v->decided, &c);
    else
        text_printf(
            &t,
            "both may announce, and %s is elected; an address that is just moving looks the same",
            v->owner);
    return arena_strdup(a, text_str(&t));
}

/* --- comparison: addresses --- */

static const struct ip *addresses_now(const struct service *s, struct arena *a, size_t *ret_count)
{
    struct ip *list = arena_calloc(a, s->ingress_count, sizeof(*list));

    *ret_count = 0;
    for (size_t i = 0; i < s->ingress_count; i++)
        *ret_count += ip_parse(&list[*ret_count], s->ingress[i].ip);
    return list;
}

static bool loses_address(const struct adopt_service *s)
{
    for (size_t i = 0; i < s->now_count; i++) {
        if (!ips_have(s->then, s->then_count, s->now[i]))
            return true;
    }
    return false;
}

bool adopt_service_changes(const struct adopt_service *s)
{
    return s->now_count != s->then_count || loses_address(s) || adopt_nodes_change(&s->layer2) ||
           adopt_nodes_change(&s->bgp);
}

/* --- comparison: all --- */

static struct adopt_service compare(const struct view *v, struct statuses *l2, struct statuses *bgp,
                                    struct arena *a)
{
    const struct meta *m = &v->service->meta;
    struct adopt_service s = {
        .service = v->service,
        .then = v->verdict->addrs,
        .then_count = v->verdict->addr_count,
        .why = v->pending != NULL ? v->why_pending : "",
        .layer2 = {.now = nodes_now(l2, m, a), .why = ""},
        .bgp = {.now = nodes_now(bgp, m, a), .why = ""},
    };

    s.now = addresses_now(&v->service->service, a, &s.now_count);
    s.layer2.then = nodes_of_l2(v, a);
    s.bgp.then = view_bgp_nodes(v, a);
    if (adopt_nodes_change(&s.layer2))
        s.layer2.why = why_not_l2(v, &s.layer2, a);
    return s;
}

int adopt_plan_make(struct adopt_plan *ret, const struct input *in, const json_t *speaker,
                    const json_t *controller, struct sync_api *api, struct err *err)
{
    CLEANUP(adopt_plan_done)
    struct adopt_plan p = {
        .arena = arena_new(), .in = in, .speaker = speaker, .controller = controller};
    const struct plan *e = in->plan;
    struct store *store = in->manifest.store;
    struct statuses l2 = statuses_of(store, OBJ_SERVICE_L2_STATUS, p.arena);
    struct statuses bgp = statuses_of(store, OBJ_SERVICE_BGP_STATUS, p.arena);
    int r = find_settings(&p, api, err);

    if (r < 0)
        return r;
    if (e->cfg != NULL) {
        p.services = arena_calloc(p.arena, e->count, sizeof(*p.services));
        p.service_count = e->count;
    }
    for (size_t i = 0; i < p.service_count; i++) {
        struct view v = view_of(e, i, p.arena);

        p.services[i] = compare(&v, &l2, &bgp, p.arena);
        p.disturbs |= loses_address(&p.services[i]);
    }
    *ret = TAKE_STRUCT(p);
    return 0;
}

void adopt_plan_done(struct adopt_plan *p)
{
    free(p->settings);
    arena_free(p->arena);
    *p = (struct adopt_plan){0};
}
