/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_credentials.h"

#include "base/duration.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/system.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_url.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static json_t *cluster_info(const struct kube_config *c, const char *ca)
{
    CLEANUP(xfreep) char *host_port = kube_host_port(c->host, c->port);
    CLEANUP(xfreep)
    char *server = xasprintf("%s://%s%s", c->tls ? "https" : "http", host_port, c->base_path);
    CLEANUP(xfreep) char *ca_data = ca != NULL ? kube_base64(ca, strlen(ca)) : NULL;
    json_t *cluster = json_pack("{s:s}", "server", server);

    if (!str_eq(c->server_name, c->host))
        json_object_set_new(cluster, "tls-server-name", json_string(c->server_name));
    if (c->insecure_skip_tls_verify)
        json_object_set_new(cluster, "insecure-skip-tls-verify", json_true());
    if (ca_data != NULL)
        json_object_set_new(cluster, "certificate-authority-data", json_string(ca_data));
    if (*c->proxy_url != '\0')
        json_object_set_new(cluster, "proxy-url", json_string(c->proxy_url));
    if (c->exec_config != NULL)
        json_object_set_new(
            cluster, "config",
            json_loads(c->exec_config, JSON_DECODE_ANY, NULL)); /* valid: json_dumps wrote it */
    return cluster;
}

char *kube_exec_info(const struct kube_config *config, const char *ca)
{
    const struct kube_exec *exec = config->exec;
    json_t *info = json_pack("{s:s, s:s, s:{s:b}}", "apiVersion", exec->api_version, "kind",
                             "ExecCredential", "spec", "interactive", exec->is_interactive);
    char *text;

    if (exec->provide_cluster_info)
        json_object_set_new(json_object_get(info, "spec"), "cluster", cluster_info(config, ca));
    text = json_dumps(info, JSON_COMPACT);
    json_decref(info);
    if (text == NULL)
        abort(); /* fails only without memory */
    return text;
}

void kube_exec_credentials_done(struct kube_exec_credentials *c)
{
    free(c->token);
    free(c->cert);
    free(c->key);
    *c = (struct kube_exec_credentials){0};
}

static char *string_of(const json_t *status, const char *key)
{
    const json_t *v = json_object_get(status, key);

    return json_string_length(v) > 0 && strlen(json_string_value(v)) == json_string_length(v)
               ? xstrdup(json_string_value(v))
               : NULL;
}

static int read_status(struct kube_exec_credentials *c, const json_t *status, struct err *err)
{
    const char *expires = json_string_value(json_object_get(status, "expirationTimestamp"));

    c->token = string_of(status, "token");
    c->cert = string_of(status, "clientCertificateData");
    c->key = string_of(status, "clientKeyData");
    if ((c->cert == NULL) != (c->key == NULL))
        return err_set(err, -EBADMSG, "certificate and key must be set together");
    if (c->token == NULL && c->cert == NULL)
        return err_set(err, -EBADMSG, "neither a token nor a certificate");
    if (c->token != NULL && strpbrk(c->token, "\r\n") != NULL)
        return err_set(err, -EBADMSG, "the token is not a single line");
    if (expires != NULL && !timestamp_parse(&c->expires_ns, expires))
        return err_set(err, -EBADMSG, "bad expirationTimestamp");
    return 0;
}

static int read_object(struct kube_exec_credentials *c, const json_t *json, const char *api_version,
                       struct err *err)
{
    const char *kind = json_string_value(json_object_get(json, "kind"));
    const char *version = json_string_value(json_object_get(json, "apiVersion"));

    if (!str_eq(kind, "ExecCredential"))
        return err_set(err, -EBADMSG, "not an ExecCredential");
    if (!str_eq(version, api_version))
        return err_set(err, -EBADMSG, "not of apiVersion %s", api_version);
    return read_status(c, json_object_get(json, "status"), err);
}

