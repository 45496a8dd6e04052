/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/speaker_options.h"

#include "announce/announce_flags.h"
#include "base/build.h"
#include "base/duration.h"
#include "base/fd.h"
#include "base/flags.h"
#include "base/log.h"
#include "base/mono.h"
#include "base/text.h"
#include "heartbeat/heartbeat_patience.h"
#include "l2/l2_interfaces.h"
#include "membership/membership_options.h"
#include "model/yaml_json.h"
#include "net/syscall_filter.h"
#include "status/control.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>

/* Interfaces that Layer 2 never uses: excludel2.yaml of the ConfigMap metallb-excludel2. */

enum { FILE_MAX = (1 << 20) - 1 }; /* a ConfigMap is no larger */

static int collect_expressions(struct string_list *ret, const json_t *list, struct arena *a,
                               struct err *err)
{
    struct string_list out = {0};
    size_t i;
    json_t *item;

    if (list == NULL || json_is_null(list))
        return 0;
    if (!json_is_array(list))
        return err_set(err, -EBADMSG, "announcedInterfacesToExclude is not a list");
    out.items = arena_calloc(a, json_array_size(list), sizeof(*out.items));
    json_array_foreach(list, i, item)
    {
        if (!json_is_string(item))
            return err_set(err, -EBADMSG, "announcedInterfacesToExclude[%zu] is not a string", i);
        out.items[out.count++] = arena_strdup(a, json_string_value(item));
    }
    *ret = out;
    return 0;
}

static int parse_exclude(struct string_list *ret, const char *path, const char *bytes, size_t len,
                         struct arena *a, struct err *err)
{
    CLEANUP(yaml_reader_freep) struct yaml_reader *reader = NULL;
    CLEANUP(yaml_doc_done) struct yaml_doc doc = {0};
    int r;

    reader = yaml_reader_new(path, bytes, len);
    r = yaml_reader_next(reader, &doc, err);
    if (r <= 0)
        return r;
    if (json_is_null(doc.value))
        return 0;
    if (!json_is_object(doc.value))
        return err_set(err, -EBADMSG, "%s: not a mapping", path);
    r = collect_expressions(ret, json_object_get(doc.value, "announcedInterfacesToExclude"), a,
                            err);
    return r < 0 ? err_wrap(err, "%s", path) : 0;
}

/* Compiled here as well, so that an invalid expression is reported with its file. */
static int check_expressions(const struct string_list *expressions, const char *path,
                             struct err *err)
{
    CLEANUP(exclude_freep) struct exclude *x = NULL;

    return exclude_new(&x, expressions, err) < 0 ? err_wrap(err, "%s", path) : 0;
}

int speaker_read_exclude(struct string_list *ret, const struct speaker_options *o, struct arena *a,
                         struct err *err)
{
    CLEANUP(xfreep) char *path = xasprintf("%s/excludel2.yaml", o->config_dir);
    CLEANUP(text_done) struct text bytes = {0};
    int r = file_read(&bytes, path, FILE_MAX, err);

    *ret = (struct string_list){0};
    if (r == -ENOENT || r == -EFBIG)
        err_done(err);
    if (r == -ENOENT)
        return 0;
    if (r == -EFBIG)
        return err_set(err, r, "%s is larger than 1 MiB", path);
    if (r == 0)
        r = parse_exclude(ret, path, text_str(&bytes), bytes.len, a, err);
    return r < 0 ? r : check_expressions(ret, path, err);
}

enum { DEFAULT_METRICS_PORT = 9120, DEFAULT_HEALTH_PORT = 17472 };

/* Flags that are needed only during parsing; some are validated and have no effect. */
struct side_flags {
    const char *host, *log_level, *log_format, *pprof;
    const char *bgp_debounce, *frrk8s_namespace;
    bool frrk8s_passthrough;
    bool disable_epslices, enable_l2_status, enable_pprof; /* of MetalLB before 0.16 */
    int64_t gratuitous_seconds;
};

/* A value of the environment, or its default when the variable is not set. */
static const char *env_or(const char *name, const char *initial)
{
    const char *v = getenv(name);

    return v != NULL ? v : initial;
}

