/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/nat_anchor.h"

#include "base/hash.h"
#include "tables/nft_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>

/* Writes two chains that change no packet. One NAT chain registers all NAT hooks of its family. A
 * rule that mentions conntrack registers conntrack's hooks, even if nothing jumps to the rule. */
static void fill(struct nft_batch *b, const void *)
{
    nft_add_base_chain(b, "keep_nat", "nat", NF_INET_LOCAL_IN, NF_IP_PRI_NAT_SRC);
    nft_add_chain(b, "keep_conntrack");
    nft_if_ct_any(b, NFT_CT_STATE, NF_CT_STATE_BIT(IP_CT_ESTABLISHED));
    nft_end(b);
}

void nat_anchor_hold(struct nat_anchor *a, struct mnl_socket *nl, const char *owner,
                     enum ip_family family)
{
    bool *is_settled = &a->is_settled[family == IP_V6];
    char name[32];
    int r;

    if (*is_settled)
        return;
    (void)snprintf(name, sizeof(name), "steellb_nat_%08x", (uint32_t)hash_text(HASH_START, owner));
    r = nft_replace_owned_table(nl, name, nft_family(family), fill, NULL);
    /* Try again only after a temporary error, because a rejected transaction is slow. EPERM is
     * temporary: the rules process of a killed predecessor has not ended yet. */
    *is_settled = r == 0 || r == -EINVAL || r == -EOPNOTSUPP || r == -ENOENT;
}
