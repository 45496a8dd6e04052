/* SPDX-License-Identifier: Apache-2.0 */
#include "net/arrivals.h"

#include "base/fd.h"
#include "base/mem.h"
#include "net/packet.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define REBIND_NS (60 * NS_PER_SEC) /* changing the interface blocks for some milliseconds */

enum { FRAME_SIZE = 256, RING_MIN = 64 * FRAME_SIZE, COMPARED = 64, UDP_HEADER = 8 };

struct arrivals {
    int fd;
    uint16_t ethertype;
    uint32_t payload_at; /* in a packet without IP options or extension headers */
    uint8_t *ring;
    size_t size, next; /* in bytes */
    uint32_t ifindex;
    struct mono kept_until;
};

static bool attach_filter(const struct arrivals *a, uint16_t port)
{
    struct sock_filter code[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, a->ethertype, 0, 5),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, a->ethertype == ETH_P_IP ? 9 : 6),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_UDP, 0, 3),
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, a->payload_at - UDP_HEADER + 2),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, port, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, a->payload_at + COMPARED),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog program = {ARRAY_SIZE(code), code};

    return setsockopt(a->fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) == 0;
}

static bool map_ring(struct arrivals *a)
{
    const long page = sysconf(_SC_PAGESIZE);
    const unsigned size = page > RING_MIN ? (unsigned)page : RING_MIN;
    const struct tpacket_req layout = {size, 1, FRAME_SIZE, size / FRAME_SIZE};
    const int version = TPACKET_V2;
    void *ring;

    if (setsockopt(a->fd, SOL_PACKET, PACKET_VERSION, &version, sizeof(version)) < 0 ||
        setsockopt(a->fd, SOL_PACKET, PACKET_RX_RING, &layout, sizeof(layout)) < 0)
        return false;
    ring = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, a->fd, 0);
    if (ring == MAP_FAILED)
        return false;
    a->ring = ring;
    a->size = size;
    return true;
}

struct arrivals *arrivals_new(enum ip_family family, uint16_t port)
{
    struct arrivals *a = xcalloc(1, sizeof(*a));

    a->ethertype = family == IP_V4 ? ETH_P_IP : ETH_P_IPV6;
    a->payload_at = (family == IP_V4 ? 20 : 40) + UDP_HEADER;
    a->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return a->fd >= 0 && attach_filter(a, port) && map_ring(a) ? a : arrivals_free(a);
}

struct arrivals *arrivals_free(struct arrivals *a)
{
    if (a == NULL)
        return NULL;
    if (a->ring != NULL)
        (void)munmap(a->ring, a->size); /* it is mapped */
    fd_closep(&a->fd);
    free(a);
    return NULL;
}

/* Releases the frames up to that of the datagram. The others belong to datagrams that were dropped,
 * or that went to another socket. */
static int64_t find(struct arrivals *a, const uint8_t *datagram, size_t len)
{
    const size_t compared = len < COMPARED ? len : COMPARED;
    int64_t ns = 0;

    for (size_t i = 0; ns == 0 && i < a->size / FRAME_SIZE; i++) {
        uint8_t *frame = a->ring + a->next;
        struct tpacket2_hdr *h = (void *)frame;

        if ((__atomic_load_n(&h->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER) == 0)
            break;
        if (h->tp_snaplen >= a->payload_at + compared && h->tp_net + h->tp_snaplen <= FRAME_SIZE &&
            memcmp(frame + h->tp_net + a->payload_at, datagram, compared) == 0)
            ns = h->tp_sec * NS_PER_SEC + h->tp_nsec;
        __atomic_store_n(&h->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
        a->next = (a->next + FRAME_SIZE) % a->size;
    }
    return ns;
}

int64_t arrivals_take(struct arrivals *a, uint32_t ifindex, const uint8_t *datagram, size_t len)
{
    const struct mono now = mono_now();

    if (ifindex == a->ifindex) {
        a->kept_until = mono_add(now, REBIND_NS);
        return find(a, datagram, len);
    }
    if (ifindex != 0 && !mono_before(now, a->kept_until)) {
        a->kept_until = mono_add(now, REBIND_NS);
        a->ifindex = packet_listen(a->fd, ifindex, a->ethertype) == 0 ? ifindex : a->ifindex;
    }
    return 0;
}
