/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/node_proxy_rules.h"

#include "net/sysctl.h"
#include "tables/iptables_legacy.h"
#include "tables/nft.h"

#include <errno.h>

/* Chains of the table "filter" that only one mode of kube-proxy has. */
#define IPTABLES_CHAIN "KUBE-EXTERNAL-SERVICES"
#define IPVS_CHAIN "KUBE-IPVS-FILTER"
#define OLD_IPVS_CHAIN "KUBE-NODE-PORT" /* older kube-proxy lacks IPVS_CHAIN */

static int find_chain(struct mnl_socket *nl, enum ip_family family, const char *table,
                      const char *chain)
{
    struct nft_batch b = {.table = table, .family = nft_family(family)};

    nft_begin(&b, NFT_MSG_GETCHAIN, 0);
    nft_put_text(&b, NFTA_CHAIN_NAME, chain);
    return nft_query(nl, &b, NULL, NULL);
}

static int find_filter_chain(struct mnl_socket *nl, enum ip_family family, const char *chain)
{
    const int r = find_chain(nl, family, "filter", chain);

    return r == -ENOENT && iptables_legacy_mentions(family, chain) ? 0 : r;
}

int node_proxy_find_rules(struct mnl_socket *nl, enum ip_family family, bool *ret_use_ipvs)
{
    const bool has_ipvs = sysctl_digit("/proc/sys/net/ipv4/vs/conntrack") == '1' &&
                          (find_filter_chain(nl, family, IPVS_CHAIN) == 0 ||
                           find_filter_chain(nl, family, OLD_IPVS_CHAIN) == 0);
    int r = has_ipvs ? 0 : find_chain(nl, family, "kube-proxy", "services");

    if (r == -ENOENT)
        r = find_filter_chain(nl, family, IPTABLES_CHAIN);
    if (r == 0)
        *ret_use_ipvs = has_ipvs;
    return r;
}

static void note_rule(void *arg, const struct nlmsghdr *)
{
    *(bool *)arg = true;
}

/* With iptables-legacy, this looks for a comment in the table "filter". That backend can only be
 * read a whole table at a time, and "nat" may be huge. */
bool node_proxy_has_synced(struct mnl_socket *nl, enum ip_family family)
{
    struct nft_batch b = {.table = "nat", .family = nft_family(family)};
    bool has_rule = false;

    if (find_chain(nl, family, "kube-proxy", "services") == 0)
        return true;
    nft_begin(&b, NFT_MSG_GETRULE, NLM_F_DUMP);
    nft_put_text(&b, NFTA_RULE_CHAIN, "KUBE-SERVICES");
    (void)nft_query(nl, &b, note_rule, &has_rule); /* after an error, the next round asks again */
    return has_rule || iptables_legacy_mentions(family, "kubernetes forwarding conntrack");
}