/* long: it is one table of all flags */
static int parse_flags(struct speaker_options *o, struct side_flags *s, int argc, char **argv,
                       int *ret_exit)
{
    const struct flag flags[] = {
        ANNOUNCE_FLAGS(o),
        {"answer-ping", FLAG_BOOL, &o->answers_ping, NULL,
         "Answer ping for announced IPs, and reject connections to their unused ports. This requires NET_ADMIN."},
        {"avoid-dead-nodes", FLAG_BOOL, &o->avoids_dead_nodes, "STEELLB_AVOID_DEAD_NODES",
         "Keep new connections away from endpoints on a failed node. This requires NET_ADMIN."},
        {"bgp-debounce-timeout", FLAG_STRING, &s->bgp_debounce, "METALLB_BGP_DEBOUNCE_TIMEOUT",
         UNUSED_FLAG_HELP},
        {"bgp-listen-port", FLAG_STRING, &o->bgp_listen, "STEELLB_BGP_LISTEN_PORT",
         "Accept BGP connections on this port, for example 179."},
        {"control-socket", FLAG_STRING, &o->control_socket, NULL,
         "Serve the status command on the socket at this `path`. An empty value disables it. The default is " SPEAKER_CONTROL_SOCKET
         "."},
        {"disable-epslices", FLAG_BOOL, &s->disable_epslices, NULL,
         "This MetalLB option has no effect. EndpointSlices are always used."},
        {"drain-delay", FLAG_STRING, &o->drain_delay, NULL,
         "Wait this long before a drained node withdraws its routes."},
        {"drain-on-cordon", FLAG_BOOL, &o->drains_on_cordon, "STEELLB_DRAIN_ON_CORDON",
         "Treat a cordoned node as drained. Set it on all speakers."},
        {"enable-l2-service-status", FLAG_BOOL, &s->enable_l2_status, NULL, UNUSED_FLAG_HELP},
        {"enable-pprof", FLAG_BOOL, &s->enable_pprof, NULL, UNUSED_FLAG_HELP},
        {"fast-detect", FLAG_STRING, &o->fast_detect, NULL,
         "Configure heartbeats. With auto, a node fails after a timeout that depends on connection forwarding. With 50msx3, a node fails after missing 3 heartbeats sent 50 ms apart. With off, only gossip detects failures."},
        {"fast-detect-min-timeout", FLAG_STRING, &o->min_timeout, NULL,
         "Set the minimum timeout of the auto mode, from 350ms to 5s. The default is 350ms while connection forwarding is active, and 3s otherwise."},
        {"frrk8s-namespace", FLAG_STRING, &s->frrk8s_namespace, "FRRK8S_NAMESPACE",
         UNUSED_FLAG_HELP},
        {"frrk8s-secret-passthrough", FLAG_BOOL, &s->frrk8s_passthrough, NULL, UNUSED_FLAG_HELP},
        {"gratuitous-arp-interval", FLAG_INT, &s->gratuitous_seconds, NULL,
         "Repeat Layer 2 announcements at this interval, in seconds."},
        {"gratuitous-arp-rate", FLAG_INT, &o->gratuitous_rate, NULL,
         "Limit gratuitous ARP frames per second and interface."},
        {"forward-connections", FLAG_BOOL, &o->forwards_connections, "STEELLB_FORWARD_CONNECTIONS",
         "Keep TCP connections open when their traffic moves to another node. This requires NET_ADMIN."},
        {"forward-udp", FLAG_BOOL, &o->forwards_udp, "STEELLB_FORWARD_UDP",
         "With --forward-connections, also keep long UDP flows on their Pod."},
        {"health-probe-port", FLAG_INT, &o->health_port, NULL,
         "Serve /healthz and /readyz on this port of 127.0.0.1."},
        {"host", FLAG_STRING, &s->host, "METALLB_HOST", UNUSED_FLAG_HELP},
        {"kubeconfig", FLAG_STRING, &o->kubeconfig, NULL,
         "Use this kubeconfig instead of KUBECONFIG, the Pod's service account or ~/.kube/config."},
        {"log-format", FLAG_STRING, &s->log_format, NULL,
         "Log json to standard output, or text to standard error."},
        {"log-level", FLAG_STRING, &s->log_level, NULL, LOG_LEVEL_FLAG_HELP},
        {"masquerade-bit", FLAG_STRING, &o->masquerade_bit, "STEELLB_MASQUERADE_BIT",
         "Set this bit in the mark of packets that avoid a dead node. It must equal kube-proxy's masqueradeBit."},
        {"metrics-cert-dir", FLAG_STRING, &o->tls.folder, NULL,
         "Load tls.crt and tls.key for the metrics server from this directory."},
        {"ml-bindaddr", FLAG_STRING, &o->ml_bind_addr, "METALLB_ML_BIND_ADDR",
         "Listen for gossip on this address. An empty value disables gossip."},
        {"ml-bindport", FLAG_STRING, &o->ml_bind_port, "METALLB_ML_BIND_PORT",
         "Use this gossip port, which must match on all nodes. The default is 7946."},
        {"ml-labels", FLAG_STRING, &o->ml_labels, "METALLB_ML_LABELS",
         "Find the other speaker Pods with this label selector. An empty value disables gossip."},
        {"ml-secret-key-path", FLAG_STRING, &o->ml_secret_dir, "METALLB_ML_SECRET_KEY_PATH",
         "Read the gossip encryption key from the file secretkey in this directory."},
        {"ml-wan-config", FLAG_BOOL, &o->ml_wan, NULL,
         "Use gossip timers that suit high-latency networks."},
        {"namespace", FLAG_STRING, &o->namespace, "METALLB_NAMESPACE",
         "Read the configuration from this namespace instead of the Pod's."},
        {"node-name", FLAG_STRING, &o->node, "METALLB_NODE_NAME",
         "Specify the Node that this speaker runs on."},
        {"pod-name", FLAG_STRING, &o->pod_name, "METALLB_POD_NAME",
         "Specify the Pod that this process runs in."},
        {"port", FLAG_INT, &o->port, NULL,
         "Serve metrics over HTTPS on this port. 0 disables them."},
        {"pprof-bind-address", FLAG_STRING, &s->pprof, NULL, PPROF_FLAG_HELP},
        {"probe-interval", FLAG_STRING, &o->probe_interval, NULL,
         "Probe the IPs of other nodes at this interval. 0 disables probes and IP conflict detection."},
        {"protect-connections", FLAG_BOOL, &o->protects_connections, "STEELLB_PROTECT_CONNECTIONS",
         "With --forward-connections, keep TCP connections open when their entry node dies."},
        {"seccomp", FLAG_BOOL, &o->seccomp, NULL, SECCOMP_FLAG_HELP},
        {"tls-cipher-suites", FLAG_STRING, &o->tls.flags.cipher_suites, NULL,
         "Allow these comma-separated cipher suites for TLS 1.2 and earlier."},
        {"tls-curve-preferences", FLAG_STRING, &o->tls.flags.curves, NULL,
         "Allow the TLS curves with these comma-separated numbers."},
        {"tls-min-version", FLAG_STRING, &o->tls.flags.min_version, NULL,
         "Require at least this TLS version, for example VersionTLS12. The default is VersionTLS13."},
        {"wait-for-proxy", FLAG_STRING, &o->proxy_wait, NULL,
         "Wait up to this long for kube-proxy before announcing a Service with the Local policy that no other node serves. 0 disables the wait."},
    };

    return flags_parse("speaker", flags, ARRAY_SIZE(flags), argc, argv, ret_exit);
}

