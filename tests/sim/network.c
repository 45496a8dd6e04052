/* SPDX-License-Identifier: Apache-2.0 */
#include "network.h"

#include <string.h>

#define LAN_V4 UINT32_C(0xc6120000)         /* 198.18.0.0 */
#define LAN_V6 UINT64_C(0x20010db800000000) /* 2001:db8:: */

enum { FIRST_NODE = 10, RENUMBERED = 0x40 };

static struct host hosts[HOSTS];

static void set_number(struct host *h, uint32_t number)
{
    h->v4 = ip_v4(LAN_V4 | number);
    h->v6 = (struct ip){LAN_V6, number, IP_V6};
}

void network_start(void)
{
    for (int i = 0; i < HOSTS; i++) {
        set_number(&hosts[i], i == HOST_ROUTER ? 1 : FIRST_NODE + i);
        memcpy(hosts[i].mac, (uint8_t[]){2, 0, 0, 0, 1, (uint8_t)i}, MAC_LEN);
    }
}

struct host *network_host(int host)
{
    return &hosts[host];
}

void network_renumber(int host)
{
    set_number(&hosts[host], (uint32_t)hosts[host].v6.lo ^ RENUMBERED);
}

struct ip network_address(int host, enum ip_family family)
{
    return family == IP_V4 ? hosts[host].v4 : hosts[host].v6;
}

int network_find(struct ip ip)
{
    for (int i = 0; i < HOSTS; i++) {
        if (ip_eq(ip, network_address(i, ip.family)))
            return i;
    }
    return -1;
}

bool network_is_attached(int host)
{
    const struct host *h = &hosts[host];

    return !h->is_off && !h->is_frozen && h->no_carrier == 0 && h->unplugged == 0;
}

static bool is_between_nodes(int from, int to)
{
    return from < NODES_MAX && to < NODES_MAX;
}

bool network_passes(int from, int to)
{
    if (from == to)
        return true;
    if (to < 0 || !network_is_attached(from) || !network_is_attached(to) ||
        hosts[from].cut_to[to] > 0)
        return false;
    return !is_between_nodes(from, to) ||
           !chance_percent(hosts[from].loss_percent + hosts[to].loss_percent);
}

int64_t network_delay(int from, int to)
{
    int64_t delay = chance_between(50 * NS_PER_US, 400 * NS_PER_US);

    if (to >= 0 && is_between_nodes(from, to))
        delay += chance_between(0, hosts[from].delay + hosts[to].delay);
    return delay;
}
