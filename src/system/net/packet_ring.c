/* SPDX-License-Identifier: Apache-2.0 */
#include "net/packet_ring.h"

#include "base/fd.h"
#include "base/mem.h"
#include "base/mono.h"
#include "net/packet.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if_arp.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

enum { SLOT_SIZE = PACKET_RING_FRAME_MAX, RING_SIZE = PACKET_RING_FRAMES * SLOT_SIZE };

struct packet_ring {
    int fd;
    uint8_t *slots;
    size_t oldest;
    bool is_ethernet;
};

/* --- the filter --- */

struct code {
    struct sock_filter *items;
    size_t count, cap;
};

static void put(struct code *c, const struct sock_filter *items, size_t count)
{
    c->items = array_grow(c->items, &c->cap, c->count + count, sizeof(*c->items));
    for (size_t i = 0; i < count; i++)
        c->items[c->count++] = items[i];
}

static void put_one(struct code *c, uint16_t code, uint32_t k)
{
    put(c, &(struct sock_filter)BPF_STMT(code, k), 1);
}

static void put_udp(struct code *c, uint16_t ethertype, uint32_t ip_at, struct packet_ring_port udp)
{
    const bool is_v4 = ethertype == ETH_P_IP, has_port = ethertype == udp.ethertype;
    const struct sock_filter protocol[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ip_at + (is_v4 ? 9 : 6)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_UDP, 0, has_port ? 4 : 1),
    };
    const struct sock_filter port[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, ip_at + (is_v4 ? 20 : 40) + 2),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, udp.port, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SLOT_SIZE),
    };

    put(c, protocol, ARRAY_SIZE(protocol));
    put(c, port, has_port ? ARRAY_SIZE(port) : 0);
    put_one(c, BPF_RET | BPF_K, 0);
}

/* A frame that one program would drop goes on to the next. One that it accepts goes to `for_us`. */
static void put_programs(struct code *c, uint16_t ethertype,
                         const struct packet_ring_program *programs, size_t count)
{
    static const struct sock_filter for_us[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_OTHERHOST, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0),
        FILTER_DROP_VLANS,
        BPF_STMT(BPF_RET | BPF_K, SLOT_SIZE),
    };
    uint32_t left = 0; /* instructions of the programs */

    for (size_t k = 0; k < count; k++)
        left += programs[k].ethertype == ethertype ? programs[k].code.len : 0;
    for (const struct packet_ring_program *p = programs; left > 0; p++) {
        for (uint32_t i = 0; p->ethertype == ethertype && i < p->code.len; i++, left--) {
            const struct sock_filter *one = &p->code.filter[i];

            if (one->code == (BPF_RET | BPF_K))
                put_one(c, BPF_JMP | BPF_JA, one->k == 0 ? p->code.len - i - 1 : left);
            else
                put(c, one, 1);
        }
    }
    put_one(c, BPF_RET | BPF_K, 0);
    put(c, for_us, ARRAY_SIZE(for_us));
}

static int attach(int fd, struct code *c)
{
    struct sock_fprog program;
    int r;

    put_one(c, BPF_RET | BPF_K, 0);
    program = (struct sock_fprog){(unsigned short)c->count, c->items};
    r = setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0 ? -errno : 0;
    free(c->items);
    return r;
}

/* It runs for each frame of the link, where ten more instructions cost a percent of throughput. */
int packet_ring_filter(struct packet_ring *r, struct packet_ring_port udp,
                       const struct packet_ring_program *programs, size_t count)
{
    static const uint16_t ethertypes[] = {ETH_P_IP, ETH_P_IPV6};
    /* SKF_NET_OFF works on every link, but each load is then a function call. */
    const uint32_t ip_at = r->is_ethernet ? ETH_HLEN : (uint32_t)SKF_NET_OFF;
    struct code c = {0};

    put_one(&c, BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL));
    for (size_t i = 0; i < ARRAY_SIZE(ethertypes); i++) {
        const size_t test = c.count;

        put_one(&c, BPF_JMP | BPF_JEQ | BPF_K, ethertypes[i]);
        put_udp(&c, ethertypes[i], ip_at, udp);
        put_programs(&c, ethertypes[i], programs, count);
        if (c.count - test - 1 > UINT8_MAX) {
            free(c.items);
            return -E2BIG;
        }
        c.items[test].jf = (uint8_t)(c.count - test - 1);
    }
    return attach(r->fd, &c);
}

