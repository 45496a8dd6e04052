/* SPDX-License-Identifier: Apache-2.0 */
#include "run/run_options.h"

#include "base/duration.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "membership/membership_options.h"
#include "status/control.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The same expressions as MetalLB's ConfigMap metallb-excludel2. */
static const char *const default_exclude[] = {
    "^docker.*", "^cbr.*",  "^dummy.*",   "^virbr.*",     "^lxcbr.*", "^veth.*",         "^lo$",
    "^cali.*",   "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*",   "^nodelocaldns.*", "^lxc.*",
};

enum {
    OPT_HELP = 'h',
    OPT_FOLDER = 'f',
    OPT_NODE_NAME = 256,
    OPT_NAMESPACE,
    OPT_LB_CLASS,
    OPT_IGNORE_EXCLUDE_LB,
    OPT_EXCLUDE_INTERFACE,
    OPT_GRATUITOUS_INTERVAL,
    OPT_PIN,
    OPT_USER,
    OPT_CONTROL_SOCKET,
    OPT_LOG_LEVEL,
    OPT_PEERS,
    OPT_BIND,
    OPT_SECRET_FILE,
    OPT_FAST_DETECT,
    OPT_MEMBERLIST_CONFIG,
    OPT_BGP_LISTEN_PORT,
    OPT_DRAIN_DELAY,
    OPT_PROBE_INTERVAL,
    OPT_REALTIME,
    OPT_SHARE_PATH_MTU,
    OPT_RETURN_PATH,
    OPT_METRICS_LISTEN,
    OPT_FORWARD,
    OPT_FIREWALL_ACCEPTS,
    OPT_RESPAWN,
};

enum { METRICS_PORT = 9120 };

static const struct option run_longopts[] = {
    {"file", required_argument, NULL, OPT_FOLDER},
    {"node-name", required_argument, NULL, OPT_NODE_NAME},
    {"namespace", required_argument, NULL, OPT_NAMESPACE},
    {"lb-class", required_argument, NULL, OPT_LB_CLASS},
    {"ignore-exclude-lb", no_argument, NULL, OPT_IGNORE_EXCLUDE_LB},
    {"exclude-interface", required_argument, NULL, OPT_EXCLUDE_INTERFACE},
    {"gratuitous-arp-interval", required_argument, NULL, OPT_GRATUITOUS_INTERVAL},
    {"pin", no_argument, NULL, OPT_PIN},
    {"user", required_argument, NULL, OPT_USER},
    {"control-socket", required_argument, NULL, OPT_CONTROL_SOCKET},
    {"log-level", required_argument, NULL, OPT_LOG_LEVEL},
    {"peers", required_argument, NULL, OPT_PEERS},
    {"bind", required_argument, NULL, OPT_BIND},
    {"secret-file", required_argument, NULL, OPT_SECRET_FILE},
    {"fast-detect", required_argument, NULL, OPT_FAST_DETECT},
    {"memberlist-config", required_argument, NULL, OPT_MEMBERLIST_CONFIG},
    {"bgp-listen-port", required_argument, NULL, OPT_BGP_LISTEN_PORT},
    {"drain-delay", required_argument, NULL, OPT_DRAIN_DELAY},
    {"probe-interval", required_argument, NULL, OPT_PROBE_INTERVAL},
    {"realtime", no_argument, NULL, OPT_REALTIME},
    {"share-path-mtu", no_argument, NULL, OPT_SHARE_PATH_MTU},
    {"return-path", no_argument, NULL, OPT_RETURN_PATH},
    {"metrics-listen", required_argument, NULL, OPT_METRICS_LISTEN},
    {"forward", required_argument, NULL, OPT_FORWARD},
    {"firewall-accepts", no_argument, NULL, OPT_FIREWALL_ACCEPTS},
    {"respawn", no_argument, NULL, OPT_RESPAWN},
    {"help", no_argument, NULL, OPT_HELP},
    {0},
};

static const struct option pin_longopts[] = {
    {"file", required_argument, NULL, OPT_FOLDER},
    {"namespace", required_argument, NULL, OPT_NAMESPACE},
    {"lb-class", required_argument, NULL, OPT_LB_CLASS},
    {"help", no_argument, NULL, OPT_HELP},
    {0},
};

