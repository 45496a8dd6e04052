/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/host_kernel.h"

#include "base/mem.h"
#include "tables/dnat_table.h"
#include "tables/ip_forward_check.h"

#include <stdlib.h>

static void set_limit(char **limit, int result, struct err *err)
{
    free(*limit);
    *limit = result < 0 ? xstrdup(err_text(err)) : NULL;
    err_done(err);
}

void host_kernel_try_rules(struct host_kernel *k, bool spreads)
{
    struct err err = {0};

    set_limit(&k->v4.rules, dnat_table_check(IP_V4, spreads, &err), &err);
    set_limit(&k->v6.rules, dnat_table_check(IP_V6, spreads, &err), &err);
}

void host_kernel_read_forwarding(struct host_kernel *k, bool firewall_accepts)
{
    struct err err = {0};

    set_limit(&k->v4.forwarding, ip_forward_check(IP_V4, firewall_accepts, &err), &err);
    set_limit(&k->v6.forwarding, ip_forward_check(IP_V6, firewall_accepts, &err), &err);
}
