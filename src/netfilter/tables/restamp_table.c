/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/restamp_table.h"

#include "net/attribute_wire.h"
#include "tables/relay_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/utsname.h>

#define CHAIN "leaving"

enum { EGRESS_HOOK = 1 };        /* NF_NETDEV_EGRESS, which older headers lack */
enum { SECOND_PASS = 0x534c42 }; /* the packet's mark between the two passes */

static void on_qdisc(void *arg, const struct nlmsghdr *message)
{
    const struct rd kind = attribute_find(netlink_payload(message, sizeof(struct tcmsg)), TCA_KIND);
    bool *has_fq = arg;

    *has_fq |= kind.left == sizeof("fq") && memcmp(kind.pos, "fq", kind.left) == 0;
}

/* Finds out whether any interface has the fq qdisc. All of them count, because the link may be a
 * VLAN, bond or bridge above the one with fq. */
static int find_fq(bool *ret_has_fq)
{
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_ROUTE);
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    if (nl == NULL)
        return -errno;
    netlink_begin(&w, RTM_GETQDISC, NLM_F_DUMP, &(struct tcmsg){0}, sizeof(struct tcmsg));
    return netlink_exchange(nl, &w, on_qdisc, ret_has_fq);
}

/* Sends each packet with the TTL of a copy out a second time. Other packets with such a TTL take
 * the same detour, and lose only their mark. */
static void put_resend(struct nft_batch *b, uint16_t ether_type, uint32_t ttl_at)
{
    nft_load_meta(b, NFT_KEY, NFT_META_PROTOCOL);
    nft_if_equal(b, &(uint16_t){htons(ether_type)}, sizeof(uint16_t));
    nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_NETWORK_HEADER, ttl_at, 1);
    nft_if(b, NFT_CMP_LTE, &(uint8_t){RELAY_TTL_MAX}, 1);
    nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_NETWORK_HEADER, ttl_at, 1);
    /* The lowest TTL is that of a returned SYN. */
    nft_if(b, NFT_CMP_GTE, &(uint8_t){RELAY_TTL_DONE - 1}, 1);
    relay_set_mark(b, SECOND_PASS);
    nft_load_meta(b, NFT_KEY, NFT_META_OIF);
    nft_open(b, "fwd");
    nft_put_u32(b, NFTA_FWD_SREG_DEV, NFT_KEY);
    nft_close(b);
    nft_end(b);
}

static void fill(struct nft_batch *b, const void *interface)
{
    nft_add_device_chain(b, CHAIN, EGRESS_HOOK, interface);
    nft_load_meta(b, NFT_KEY, NFT_META_MARK);
    nft_if_equal(b, &(uint32_t){SECOND_PASS}, sizeof(uint32_t));
    relay_set_mark(b, 0);
    nft_verdict(b, NF_ACCEPT);

    put_resend(b, ETH_P_IP, 8);
    put_resend(b, ETH_P_IPV6, 7);
}

/* Whether the table still has its chain, which the kernel deletes together with the interface. */
static bool has_chain(struct mnl_socket *nl, const char *table)
{
    struct nft_batch b = {.table = table, .family = NFPROTO_NETDEV};

    nft_begin(&b, NFT_MSG_GETCHAIN, 0);
    nft_put_text(&b, NFTA_CHAIN_NAME, CHAIN);
    return nft_query(nl, &b, NULL, NULL) == 0;
}

/* Earlier releases gave the table the name of an owned one. That table must go, because two chains
 * on one interface clear each other's mark, and resend a packet until the kernel drops it. */
static bool is_up_to_date(struct mnl_socket *nl, const char *table, bool is_needed)
{
    return is_needed == has_chain(nl, table) && !has_chain(nl, nft_owned_name(table).s);
}

/* Whether the kernel is Linux 5.17 or 5.18. There, "fwd" on the egress hook pushes the Ethernet
 * header twice, which can crash the kernel. */
static bool has_faulty_kernel(void)
{
    struct utsname host = {0};

    (void)uname(&host); /* cannot fail */
    return strncmp(host.release, "5.17.", 5) == 0 || strncmp(host.release, "5.18.", 5) == 0;
}

int restamp_table_update(struct mnl_socket *nl, const char *table, const char *interface)
{
    bool is_needed = false;

    /* If the qdiscs cannot be listed, the table stays as it is until the next call. */
    if (find_fq(&is_needed) < 0 || is_up_to_date(nl, table, is_needed))
        return 0;
    if (is_needed && has_faulty_kernel())
        return -EOPNOTSUPP;
    return nft_replace_plain_table(nl, table, NFPROTO_NETDEV, is_needed ? fill : NULL, interface);
}
