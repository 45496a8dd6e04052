/* SPDX-License-Identifier: Apache-2.0 */
#include "run/run_options.h"

#include "announce/announce_flags.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "membership/membership_options.h"
#include "status/control.h"

#include <limits.h>
#include <stdlib.h>

/* The same expressions as MetalLB's ConfigMap metallb-excludel2. */
static const char *const default_exclude[] = {
    "^docker.*", "^cbr.*",  "^dummy.*",   "^virbr.*",     "^lxcbr.*", "^veth.*",         "^lo$",
    "^cali.*",   "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*",   "^nodelocaldns.*", "^lxc.*",
};

enum { METRICS_PORT = 9120 };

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
    "      --gratuitous-arp-rate=FRAMES\n"
    "                            gratuitous ARP frames a second on each interface (0: no limit)\n"
    "      --pin                 keep FOLDER/pins.yaml up to date; on one node only\n"
    "      --user=NAME           run as this user once the sockets are open\n"
    "      --control-socket=PATH socket for `steellb status` (" DEFAULT_CONTROL_SOCKET
    "); '' for none\n"
    "      --bgp-listen-port=PORT\n"
    "                            let BGP peers connect to this port, such as 179 (0: connect to them)\n"
    "      --drain-delay=TIME    delay before a node with the annotation steellb.io/drain withdraws its\n"
    "                            BGP routes, which are the least preferred until then (30s)\n"
    "      --probe-interval=TIME interval at which addresses of other nodes are tested (30s); 0: never\n"
    "      --realtime            run at a real-time priority, as --fast-detect=50msx3 does: for BFD\n"
    "                            intervals below 100 ms\n"
    "      --return-path         send replies back through the router from which the request came, for\n"
    "                            BGPPeers with the annotation steellb.io/return\n"
    "      --answer-ping         let the addresses that this node announces answer ping\n"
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
    "      --fast-detect=auto|off|INTERVALxCOUNT\n"
    "                            heartbeats on the next UDP port (auto). A node has failed after 0.35 s,\n"
    "                            or longer after delays; with 50msx3, after 3 missed ones, 50 ms apart;\n"
    "                            with off, after about 6 s\n"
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

static bool take_exclude(void *arg, const char *expression)
{
    struct string_list *list = arg;

    list->items = xreallocarray(list->items, list->count + 1, sizeof(char *));
    list->items[list->count++] = expression;
    return true;
}

static bool take_seconds(void *ret_ns, const char *text)
{
    int64_t seconds;

    if (!flags_parse_number(&seconds, text, 0, INT_MAX))
        return false;
    *(int64_t *)ret_ns = seconds * NS_PER_SEC;
    return true;
}

static bool take_rate(void *ret, const char *text)
{
    return flags_parse_number(ret, text, 10, INT_MAX);
}

static bool take_bind(void *ret, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return membership_addr_parse(ret, text, MEMBERSHIP_PORT, &err) >= 0;
}

static bool take_metrics_listen(void *ret, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return membership_addr_parse(ret, text, METRICS_PORT, &err) >= 0;
}

static bool take_fast_detect(void *ret, const char *text)
{
    CLEANUP(err_done) struct err err = {0};

    return fast_detect_parse(ret, text, &err) >= 0;
}

static bool take_forward(void *ret, const char *text)
{
    *(enum forward_mode *)ret = str_eq(text, "local") ? FORWARD_LOCAL : FORWARD_ALL;
    return str_eq(text, "local") || str_eq(text, "all");
}

static bool take_log_level(void *unused, const char *text)
{
    enum log_level level;

    (void)unused;
    if (!log_parse_level(&level, text))
        return false;
    log_set_level(level);
    return true;
}

static const char *folder_problem(const struct run_options *o, bool has_operands)
{
    if (has_operands)
        return "there are arguments that belong to no option";
    return str_empty(o->folder) ? "-f FOLDER is missing" : NULL;
}

static const char *node_problem(const struct run_options *o)
{
    bool any = o->bind.ip.family != IP_NONE || o->secret_file != NULL ||
               fast_detect_is_fixed(&o->fast) || o->memberlist_config != NULL;

    if (str_empty(o->node_name))
        return "--node-name NAME is missing: which Node object does this process speak for?";
    if (o->peers == NULL && any)
        return "--bind, --secret-file, --fast-detect and --memberlist-config need --peers";
    if (o->peers == NULL && o->shares_path_mtu)
        return "--share-path-mtu needs --peers";
    return NULL;
}