/* --- the socket --- */

static bool map_slots(struct packet_ring *r)
{
    const unsigned page = (unsigned)sysconf(_SC_PAGESIZE);
    const struct tpacket_req layout = {page, RING_SIZE / page, SLOT_SIZE, PACKET_RING_FRAMES};
    const int version = TPACKET_V2;
    void *slots;

    if (setsockopt(r->fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) < 0 ||
        setsockopt(r->fd, SOL_PACKET, PACKET_RX_RING, &layout, sizeof(layout)) < 0)
        return false;
    slots = mmap(NULL, RING_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, r->fd, 0);
    r->slots = slots != MAP_FAILED ? slots : NULL;
    return r->slots != NULL;
}

struct packet_ring *packet_ring_new(void)
{
    struct packet_ring *r = xcalloc(1, sizeof(*r));

    r->fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (r->fd < 0 || attach(r->fd, &(struct code){0}) < 0 || !map_slots(r))
        return packet_ring_free(r);
    return r;
}

struct packet_ring *packet_ring_free(struct packet_ring *r)
{
    if (r == NULL)
        return NULL;
    if (r->slots != NULL)
        (void)munmap(r->slots, RING_SIZE); /* it is mapped */
    fd_closep(&r->fd);
    free(r);
    return NULL;
}

int packet_ring_fd(const struct packet_ring *r)
{
    return r->fd;
}

void packet_ring_clear_error(struct packet_ring *r)
{
    int error;
    socklen_t len = sizeof(error);

    (void)getsockopt(r->fd, SOL_SOCKET, SO_ERROR, &error, &len); /* cannot fail */
}

int packet_ring_bind(struct packet_ring *r, uint32_t ifindex)
{
    struct sockaddr_ll at = {0}; /* a longer hardware address is cut short */
    socklen_t len = sizeof(at);
    int e = packet_listen(r->fd, ifindex, ETH_P_IP); /* a tap gets all EtherTypes */

    if (e < 0)
        return e;
    r->is_ethernet =
        getsockname(r->fd, (struct sockaddr *)&at, &len) == 0 && at.sll_hatype == ARPHRD_ETHER;
    return 0;
}

bool packet_ring_is_ethernet(const struct packet_ring *r)
{
    return r->is_ethernet;
}

/* --- frames --- */

static uint8_t *slot_at(const struct packet_ring *r, size_t index)
{
    return r->slots + (r->oldest + index) % PACKET_RING_FRAMES * SLOT_SIZE;
}

bool packet_ring_peek(const struct packet_ring *r, size_t index, struct packet_ring_frame *ret)
{
    const uint8_t *slot = slot_at(r, index);
    const struct tpacket2_hdr *h = (const void *)slot;
    const struct sockaddr_ll *from = (const void *)(slot + TPACKET_ALIGN(sizeof(*h)));

    if (index >= PACKET_RING_FRAMES ||
        (__atomic_load_n(&h->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0)
        return false;
    *ret = (struct packet_ring_frame){
        .bytes = slot + h->tp_mac,
        .len = h->tp_mac + h->tp_snaplen <= SLOT_SIZE ? h->tp_snaplen : 0,
        .ip_at = (size_t)(h->tp_net - h->tp_mac),
        .wall_ns = h->tp_sec * NS_PER_SEC + h->tp_nsec,
        .ifindex = (uint32_t)from->sll_ifindex,
        .ethertype = ntohs(from->sll_protocol),
        .is_cut = h->tp_snaplen < h->tp_len,
        .is_outgoing = from->sll_pkttype == PACKET_OUTGOING,
    };
    return true;
}

void packet_ring_release(struct packet_ring *r)
{
    struct tpacket2_hdr *h = (void *)slot_at(r, 0);

    __atomic_store_n(&h->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
    r->oldest = (r->oldest + 1) % PACKET_RING_FRAMES;
}