static const char run_help[] =
    "Usage: steellb run -f FOLDER --node-name NAME [OPTION]...\n"
    "Announce the addresses that the Kubernetes objects in FOLDER give to this node.\n"
    "\n"
    "  -f, --file=FOLDER         folder of YAML or JSON manifests; it is watched, and is the only state\n"
    "      --node-name=NAME      the Node object of this machine\n"
    "      --namespace=NS        namespace of the MetalLB objects (" DEFAULT_NAMESPACE ")\n"
    "      --lb-class=CLASS      handle only Services with this spec.loadBalancerClass\n"
    "      --ignore-exclude-lb   also announce from nodes labelled exclude-from-external-load-balancers\n"
    "      --exclude-interface=REGEX\n"
    "                            never use interfaces that match; may be repeated and replaces the\n"
    "                            default list (docker, veth, cali, ... as MetalLB); '' for none\n"
    "      --gratuitous-arp-interval=SECONDS\n"
    "                            announce every address again at this interval (0: only on changes)\n"
    "      --pin                 keep FOLDER/pins.yaml up to date; on one node only\n"
    "      --user=NAME           run as this user once the sockets are open\n"
    "      --control-socket=PATH socket for `steellb status` (" DEFAULT_CONTROL_SOCKET
    "); '' for none\n"
    "      --bgp-listen-port=PORT\n"
    "                            let BGP peers connect to this port, such as 179 (0: connect to them)\n"
    "      --drain-delay=TIME    delay before a node with the annotation steellb.io/drain withdraws its\n"
    "                            BGP routes, which are the least preferred until then (30s)\n"
    "      --probe-interval=TIME interval at which addresses of other nodes are tested (30s); 0: never\n"
    "      --realtime            run at a real-time priority, as --fast-detect does: for BFD intervals\n"
    "                            below 100 ms\n"
    "      --return-path         send replies back through the router from which the request came, for\n"
    "                            BGPPeers with the annotation steellb.io/return\n"
    "      --forward=local|all   forward connections to the endpoints on this node, or to those on all\n"
    "                            nodes; without it, the addresses must be assigned to an interface\n"
    "      --firewall-accepts    the firewall accepts the connections of --forward=all, whatever its policy\n"
    "      --respawn             do the work in a child process, and restart it after a crash\n"
    "      --metrics-listen=ADDR[:PORT]\n"
    "                            serve metrics for Prometheus on this address, by HTTP (port 9120)\n"
    "      --log-level=LEVEL     error, warn, info or debug (info)\n"
    "\n"
    "Detection of failed nodes; without --peers, all nodes are assumed to be alive:\n"
    "\n"
    "      --peers=ADDR[:PORT],...\n"
    "                            addresses of `steellb run` on the nodes; that of this node may be\n"
    "                            among them\n"
    "      --bind=ADDR[:PORT]    address on which to listen, by UDP and TCP (port 7946); by default the\n"
    "                            one in --peers that this machine has\n"
    "      --secret-file=FILE    file, the same on all nodes, from which encryption keys are derived\n"
    "      --fast-detect=INTERVALxCOUNT\n"
    "                            heartbeats, such as 50msx3: a node has failed after COUNT missed\n"
    "                            ones; by default, after about 6 s. Uses the next UDP port\n"
    "      --memberlist-config=FILE\n"
    "                            gossip parameters, as in MetalLB's config.json\n"
    "      --share-path-mtu      forward ICMP errors about packets that are too big to the other nodes\n"
    "                            that announce the address by BGP\n"
    "\n"
    "  -h, --help\n"
    "\n"
    "SIGHUP reads the folder again. SIGTERM gives the addresses to other nodes and exits. SIGUSR1 exits\n"
    "at once, for a restart: the addresses stay if the process is back before it is considered failed.\n";

static const char pin_help[] =
    "Usage: steellb pin -f FOLDER [--namespace NS] [--lb-class CLASS]\n"
    "Write the addresses that FOLDER allocates into FOLDER/pins.yaml, so that later edits do not change them.\n"
    "\n"
    "  -f, --file=FOLDER         folder of YAML or JSON manifests\n"
    "      --namespace=NS        namespace of the MetalLB objects (" DEFAULT_NAMESPACE ")\n"
    "      --lb-class=CLASS      handle only Services with this spec.loadBalancerClass\n"
    "  -h, --help\n";

void run_options_done(struct run_options *o)
{
    free(o->exclude.items);
    o->exclude = (struct string_list){0};
}

static void exclude_add(struct run_options *o, const char *expression)
{
    o->exclude.items = xreallocarray(o->exclude.items, o->exclude.count + 1, sizeof(char *));
    o->exclude.items[o->exclude.count++] = expression;
}