int kube_exec_parse(struct kube_exec_credentials *ret, const char *api_version, const char *bytes,
                    size_t len, struct err *err)
{
    CLEANUP(kube_exec_credentials_done) struct kube_exec_credentials c = {0};
    json_t *json = json_loadb(bytes, len, JSON_REJECT_DUPLICATES, NULL);
    int r;

    if (json == NULL)
        return err_set(err, -EBADMSG, "not JSON");
    r = read_object(&c, json, api_version, err);
    json_decref(json);
    if (r < 0)
        return r;
    *ret = TAKE_STRUCT(c);
    return 0;
}

/* The child process of an exec plugin. */
struct child {
    pid_t pid;      /* 0: none */
    int pidfd;      /* readable once it has ended; -1: waitpid is polled */
    int output;     /* read end of its stdout, non-blocking */
    bool is_reaped; /* waitpid has returned its status */
};

DEFINE_CLEANUP(struct kube_reload, kube_reload_free);

/* --- certificate files --- */

#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

enum {
    PARTS = 3,
    POLL_S = 60,
    SETTLE_US = 100 * 1000, /* certificate and key are often written in quick succession */
};

struct kube_reload {
    struct kube_reload_options options;
    char *texts[PARTS]; /* owned: the contents of the files */
    struct kube_tls_pem pem;
    int fd; /* system_folder_watch; -1: none */
    struct event readable;
    struct timer settle, poll;
    struct log_limit limit;
};

static const struct kube_material *part(const struct kube_config *c, int i)
{
    const struct kube_material *const parts[PARTS] = {&c->ca, &c->client_cert, &c->client_key};

    return parts[i];
}

static void texts_free(char *texts[PARTS])
{
    for (int i = 0; i < PARTS; i++)
        free(texts[i]);
}

static int texts_read(char *ret[PARTS], const struct kube_config *c, struct err *err)
{
    char *texts[PARTS] = {NULL};

    for (int i = 0; i < PARTS; i++) {
        int r = part(c, i)->file == NULL ? 0 : kube_file_read(&texts[i], part(c, i)->file, err);

        if (r < 0) {
            texts_free(texts);
            return r;
        }
    }
    memcpy(ret, texts, sizeof(texts));
    return 0;
}

static bool texts_eq(char *const a[PARTS], char *const b[PARTS])
{
    for (int i = 0; i < PARTS; i++) {
        if (!str_eq(a[i], b[i]))
            return false;
    }
    return true;
}

static struct kube_tls_pem pem_of(char *const texts[PARTS], const struct kube_config *c)
{
    const char *pem[PARTS];

    for (int i = 0; i < PARTS; i++)
        pem[i] = texts[i] != NULL ? texts[i] : part(c, i)->data;
    return (struct kube_tls_pem){pem[0], pem[1], pem[2]};
}

static void log_unreadable(struct kube_reload *r, const char *text)
{
    if (log_limit_pass(&r->limit, mono_now().ns, LOG_INTERVAL_NS))
        log_warn("cannot reload certificates", F_S("cause", text));
}

static void reload(struct kube_reload *r)
{
    CLEANUP(err_done) struct err err = {0};
    char *texts[PARTS];
    struct kube_tls_pem pem;

    if (texts_read(texts, r->options.config, &err) < 0) {
        log_unreadable(r, err_text(&err));
        return;
    }
    pem = pem_of(texts, r->options.config);
    if (texts_eq(texts, r->texts) || !r->options.changed(r->options.arg, &pem)) {
        texts_free(texts);
        return;
    }
    texts_free(r->texts);
    memcpy(r->texts, texts, sizeof(texts));
    r->pem = pem;
}

static void on_settled(void *arg)
{
    reload(arg);
}

static void on_poll(void *arg)
{
    struct kube_reload *r = arg;

    timer_in(&r->poll, POLL_S * NS_PER_SEC);
    reload(r);
}

