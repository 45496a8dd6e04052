/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel whether this host could forward connections to their endpoints. */
#pragma once

#include <stdbool.h>

/* What the kernel cannot do, for one address family: texts, owned, or NULL. */
struct host_limits {
    char *rules;      /* netfilter/dnat_table.h */
    char *forwarding; /* netfilter/ip_forward_check.h */
};

/* Starts zeroed. */
struct host_kernel {
    struct host_limits v4, v6;
};

/* Each may take long, and needs NET_ADMIN. `spreads`: as with --forward=all. */
void host_kernel_try_rules(struct host_kernel *k, bool spreads);
void host_kernel_read_forwarding(struct host_kernel *k, bool firewall_accepts);
void host_kernel_done(struct host_kernel *k);
