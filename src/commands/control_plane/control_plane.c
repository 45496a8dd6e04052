/* SPDX-License-Identifier: Apache-2.0 */
/* All faults of a command line are reported at once, each with the option, the value and the
 * expected format. */
#include "control_plane/control_plane.h"

#include "base/build.h"
#include "base/mem.h"
#include "cli/cli.h"
#include "control_plane/control_plane_change.h"

#include <stdio.h>
#include <string.h>

static const char help[] =
    "Usage: steellb control-plane ADDRESS --nodes=NAME=ADDRESS,... [OPTION]...\n"
    "       steellb control-plane [ADDRESS] --from=FILE [OPTION]...\n"
    "Generate a static Pod and manifests that give the API servers a virtual IP (VIP). Every\n"
    "control-plane node needs the same files. For dual-stack, give two IPs: 192.0.2.10,2001:db8::10.\n"
    "\n"
    "      --nodes=NAME=ADDRESS,...\n"
    "                            List the control-plane nodes by their Kubernetes names. For dual-stack,\n"
    "                            list each node twice.\n"
    "      --hosts=NAME=ADDRESS,...\n"
    "                            Run on these separate hosts. This implies --all and --systemd.\n"
    "      --port=PORT,...       Forward these ports, starting with the API server's (default: 6443). Use\n"
    "                            443:6443 to expose it on port 443.\n"
    "      --all                 Balance connections across all API servers by source IP.\n"
    "      --firewall-accepts    Assume that the firewall allows forwarded connections.\n"
    "      --probe=CHECK         Set the health check to https:PORT/PATH, http:PORT/PATH or tcp:PORT\n"
    "                            (default: https:6443/readyz).\n"
    "      --probe-interval=DURATION\n"
    "                            Run the health check at this interval (default: 1s).\n"
    "      --probe-credentials=FILE[,KEY]\n"
    "                            Authenticate the check with this kubeconfig or certificate.\n"
    "      --fast-detect=INTERVALxCOUNT\n"
    "                            Fail over after COUNT missed heartbeats (default: 100msx5).\n"
    "      --gossip-port=PORT    Gossip on this port (default: 7956). Heartbeats use the next one.\n"
    "\n"
    "By default, the VIP is announced with ARP and NDP on all interfaces.\n"
    "\n"
    "      --interface=NAME      Announce only on this interface. You can repeat this option.\n"
    "      --bgp-peer=ASN@ADDRESS\n"
    "                            Announce to this BGP router. You can repeat this option. Layer 2 is then\n"
    "                            used only with --interface.\n"
    "      --local-as=ASN        Set the nodes' AS number for BGP.\n"
    "\n"
    "By default, the files are printed.\n"
    "\n"
    "      --check               Only report what would prevent this host from serving the VIP.\n"
    "      --write=DIR           Write the files to DIR. Use /etc/kubernetes, or /etc for systemd.\n"
    "      --force               Overwrite files that differ, and accept lost settings.\n"
    "      --pods=DIR            Put the static Pod here instead of the manifests subdirectory.\n"
    "      --secret-file=FILE    Read the gossip secret from this file.\n"
    "      --image=IMAGE         Use this image for the static Pod (default: steellb:VERSION).\n"
    "      --systemd             Configure the steellb-control-plane unit instead of a Pod.\n"
    "      --talos               Print a Talos machine configuration patch, with the secret.\n"
    "      --from=FILE           Convert a kube-vip manifest or keepalived.conf, and print the migration\n"
    "                            steps.\n"
    "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  The files were printed, or are in place.\n"
    "    1  The files cannot be written, existing files differ, or --check found a problem.\n"
    "    2  The command line is invalid, or the --from file cannot be read.\n"
    "    3  A setting in the --from file would be lost.\n";

/* --- checks across options --- */

static void check_nodes(const struct control_plane *c, const char *option,
                        const struct control_plane_node *nodes, size_t count,
                        struct fault_list *faults)
{
    for (size_t i = 0; i < c->ips.count; i++) {
        struct ip ip = c->ips.items[i];

        for (size_t k = 0; k < count; k++) {
            if (control_plane_has_ip(&nodes[k].ips, ip))
                fault_add(faults, NULL, "ADDRESS %s is that of the node %s; %s", ip_format(ip).s,
                          nodes[k].name,
                          c->from != NULL ? "name the node by an address of its own"
                                          : "choose an unused address in the same network");
            if (control_plane_find_family(&nodes[k].ips, ip.family) == nodes[k].ips.count)
                fault_add(faults, NULL, "%s: %s needs an %s address too, as ADDRESS %s is one",
                          option, nodes[k].name, control_plane_family_name(ip.family),
                          ip_format(ip).s);
        }
    }
    for (size_t k = 0; k < count && c->ips.count == 1; k++) {
        if (nodes[k].ips.count > 1)
            fault_add(faults, NULL, "%s: %s has two addresses, but ADDRESS is one, %s", option,
                      nodes[k].name, ip_format(c->ips.items[0]).s);
    }
}