static void on_folder(evutil_socket_t fd, short, void *arg)
{
    struct kube_reload *r = arg;
    char events[4096]; /* their contents do not matter */

    while (read(fd, events, sizeof(events)) > 0)
        ;
    if (!timer_is_pending(&r->settle))
        timer_in(&r->settle, SETTLE_US * NS_PER_US);
}

static void watch_folder_of(const struct kube_reload *r, const char *file)
{
    CLEANUP(xfreep) char *folder = xstrdup(file);
    char *slash = strrchr(folder, '/');

    if (slash != NULL)
        slash[slash == folder ? 1 : 0] = '\0';
    system_folder_watch_add(r->fd, slash != NULL ? folder : ".");
}

static bool has_files(const struct kube_config *c)
{
    for (int i = 0; i < PARTS; i++) {
        if (part(c, i)->file != NULL)
            return true;
    }
    return false;
}

static void watch_start(struct kube_reload *r)
{
    struct event_base *base = r->options.base;
    const struct kube_config *c = r->options.config;

    timer_init(&r->settle, base, LOOP_PRIORITY_USUAL, on_settled, r);
    timer_init(&r->poll, base, LOOP_PRIORITY_USUAL, on_poll, r);
    timer_in(&r->poll, POLL_S * NS_PER_SEC);
    r->fd = system_folder_watch();
    if (r->fd < 0)
        return;
    for (int i = 0; i < PARTS; i++) {
        if (part(c, i)->file != NULL)
            watch_folder_of(r, part(c, i)->file);
    }
    event_assign(&r->readable, base, r->fd, EV_READ | EV_PERSIST, on_folder, r);
    event_add(&r->readable, NULL);
}

int kube_reload_new(struct kube_reload **ret, const struct kube_reload_options *options,
                    struct err *err)
{
    CLEANUP(kube_reload_freep) struct kube_reload *r = xcalloc(1, sizeof(*r));
    int code;

    r->options = *options;
    r->fd = -1;
    code = texts_read(r->texts, options->config, err);
    if (code < 0)
        return code;
    r->pem = pem_of(r->texts, options->config);
    if (has_files(options->config))
        watch_start(r);
    *ret = TAKE(r);
    return 0;
}

struct kube_reload *kube_reload_free(struct kube_reload *r)
{
    if (r == NULL)
        return NULL;
    timer_stop(&r->poll);
    timer_stop(&r->settle);
    if (r->fd >= 0) {
        event_del(&r->readable);
        close(r->fd);
    }
    texts_free(r->texts);
    free(r);
    return NULL;
}

const struct kube_tls_pem *kube_reload_pem(const struct kube_reload *r)
{
    return &r->pem;
}

/* --- the child process of an exec plugin --- */

#define INFO_NAME "KUBERNETES_EXEC_INFO"

/* NULL-terminated lists of argv and envp. */
struct string_array {
    char **items; /* owned, and so is each */
    size_t count, cap;
};

static void string_array_add(struct string_array *w, char *text_take)
{
    w->items = array_grow(w->items, &w->cap, w->count + 2, sizeof(*w->items));
    w->items[w->count++] = text_take;
    w->items[w->count] = NULL;
}

static void string_array_done(struct string_array *w)
{
    for (size_t i = 0; i < w->count; i++)
        free(w->items[i]);
    free(w->items);
}

static bool is_replaced(const char *entry, const struct kube_exec *exec)
{
    size_t len = strcspn(entry, "=");

    if (len == strlen(INFO_NAME) && strncmp(entry, INFO_NAME, len) == 0)
        return true;
    for (size_t i = 0; i < exec->env_count; i++) {
        if (strlen(exec->env[i].name) == len && strncmp(entry, exec->env[i].name, len) == 0)
            return true;
    }
    return false;
}

static struct string_array environment(const struct kube_exec *exec, const char *info)
{
    struct string_array w = {0};

