/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/other_proxy.h"

#include "base/text.h"

/* These proxies keep connections outside of conntrack, and kube-proxy's rules may exist too. */
static void find_other_proxy(const struct interface *i, void *arg)
{
    static const struct {
        const char *interface, *reason;
    } proxies[] = {
        {"kube-dummy-if", "IPVS is not supported (found the interface kube-dummy-if)"},
        {"cilium_host", "Cilium is not supported (found the interface cilium_host)"},
        {"bpfin.cali", "Calico's eBPF mode is not supported (found the interface bpfin.cali)"},
    };
    const char **reason = arg;

    for (size_t k = 0; k < ARRAY_SIZE(proxies); k++) {
        if (str_eq(i->name, proxies[k].interface))
            *reason = proxies[k].reason;
    }
}

const char *other_proxy_find(const struct interfaces *interfaces)
{
    const char *reason = NULL;

    interfaces_each(interfaces, find_other_proxy, &reason);
    return reason;
}