static bool parse_seconds(int64_t *ret_ns, const char *text)
{
    char *end;
    long v;

    errno = 0;
    v = strtol(text, &end, 0);
    if (errno != 0 || end == text || *end != '\0' || v < 0 || v > INT_MAX)
        return false;
    *ret_ns = v * NS_PER_SEC;
    return true;
}

static bool parse_port(uint16_t *ret, const char *text)
{
    char *end;
    long v;

    errno = 0;
    v = strtol(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || v < 0 || v > UINT16_MAX)
        return false;
    *ret = (uint16_t)v;
    return true;
}

static int usage_error(const char *command, const char *what, int *ret_exit)
{
    fprintf(stderr, "steellb %s: %s\nTry 'steellb %s --help'.\n", command, what, command);
    *ret_exit = 2;
    return -1;
}

static int help(const char *text, int *ret_exit)
{
    fputs(text, stdout);
    *ret_exit = 0;
    return -1;
}

/* Options that more than one of the commands has; false when `c` is none of them. */
static bool take_common(struct run_options *o, int c)
{
    switch (c) {
    case OPT_FOLDER:
        o->folder = optarg;
        return true;
    case OPT_NAMESPACE:
        o->namespace = optarg;
        return true;
    case OPT_LB_CLASS:
        o->lb_class = optarg;
        return true;
    default:
        return false;
    }
}

static const char *take_bind(struct run_options *o, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return membership_addr_parse(&o->bind, text, MEMBERSHIP_PORT, &err) < 0
               ? "--bind must be an IP address, or one with :PORT"
               : NULL;
}

static const char *take_fast_detect(struct run_options *o, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return fast_detect_parse(&o->fast, text, &err) < 0
               ? "--fast-detect must be INTERVALxCOUNT, such as 50msx3, with 1ms to 10s and 1 to 100"
               : NULL;
}

/* Returns NULL on success. For any other option, returns NULL and sets *ret_known to false. */
static const char *take_member_option(struct run_options *o, int c, bool *ret_known)
{
    *ret_known = true;
    switch (c) {
    case OPT_PEERS:
        o->peers = optarg;
        return NULL;
    case OPT_BIND:
        return take_bind(o, optarg);
    case OPT_SECRET_FILE:
        o->secret_file = optarg;
        return NULL;
    case OPT_FAST_DETECT:
        return take_fast_detect(o, optarg);
    case OPT_MEMBERLIST_CONFIG:
        o->memberlist_config = optarg;
        return NULL;
    default:
        *ret_known = false;
        return NULL;
    }
}

static const char *member_problem(const struct run_options *o)
{
    bool any = o->bind.ip.family != IP_NONE || o->secret_file != NULL || o->fast.interval_ns > 0 ||
               o->memberlist_config != NULL;

    if (o->peers == NULL && any)
        return "--bind, --secret-file, --fast-detect and --memberlist-config need --peers";
    if (o->peers == NULL && o->shares_path_mtu)
        return "--share-path-mtu needs --peers";
    return NULL;
}

static const char *take_metrics_listen(struct run_options *o, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return membership_addr_parse(&o->metrics_listen, text, METRICS_PORT, &err) < 0
               ? "--metrics-listen must be an IP address, or one with :PORT"
               : NULL;
}

static const char *take_forward(struct run_options *o, const char *text)
{
    o->forward = str_eq(text, "local") ? FORWARD_LOCAL
                 : str_eq(text, "all") ? FORWARD_ALL
                                       : FORWARD_NO;
    return o->forward == FORWARD_NO ? "--forward must be local or all" : NULL;
}