    for (char **entry = system_environment(); *entry != NULL; entry++) {
        if (!is_replaced(*entry, exec))
            string_array_add(&w, xstrdup(*entry));
    }
    for (size_t i = 0; i < exec->env_count; i++)
        string_array_add(&w, xasprintf("%s=%s", exec->env[i].name, exec->env[i].value));
    string_array_add(&w, xasprintf(INFO_NAME "=%s", info));
    return w;
}

static struct string_array arguments(const struct kube_exec *exec)
{
    struct string_array w = {0};

    string_array_add(&w, xstrdup(exec->command));
    for (size_t i = 0; i < exec->args.count; i++)
        string_array_add(&w, xstrdup(exec->args.items[i]));
    return w;
}

/* Starts the program with no signal blocked and the default action for SIGPIPE. Returns 0 or a
 * positive errno. */
static int spawn(pid_t *ret, const struct string_array *argv, const struct string_array *envp,
                 int output, bool takes_input)
{
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t none, pipe_signal;
    int r;

    sigemptyset(&none);
    sigemptyset(&pipe_signal);
    sigaddset(&pipe_signal, SIGPIPE);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attr);
    if (!takes_input)
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    posix_spawnattr_setsigmask(&attr, &none);
    posix_spawnattr_setsigdefault(&attr, &pipe_signal);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    r = posix_spawnp(ret, argv->items[0], &files, &attr, argv->items, envp->items);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return r;
}

/* Starts the plugin with our stderr, our environment with the variables of `exec`, and `info` as
 * KUBERNETES_EXEC_INFO. stdin is /dev/null unless it is interactive. -errno. */
NODISCARD static int child_start(struct child *ret, const struct kube_exec *exec, const char *info,
                                 struct err *err)
{
    CLEANUP(string_array_done) struct string_array argv = arguments(exec);
    CLEANUP(string_array_done) struct string_array envp = environment(exec, info);
    struct child s = {.output = -1, .pidfd = -1};
    int ends[2], r = system_pipe(ends);

    if (r < 0)
        return err_set(err, r, "%s", strerror(-r));
    r = fcntl(ends[0], F_SETFL, O_NONBLOCK) < 0
            ? errno
            : spawn(&s.pid, &argv, &envp, ends[1], exec->is_interactive);
    close(ends[1]);
    if (r != 0) {
        close(ends[0]);
        return err_set(err, -r, "%s", strerror(r));
    }
    s.output = ends[0];
    s.pidfd = system_process_watch(s.pid);
    *ret = s;
    return 0;
}

/* Kills the child if it still runs. The struct can be used again. */
static void child_done(struct child *s)
{
    if (s->pid != 0 && !s->is_reaped) {
        kill(s->pid, SIGKILL);
        (void)waitpid(s->pid, NULL, 0); /* returns at once after SIGKILL */
    }
    fd_closep(&s->output);
    fd_closep(&s->pidfd);
    *s = (struct child){.output = -1, .pidfd = -1};
}

/* --- a run of an exec plugin --- */

#define EARLY_NS (30 * NS_PER_SEC) /* how long before expiry the plugin runs again */
#define FRESH_NS (10 * NS_PER_SEC)
#define PAUSE_NS (5 * NS_PER_SEC) /* after a failure */

enum { RUN_LIMIT_S = 60, OUTPUT_MAX = 1 << 20 };

struct kube_exec_plugin {
    struct kube_auth_options options;
    struct kube_exec_credentials credentials;
    bool has_credentials;
    struct mono got, expires; /* `expires` unset: they do not expire */
    struct mono retry;        /* no run before; set after a failure */
    struct err failure;

    struct child run; /* pid 0: not running */
    struct event readable, exited;
    struct timer limit;
    struct text output;
};

static void run_done(struct kube_exec_plugin *p)
{
    event_del(&p->readable);
    event_del(&p->exited);
    timer_stop(&p->limit);
    child_done(&p->run);
    text_done(&p->output);
}

