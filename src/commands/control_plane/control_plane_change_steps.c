/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints the report of --from, and the steps of the change.
 *
 * By Layer 2, SteelLB starts on the host that has the address, so that its hardware address stays
 * the same. By BGP, one node changes at a time, so that the router keeps the routes of the others.
 */
#include "control_plane/control_plane_change.h"

#include "base/build.h"
#include "base/mem.h"

#include <string.h>

/* --- the report --- */

static void add_command(struct text *t, const struct change *ch, const struct control_plane *c)
{
    control_plane_add_command(t, c);
    if (c->secret_file != NULL)
        control_plane_add_path(t, "--secret-file=", c->secret_file);
    if (!c->is_talos)
        control_plane_add_path(t, "--write=", control_plane_folder(c));
    if (c->pods != NULL)
        control_plane_add_path(t, "--pods=", c->pods);
    if (c->needs_from && c->force && ch->notes[CHANGE_LOST].count > 0)
        text_add(t, " --force");
}

void change_print_report(FILE *out, const struct change *ch, const struct control_plane *c)
{
    CLEANUP(text_done) struct text command = {0};

    add_command(&command, ch, c);
    fprintf(out, "%s\n\nSettings:\n", text_str(&command));
    for (size_t i = 0; i < CHANGE_VERDICTS; i++) {
        MAP_EACH (&ch->notes[i], note)
            fprintf(out, "%s\n", (const char *)note->value);
    }
}

/* --- the steps --- */

struct steps {
    FILE *out;
    const struct change *ch;
    const struct control_plane *c;
    const char *program, *host; /* "kube-vip", "node" */
    struct ip_text ip;
    int number;
};

PRINTF_LIKE(2, 3) static void step(struct steps *s, const char *fmt, ...)
{
    va_list ap;

    fprintf(s->out, "%d. ", ++s->number);
    va_start(ap, fmt);
    vfprintf(s->out, fmt, ap);
    va_end(ap);
    fputc('\n', s->out);
}

PRINTF_LIKE(2, 3) static void command(const struct steps *s, const char *fmt, ...)
{
    va_list ap;

    fputs("     ", s->out);
    va_start(ap, fmt);
    vfprintf(s->out, fmt, ap);
    va_end(ap);
    fputc('\n', s->out);
}

/* With a blank before it. */
static const char *quoted(const struct steps *s, const char *path)
{
    CLEANUP(text_done) struct text t = {0};

    control_plane_add_path(&t, "", path);
    return arena_strdup(s->ch->words, text_str(&t));
}

static void check_ports(struct steps *s)
{
    CLEANUP(text_done) struct text ports = {0};

    for (size_t i = 0; i < s->c->port_count; i++)
        text_printf(&ports, "%s%d", i > 0 ? ", " : "", s->c->ports[i].port);
    step(s,
         "Afterwards %s answers only at port %s, and not to ping. Until now the other ports of the "
         "%s\n"
         "   answered there too (SSH, an ingress, 9345 of RKE2). Add those that clients use with "
         "--port; for a proxy at\n"
         "   8443 that is --port=8443:6443. This prints the port of kubectl:",
         s->ip.s, text_str(&ports), s->host);
    command(s, "kubectl cluster-info");
}

/* The image is pulled first, so that a failure shows before the old program ends on any node. */
static void get_image(struct steps *s)
{
    const char *image = s->c->image;

    step(s, "Get the image onto every node%s:",
         str_eq(image, build_image())
             ? ". Its name has no registry: import it there, or push it to yours and add --image"
             : "");
    if (s->c->is_talos)
        command(s, "talosctl image pull --nodes=NODE %s", image);
    else
        command(s, "crictl inspecti %s >/dev/null || crictl pull %s", image, image);
}

/* A proxy needed no forwarding, and SteelLB takes the connections from it as soon as it starts. */
static void allow_forwarding(struct steps *s)
{
    step(
        s,
        "Let the firewall forward to the API servers. If a rule does that under a policy of drop, add --firewall-accepts.\n"
        "   On every %s, turn forwarding on, also in /etc/sysctl.d:",
        s->host);
    for (size_t i = 0; i < s->c->ips.count; i++)
        command(s, "sysctl -w %s=1",
                s->c->ips.items[i].family == IP_V6 ? "net.ipv6.conf.all.forwarding"
                                                   : "net.ipv4.ip_forward");
}