/* --- checks, in MetalLB's order --- */

static bool check_tls(const struct speaker_options *o)
{
    CLEANUP(err_done) struct err err = {0};

    if (tls_flags_check(&o->tls.flags, &err) == 0)
        return true;
    log_error("failed to parse TLS flags", F_S("op", "startup"), F_S("error", err_text(&err)));
    return false;
}

static bool check_drain(struct speaker_options *o)
{
    if (duration_parse(&o->drain_delay_ns, o->drain_delay) && o->drain_delay_ns >= 0)
        return true;
    log_error("invalid --drain-delay, must be a duration such as 30s", F_S("op", "startup"),
              F_S("provided", o->drain_delay));
    return false;
}

/* A duration that may be 0. */
static bool check_duration(int64_t *ret, const char *flag, const char *text)
{
    CLEANUP(xfreep) char *message = NULL;

    if (duration_parse(ret, text) && *ret >= 0)
        return true;
    message = xasprintf("invalid %s, must be a duration such as 30s, or 0", flag);
    log_error(message, F_S("op", "startup"), F_S("provided", text));
    return false;
}

static bool check_probes(struct speaker_options *o)
{
    return check_duration(&o->probe_interval_ns, "--probe-interval", o->probe_interval) &&
           check_duration(&o->proxy_wait_ns, "--wait-for-proxy", o->proxy_wait);
}

