/* SPDX-License-Identifier: Apache-2.0 */
/* --check: could this host serve the address? Changes nothing. */
#include "cli/cli.h"
#include "control_plane/control_plane.h"
#include "membership/membership_options.h"
#include "net/loop.h"
#include "probe/host_check.h"
#include "tables/host_kernel.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/utsname.h>

/* --- which node this is --- */

bool control_plane_is_here(struct ip ip)
{
    struct gossip_addr addr = {.ip = ip};
    CLEANUP(err_done) struct err err = {0};

    return membership_find_own(&addr, &addr, 1, &err) == 0;
}

/* As the unit and the kubelet name it: NODE_NAME, or else the host name. */
static const struct control_plane_node *node_by_name(const struct control_plane *c,
                                                     const char *name)
{
    for (size_t i = 0; i < c->node_count; i++) {
        if (strcasecmp(c->nodes[i].name, name) == 0)
            return &c->nodes[i];
    }
    return NULL;
}

static const struct control_plane_node *node_by_address(const struct control_plane *c,
                                                        const struct host_view *view)
{
    for (size_t i = 0; i < c->node_count; i++) {
        for (size_t k = 0; k < c->nodes[i].ips.count; k++) {
            if (host_view_find(view, c->nodes[i].ips.items[k]) != NULL)
                return &c->nodes[i];
        }
    }
    return NULL;
}

/* NULL, after saying so, if it is none of them. */
static const struct control_plane_node *find_node(const struct control_plane *c,
                                                  const struct host_view *view)
{
    const struct control_plane_node *node;
    const char *name = getenv("NODE_NAME");
    struct utsname host = {0};

    (void)uname(&host); /* cannot fail */
    if (str_empty(name))
        name = host.nodename;
    node = node_by_name(c, name);
    if (node != NULL)
        return node;
    node = node_by_address(c, view);
    if (node == NULL)
        printf("fault: no node has the name of this host, %s, or an address of it; run --check on "
               "each node\n",
               name);
    else
        printf("note: this host is called %s, and has the address of %s; %s must be %s\n", name,
               node->name,
               c->is_systemd ? "NODE_NAME in the unit's options" : "the name of its Node",
               node->name);
    return node;
}

/* --- the checks --- */

static void print_fault(void *arg, enum host_effect, const char *text)
{
    struct text *printed = arg;

    if (strstr(text_str(printed), text) != NULL)
        return; /* for the other address, too */
    text_add(printed, text);
    printf("fault: %s\n", text);
}

static int check_node(const struct control_plane *c, const struct control_plane_node *node,
                      const struct host_view *view)
{
    CLEANUP(host_kernel_done) struct host_kernel kernel = {0};
    CLEANUP(text_done) struct text printed = {0}, ips = {0};
    const char *interfaces[CONTROL_PLANE_INTERFACES_MAX];

    memcpy(interfaces, c->interfaces, sizeof(interfaces));
    host_kernel_try_rules(&kernel, c->shares);
    host_kernel_read_forwarding(&kernel, c->firewall_accepts);
    for (size_t i = 0; i < c->ips.count; i++) {
        const struct host_needs needs = {
            .node = node->name,
            .address = c->ips.items[i],
            .own = node->ips.items[control_plane_find_family(&node->ips, c->ips.items[i].family)],
            .has_local = c->server_count == 0,
            .has_remote = c->server_count > 0 || (c->shares && c->node_count > 1),
            .is_layer2 = control_plane_has_layer2(c),
            .interfaces = {.items = interfaces, .count = c->interface_count},
        };

        (void)host_check(&needs, view, &kernel, print_fault, &printed); /* any fault counts */
    }
    if (printed.len > 0)
        return CLI_FAULTS;
    text_add_ips(&ips, c->ips.items, c->ips.count);
    printf("no faults: %s can serve %s\n", node->name, text_str(&ips));
    return CLI_OK;
}

static void on_interfaces(void *arg)
{
    (void)arg; /* the loop does not run */
}

int control_plane_check(const struct control_plane *c)
{
    CLEANUP(host_view_done) struct host_view view = {0};
    CLEANUP(err_done) struct err err = {0};
    struct event_base *base = loop_new();
    const struct control_plane_node *node;
    struct interfaces *interfaces = NULL;

    if (base != NULL && interfaces_new(&interfaces, base, on_interfaces, NULL, &err) == 0)
        host_view_init(&view, interfaces);
    interfaces_free(interfaces);
    if (base != NULL)
        event_base_free(base);
    if (view.arena == NULL) {
        fprintf(stderr, "steellb control-plane: cannot read the interfaces: %s\n", err_text(&err));
        return CLI_FAULTS;
    }
    node = find_node(c, &view);
    return node != NULL ? check_node(c, node, &view) : CLI_FAULTS;
}
