/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a simulated folder into manifests. */
#include "base/text.h"
#include "world.h"

#include <stdlib.h>

#define FIRST_IP UINT32_C(0xc0000240) /* 192.0.2.64 */

struct ip ip_numbered(int ip)
{
    return ip_v4(FIRST_IP + (uint32_t)ip);
}

int service_ip(const struct plan *p, size_t service)
{
    const char name[] = {'s', (char)('0' + service), '\0'};
    const int i = plan_find(p, "default", name);

    for (int ip = 0; i >= 0 && p->allocations[i].verdict.addr_count > 0 && ip < IPS; ip++) {
        if (ip_eq(p->allocations[i].verdict.addrs[0], ip_numbered(ip)))
            return ip;
    }
    return NO_IP;
}

static void add_pool(struct text *t, const char *name, int first, int count, bool is_automatic)
{
    text_printf(t,
                "---\n{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: %s},"
                " spec: {autoAssign: %s, addresses: ['%s-%s', '2001:db8:%d::/120']}}\n",
                name, is_automatic ? "true" : "false", ip_format(ip_numbered(first)).s,
                ip_format(ip_numbered(first + count - 1)).s, first);
}

static void add_service(struct text *t, size_t service, const struct file *f)
{
    text_printf(t, "---\n{apiVersion: v1, kind: Service, metadata: {name: s%zu", service);
    if (f->wants_second_pool)
        text_add(t, ", annotations: {metallb.io/address-pool: second}");
    text_add(t, "}, spec: {type: LoadBalancer, ports: [{port: 80}], ");
    if (f->request != 0)
        text_printf(t, "loadBalancerIP: %s, ", ip_format(ip_numbered(f->request)).s);
    text_add(t, f->is_dual ? "ipFamilyPolicy: RequireDualStack, ipFamilies: [IPv4, IPv6]}}\n"
                           : "ipFamilies: [IPv4]}}\n");
}

void folder_read_into(struct manifest *m, const struct folder *f)
{
    CLEANUP(text_done) struct text t = {0};
    CLEANUP(err_done) struct err err = {0};

    add_pool(&t, "first", 0, world.pool_size, true);
    add_pool(&t, "requested", FIRST_REQUESTED, FIRST_OF_SECOND - FIRST_REQUESTED, false);
    if (f->has_second_pool)
        add_pool(&t, "second", FIRST_OF_SECOND, POOL_MAX, false);
    for (size_t i = 0; i < SERVICES_MAX; i++) {
        if (f->services[i].exists)
            add_service(&t, i, &f->services[i]);
    }
    manifest_init(m, DEFAULT_NAMESPACE);
    if (manifest_load_bytes(m, "all.yaml", t.chars, t.len, &err) < 0)
        abort();
    manifest_finish(m);
}
