/* SPDX-License-Identifier: Apache-2.0 */
/* Netlink has the byte order of the host, so numbers are copied instead of being read. */
#include "net/interface_wire.h"

#include "base/wire.h"
#include "net/attribute_wire.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <net/if_arp.h>
#include <string.h>

enum {
    FLAG_LOWER_UP = 1 << 16, /* IFF_LOWER_UP, which <net/if.h> hides */
    PORT_FORWARDING = 3,     /* BR_STATE_FORWARDING; its header conflicts with <netinet/in.h> */
};

/* --- attributes --- */

/* 0 if it has another size. */
static uint32_t value_u32(struct rd value)
{
    uint32_t number;

    rd_copy(&value, &number, sizeof(number));
    return rd_done(&value) ? number : 0;
}

/* "" unless it fits, and ends with a NUL. */
static void value_name(char ret[IFNAMSIZ], struct rd value)
{
    size_t len = value.left;

    memset(ret, 0, IFNAMSIZ);
    if (len == 0 || len > IFNAMSIZ)
        return;
    rd_copy(&value, ret, len);
    if (ret[len - 1] != '\0')
        memset(ret, 0, IFNAMSIZ);
}

static struct ip value_ip(struct rd value)
{
    uint8_t bytes[16];

    if (value.left == 4)
        return ip_v4(rd_u32(&value));
    rd_copy(&value, bytes, sizeof(bytes));
    return rd_done(&value) ? ip_v6(bytes) : (struct ip){0};
}

/* --- interfaces --- */

static const struct {
    const char *name;
    enum interface_kind kind;
} kinds[] = {
    {"bridge", INTERFACE_BRIDGE}, {"bond", INTERFACE_BOND},       {"team", INTERFACE_TEAM},
    {"vrf", INTERFACE_VRF},       {"vlan", INTERFACE_VLAN},       {"ipvlan", INTERFACE_VLAN},
    {"macsec", INTERFACE_VLAN},   {"macvlan", INTERFACE_MACVLAN}, {"macvtap", INTERFACE_MACVLAN},
    {"veth", INTERFACE_VETH},     {"netkit", INTERFACE_VETH},     {"tun", INTERFACE_LOCAL},
    {"dummy", INTERFACE_LOCAL},   {"ifb", INTERFACE_LOCAL},
};

static enum interface_kind value_kind(struct rd value)
{
    char name[IFNAMSIZ];

    value_name(name, value);
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (strcmp(name, kinds[i].name) == 0)
            return kinds[i].kind;
    }
    return INTERFACE_OTHER;
}

/* False if the attributes of the port lack its state. */
static bool read_port_state(struct link_message *m, struct rd attributes)
{
    struct rd state = attribute_find(attributes, IFLA_BRPORT_STATE);

    if (state.left != 1)
        return false;
    m->is_blocked = rd_u8(&state) != PORT_FORWARDING;
    return true;
}

static void read_link_info(struct link_message *m, struct rd info)
{
    enum interface_kind master = value_kind(attribute_find(info, IFLA_INFO_SLAVE_KIND));
    struct rd data = attribute_find(info, IFLA_INFO_DATA);

    m->kind = value_kind(attribute_find(info, IFLA_INFO_KIND));
    m->in_vrf = master == INTERFACE_VRF;
    if (master == INTERFACE_BRIDGE) /* without a state, it counts as forwarding */
        (void)read_port_state(m, attribute_find(info, IFLA_INFO_SLAVE_DATA));
    if (m->kind != INTERFACE_BOND)
        return;
    m->active_port = value_u32(attribute_find(data, IFLA_BOND_ACTIVE_SLAVE));
    m->is_monitored = value_u32(attribute_find(data, IFLA_BOND_MIIMON)) != 0 ||
                      value_u32(attribute_find(data, IFLA_BOND_ARP_INTERVAL)) != 0;
}

/* After a migration, virtio_net, hv_netvsc and xen-netfront call netdev_notify_peers. */
static bool is_new_path(uint32_t event)
{
    return event == IFLA_EVENT_NOTIFY_PEERS || event == IFLA_EVENT_BONDING_FAILOVER;
}