static bool check_listen(struct speaker_options *o)
{
    int64_t port;

    if (!flags_parse_number(&port, o->bgp_listen, 10, UINT16_MAX)) {
        log_error("no such port", F_S("op", "startup"), F_S("flag", "--bgp-listen-port"),
                  F_S("provided", o->bgp_listen));
        return false;
    }
    o->bgp_listen_port = (uint16_t)port;
    return true;
}

static bool check_mark(struct speaker_options *o)
{
    int64_t bit;

    if (!flags_parse_number(&bit, o->masquerade_bit, 10, 31)) {
        log_error("invalid --masquerade-bit, must be a number from 0 to 31", F_S("op", "startup"),
                  F_S("provided", o->masquerade_bit));
        return false;
    }
    o->masquerade_mark = UINT32_C(1) << bit;
    return true;
}

static bool check_bgp(const struct side_flags *s)
{
    const char *type = getenv("METALLB_BGP_TYPE");
    int64_t ms;

    if (!str_empty(s->bgp_debounce) &&
        (!flags_parse_number(&ms, s->bgp_debounce, 10, INT_MAX) || ms == 0)) {
        log_error("invalid BGP debounce timeout value, must be a positive integer value",
                  F_S("op", "startup"), F_S("provided", s->bgp_debounce));
        return false;
    }
    if (!str_empty(type) && !str_eq(type, "native") && !str_eq(type, "frr") &&
        !str_eq(type, "frr-k8s")) {
        log_error("METALLB_BGP_TYPE must be native, frr or frr-k8s", F_S("op", "startup"),
                  F_S("provided", type));
        return false;
    }
    if (str_eq(type, "frr")) /* as in MetalLB */
        log_warn("The FRR mode is deprecated and will be removed in a future release. Please "
                 "migrate to the frr-k8s mode, which is now the default BGP backend. See "
                 "https://metallb.io/concepts/bgp/#frr-k8s-mode for details.",
                 F_S("op", "startup"));
    if (s->frrk8s_passthrough && !str_eq(type, "frr-k8s")) {
        log_error("--frrk8s-secret-passthrough requires METALLB_BGP_TYPE=frr-k8s",
                  F_S("op", "startup"));
        return false;
    }
    if (s->frrk8s_passthrough && str_empty(s->frrk8s_namespace)) {
        log_error("--frrk8s-secret-passthrough requires --frrk8s-namespace to be set",
                  F_S("op", "startup"));
        return false;
    }
    return true;
}

static bool check_interval(struct speaker_options *o, const struct side_flags *s)
{
    if (s->gratuitous_seconds < 0 || s->gratuitous_seconds > INT_MAX) {
        log_error("invalid --gratuitous-arp-interval value, must be a non-negative integer number "
                  "of seconds within bound",
                  F_S("op", "startup"), F_I("provided", s->gratuitous_seconds),
                  F_I("max", INT_MAX));
        return false;
    }
    if (o->gratuitous_rate < 0) {
        log_error(
            "--gratuitous-arp-rate must be a whole number of frames a second, or 0 for no limit",
            F_S("op", "startup"), F_I("provided", o->gratuitous_rate));
        return false;
    }
    o->gratuitous_interval_ns = s->gratuitous_seconds * NS_PER_SEC;
    if (o->gratuitous_interval_ns > 0)
        log_info("periodic gratuitous ARP enabled", F_S("op", "periodicGARP"),
                 F_S("interval", duration_format(o->gratuitous_interval_ns).s));
    return true;
}

static bool check_port(const char *flag, int64_t port)
{
    if (port >= 0 && port <= UINT16_MAX)
        return true;
    log_error("no such port", F_S("op", "startup"), F_S("flag", flag), F_I("provided", port));
    return false;
}