/* Without the option, the default list applies. '' adds nothing: it would match every name. */
static void settle_exclude(struct run_options *o)
{
    size_t given = o->exclude.count, kept = 0;

    for (size_t i = 0; i < given; i++) {
        if (!str_empty(o->exclude.items[i]))
            o->exclude.items[kept++] = o->exclude.items[i];
    }
    o->exclude.count = kept;
    for (size_t i = 0; given == 0 && i < ARRAY_SIZE(default_exclude); i++)
        take_exclude(&o->exclude, default_exclude[i]);
}

static const struct run_options run_defaults = {
    .namespace = DEFAULT_NAMESPACE,
    .lb_class = "",
    .fast = FAST_DETECT_AUTO,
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
    const struct flag flags[] = {
        ANNOUNCE_FLAGS(&o),
        {"answer-ping", FLAG_BOOL, .value = &o.answers_ping},
        {"file,f", FLAG_STRING, .value = &o.folder},
        {"node-name", FLAG_STRING, .value = &o.node_name},
        {"namespace", FLAG_STRING, .value = &o.namespace},
        {"exclude-interface", FLAG_CALL, .value = FLAG_TAKE(take_exclude, &o.exclude)},
        {"gratuitous-arp-interval", FLAG_CALL, FLAG_TAKE(take_seconds, &o.gratuitous_interval_ns),
         .help = "--gratuitous-arp-interval must be a whole number of seconds, 0 or more"},
        {"gratuitous-arp-rate", FLAG_CALL, FLAG_TAKE(take_rate, &o.gratuitous_rate),
         .help =
             "--gratuitous-arp-rate must be a whole number of frames a second, or 0 for no limit"},
        {"pin", FLAG_BOOL, .value = &o.pin},
        {"user", FLAG_STRING, .value = &o.user},
        {"control-socket", FLAG_STRING, .value = &o.control_socket},
        {"bgp-listen-port", FLAG_PORT, &o.bgp_listen_port,
         .help = "--bgp-listen-port must be a port number, or 0"},
        {"drain-delay", FLAG_DURATION, &o.drain_delay_ns,
         .help = "--drain-delay must be a duration such as 30s"},
        {"probe-interval", FLAG_DURATION, &o.probe_interval_ns,
         .help = "--probe-interval must be a duration such as 30s, or 0"},
        {"forward", FLAG_CALL, FLAG_TAKE(take_forward, &o.forward),
         .help = "--forward must be local or all"},
        {"firewall-accepts", FLAG_BOOL, .value = &o.firewall_accepts},
        {"respawn", FLAG_BOOL, .value = &o.respawn},
        {"metrics-listen", FLAG_CALL, FLAG_TAKE(take_metrics_listen, &o.metrics_listen),
         .help = "--metrics-listen must be an IP address, or one with :PORT"},
        {"log-level", FLAG_CALL, FLAG_TAKE(take_log_level, NULL),
         .help = "--log-level must be error, warn, info or debug"},
        {"peers", FLAG_STRING, .value = &o.peers},
        {"bind", FLAG_CALL, FLAG_TAKE(take_bind, &o.bind),
         .help = "--bind must be an IP address, or one with :PORT"},
        {"secret-file", FLAG_STRING, .value = &o.secret_file},
        {"fast-detect", FLAG_CALL, FLAG_TAKE(take_fast_detect, &o.fast),
         .help =
             "--fast-detect must be auto, off or INTERVALxCOUNT, such as 50msx3, with 1ms to 10s and 1 to 100"},
        {"memberlist-config", FLAG_STRING, .value = &o.memberlist_config},
        {"help,h", FLAG_HELP, .help = run_help},
    };
    int first = flags_getopt("run", flags, ARRAY_SIZE(flags), argc, argv, ret_exit);
    const char *problem = folder_problem(&o, first < argc);

    if (first < 0)
        return -1;
    if (problem == NULL)
        problem = node_problem(&o);
    if (problem != NULL) {
        *ret_exit = flags_usage_error("run", "%s", problem);
        return -1;
    }
    settle_exclude(&o);
    *ret = o;
    o.exclude.items = NULL; /* handed over */
    return 0;
}

int pin_options_parse(struct run_options *ret, int argc, char **argv, int *ret_exit)
{
    struct run_options o = run_defaults;
    const struct flag flags[] = {
        {"file,f", FLAG_STRING, .value = &o.folder},
        {"namespace", FLAG_STRING, .value = &o.namespace},
        {"lb-class", FLAG_STRING, .value = &o.lb_class},
        {"help,h", FLAG_HELP, .help = pin_help},
    };
    int first = flags_getopt("pin", flags, ARRAY_SIZE(flags), argc, argv, ret_exit);
    const char *problem = folder_problem(&o, first < argc);

    if (first < 0)
        return -1;
    if (problem != NULL) {
        *ret_exit = flags_usage_error("pin", "%s", problem);
        return -1;
    }
    *ret = o;
    return 0;
}