static void read_link_attribute(struct link_message *m, struct attribute a)
{
    switch (a.type) {
    case IFLA_IFNAME:
        value_name(m->name, a.value);
        break;
    case IFLA_ADDRESS:
        rd_copy(&a.value, m->mac, ETH_ALEN);
        m->ethernet = m->ethernet && rd_done(&a.value);
        break;
    case IFLA_MASTER:
        m->master = value_u32(a.value);
        break;
    case IFLA_LINK:
        m->parent = value_u32(a.value);
        break;
    case IFLA_LINKINFO:
        read_link_info(m, a.value);
        break;
    case IFLA_LINK_NETNSID:
        m->leads_elsewhere = true;
        break;
    case IFLA_MTU:
        m->mtu = value_u32(a.value);
        break;
    case IFLA_CARRIER_UP_COUNT:
        m->carrier_ups = value_u32(a.value);
        break;
    case IFLA_EVENT:
        m->notifies_peers = is_new_path(value_u32(a.value));
        break;
    default: /* other attributes */
        break;
    }
}

int link_message_read(struct link_message *ret, const void *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len);
    struct link_message m = {0};
    struct ifinfomsg info;
    struct attribute a;

    rd_copy(&r, &info, sizeof(info));
    if (r.bad || info.ifi_index <= 0)
        return -EBADMSG;
    m.ifindex = (uint32_t)info.ifi_index;
    if (info.ifi_family != AF_UNSPEC) {
        if (info.ifi_family != AF_BRIDGE || !read_port_state(&m, attribute_find(r, IFLA_PROTINFO)))
            return -ENOMSG;
        m.is_of_bridge = true;
        *ret = m;
        return 0;
    }
    m.ethernet = info.ifi_type == ARPHRD_ETHER;
    m.up = (info.ifi_flags & IFF_UP) != 0;
    m.carrier = (info.ifi_flags & FLAG_LOWER_UP) != 0;
    m.broadcast = (info.ifi_flags & IFF_BROADCAST) != 0;
    m.noarp = (info.ifi_flags & IFF_NOARP) != 0;
    while (attribute_next(&r, &a))
        read_link_attribute(&m, a);
    if (!m.ethernet)
        memset(m.mac, 0, ETH_ALEN);
    /* For a veth, IFLA_LINK is its peer; with IFLA_LINK_NETNSID, an index of another namespace. */
    if (m.leads_elsewhere || (m.kind != INTERFACE_VLAN && m.kind != INTERFACE_MACVLAN))
        m.parent = 0;
    *ret = m;
    return 0;
}

/* --- addresses --- */

static uint32_t value_preferred_s(struct rd value)
{
    struct ifa_cacheinfo times;

    rd_copy(&value, &times, sizeof(times));
    return value.bad ? UINT32_MAX : times.ifa_prefered;
}

int address_message_read(struct address_message *ret, const void *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len), all_flags;
    struct ip local, address;
    struct ifaddrmsg info;
    uint32_t flags;

    rd_copy(&r, &info, sizeof(info));
    /* With a peer, IFA_LOCAL is our address and IFA_ADDRESS the peer's, to which the prefix
     * belongs. */
    local = value_ip(attribute_find(r, IFA_LOCAL));
    address = value_ip(attribute_find(r, IFA_ADDRESS));
    if (local.family == IP_NONE)
        local = address;
    if (address.family == IP_NONE || local.family != address.family ||
        info.ifa_prefixlen > ip_bits(address.family))
        return -EBADMSG;
    all_flags = attribute_find(r, IFA_FLAGS);
    flags = all_flags.left == sizeof(flags) ? value_u32(all_flags) : info.ifa_flags;
    *ret = (struct address_message){
        .ifindex = info.ifa_index,
        .ip = local,
        .peer = ip_eq(address, local) ? (struct ip){0} : address,
        .network = prefix_of(address, info.ifa_prefixlen),
        .usable = (flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED)) == 0,
        .tentative = (flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED)) == IFA_F_TENTATIVE,
        .deprecated = (flags & IFA_F_DEPRECATED) != 0,
        .temporary = local.family == IP_V6 && (flags & IFA_F_TEMPORARY) != 0,
        .preferred_s = value_preferred_s(attribute_find(r, IFA_CACHEINFO)),
    };
    return 0;
}