static void check_hosts(const struct control_plane *c, struct fault_list *faults)
{
    for (size_t i = 0; i < c->server_count; i++) {
        const struct control_plane_node *host =
            control_plane_node_with(c, c->servers[i].ips.items[0]);

        if (host != NULL)
            fault_add(
                faults, NULL,
                "--hosts: %s has the address of the node %s; omit --hosts to run on the nodes",
                host->name, c->servers[i].name);
    }
    check_nodes(c, "--nodes", c->servers, c->server_count, faults);
}

static void check_ports(const struct control_plane *c, struct fault_list *faults)
{
    for (size_t i = 0; i < c->port_count; i++) {
        uint16_t port = c->ports[i].target;

        if (port == c->gossip_port || port == c->gossip_port + 1)
            fault_add(faults, NULL,
                      "--gossip-port: %d and %d are for the gossip, but --port has %d",
                      c->gossip_port, c->gossip_port + 1, port);
    }
    /* The cluster's speaker uses ports 7946 and 7947. */
    if (c->gossip_port >= 7945 && c->gossip_port <= 7947)
        fault_add(faults, NULL,
                  "--gossip-port: %d and %d are not free: the speakers of the cluster use 7946 and "
                  "7947",
                  c->gossip_port, c->gossip_port + 1);
}

static void check_options(const struct control_plane *c, struct fault_list *faults)
{
    bool is_new = c->from == NULL; /* --from passes options on to the command that it prints */

    if (c->router_count > 0 && c->local_as == 0)
        fault_add(faults, NULL, "--bgp-peer needs --local-as, the AS number of the nodes");
    if (c->router_count == 0 && c->local_as != 0)
        fault_add(faults, NULL, "--local-as needs --bgp-peer=ASN@ADDRESS, the router");
    if (c->is_systemd && (c->pods != NULL || !str_eq(c->image, build_image())))
        fault_add(faults, NULL, "--image and --pods are for a static Pod, not for --systemd");
    if (c->is_talos &&
        (c->is_systemd || c->folder != NULL || c->pods != NULL || (c->force && is_new)))
        fault_add(
            faults, NULL,
            "--talos prints a patch with all files in it; it cannot be combined with --systemd, --write, "
            "--pods and --force");
    else if (c->folder == NULL && is_new && (c->force || c->pods != NULL))
        fault_add(faults, NULL, "--force and --pods need --write=FOLDER");
    if (c->folder == NULL && is_new && !c->is_talos && c->secret_file != NULL)
        fault_add(faults, NULL, "--secret-file needs --write=FOLDER or --talos");
    if ((c->folder != NULL && c->folder[0] != '/') || (c->pods != NULL && c->pods[0] != '/'))
        fault_add(faults, NULL,
                  "--write and --pods need the absolute path of a folder, such as "
                  "/etc/kubernetes");
}

static void check(struct control_plane *c, struct fault_list *faults)
{
    if (c->port_count == 0)
        c->ports[c->port_count++] =
            (struct control_plane_port){CONTROL_PLANE_PORT, CONTROL_PLANE_PORT};
    if (c->ips.count == 0 && faults->count == 0)
        fault_add(faults, NULL,
                  "ADDRESS is missing; choose an unused address in the network of the nodes");
    if (c->node_count == 0 && (c->from == NULL || c->folder != NULL) && faults->count == 0)
        fault_add(faults, NULL,
                  "--nodes=NAME=ADDRESS,... is missing; list the nodes that run an API server");
    check_nodes(c, c->server_count > 0 ? "--hosts" : "--nodes", c->nodes, c->node_count, faults);
    check_hosts(c, faults);
    check_ports(c, faults);
    check_options(c, faults);
    control_plane_check_credentials(c, faults);
}

/* --- the command line --- */

/* An option whose faults are collected. */
struct checked {
    void (*take)(struct control_plane *c, const char *text, struct fault_list *faults);
    struct control_plane *c;
    struct fault_list *faults;
};

static bool take_checked(void *arg, const char *text)
{
    const struct checked *option = arg;

    option->take(option->c, text, option->faults);
    return true;
}

static bool take_hosts(void *list, const char *text)
{
    text_printf(list, ",%s", text);
    return true;
}

/* Strips trailing slashes, which shell completion appends to folder names. */
static const char *without_slash(struct control_plane *c, const char *folder)
{
    size_t len = folder != NULL ? strlen(folder) : 0;

    while (len > 1 && folder[len - 1] == '/')
        len--;
    return folder != NULL ? arena_strndup(c->words, folder, len) : NULL;
}

