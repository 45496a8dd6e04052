/* SPDX-License-Identifier: Apache-2.0 */
/* The workloads of adopt/adopt_plan.h: how they are read, then their patches. */
#include "adopt/adopt_plan.h"

#include "base/flags.h"
#include "base/text.h"

#include <errno.h>
#include <string.h>

#define CERT_DIR "/tmp/k8s-webhook-server/serving-certs" /* the controller's default */
#define GRACE "terminationGracePeriodSeconds"

enum {
    HEALTH_PORT = 17472, /* default of --health-probe-port, which releases before 0.16 lack */
    GRACE_S = 5,         /* least termination grace period, as in our manifests */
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

static const json_t *pod_spec(const json_t *workload)
{
    return json_at(workload, "spec.template.spec");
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

bool workload_has_container(const json_t *workload, const char *name)
{
    return named(json_object_get(pod_spec(workload), "containers"), name) != NULL;
}

bool workload_is_observed(const json_t *workload)
{
    return json_integer_value(json_at(workload, "status.observedGeneration")) >=
           json_integer_value(json_at(workload, "metadata.generation"));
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
    const json_t *labels = json_at(workload, "spec.template.metadata.labels");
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
        (void)err_set(
            err, -ENOENT,
            "namespace %s has no %s of a MetalLB %s; --namespace says where it runs. "
            "With Bitnami's chart or without speakers, switch to SteelLB's chart directly",
            namespace, adopt_role_kind(role), adopt_role_name(role));
    return found;
}

static const char *adopted(const json_t *workload)
{
    return json_string_value(
        json_object_get(json_at(workload, "metadata.annotations"), ANNOTATION_ADOPTED));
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

bool workload_has_env(const json_t *workload, enum adopt_role role, const char *name)
{
    return named(json_object_get(workload_container(workload, role), "env"), name) != NULL;
}

char *workload_bgp_type(const json_t *workload)
{
    json_t *saved = workload_saved(workload);
    const json_t *containers =
        json_object_get(saved != NULL ? saved : pod_spec(workload), "containers");
    const json_t *env = json_object_get(named(containers, adopt_role_name(ADOPT_SPEAKER)), "env");
    const char *type = json_string_value(json_object_get(named(env, "METALLB_BGP_TYPE"), "value"));
    char *copy = xstrdup(type != NULL ? type : "");

    json_decref(saved);
    return copy;
}

static bool asks_metrics(const json_t *probe)
{
    return str_eq(json_string_value(json_at(probe, "httpGet.path")), "/metrics");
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
    json_t *env = workload_member(container, "env", json_array());

    if (named(env, variable) != NULL)
        return;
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
                json_at(named(json_object_get(pod_spec(workload), "volumes"), volume),
                        "secret.secretName"));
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

    for (size_t i = 0; i < ARRAY_SIZE(flags); i++) {
        CLEANUP(xfreep) char *flag = NULL;

        if (flags[i].value == NULL || str_eq(flags[i].value, flags[i].initial) ||
            workload_flag(workload, ADOPT_CONTROLLER, flags[i].name) != NULL)
            continue;
        flag = xasprintf("--%s=%s", flags[i].name, flags[i].value);
        json_array_append_new(workload_member(container, "args", json_array()), json_string(flag));
    }
}

json_t *workload_member(json_t *object, const char *name, json_t *empty_take)
{
    if (json_object_get(object, name) == NULL)
        json_object_set(object, name, empty_take);
    json_decref(empty_take);
    return json_object_get(object, name);
}

/* What ANNOTATION_RETURN needs. MetalLB rejects the flag, so that nobody can add it before. */
static void add_return_path(json_t *container, const json_t *workload)
{
    json_t *context, *capabilities;

    if (workload_flag(workload, ADOPT_SPEAKER, "return-path") != NULL)
        return;
    context = workload_member(container, "securityContext", json_object());
    capabilities = workload_member(context, "capabilities", json_object());
    json_array_append_new(workload_member(capabilities, "add", json_array()),
                          json_string("NET_ADMIN"));
    json_array_append_new(workload_member(container, "args", json_array()),
                          json_string("--return-path"));
}

/* Without a request, busy Pods starve the speaker. If there is only a limit, Kubernetes uses it as
 * the request, and would reject a higher one. */
static void add_cpu_request(json_t *container)
{
    json_t *resources = workload_member(container, "resources", json_object());

    if (json_at(resources, "requests.cpu") == NULL && json_at(resources, "limits.cpu") == NULL)
        json_object_set_new(workload_member(resources, "requests", json_object()), "cpu",
                            json_string("100m"));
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
    if (role == ADOPT_SPEAKER)
        add_cpu_request(changed);
    if (role == ADOPT_SPEAKER && wish->returns_same_way)
        add_return_path(changed, workload);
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
static json_t *save(const json_t *workload, const struct workload_wish *wish)
{
    const json_t *spec = pod_spec(workload);
    size_t count = json_object_size(wish->unreported);
    json_t *saved =
        json_pack("{s:o, s:o, s:o}", "containers", or_null(json_object_get(spec, "containers")),
                  "initContainers", or_null(json_object_get(spec, "initContainers")),
                  "updateStrategy", or_null(json_at(workload, "spec.updateStrategy")));

    if (count > 0 && count <= UNREPORTED_MAX)
        json_object_set_new(saved, "unreported", keys_of(wish->unreported));
    if (json_object_size(wish->sessions_down) > 0)
        json_object_set(saved, SAVED_SESSIONS_DOWN, wish->sessions_down);
    return saved;
}

/* Returns the value of the annotation for `saved`; NULL for NULL. */
static json_t *annotation_take(json_t *saved)
{
    CLEANUP(xfreep) char *text = json_dumps(saved, JSON_COMPACT);

    json_decref(saved);
    return json_string(text);
}

json_t *workload_saved(const json_t *workload)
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
        json_pack("{s:O}", "resourceVersion", json_at(workload, "metadata.resourceVersion"));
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
    json_t *saved = workload_saved(workload), *set = json_object(), *key;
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
        json_object_set_new(json_at(patch, "spec.template.spec"), GRACE, seconds_take);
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
    saved = is_first ? save(workload, wish) : is_short ? workload_saved(workload) : NULL;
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
    json_t *saved = workload_saved(workload);
    const json_t *volumes = json_object_get(pod_spec(workload), "volumes");
    const char *name = missing_volume(json_object_get(saved, "containers"), volumes);

    if (name == NULL)
        name = missing_volume(json_object_get(saved, "initContainers"), volumes);
    if (name != NULL)
        (void)err_set(err, -EINVAL,
                      "%s %s was replaced after `steellb adopt --apply`, as by Helm or kubectl "
                      "apply: MetalLB's volume \"%s\" is gone. First put MetalLB's manifests back "
                      "in the same way, for example with `helm rollback`",
                      adopt_role_kind(role), json_string_value(json_at(workload, "metadata.name")),
                      name);
    json_decref(saved);
    return err->code;
}

json_t *workload_undo(const json_t *workload, enum adopt_role role)
{
    json_t *saved = workload_saved(workload), *patch;

    if (saved == NULL)
        return NULL;
    patch = patch_take(workload, or_null(json_object_get(saved, "containers")),
                       or_null(json_object_get(saved, "initContainers")), NULL,
                       role == ADOPT_SPEAKER ? strategy("OnDelete") : NULL);
    patch = with_grace(patch, json_incref(json_object_get(saved, GRACE)));
    json_decref(saved);
    return patch;
}

json_t *workload_save_take(const json_t *workload, json_t *saved)
{
    return patch_take(workload, NULL, NULL, annotation_take(saved), NULL);
}

json_t *workload_settle(const json_t *workload, enum adopt_role role, bool undone)
{
    json_t *saved = workload_saved(workload);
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
    const json_t *all = json_at(workload, "metadata.managedFields");
    json_t *patch = NULL;
    size_t i;

    json_array_foreach(all, i, entry)
    {
        if (!str_eq(json_string_value(json_object_get(entry, "manager")), FIELD_MANAGER))
            json_array_append(others, entry);
    }
    if (json_array_size(others) < json_array_size(all))
        patch = json_pack("{s:{s:O, s:O}}", "metadata", "resourceVersion",
                          json_at(workload, "metadata.resourceVersion"), "managedFields", others);
    json_decref(others);
    return patch;
}