static bool check_min_timeout(struct speaker_options *o)
{
    if (str_empty(o->min_timeout) ||
        (duration_parse(&o->min_timeout_ns, o->min_timeout) &&
         o->min_timeout_ns >= FAST_AUTO_TIMEOUT_NS && o->min_timeout_ns <= PATIENCE_MAX_NS))
        return true;
    log_error("invalid --fast-detect-min-timeout, must be a duration from 350ms to 5s",
              F_S("op", "startup"), F_S("provided", o->min_timeout));
    return false;
}

static bool check_membership(struct speaker_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    int64_t port = MEMBERSHIP_PORT;

    if (!str_empty(o->ml_bind_port) &&
        (!flags_parse_number(&port, o->ml_bind_port, 10, UINT16_MAX) || port == 0)) {
        log_error("unable to parse ml-bindport", F_S("op", "startup"),
                  F_S("provided", o->ml_bind_port));
        return false;
    }
    if (fast_detect_parse(&o->fast, o->fast_detect, &err) < 0) {
        log_error("invalid --fast-detect", F_S("op", "startup"), F_S("error", err_text(&err)));
        return false;
    }
    if (str_empty(o->ml_bind_addr) || str_empty(o->ml_labels))
        return true;
    o->bind.port = (uint16_t)port;
    if (!ip_parse(&o->bind.ip, o->ml_bind_addr)) {
        log_error("ml-bindaddr is not an IP address", F_S("op", "startup"),
                  F_S("provided", o->ml_bind_addr));
        return false;
    }
    return true;
}

static bool check_node(const struct speaker_options *o)
{
    if (!str_empty(o->node))
        return true;
    log_error("must specify --node-name or METALLB_NODE_NAME", F_S("op", "startup"));
    return false;
}

static bool check(struct speaker_options *o, const struct side_flags *s)
{
    if (!check_tls(o) || !check_bgp(s) || !check_listen(o) || !check_drain(o) ||
        !check_min_timeout(o) || !check_probes(o) || !check_interval(o, s) || !check_node(o) ||
        !check_port("--port", o->port) || !check_port("--health-probe-port", o->health_port) ||
        !check_membership(o) || !check_mark(o))
        return false;
    pprof_flag_tell(s->pprof);
    return true;
}

int speaker_options_parse(struct speaker_options *ret, int argc, char **argv, int *ret_exit)
{
    struct speaker_options o = {
        .kubeconfig = "",
        .namespace = "",
        .node = "",
        .pod_name = "",
        .lb_class = "",
        .ml_bind_addr = "",
        .ml_bind_port = "",
        .ml_labels = "",
        .ml_secret_dir = "",
        .fast_detect = "auto",
        .min_timeout = "",
        .bgp_listen = "0",
        .drain_delay = "30s",
        .probe_interval = "30s",
        .proxy_wait = "2s",
        .masquerade_bit = "14",
        .protects_connections = true,
        .seccomp = SYSCALL_FILTER_DEFAULT,
        .port = DEFAULT_METRICS_PORT,
        .health_port = DEFAULT_HEALTH_PORT,
        .tls = {.folder = "", .flags = {.min_version = "", .cipher_suites = "", .curves = ""}},
        .config_dir = env_or("STEELLB_CONFIG_DIR", "/etc/metallb"),
    };
    struct side_flags s = {
        .host = "",
        .log_level = "info",
        .log_format = "json",
        .pprof = "",
        .bgp_debounce = "",
        .frrk8s_namespace = "",
    };

    if (parse_flags(&o, &s, argc, argv, ret_exit) < 0)
        return -1;
    *ret_exit = 1;
    if (log_flags_apply(s.log_level, s.log_format) < 0)
        return -1;
    CLEANUP(xfreep)
    char *starting = xasprintf("MetalLB speaker starting version %s (SteelLB)", build_version());

    log_info(starting, F_S("version", build_version()), F_S("op", "startup"));
    if (!check(&o, &s))
        return -1;
    *ret = o;
    return 0;
}

bool speaker_options_has_membership(const struct speaker_options *o)
{
    return o->bind.ip.family != IP_NONE;
}