/* Returns the exit status, or -1 to go on. */
static int parse(struct control_plane *c, struct fault_list *faults, int argc, char **argv)
{
#define CHECKED(take_) FLAG_TAKE(take_checked, (&(struct checked){(take_), c, faults}))
    CLEANUP(text_done) struct text hosts = {0}; /* each value after a comma */
    const struct flag flags[] = {
        {"nodes", FLAG_CALL, .value = CHECKED(control_plane_take_nodes)},
        {"hosts", FLAG_CALL, .value = FLAG_TAKE(take_hosts, &hosts)},
        {"port", FLAG_CALL, .value = CHECKED(control_plane_take_ports)},
        {"all", FLAG_BOOL, .value = &c->shares},
        {"firewall-accepts", FLAG_BOOL, .value = &c->firewall_accepts},
        {"probe", FLAG_CALL, .value = CHECKED(control_plane_take_probe)},
        {"probe-interval", FLAG_CALL, .value = CHECKED(control_plane_take_interval)},
        {"probe-credentials", FLAG_STRING, .value = &c->credentials},
        {"fast-detect", FLAG_CALL, .value = CHECKED(control_plane_take_fast_detect)},
        {"gossip-port", FLAG_CALL, .value = CHECKED(control_plane_take_gossip_port)},
        {"interface", FLAG_CALL, .value = CHECKED(control_plane_take_interface)},
        {"bgp-peer", FLAG_CALL, .value = CHECKED(control_plane_take_router)},
        {"local-as", FLAG_CALL, .value = CHECKED(control_plane_take_local_as)},
        {"check", FLAG_BOOL, .value = &c->checks},
        {"write", FLAG_STRING, .value = &c->folder},
        {"force", FLAG_BOOL, .value = &c->force},
        {"pods", FLAG_STRING, .value = &c->pods},
        {"secret-file", FLAG_STRING, .value = &c->secret_file},
        {"image", FLAG_CALL, .value = CHECKED(control_plane_take_image)},
        {"systemd", FLAG_BOOL, .value = &c->is_systemd},
        {"talos", FLAG_BOOL, .value = &c->is_talos},
        {"from", FLAG_STRING, .value = &c->from},
        {"help,h", FLAG_HELP, .help = help},
    };
    int status = CLI_OK;
    int first = flags_getopt("control-plane", flags, ARRAY_SIZE(flags), argc, argv, &status);

    if (first < 0)
        return status;
    if (argc - first > 1)
        return flags_usage_error("control-plane",
                                 "unexpected argument '%s'; two addresses are joined by a comma",
                                 argv[first + 1]);
    if (first < argc)
        control_plane_take_ips(c, argv[first], faults);
    if (hosts.len > 0)
        control_plane_take_hosts(c, arena_strdup(c->words, text_str(&hosts) + 1), faults);
    c->folder = without_slash(c, c->folder);
    c->pods = without_slash(c, c->pods);
    return -1;
}

static int report(const struct fault_list *faults)
{
    for (size_t i = 0; i < faults->count; i++)
        fprintf(stderr, "steellb control-plane: %s\n", faults->items[i].message);
    fputs("Try 'steellb control-plane --help'.\n", stderr);
    return CLI_UNREADABLE;
}

static int make_files(const struct control_plane *c)
{
    if (c->is_talos)
        return control_plane_print_talos(c);
    return c->folder != NULL ? control_plane_write(c) : control_plane_print(c);
}

/* The patch for Talos has the standard output to itself. */
static int print_change(const struct control_plane *c, const struct change *change)
{
    bool makes_files = c->folder != NULL || (c->is_talos && c->node_count > 0);
    FILE *out = makes_files && c->is_talos ? stderr : stdout;
    size_t lost = change->notes[CHANGE_LOST].count;
    int status = CLI_OK;

    change_print_report(out, change, c);
    if (lost > 0 && !c->force) {
        (void)fflush(out); /* for the order of the lines; main reports errors */
        fprintf(stderr,
                "steellb control-plane: %zu %s would be lost, so there are no files and no steps; "
                "--force accepts that\n",
                lost, lost == 1 ? "setting" : "settings");
        return CLI_DISTURBS;
    }
    if (makes_files) {
        fputc('\n', out);
        status = make_files(c);
    }
    if (status == CLI_OK)
        change_print_steps(out, change, c);
    return status;
}

static int run(struct control_plane *c, struct fault_list *faults)
{
    CLEANUP(input_bytes_done) struct input_bytes file = {0};
    CLEANUP(change_done) struct change change = {0};
    CLEANUP(err_done) struct err err = {0};

    if (c->from != NULL && faults->count == 0 &&
        (input_bytes_open(&file, c->from, INPUT_BYTES_ANY, &err) < 0 ||
         change_read(&change, c, &file, &err) < 0)) {
        fprintf(stderr, "steellb control-plane: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    check(c, faults);
    if (faults->count > 0)
        return report(faults);
    if (c->checks)
        return control_plane_check(c);
    if (c->from != NULL)
        return print_change(c, &change);
    return make_files(c);
}

int control_plane_main(int argc, char **argv)
{
    CLEANUP(arena_freep) struct arena *words = arena_new();
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    struct control_plane c = {
        .words = words,
        .probe_interval = CONTROL_PLANE_PROBE_INTERVAL,
        .fast_detect = CONTROL_PLANE_FAST_DETECT,
        .image = build_image(),
        .gossip_port = CONTROL_PLANE_GOSSIP_PORT,
    };
    int status = parse(&c, &faults, argc, argv);

    return status >= 0 ? status : run(&c, &faults);
}
