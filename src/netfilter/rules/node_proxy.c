/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/node_proxy.h"

#include "base/text.h"

static void note_interface(const struct interface *i, void *arg)
{
    struct node_proxy *p = arg;

    if (str_eq(i->name, "kube-ipvs0")) {
        p->has_ipvs = true;
    } else if (str_eq(i->name, "kube-dummy-if")) {
        p->has_ipvs = p->has_kube_router = true;
        p->untracked = "kube-router with IPVS is not supported (found the interface kube-dummy-if)";
    } else if (str_eq(i->name, "bpfin.cali")) {
        p->untracked = "Calico's eBPF mode is not supported (found the interface bpfin.cali)";
    } else if (str_eq(i->name, "cilium_host")) {
        p->cilium_host = i;
    }
}

struct node_proxy node_proxy_identify(const struct interfaces *interfaces)
{
    struct node_proxy p = {0};

    interfaces_each(interfaces, note_interface, &p);
    return p;
}