static void run_failed(struct kube_exec_plugin *p)
{
    const struct kube_exec *exec = p->options.config->exec;

    err_wrap(&p->failure, "exec plugin %s", exec->command);
    p->retry = mono_add(mono_now(), PAUSE_NS);
    log_warn("no credentials from the exec plugin", F_S("cause", err_text(&p->failure)),
             F_S("hint", exec->install_hint));
}

static void accept_credentials(struct kube_exec_plugin *p, struct kube_exec_credentials *fresh)
{
    kube_exec_credentials_done(&p->credentials);
    p->credentials = *fresh;
    p->has_credentials = true;
    p->got = mono_now();
    p->expires = (struct mono){0};
    if (fresh->expires_ns != 0)
        p->expires = mono_add(p->got, fresh->expires_ns - kube_time_now());
    err_done(&p->failure);
}

static bool is_too_long(const struct kube_exec_plugin *p)
{
    return p->output.len > OUTPUT_MAX;
}

/* Parses the output once the program has ended. */
static int read_result(struct kube_exec_plugin *p, int status, struct kube_exec_credentials *ret)
{
    if (is_too_long(p))
        return err_set(&p->failure, -EMSGSIZE, "output too long");
    if (WIFSIGNALED(status))
        return err_set(&p->failure, -EACCES, "killed by signal %d", WTERMSIG(status));
    if (WEXITSTATUS(status) != 0)
        return err_set(&p->failure, -EACCES, "exit status %d", WEXITSTATUS(status));
    return kube_exec_parse(ret, p->options.config->exec->api_version, text_str(&p->output),
                           p->output.len, &p->failure);
}

/* Returns false at the end of the output, or when it is too long. */
static bool read_some(struct kube_exec_plugin *p)
{
    char bytes[4096];
    ssize_t n = read(p->run.output, bytes, sizeof(bytes));

    if (n <= 0 || is_too_long(p))
        return false;
    text_add_n(&p->output, bytes, (size_t)n);
    return true;
}

static void on_output(evutil_socket_t, short, void *arg)
{
    struct kube_exec_plugin *p = arg;

    if (read_some(p))
        return;
    event_del(&p->readable);
    if (is_too_long(p))
        kill(p->run.pid, SIGKILL); /* it may be blocked on the full pipe */
}

static void on_exited(evutil_socket_t, short, void *arg)
{
    struct kube_exec_plugin *p = arg;
    struct kube_exec_credentials fresh = {0};
    bool other_cert;
    int status = 0;

    if (waitpid(p->run.pid, &status, WNOHANG) == 0)
        return;
    p->run.is_reaped = true;
    while (read_some(p))
        ;
    if (read_result(p, status, &fresh) < 0) {
        run_failed(p);
        run_done(p);
        p->options.changed(p->options.arg, false);
        return;
    }
    other_cert = !str_eq(fresh.cert, p->credentials.cert) || !str_eq(fresh.key, p->credentials.key);
    accept_credentials(p, &fresh);
    run_done(p);
    p->options.changed(p->options.arg, other_cert);
}

static void on_limit(void *arg)
{
    struct kube_exec_plugin *p = arg;

    kill(p->run.pid, SIGKILL);
}

static char *exec_info(const struct kube_config *config)
{
    CLEANUP(err_done) struct err ignored = {0};
    CLEANUP(xfreep) char *ca = NULL;

    if (config->ca.file != NULL && kube_file_read(&ca, config->ca.file, &ignored) == 0)
        return kube_exec_info(config, ca);
    return kube_exec_info(config, config->ca.data);
}