static void check_hosts(struct steps *s)
{
    CLEANUP(text_done) struct text t = {0};
    struct control_plane c = *s->c;

    /* The other hosts may not have the file, and nothing that it adds is checked. */
    c.needs_from = false;
    c.router_count = c.keeps_layer2 || (c.router_count > 0 && c.routers[0].interface != NULL)
                         ? 0
                         : c.router_count;
    c.local_as = c.router_count > 0 ? c.local_as : 0;
    control_plane_add_command(&t, &c);
    step(s, "Check every %s. The only fault may be that %s has put %s on an interface:", s->host,
         s->program, s->ip.s);
    command(s, "%s --check", text_str(&t));
}

/* The file, if k3s or RKE2 applies it to the cluster; else NULL. A Pod in it is not a static Pod,
 * and stays when the file is removed. */
static const char *applied_file(const struct steps *s)
{
    static const char folder[] = "/server/manifests/";

    if (s->ch->distribution == NULL || s->ch->source == CHANGE_KEEPALIVED)
        return NULL;
    if (strstr(s->c->from, folder) != NULL)
        return s->c->from;
    return strstr(s->ch->manifest, folder) != NULL ? s->ch->manifest : NULL;
}

/* Without their DaemonSet, the Pods keep running and can be ended one by one. */
static void release_pods(struct steps *s)
{
    const struct change *ch = s->ch;
    bool is_daemon_set = ch->source == CHANGE_DAEMON_SET;

    step(s,
         "Keep whatever installed kube-vip (Helm, Flux, Argo CD, a folder of manifests) from "
         "installing it again%s",
         is_daemon_set ? ".\n   Then delete the DaemonSet, and leave its Pods running:" : ":");
    if (applied_file(s) != NULL)
        command(s, "touch%s.skip    # on every server", quoted(s, applied_file(s)));
    if (is_daemon_set)
        command(s, "kubectl delete daemonset -n %s %s --cascade=orphan", ch->namespace, ch->name);
}

/* The commands that end the old program on one host. */
static void end_program(const struct steps *s)
{
    const struct change *ch = s->ch;

    switch (ch->source) {
    case CHANGE_KEEPALIVED:
        command(s, "systemctl disable --now keepalived    # a static Pod: move its manifest away");
        return;
    case CHANGE_STATIC_POD:
        if (applied_file(s) != NULL)
            command(s,
                    "kubectl delete pod -n %s --field-selector=metadata.name=%s,spec.nodeName=NODE",
                    ch->namespace, ch->name);
        else
            command(s, "mv%s /root/", quoted(s, ch->manifest));
        break;
    case CHANGE_DAEMON_SET:
        if (ch->selector != NULL)
            command(s, "kubectl delete pod -n %s -l %s --field-selector=spec.nodeName=NODE",
                    ch->namespace, ch->selector);
        else
            command(s, "kubectl delete pod -n %s POD    # the Pod of %s on that node",
                    ch->namespace, ch->name);
        break;
    }
    for (size_t i = 0; i < s->c->ips.count && !s->c->is_talos; i++)
        command(
            s,
            "ip address flush to %s    # when kube-vip has ended: it can leave the address behind",
            ip_format(s->c->ips.items[i]).s);
}

static const char *get_files(const struct steps *s)
{
    return s->c->folder != NULL ? "put the files in place, unless they were written there"
                                : "run the command above";
}

static void start_unit(const struct steps *s)
{
    if (s->c->is_systemd)
        command(s, "systemctl enable --now steellb-control-plane");
}

static void change_by_layer2(struct steps *s)
{
    step(s, "On every %s but the one that has %s (`ip address show to %s` prints it), end %s:",
         s->host, s->ip.s, s->ip.s, s->program);
    end_program(s);
    step(
        s,
        "On the %s that has the address, %s.\n   Do not go on until the status says \"announcing\" with %s%s:",
        s->host, get_files(s), s->ip.s,
        s->c->server_count > 0 ? "" : ", and \"the endpoint on this node is ready\"");
    start_unit(s);
    command(s, "steellb status --control-socket=" CONTROL_PLANE_SOCKET);
    step(s, "There, end %s:", s->program);
    end_program(s);
    step(s, "Copy the files to the other %ss, with the commands that --write has printed%s",
         s->host, s->c->is_systemd ? ", and on each:" : ".");
    start_unit(s);
    if (s->ch->source == CHANGE_KEEPALIVED)
        step(s, "If HAProxy or another proxy served only these ports, end it.");
}