static const char *take_run_option(struct run_options *o, int c)
{
    enum log_level level;
    bool known;
    const char *problem = take_member_option(o, c, &known);

    if (known)
        return problem;
    switch (c) {
    case OPT_NODE_NAME:
        o->node_name = optarg;
        return NULL;
    case OPT_IGNORE_EXCLUDE_LB:
        o->ignore_exclude_lb = true;
        return NULL;
    case OPT_EXCLUDE_INTERFACE:
        exclude_add(o, optarg);
        return NULL;
    case OPT_GRATUITOUS_INTERVAL:
        return parse_seconds(&o->gratuitous_interval_ns, optarg)
                   ? NULL
                   : "--gratuitous-arp-interval must be a whole number of seconds, 0 or more";
    case OPT_BGP_LISTEN_PORT:
        return parse_port(&o->bgp_listen_port, optarg)
                   ? NULL
                   : "--bgp-listen-port must be a port number, or 0";
    case OPT_DRAIN_DELAY:
        return duration_parse(&o->drain_delay_ns, optarg) && o->drain_delay_ns >= 0
                   ? NULL
                   : "--drain-delay must be a duration such as 30s";
    case OPT_PROBE_INTERVAL:
        return duration_parse(&o->probe_interval_ns, optarg) && o->probe_interval_ns >= 0
                   ? NULL
                   : "--probe-interval must be a duration such as 30s, or 0";
    case OPT_REALTIME:
        o->realtime = true;
        return NULL;
    case OPT_SHARE_PATH_MTU:
        o->shares_path_mtu = true;
        return NULL;
    case OPT_RETURN_PATH:
        o->return_path = true;
        return NULL;
    case OPT_METRICS_LISTEN:
        return take_metrics_listen(o, optarg);
    case OPT_FORWARD:
        return take_forward(o, optarg);
    case OPT_FIREWALL_ACCEPTS:
        o->firewall_accepts = true;
        return NULL;
    case OPT_RESPAWN:
        o->respawn = true;
        return NULL;
    case OPT_PIN:
        o->pin = true;
        return NULL;
    case OPT_USER:
        o->user = optarg;
        return NULL;
    case OPT_CONTROL_SOCKET:
        o->control_socket = optarg;
        return NULL;
    case OPT_LOG_LEVEL:
        if (!log_parse_level(&level, optarg))
            return "--log-level must be error, warn, info or debug";
        log_set_level(level);
        return NULL;
    default:
        return "the command line is wrong";
    }
}

/* Without the option, the default list applies. '' adds no expression: it would match every name.
 * */
static void settle_exclude(struct run_options *o)
{
    size_t given = o->exclude.count, kept = 0;

    for (size_t i = 0; i < given; i++) {
        if (!str_empty(o->exclude.items[i]))
            o->exclude.items[kept++] = o->exclude.items[i];
    }
    o->exclude.count = kept;
    for (size_t i = 0; given == 0 && i < ARRAY_SIZE(default_exclude); i++)
        exclude_add(o, default_exclude[i]);
}

static const struct run_options run_defaults = {
    .namespace = DEFAULT_NAMESPACE,
    .lb_class = "",
    .control_socket = DEFAULT_CONTROL_SOCKET,
    .drain_delay_ns = 30 * NS_PER_SEC,
    .probe_interval_ns = 30 * NS_PER_SEC,
};

struct plan_options run_evaluation_options(const struct run_options *o)
{
    return (struct plan_options){.namespace = o->namespace,
                                 .lb_class = o->lb_class,
                                 .ignore_exclude_lb = o->ignore_exclude_lb};
}

int run_options_parse(struct run_options *ret, int argc, char **argv, int *ret_exit)
{
    CLEANUP(run_options_done) struct run_options o = run_defaults;
    const char *problem = NULL;
    int c;

    optind = 1;
    while (problem == NULL && (c = getopt_long(argc, argv, "f:h", run_longopts, NULL)) != -1) {
        if (c == OPT_HELP)
            return help(run_help, ret_exit);
        if (!take_common(&o, c))
            problem = take_run_option(&o, c);
    }
    if (problem == NULL && optind < argc)
        problem = "there are arguments that belong to no option";
    if (problem == NULL && str_empty(o.folder))
        problem = "-f FOLDER is missing";
    if (problem == NULL && str_empty(o.node_name))
        problem = "--node-name NAME is missing: which Node object does this process speak for?";
    if (problem == NULL)
        problem = member_problem(&o);
    if (problem != NULL)
        return usage_error("run", problem, ret_exit);
    settle_exclude(&o);
    *ret = o;
    o.exclude.items = NULL; /* handed over */
    return 0;
}

int pin_options_parse(struct run_options *ret, int argc, char **argv, int *ret_exit)
{
    struct run_options o = run_defaults;
    int c;

    optind = 1;
    while ((c = getopt_long(argc, argv, "f:h", pin_longopts, NULL)) != -1) {
        if (c == OPT_HELP)
            return help(pin_help, ret_exit);
        if (!take_common(&o, c))
            return usage_error("pin", "the command line is wrong", ret_exit);
    }
    if (optind < argc)
        return usage_error("pin", "there are arguments that belong to no option", ret_exit);
    if (str_empty(o.folder))
        return usage_error("pin", "-f FOLDER is missing", ret_exit);
    *ret = o;
    return 0;
}