static void run_start(struct kube_exec_plugin *p)
{
    const struct kube_config *config = p->options.config;
    struct event_base *base = p->options.base;
    CLEANUP(xfreep) char *info = exec_info(config);
    struct timeval often = {0, 20000};

    if (child_start(&p->run, config->exec, info, &p->failure) < 0) {
        run_failed(p);
        return;
    }
    event_assign(&p->readable, base, p->run.output, EV_READ | EV_PERSIST, on_output, p);
    event_assign(&p->exited, base, p->run.pidfd, EV_READ | EV_PERSIST, on_exited, p);
    timer_init(&p->limit, base, LOOP_PRIORITY_USUAL, on_limit, p);
    event_add(&p->readable, NULL);
    event_add(&p->exited, p->run.pidfd < 0 ? &often : NULL); /* without a pidfd, a timer polls
                                                                waitpid */
    if (!config->is_command)
        timer_in(&p->limit, RUN_LIMIT_S * NS_PER_SEC);
}

/* --- the credentials of an exec plugin --- */

static bool is_running(const struct kube_exec_plugin *p)
{
    return p->run.pid != 0;
}

/* New credentials are used even if they have expired: the server decides, and another run would
 * print the same. */
static bool is_fresh(const struct kube_exec_plugin *p, struct mono now)
{
    return p->has_credentials && mono_sub(now, p->got) < FRESH_NS;
}

static bool good_until(const struct kube_exec_plugin *p, struct mono at)
{
    return p->has_credentials && (!mono_is_set(p->expires) || mono_before(at, p->expires));
}

enum kube_auth_state kube_exec_plugin_prepare(struct kube_exec_plugin *p, struct mono now)
{
    bool is_good = good_until(p, now) || is_fresh(p, now);

    if (!good_until(p, mono_add(now, EARLY_NS)) && !is_fresh(p, now) && !is_running(p) &&
        !(mono_is_set(p->retry) && mono_before(now, p->retry)))
        run_start(p);
    if (is_good)
        return KUBE_AUTH_READY;
    return is_running(p) ? KUBE_AUTH_BUSY : KUBE_AUTH_FAILED;
}

const char *kube_exec_plugin_text(const struct kube_exec_plugin *p)
{
    return err_text(&p->failure);
}

bool kube_exec_plugin_refresh(struct kube_exec_plugin *p, struct mono now)
{
    if (is_running(p))
        return true;
    if (is_fresh(p, now))
        return false;
    p->has_credentials = false; /* keep the certificate: the next one is compared with it */
    return true;
}

const struct kube_exec_credentials *kube_exec_plugin_credentials(const struct kube_exec_plugin *p)
{
    return &p->credentials;
}

struct kube_exec_plugin *kube_exec_plugin_new(const struct kube_auth_options *options)
{
    struct kube_exec_plugin *p = xcalloc(1, sizeof(*p));

    p->options = *options;
    p->run = (struct child){.output = -1, .pidfd = -1};
    return p;
}

struct kube_exec_plugin *kube_exec_plugin_free(struct kube_exec_plugin *p)
{
    if (p == NULL)
        return NULL;
    if (is_running(p))
        run_done(p);
    kube_exec_credentials_done(&p->credentials);
    err_done(&p->failure);
    free(p);
    return NULL;
}

/* --- request headers --- */

#define TOKEN_AGE_NS (50 * NS_PER_SEC) /* as client-go: a minute less 10 s */

struct kube_auth {
    const struct kube_config *config;
    char *token; /* owned: contents of the token file; NULL until it was read */
    struct mono token_read;
    struct log_limit limit;
    struct kube_exec_plugin *plugin; /* NULL without */
};

struct kube_auth *kube_auth_new(const struct kube_auth_options *options)
{
    struct kube_auth *a = xcalloc(1, sizeof(*a));

    a->config = options->config;
    if (a->config->exec != NULL)
        a->plugin = kube_exec_plugin_new(options);
    return a;
}

struct kube_auth *kube_auth_free(struct kube_auth *a)
{
    if (a == NULL)
        return NULL;
    kube_exec_plugin_free(a->plugin);
    free(a->token);
    free(a);
    return NULL;
}

