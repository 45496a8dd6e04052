/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/arp.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/sanitizer.h"
#include "l2/owner_wire.h"
#include "net/packet.h"

#include <errno.h>
#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>

#define ARP_BATCH 16 /* frames per callback */
#define ARP_LOG_NS (1 * NS_PER_SEC)

static const uint16_t round_ops[] = {ARP_REQUEST, ARP_REPLY};

struct arp_session {
    struct arp_session_options options;
    char *name;
    int fd;
    bool event_ready;
    struct event event;
    struct arp_responder responder;
    uint64_t dropped;
    struct log_limit limit_answer, limit_drop, limit_error;
};

static void arp_session_answer(struct arp_session *s, const struct arp_packet *reply,
                               const uint8_t *request, size_t len)
{
    uint8_t frame[ARP_FRAME_LEN];
    const struct l2_exchange x = {reply->sender_ip, request, frame, len, sizeof(frame)};
    int64_t now_ns = mono_now().ns;
    int r;

    arp_write(frame, reply);
    if (s->options.holds != NULL && s->options.holds(s->options.arg, &x))
        return;
    r = packet_send(s->fd, frame, sizeof(frame));
    if (r < 0 && log_limit_pass(&s->limit_error, now_ns, ARP_LOG_NS))
        log_warn("failed to send ARP reply", F_S("interface", s->name),
                 F_S("ip", ip_format(reply->sender_ip).s), F_S("cause", strerror(-r)));
    if (log_limit_pass(&s->limit_answer, now_ns, ARP_LOG_NS))
        log_debug("got ARP request for service IP, sending response", F_S("interface", s->name),
                  F_S("ip", ip_format(reply->sender_ip).s),
                  F_S("senderIP", ip_format(reply->target_ip).s));
    if (s->options.answered != NULL && !owner_read_tag(&(struct owner_tag){0}, request, len))
        s->options.answered(s->options.arg, reply->sender_ip, r >= 0);
}

static void arp_session_handle(struct arp_session *s, const uint8_t *frame, size_t len)
{
    struct arp_packet request, reply;
    enum arp_result result = arp_respond(&s->responder, frame, len, &request, &reply);

    /* The callback may withdraw the address, so check again whether to answer. */
    if (result == ARP_ANSWER && s->options.rival != NULL && arp_is_gratuitous(&request)) {
        s->options.rival(s->options.arg, request.target_ip, request.sender_mac);
        result = arp_respond(&s->responder, frame, len, &request, &reply);
    }
    s->dropped += result != ARP_ANSWER;
    if (result == ARP_ANSWER) {
        arp_session_answer(s, &reply, frame, len);
        return;
    }
    if (log_limit_pass(&s->limit_drop, mono_now().ns, ARP_LOG_NS))
        log_debug("ARP frame ignored", F_S("interface", s->name),
                  F_S("reason", arp_result_name(result)));
}

static void arp_session_on_readable(evutil_socket_t fd, short, void *arg)
{
    struct arp_session *s = arg;
    uint8_t buffer[PACKET_FRAME_MAX];

    for (int i = 0; i < ARP_BATCH; i++) {
        int n = packet_recv(fd, buffer);
        CLEANUP(sanitizer_release)
        const uint8_t *frame = sanitizer_isolate(buffer, n > 0 ? (size_t)n : 0);

        if (n == -EAGAIN)
            return;
        if (n > 0)
            arp_session_handle(s, frame, (size_t)n);
        /* After -ENETDOWN and similar errors nothing needs to be done: reading has cleared the
         * error, and if the interface was removed, its netlink event ends the session. */
        if (n < 0 && log_limit_pass(&s->limit_error, mono_now().ns, ARP_LOG_NS))
            log_debug("ARP socket", F_S("interface", s->name), F_S("cause", strerror(-n)));
    }
}

int arp_session_new(struct arp_session **ret, const struct arp_session_options *options,
                    struct err *err)
{
    CLEANUP(arp_session_freep) struct arp_session *s = xcalloc(1, sizeof(*s));

    s->options = *options;
    s->name = xstrdup(options->name);
    s->responder.lookup = options->lookup;
    s->responder.arg = options->arg;
    memcpy(s->responder.mac, options->mac, ETH_ALEN);
    s->fd = packet_open(options->ifindex, ETH_P_ARP, options->filter);
    if (s->fd < 0)
        return err_set(err, s->fd, "ARP socket on %s: %s", s->name, strerror(-s->fd));
    if (event_assign(&s->event, options->base, s->fd, EV_READ | EV_PERSIST, arp_session_on_readable,
                     s) < 0 ||
        event_priority_set(&s->event, 0) < 0 || event_add(&s->event, NULL) < 0)
        return err_set(err, -EINVAL, "ARP socket on %s: event loop", s->name);
    s->event_ready = true;
    *ret = TAKE(s);
    return 0;
}

struct arp_session *arp_session_free(struct arp_session *s)
{
    if (s == NULL)
        return NULL;
    if (s->event_ready)
        event_del(&s->event);
    packet_close(s->fd, s->options.filter);
    free(s->name);
    free(s);
    return NULL;
}

int arp_session_announce(struct arp_session *s, struct ip ip, uint64_t *frames)
{
    for (size_t i = 0; i < ARRAY_SIZE(round_ops); i++) {
        uint8_t frame[ARP_FRAME_LEN];
        int r;

        arp_write_gratuitous(frame, s->responder.mac, ip, round_ops[i]);
        r = packet_send(s->fd, frame, sizeof(frame));
        if (r < 0)
            return r;
        (*frames)++;
    }
    return 0;
}

uint64_t arp_session_dropped(const struct arp_session *s)
{
    return s->dropped;
}