static void change_by_bgp(struct steps *s)
{
    step(s,
         "Do the next steps for one node at a time. If kube-vip announces from one node only, take "
         "that one last.\n"
         "   On the first node, %s; copy the files to the others,\n"
         "   with the commands that --write has printed. Wait until the status answers. The router "
         "refuses the new session so far:",
         get_files(s));
    start_unit(s);
    command(s, "steellb status --control-socket=" CONTROL_PLANE_SOCKET);
    step(s, "Within a minute, end %s on that node:", s->program);
    end_program(s);
    step(s, "Do not go on to the next node until the sessions are Established, and the router has "
            "the route:");
    command(s, "steellb status bgp --control-socket=" CONTROL_PLANE_SOCKET);
}

/* The reboot removes an address that kube-vip leaves behind, and SteelLB starts when the router has
 * no other session with the node. */
static void change_on_talos(struct steps *s)
{
    bool by_bgp = s->c->router_count > 0;

    step(s,
         "Save the patch as steellb.yaml. Do the next steps for one node at a time.\n"
         "   If only one node %s %s, take that one last.",
         by_bgp ? "announces" : "has", s->ip.s);
    if (s->ch->source == CHANGE_STATIC_POD) {
        step(s,
             "Remove kube-vip and add the patch in one change, since a second staged change would "
             "replace the first:");
        command(
            s,
            "talosctl get machineconfig v1alpha1 --nodes=NODE --output=jsonpath='{.spec}' >node.yaml");
        command(
            s,
            "$EDITOR node.yaml    # remove kube-vip from machine.pods; the file has the secrets of the cluster");
        command(
            s,
            "talosctl apply-config --nodes=NODE --mode=staged --file=node.yaml --config-patch=@steellb.yaml");
    } else {
        step(s, "Stage the patch, and end %s on that node:", s->program);
        command(s, "talosctl patch machineconfig --nodes=NODE --mode=staged --patch=@steellb.yaml");
        end_program(s);
    }
    step(s, "Reboot the node. Do not go on to the next one until the cluster is healthy%s:",
         by_bgp ? ", and the router has the route of this node" : "");
    command(s, "talosctl reboot --nodes=NODE");
    command(s, "talosctl health --nodes=NODE");
}

void change_print_steps(FILE *out, const struct change *ch, const struct control_plane *c)
{
    struct steps s = {.out = out,
                      .ch = ch,
                      .c = c,
                      .program = ch->source == CHANGE_KEEPALIVED ? "keepalived" : "kube-vip",
                      .host = c->server_count > 0 ? "host" : "node",
                      .ip = ip_format(c->ips.items[0])};

    fputs("\nThe change:\n", out);
    check_ports(&s);
    if (ch->source == CHANGE_KEEPALIVED && c->server_count == 0)
        step(&s, "These steps are for a keepalived on the nodes of --nodes. If it has hosts of its "
                 "own, add --hosts=NAME=ADDRESS,...");
    if (ch->source == CHANGE_DAEMON_SET && ch->distribution == NULL && c->pods == NULL &&
        !c->is_systemd && !c->is_talos)
        step(&s, "These steps are for kubeadm. With k3s or RKE2, run --from on a server, where it "
                 "finds their folder for static Pods.");
    if (!c->is_systemd)
        get_image(&s);
    if (c->shares && !c->is_talos)
        allow_forwarding(&s);
    if (!c->is_talos)
        check_hosts(&s);
    if (ch->source == CHANGE_DAEMON_SET || applied_file(&s) != NULL)
        release_pods(&s);
    if (c->is_talos)
        change_on_talos(&s);
    else if (c->router_count > 0 && ch->source != CHANGE_KEEPALIVED)
        change_by_bgp(&s);
    else
        change_by_layer2(&s);
}