enum kube_auth_state kube_auth_prepare(struct kube_auth *a, struct mono now)
{
    return a->plugin == NULL ? KUBE_AUTH_READY : kube_exec_plugin_prepare(a->plugin, now);
}

const char *kube_auth_text(const struct kube_auth *a)
{
    return a->plugin == NULL ? "" : kube_exec_plugin_text(a->plugin);
}

const char *kube_auth_cert(const struct kube_auth *a)
{
    return a->plugin == NULL ? NULL : kube_exec_plugin_credentials(a->plugin)->cert;
}

const char *kube_auth_key(const struct kube_auth *a)
{
    return a->plugin == NULL ? NULL : kube_exec_plugin_credentials(a->plugin)->key;
}

/* If the file cannot be read, the old token stays in use: the API server decides how long it is
 * valid. */
static void token_read(struct kube_auth *a, struct mono now)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *token = NULL;

    a->token_read = now;
    if (kube_file_read(&token, a->config->token.file, &err) == 0) {
        size_t len = strlen(token);

        while (len > 0 && strchr(" \t\r\n", token[len - 1]) != NULL)
            token[--len] = '\0';
        if (len > 0 && strpbrk(token, "\r\n") == NULL) {
            free(a->token);
            a->token = TAKE(token);
            return;
        }
        (void)err_set(&err, -1, "%s: not a token", a->config->token.file);
    }
    if (log_limit_pass(&a->limit, now.ns, LOG_INTERVAL_NS))
        log_warn("cannot read the token", F_S("cause", err_text(&err)));
}

static const char *token(struct kube_auth *a, struct mono now)
{
    if (a->plugin != NULL && kube_exec_plugin_credentials(a->plugin)->token != NULL)
        return kube_exec_plugin_credentials(a->plugin)->token;
    if (a->config->token.file != NULL &&
        (!mono_is_set(a->token_read) || mono_sub(now, a->token_read) >= TOKEN_AGE_NS))
        token_read(a, now);
    return a->token != NULL ? a->token : a->config->token.data;
}

static const char *authorization(struct kube_auth *a, struct mono now, struct arena *arena)
{
    const struct kube_config *config = a->config;
    const char *bearer = token(a, now);
    CLEANUP(xfreep) char *userinfo = NULL;
    CLEANUP(xfreep) char *basic = NULL;

    if (bearer != NULL)
        return arena_printf(arena, "Bearer %s", bearer);
    if (*config->username == '\0' && *config->password == '\0')
        return NULL;
    userinfo = xasprintf("%s:%s", config->username, config->password);
    basic = kube_basic(userinfo);
    return arena_strdup(arena, basic);
}

size_t kube_auth_headers(struct kube_auth *a, struct mono now, struct arena *arena,
                         struct kube_header *headers, size_t count)
{
    const struct kube_config *config = a->config;
    const char *value = authorization(a, now, arena);

    if (value != NULL)
        headers[count++] = (struct kube_header){"authorization", value};
    if (*config->as == '\0')
        return count;
    headers[count++] = (struct kube_header){"impersonate-user", config->as};
    if (*config->as_uid != '\0')
        headers[count++] = (struct kube_header){"impersonate-uid", config->as_uid};
    for (size_t i = 0; i < config->as_groups.count; i++)
        headers[count++] = (struct kube_header){"impersonate-group", config->as_groups.items[i]};
    for (size_t i = 0; i < config->as_extra_count; i++)
        headers[count++] =
            (struct kube_header){config->as_extras[i].name, config->as_extras[i].value};
    return count;
}

bool kube_auth_refresh(struct kube_auth *a, struct mono now)
{
    if (a->plugin != NULL)
        return kube_exec_plugin_refresh(a->plugin, now);
    if (a->config->token.file == NULL)
        return false;
    token_read(a, now);
    return true;
}
