/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_config.h"

#include "base/fd.h"
#include "base/text.h"
#include "kube/kube_url.h"
#include "model/base64.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KUBE_GROUPS_MAX = 32, KUBE_EXTRAS_MAX = 32 }; /* of impersonation */
enum { KUBE_FILE_MAX = 64 << 20 }; /* ends the reading of a device or an endless pipe */

/* A named entry of a kubeconfig, and where it is, for error messages. */
struct kubeconfig_entry {
    struct arena *arena; /* for the values that are read */
    const char *path;    /* of the file */
    const char *kind;    /* "cluster" */
    const char *name;    /* of the entry */
    const char *part;    /* "exec" for that part of a user, else "" */
    const json_t *value; /* borrowed from the documents */
};

struct kubeconfig_docs {
    const struct kubeconfig_text *texts; /* borrowed */
    struct yaml_doc *docs;               /* owned; one a text, a mapping or null */
    size_t count;
};

/* --- files --- */

int kube_file_read(char **ret, const char *path, struct err *err)
{
    /* O_NONBLOCK: a named pipe must not block the loop. */
    CLEANUP(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    CLEANUP(text_done) struct text text = {0};
    int r;

    if (fd < 0)
        return err_set(err, -errno, "%s: %s", path, strerror(errno));
    r = fd_read_all(&text, fd, KUBE_FILE_MAX);
    if (r < 0)
        return err_set(err, r, "%s: %s", path, strerror(-r));
    if (strlen(text_str(&text)) != text.len)
        return err_set(err, -EINVAL, "%s: contains a NUL byte", path);
    *ret = text_take(&text);
    return 0;
}

/* --- documents and entries --- */

/* Reads the first YAML document, as kubectl does. */
static int read_doc(struct yaml_doc *ret, const struct kubeconfig_text *t, struct err *err)
{
    CLEANUP(yaml_reader_freep)
    struct yaml_reader *reader = yaml_reader_new(t->path, t->text, strlen(t->text));
    int r = yaml_reader_next(reader, ret, err);

    if (r < 0)
        return err_set(err, -EINVAL, "%s", err_text(err)); /* it names the file and the line */
    return 0;
}

static void kubeconfig_docs_done(struct kubeconfig_docs *d)
{
    for (size_t i = 0; i < d->count; i++)
        yaml_doc_done(&d->docs[i]);
    free(d->docs);
    *d = (struct kubeconfig_docs){0};
}

NODISCARD static int kubeconfig_docs_read(struct kubeconfig_docs *ret,
                                          const struct kubeconfig_text *texts, size_t count,
                                          struct err *err)
{
    CLEANUP(kubeconfig_docs_done) struct kubeconfig_docs d = {.texts = texts};

    d.docs = xcalloc(count, sizeof(*d.docs));
    d.count = count;
    for (size_t i = 0; i < count; i++) {
        int r = read_doc(&d.docs[i], &texts[i], err);

        if (r < 0)
            return r;
        if (d.docs[i].value != NULL && !json_is_object(d.docs[i].value) &&
            !json_is_null(d.docs[i].value))
            return err_set(err, -EINVAL, "%s: not a kubeconfig", texts[i].path);
    }
    *ret = TAKE_STRUCT(d);
    return 0;
}

/* Prefixes the message in `err` with 'FILE: KIND "NAME": '. */
static int kubeconfig_wrap(const struct kubeconfig_entry *e, struct err *err)
{
    if (*e->part != '\0')
        err_wrap(err, "%s", e->part);
    return err_wrap(err, "%s: %s \"%s\"", e->path, e->kind, e->name);
}

/* Sets -EINVAL and a message with that prefix. */
PRINTF_LIKE(3, 4)
static int kubeconfig_fault(const struct kubeconfig_entry *e, struct err *err, const char *fmt, ...)
{
    CLEANUP(xfreep) char *text = NULL;
    va_list ap;

    va_start(ap, fmt);
    text = xvasprintf(fmt, ap);
    va_end(ap);
    err_set(err, -EINVAL, "%s", text);
    return kubeconfig_wrap(e, err);
}

/* Returns 1 when the document has the entry, else 0. */
static int find_in_doc(const json_t *doc, const char *kind, struct kubeconfig_entry *e,
                       struct err *err)
{
    CLEANUP(xfreep) char *plural = xasprintf("%ss", kind);
    const json_t *list = json_object_get(doc, plural);
    const json_t *item;
    size_t i;

    if (list != NULL && !json_is_null(list) && !json_is_array(list))
        return err_set(err, -EINVAL, "%s: %s is not a list", e->path, plural);
    json_array_foreach(list, i, item)
    {
        if (!str_eq(json_string_value(json_object_get(item, "name")), e->name))
            continue;
        e->value = json_object_get(item, kind);
        if (e->value == NULL || json_is_null(e->value))
            return 1; /* an entry without fields */
        return json_is_object(e->value) ? 1 : kubeconfig_fault(e, err, "not a mapping");
    }
    return 0;
}

/* Finds the first entry of that name in the list "KINDs". -EINVAL when there is none. */
NODISCARD static int kubeconfig_find(const struct kubeconfig_docs *d, struct arena *a,
                                     const char *kind, const char *name,
                                     struct kubeconfig_entry *ret, struct err *err)
{
    struct kubeconfig_entry e = {.arena = a, .kind = kind, .name = name, .part = ""};

    for (size_t i = 0; i < d->count; i++) {
        int r;

        e.path = d->texts[i].path;
        r = find_in_doc(d->docs[i].value, kind, &e, err);
        if (r < 0)
            return r;
        if (r > 0) {
            *ret = e;
            return 0;
        }
    }
    return err_set(err, -EINVAL, "%s: no %s \"%s\"", d->texts[0].path, kind, name);
}

/* --- typed fields --- */

static const json_t *field(const struct kubeconfig_entry *e, const char *key)
{
    const json_t *v = json_object_get(e->value, key);

    return json_is_null(v) ? NULL : v;
}

/* Header values, paths and arguments must not contain a NUL or a line break. */
static bool is_one_line(const json_t *v)
{
    const char *text = json_string_value(v);

    return strlen(text) == json_string_length(v) && strpbrk(text, "\r\n") == NULL;
}

/* A string that may have several lines. In all these functions, absent and null fields count as "",
 * false or empty. */
NODISCARD static int kubeconfig_text(const struct kubeconfig_entry *e, const char *key,
                                     const char **ret, struct err *err)
{
    const json_t *v = field(e, key);

    if (v != NULL && !json_is_string(v))
        return kubeconfig_fault(e, err, "%s is not a string", key);
    *ret = v != NULL ? arena_strdup(e->arena, json_string_value(v)) : "";
    return 0;
}

NODISCARD static int kubeconfig_string(const struct kubeconfig_entry *e, const char *key,
                                       const char **ret, struct err *err)
{
    const json_t *v = field(e, key);

    if (json_is_string(v) && !is_one_line(v))
        return kubeconfig_fault(e, err, "%s is not a single line", key);
    return kubeconfig_text(e, key, ret, err);
}

NODISCARD static int kubeconfig_bool(const struct kubeconfig_entry *e, const char *key, bool *ret,
                                     struct err *err)
{
    const json_t *v = field(e, key);

    if (v != NULL && !json_is_boolean(v))
        return kubeconfig_fault(e, err, "%s is not a boolean", key);
    *ret = json_is_true(v);
    return 0;
}

NODISCARD static int kubeconfig_strings(const struct kubeconfig_entry *e, const char *key,
                                        struct string_list *ret, struct err *err)
{
    const json_t *v = field(e, key);
    struct string_list list = {0};
    const json_t *item;
    size_t i;

    if (v != NULL && !json_is_array(v))
        return kubeconfig_fault(e, err, "%s is not a list", key);
    list.items = arena_calloc(e->arena, json_array_size(v), sizeof(*list.items));
    json_array_foreach(v, i, item)
    {
        if (!json_is_string(item) || strlen(json_string_value(item)) != json_string_length(item))
            return kubeconfig_fault(e, err, "%s: an item is not a string", key);
        list.items[list.count++] = arena_strdup(e->arena, json_string_value(item));
    }
    *ret = list;
    return 0;
}

/* Resolves a relative path against the folder of the kubeconfig. */
static const char *kubeconfig_path(const struct kubeconfig_entry *e, const char *path)
{
    const char *slash = strrchr(e->path, '/');

    if (*path == '/' || slash == NULL)
        return arena_strdup(e->arena, path);
    return arena_printf(e->arena, "%.*s/%s", (int)(slash - e->path), e->path, path);
}

static int decode_material(const struct kubeconfig_entry *e, const char *key, const json_t *v,
                           struct kube_material *ret, struct err *err)
{
    uint8_t *bytes;
    size_t len;

    if (!json_is_string(v))
        return kubeconfig_fault(e, err, "%s is not a string", key);
    if (!base64_decode(&bytes, &len, e->arena, json_string_value(v)))
        return kubeconfig_fault(e, err, "%s is not base64", key);
    if (strlen((const char *)bytes) != len)
        return kubeconfig_fault(e, err, "%s contains a NUL byte", key);
    ret->data = (const char *)bytes;
    return 0;
}

/* Reads KEY-data (base64), else KEY (the path of a file). */
NODISCARD static int kubeconfig_material(const struct kubeconfig_entry *e, const char *key,
                                         struct kube_material *ret, struct err *err)
{
    CLEANUP(xfreep) char *data_key = xasprintf("%s-data", key);
    const json_t *data = field(e, data_key);
    const char *file;
    int r;

    if (data != NULL && !(json_is_string(data) && json_string_length(data) == 0))
        return decode_material(e, data_key, data, ret, err);
    r = kubeconfig_string(e, key, &file, err);
    if (r >= 0 && *file != '\0')
        ret->file = kubeconfig_path(e, file);
    return r;
}

/* --- clusters --- */

#define EXEC_V1 "client.authentication.k8s.io/v1"
#define EXEC_V1BETA1 "client.authentication.k8s.io/v1beta1"

static int read_proxy_url(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    struct kube_url url;
    int r = kubeconfig_string(e, "proxy-url", &c->proxy_url, err);

    if (r < 0 || *c->proxy_url == '\0')
        return r;
    r = kube_url_parse(&url, c->arena, c->proxy_url, err);
    if (r < 0) {
        err_wrap(err, "proxy-url \"%s\"", kube_url_shown(c->arena, c->proxy_url));
        return kubeconfig_wrap(e, err);
    }
    if (kube_proxy_port(url.scheme) == 0)
        return kubeconfig_fault(e, err, "proxy-url \"%s\": neither http, https nor socks5",
                                kube_url_shown(c->arena, c->proxy_url));
    if (str_eq(url.scheme, "https") && !c->tls)
        return kubeconfig_fault(e, err, "proxy-url of https:// with a server of http://");
    return 0;
}

/* As client-go: a server without a scheme uses TLS when the cluster has a CA or skips
 * verification. */
static const char *with_scheme(const struct kube_config *c, const char *server)
{
    bool has_tls = c->insecure_skip_tls_verify || c->ca.data != NULL || c->ca.file != NULL;

    if (strstr(server, "://") != NULL)
        return server;
    return arena_printf(c->arena, "%s://%s", has_tls ? "https" : "http", server);
}

static int read_server(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    const char *server;
    struct kube_url url;
    int r = kubeconfig_string(e, "server", &server, err);

    if (r < 0)
        return r;
    if (*server == '\0')
        return kubeconfig_fault(e, err, "server is missing");
    r = kube_url_parse(&url, c->arena, with_scheme(c, server), err);
    if (r < 0) {
        err_wrap(err, "server \"%s\"", kube_url_shown(c->arena, server));
        return kubeconfig_wrap(e, err);
    }
    c->tls = str_eq(url.scheme, "https");
    if (!c->tls && !str_eq(url.scheme, "http"))
        return kubeconfig_fault(e, err, "server \"%s\": neither http nor https",
                                kube_url_shown(c->arena, server));
    if (*url.userinfo != '\0')
        return kubeconfig_fault(e, err, "server: credentials in the URL");
    c->host = url.host;
    c->port = url.port != 0 ? url.port : c->tls ? 443 : 80;
    c->base_path = url.path;
    return 0;
}

#define EXEC_EXTENSION "client.authentication.k8s.io/exec"

/* The cluster's extension for exec plugins: any JSON value. */
static void read_exec_config(const struct kubeconfig_entry *e, struct kube_config *c)
{
    const json_t *item;
    size_t i;

    json_array_foreach(json_object_get(e->value, "extensions"), i, item)
    {
        const json_t *extension = json_object_get(item, "extension");
        char *text;

        if (extension == NULL ||
            !str_eq(json_string_value(json_object_get(item, "name")), EXEC_EXTENSION))
            continue;
        text = json_dumps(extension, JSON_COMPACT | JSON_ENCODE_ANY);
        c->exec_config = text != NULL ? arena_strdup(c->arena, text) : NULL;
        free(text);
    }
}

static int read_tls(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    int r = kubeconfig_bool(e, "insecure-skip-tls-verify", &c->insecure_skip_tls_verify, err);

    if (r >= 0)
        r = kubeconfig_material(e, "certificate-authority", &c->ca, err);
    if (r >= 0)
        r = kubeconfig_string(e, "tls-server-name", &c->server_name, err);
    return r;
}

static int read_cluster(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    int r = read_tls(e, c, err);

    if (r >= 0)
        r = read_server(e, c, err);
    if (r < 0)
        return r;
    if (*c->server_name == '\0')
        c->server_name = c->host;
    r = kubeconfig_bool(e, "disable-compression", &c->disable_compression, err);
    if (r < 0)
        return r;
    read_exec_config(e, c);
    if (c->insecure_skip_tls_verify && (c->ca.data != NULL || c->ca.file != NULL))
        return kubeconfig_fault(e, err, "certificate-authority with insecure-skip-tls-verify");
    return read_proxy_url(e, c, err);
}

/* --- users --- */

static int read_exec_env(const struct kubeconfig_entry *e, struct kube_exec *exec, struct err *err)
{
    const json_t *list = json_object_get(e->value, "env");
    struct kube_exec_env *env;
    const json_t *item;
    size_t i;

    if (list == NULL || json_is_null(list))
        return 0;
    if (!json_is_array(list))
        return kubeconfig_fault(e, err, "env is not a list");
    env = arena_calloc(e->arena, json_array_size(list), sizeof(*env));
    json_array_foreach(list, i, item)
    {
        const char *name = json_string_value(json_object_get(item, "name"));
        const char *value = json_string_value(json_object_get(item, "value"));

        if (str_empty(name) || strchr(name, '=') != NULL || value == NULL)
            return kubeconfig_fault(e, err, "env without a name or a value");
        env[i] =
            (struct kube_exec_env){arena_strdup(e->arena, name), arena_strdup(e->arena, value)};
    }
    exec->env = env;
    exec->env_count = json_array_size(list);
    return 0;
}

static int read_interactive(const struct kubeconfig_entry *e, const struct kube_config *c,
                            struct kube_exec *exec, struct err *err)
{
    const char *mode;
    int r = kubeconfig_string(e, "interactiveMode", &mode, err);

    if (r < 0)
        return r;
    if (str_eq(mode, "Always") && !c->has_terminal)
        return kubeconfig_fault(e, err,
                                "interactiveMode is Always, but standard input is not a terminal");
    exec->is_interactive = c->has_terminal && !str_eq(mode, "Never");
    return 0;
}

static int check_exec(const struct kubeconfig_entry *e, const struct kube_exec *exec,
                      struct err *err)
{
    if (*exec->command == '\0')
        return kubeconfig_fault(e, err, "command is missing");
    if (!str_eq(exec->api_version, EXEC_V1) && !str_eq(exec->api_version, EXEC_V1BETA1))
        return kubeconfig_fault(e, err, "apiVersion \"%s\" is not supported", exec->api_version);
    return 0;
}

static int read_exec(const struct kubeconfig_entry *user, struct kube_config *c, struct err *err)
{
    struct kubeconfig_entry e = *user;
    struct kube_exec *exec = arena_alloc(c->arena, sizeof(*exec));
    int r;

    e.value = json_object_get(user->value, "exec");
    if (e.value == NULL || json_is_null(e.value))
        return 0;
    if (!json_is_object(e.value))
        return kubeconfig_fault(user, err, "exec is not a mapping");
    e.part = "exec";
    r = kubeconfig_string(&e, "command", &exec->command, err);
    if (r >= 0)
        r = kubeconfig_strings(&e, "args", &exec->args, err);
    if (r >= 0)
        r = kubeconfig_string(&e, "apiVersion", &exec->api_version, err);
    if (r >= 0)
        r = kubeconfig_text(&e, "installHint", &exec->install_hint, err);
    if (r >= 0)
        r = kubeconfig_bool(&e, "provideClusterInfo", &exec->provide_cluster_info, err);
    if (r >= 0)
        r = read_exec_env(&e, exec, err);
    if (r >= 0)
        r = read_interactive(&e, c, exec, err);
    if (r >= 0)
        r = check_exec(&e, exec, err);
    if (r < 0)
        return r;
    if (strchr(exec->command, '/') != NULL)
        exec->command = kubeconfig_path(&e, exec->command);
    c->exec = exec;
    return 0;
}

static int read_token(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    const char *token, *file;
    int r = kubeconfig_string(e, "token", &token, err);

    if (r < 0)
        return r;
    r = kubeconfig_string(e, "tokenFile", &file, err);
    if (r < 0)
        return r;
    /* If both are set, the token is used until the file can be read, as in client-go. */
    if (*token != '\0')
        c->token.data = token;
    if (*file != '\0')
        c->token.file = kubeconfig_path(e, file);
    return 0;
}

/* As headerKeyEscape of client-go: a character that header names do not allow (RFC 9110 section
 * 5.6.2) becomes a percent sign and two hexadecimal digits. */
static const char *extra_header(struct arena *a, const char *key)
{
    CLEANUP(text_done) struct text name = {0};

    text_add(&name, "impersonate-extra-");
    for (const char *p = key; *p != '\0'; p++) {
        if (isalnum((unsigned char)*p) || strchr("!#$&'*+-.^_`|~", *p) != NULL)
            text_printf(&name, "%c", tolower((unsigned char)*p));
        else
            text_printf(&name, "%%%02x", (unsigned char)*p);
    }
    return arena_strdup(a, text_str(&name));
}

static int read_extras(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    json_t *all = json_object_get(e->value, "as-user-extra");
    struct kube_extra *extras = arena_calloc(c->arena, KUBE_EXTRAS_MAX, sizeof(*extras));
    const struct kubeconfig_entry inner = {e->arena, e->path,         e->kind,
                                           e->name,  "as-user-extra", all};
    const char *key;
    json_t *values;

    if (all != NULL && !json_is_null(all) && !json_is_object(all))
        return kubeconfig_fault(e, err, "as-user-extra is not a mapping");
    json_object_foreach(all, key, values)
    {
        struct string_list list;
        int r = kubeconfig_strings(&inner, key, &list, err);

        if (r < 0)
            return r;
        for (size_t i = 0; i < list.count; i++) {
            if (strpbrk(list.items[i], "\r\n") != NULL)
                return kubeconfig_fault(&inner, err, "%s: an item is not a single line", key);
            if (c->as_extra_count == KUBE_EXTRAS_MAX)
                return kubeconfig_fault(e, err, "as-user-extra: more than %d", KUBE_EXTRAS_MAX);
            extras[c->as_extra_count++] =
                (struct kube_extra){extra_header(c->arena, key), list.items[i]};
        }
    }
    c->as_extras = extras;
    return 0;
}

static int read_impersonation(const struct kubeconfig_entry *e, struct kube_config *c,
                              struct err *err)
{
    int r = kubeconfig_string(e, "as", &c->as, err);

    if (r >= 0)
        r = kubeconfig_string(e, "as-uid", &c->as_uid, err);
    if (r >= 0)
        r = kubeconfig_strings(e, "as-groups", &c->as_groups, err);
    if (r >= 0)
        r = read_extras(e, c, err);
    if (r < 0)
        return r;
    if (*c->as == '\0' && (*c->as_uid != '\0' || c->as_groups.count > 0 || c->as_extra_count > 0))
        return kubeconfig_fault(e, err, "as-uid, as-groups or as-user-extra without as");
    if (c->as_groups.count > KUBE_GROUPS_MAX)
        return kubeconfig_fault(e, err, "as-groups: more than %d", KUBE_GROUPS_MAX);
    for (size_t i = 0; i < c->as_groups.count; i++) {
        if (strpbrk(c->as_groups.items[i], "\r\n") != NULL)
            return kubeconfig_fault(e, err, "as-groups: an item is not a single line");
    }
    return 0;
}

static bool has(const struct kube_material *m)
{
    return m->data != NULL || m->file != NULL;
}

static int read_user(const struct kubeconfig_entry *e, struct kube_config *c, struct err *err)
{
    int r = kubeconfig_material(e, "client-certificate", &c->client_cert, err);

    if (r >= 0)
        r = kubeconfig_material(e, "client-key", &c->client_key, err);
    if (r >= 0)
        r = read_token(e, c, err);
    if (r >= 0)
        r = kubeconfig_string(e, "username", &c->username, err);
    if (r >= 0)
        r = kubeconfig_string(e, "password", &c->password, err);
    if (r >= 0)
        r = read_impersonation(e, c, err);
    if (r >= 0)
        r = read_exec(e, c, err);
    if (r < 0)
        return r;
    if (has(&c->client_cert) != has(&c->client_key))
        return kubeconfig_fault(e, err, "client-certificate and client-key must be set together");
    return 0;
}

/* $1: the context. Any request makes kubectl renew an expired token and store it in its file. */
static const char oidc_token[] =
    "kubectl --context=\"$1\" get --raw /version >/dev/null && token=$(kubectl --context=\"$1\" "
    "config view --raw --minify -o 'jsonpath={.users[0].user.auth-provider.config.id-token}') && "
    "printf '{\"apiVersion\":\"%s\",\"kind\":\"ExecCredential\",\"status\":{\"token\":\"%s\"}}' "
    "\"$2\" \"$token\"";

/* Joins the file paths with colons, as in KUBECONFIG. */
static const char *paths(const struct kubeconfig_docs *docs, struct arena *arena)
{
    const char *joined = docs->texts[0].path;

    for (size_t i = 1; i < docs->count; i++)
        joined = arena_printf(arena, "%s:%s", joined, docs->texts[i].path);
    return joined;
}

/*
 * auth-provider `oidc` is written by `kubectl config set-credentials --auth-provider=oidc`. A
 * refresh token is often single-use, and its replacement must be saved to the same file. kubectl
 * handles that, so it runs as the exec plugin. Since 1.26 kubectl knows no other provider.
 */
static int read_auth_provider(const struct kubeconfig_entry *e, const struct kubeconfig_docs *docs,
                              const char *context, struct kube_config *c, struct err *err)
{
    static const char version[] = "client.authentication.k8s.io/v1";
    const json_t *provider = json_object_get(e->value, "auth-provider");
    const char *name = json_string_value(json_object_get(provider, "name"));
    struct kube_exec *exec;
    struct kube_exec_env *env;
    const char **args;

    if (provider == NULL || json_is_null(provider))
        return 0;
    if (!str_eq(name, "oidc"))
        return kubeconfig_fault(e, err, "auth-provider %s is not supported, use exec",
                                name != NULL ? name : "without a name");
    if (c->exec != NULL)
        return kubeconfig_fault(e, err, "exec and auth-provider exclude each other");
    args = arena_calloc(c->arena, 5, sizeof(*args));
    memcpy(args, (const char *[]){"-c", oidc_token, "kubectl", context, version},
           5 * sizeof(*args));
    env = arena_alloc(c->arena, sizeof(*env));
    *env = (struct kube_exec_env){"KUBECONFIG", paths(docs, c->arena)};
    exec = arena_alloc(c->arena, sizeof(*exec));
    *exec = (struct kube_exec){.command = "sh",
                               .args = {args, 5},
                               .env = env,
                               .env_count = 1,
                               .api_version = version,
                               .install_hint =
                                   "auth-provider oidc needs kubectl, whose error is shown above"};
    c->exec = exec;
    return 0;
}

/* Without TLS no credentials are sent, as in client-go. */
static void forget_credentials(struct kube_config *c)
{
    c->client_cert = c->client_key = c->token = (struct kube_material){0};
    c->username = c->password = "";
    c->exec = NULL;
}

/* --- contexts --- */

/* Finds current-context in the first document that has it. */
static int current_context(const struct kubeconfig_docs *docs, struct kube_config *c,
                           const char **ret, struct err *err)
{
    for (size_t i = 0; i < docs->count; i++) {
        const json_t *name = json_object_get(docs->docs[i].value, "current-context");
        const char *path = docs->texts[i].path;

        if (name == NULL || json_is_null(name) || str_eq(json_string_value(name), ""))
            continue;
        if (!json_is_string(name))
            return err_set(err, -EINVAL, "%s: current-context is not a string", path);
        *ret = arena_strdup(c->arena, json_string_value(name));
        c->source = arena_strdup(c->arena, path);
        return 0;
    }
    return err_set(err, -EINVAL, "%s: no current-context", docs->texts[0].path);
}

static int read_context(const struct kubeconfig_docs *docs, struct kube_config *c,
                        const char *context_name, struct err *err)
{
    struct kubeconfig_entry context, cluster, user;
    const char *cluster_name, *user_name;
    int r = 0;

    assert(docs->texts != NULL); /* the caller has found a kubeconfig */
    c->source = arena_strdup(c->arena, docs->texts[0].path);
    if (str_empty(context_name))
        r = current_context(docs, c, &context_name, err);
    if (r < 0)
        return r;
    c->context = arena_strdup(c->arena, context_name);
    r = kubeconfig_find(docs, c->arena, "context", context_name, &context, err);
    if (r < 0)
        return r;
    r = kubeconfig_string(&context, "cluster", &cluster_name, err);
    if (r < 0)
        return r;
    r = kubeconfig_string(&context, "user", &user_name, err);
    if (r < 0)
        return r;
    r = kubeconfig_string(&context, "namespace", &c->namespace, err);
    if (r < 0)
        return r;
    r = kubeconfig_find(docs, c->arena, "cluster", cluster_name, &cluster, err);
    if (r < 0)
        return r;
    r = read_cluster(&cluster, c, err);
    if (r < 0 || *user_name == '\0')
        return r; /* no user: anonymous */
    r = kubeconfig_find(docs, c->arena, "user", user_name, &user, err);
    if (r >= 0)
        r = read_user(&user, c, err);
    if (r >= 0)
        r = read_auth_provider(&user, docs, context_name, c, err);
    if (!c->tls)
        forget_credentials(c);
    return r;
}

int kubeconfig_read(struct kube_config *c, const char *context, const struct kubeconfig_text *texts,
                    size_t count, struct err *err)
{
    CLEANUP(kubeconfig_docs_done) struct kubeconfig_docs docs = {0};
    int r;

    if (count == 0)
        return err_set(err, -EINVAL, "%zu kubeconfig files", count);
    c->username = c->password = c->as = c->as_uid = c->namespace = c->proxy_url = "";
    r = kubeconfig_docs_read(&docs, texts, count, err);
    return r < 0 ? r : read_context(&docs, c, context, err);
}

/* --- finding the configuration --- */

#define SERVICE_ACCOUNT_DIR "/var/run/secrets/kubernetes.io/serviceaccount"

/* The files of KUBECONFIG that exist, and their texts. */
struct files {
    struct kubeconfig_text *items;
    char **texts; /* owned */
    size_t count;
};

static void files_done(struct files *f)
{
    for (size_t i = 0; i < f->count; i++)
        free(f->texts[i]);
    free(f->texts);
    free(f->items);
}

static const char *first_set(const char *a, const char *b)
{
    return !str_empty(a) ? a : b;
}

struct kube_environment kube_environment_of_process(const char *kubeconfig_flag)
{
    return (struct kube_environment){
        .kubeconfig_flag = kubeconfig_flag,
        .kubeconfig = getenv("KUBECONFIG"),
        .service_host = getenv("KUBERNETES_SERVICE_HOST"),
        .service_port = getenv("KUBERNETES_SERVICE_PORT"),
        .service_account_dir = SERVICE_ACCOUNT_DIR,
        .home = getenv("HOME"),
        .https_proxy = first_set(getenv("HTTPS_PROXY"), getenv("https_proxy")),
        .no_proxy = first_set(getenv("NO_PROXY"), getenv("no_proxy")),
    };
}

struct kube_environment kube_environment_of_command(const char *kubeconfig_flag)
{
    struct kube_environment env = kube_environment_of_process(kubeconfig_flag);

    env.is_command = true;
    env.has_terminal = isatty(STDIN_FILENO) == 1;
    return env;
}

static int files_add(struct files *f, const char *path, struct err *err)
{
    int r;

    f->items = xreallocarray(f->items, f->count + 1, sizeof(*f->items));
    f->texts = xreallocarray(f->texts, f->count + 1, sizeof(*f->texts));
    r = kube_file_read(&f->texts[f->count], path, err);
    if (r < 0)
        return r;
    f->items[f->count] = (struct kubeconfig_text){path, f->texts[f->count]};
    f->count++;
    return 0;
}

static int load_file(struct kube_config *c, const char *context, const char *path, struct err *err)
{
    CLEANUP(files_done) struct files f = {0};
    int r = files_add(&f, path, err);

    return r < 0 ? r : kubeconfig_read(c, context, f.items, f.count, err);
}

/* Skips missing files, as kubectl does; -ENOENT when all are missing. */
static int load_list(struct kube_config *c, const char *context, const char *list, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(list);
    CLEANUP(files_done) struct files f = {0};
    char *rest = copy, *path;

    while ((path = strsep(&rest, ":")) != NULL) {
        int r = *path == '\0' ? 0 : files_add(&f, path, err);

        if (r < 0 && r != -ENOENT)
            return r;
    }
    if (f.count == 0)
        return err_set(err, -ENOENT, "KUBECONFIG: no file of \"%s\" exists", list);
    return kubeconfig_read(c, context, f.items, f.count, err);
}

static int load_in_cluster(struct kube_config *c, const struct kube_environment *env,
                           struct err *err)
{
    bool v6 = strchr(env->service_host, ':') != NULL;
    CLEANUP(xfreep)
    char *url = xasprintf("https://%s%s%s:%s", v6 ? "[" : "", env->service_host, v6 ? "]" : "",
                          env->service_port);
    const char *dir = env->service_account_dir;
    CLEANUP(xfreep) char *token = NULL, *namespace = NULL;
    CLEANUP(err_done) struct err ignored = {0};
    struct kube_url parsed;
    int r = kube_url_parse(&parsed, c->arena, url, err);

    if (r < 0)
        return err_wrap(err, "in-cluster: KUBERNETES_SERVICE_HOST and _PORT make \"%s\"", url);
    *c = (struct kube_config){
        .arena = c->arena, .host = parsed.host, .port = parsed.port, .server_name = parsed.host};
    c->base_path = c->username = c->password = c->as = c->as_uid = c->proxy_url = c->namespace = "";
    c->source = "in-cluster";
    c->tls = true;
    c->token.file = arena_printf(c->arena, "%s/token", dir);
    c->ca.file = arena_printf(c->arena, "%s/ca.crt", dir);
    r = kube_file_read(&token, c->token.file, err);
    if (r < 0)
        return err_wrap(err, "in-cluster");
    namespace = NULL;
    if (kube_file_read(&namespace, arena_printf(c->arena, "%s/namespace", dir), &ignored) == 0) {
        namespace[strcspn(namespace, " \r\n")] = '\0';
        c->namespace = arena_strdup(c->arena, namespace);
    }
    return 0;
}

static bool is_in_cluster(const struct kube_environment *env)
{
    return !str_empty(env->service_host) && !str_empty(env->service_port);
}

static int load(struct kube_config *c, const struct kube_environment *env, struct err *err)
{
    CLEANUP(xfreep) char *home = NULL;
    int r;

    if (!str_empty(env->kubeconfig_flag))
        return load_file(c, env->context, env->kubeconfig_flag, err);
    if (!str_empty(env->kubeconfig))
        return load_list(c, env->context, env->kubeconfig, err);
    if (is_in_cluster(env) && str_empty(env->context) && !env->is_command)
        return load_in_cluster(c, env, err);
    if (!str_empty(env->home)) {
        home = xasprintf("%s/.kube/config", env->home);
        r = load_file(c, env->context, home, err);
        if (r != -ENOENT)
            return r;
    }
    if (is_in_cluster(env) && str_empty(env->context)) { /* kubectl prefers the file, too */
        err_done(err);
        return load_in_cluster(c, env, err);
    }
    return err_set(err, -ENOENT,
                   "no --kubeconfig, no KUBECONFIG, not in a cluster, no ~/.kube/config");
}

/* As in Go, a proxy without a scheme uses http. */
static int proxy_of_environment(struct kube_config *c, const struct kube_environment *env,
                                struct err *err)
{
    const char *text = env->https_proxy;
    struct kube_url url;
    int r;

    if (!c->tls || *c->proxy_url != '\0' || str_empty(text) ||
        kube_no_proxy(env->no_proxy != NULL ? env->no_proxy : "", c->host, c->port))
        return 0;
    if (strstr(text, "://") == NULL)
        text = arena_printf(c->arena, "http://%s", text);
    r = kube_url_parse(&url, c->arena, text, err);
    if (r < 0)
        return err_wrap(err, "HTTPS_PROXY");
    if (kube_proxy_port(url.scheme) == 0)
        return err_set(err, -EINVAL, "HTTPS_PROXY: neither http, https nor socks5");
    c->proxy_url = arena_strdup(c->arena, text);
    return 0;
}

int kube_config_load(struct kube_config **ret, const struct kube_environment *env, struct err *err)
{
    CLEANUP(kube_config_freep) struct kube_config *c = xcalloc(1, sizeof(*c));
    int r;

    c->arena = arena_new();
    c->is_command = env->is_command;
    c->has_terminal = env->has_terminal;
    r = load(c, env, err);
    if (r >= 0)
        r = proxy_of_environment(c, env, err);
    if (r < 0)
        return r;
    *ret = TAKE(c);
    return 0;
}

struct kube_config *kube_config_free(struct kube_config *c)
{
    if (c == NULL)
        return NULL;
    arena_free(c->arena);
    free(c);
    return NULL;
}
