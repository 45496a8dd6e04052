/* SPDX-License-Identifier: Apache-2.0 */
#include "net/netlink_wire.h"

#include "base/ip_wire.h"

#include <linux/netlink.h>
#include <string.h>

void netlink_writer_done(struct netlink_writer *w)
{
    wr_done(&w->out);
}

/* Pads the bytes, and keeps the length of the current message up to date. */
static void append(struct netlink_writer *w, const void *bytes, size_t len)
{
    uint32_t message_len;

    wr_bytes(&w->out, bytes, len);
    wr_zeros(&w->out, -len % NLMSG_ALIGNTO);
    message_len = (uint32_t)(w->out.len - w->message);
    wr_replace(&w->out, w->message + offsetof(struct nlmsghdr, nlmsg_len), &message_len,
               sizeof(message_len));
}

void netlink_begin(struct netlink_writer *w, uint16_t type, uint16_t flags, const void *head,
                   size_t head_len)
{
    const struct nlmsghdr header = {.nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST | flags};

    w->out.grows = true;
    w->message = w->out.len;
    append(w, &header, sizeof(header));
    append(w, head, head_len);
}

void netlink_set_sequence(struct netlink_writer *w, uint32_t sequence)
{
    wr_replace(&w->out, w->message + offsetof(struct nlmsghdr, nlmsg_seq), &sequence,
               sizeof(sequence));
}

static void set_length(struct netlink_writer *w, size_t at, size_t len)
{
    if (len > UINT16_MAX)
        w->out.bad = true;
    wr_replace(&w->out, at, &(uint16_t){(uint16_t)len}, sizeof(uint16_t));
}

size_t netlink_open_head(struct netlink_writer *w, const void *head, size_t head_len)
{
    const size_t at = w->out.len;

    append(w, head, head_len);
    return at;
}

size_t netlink_open(struct netlink_writer *w, uint16_t type)
{
    return netlink_open_head(w, &(struct nlattr){.nla_type = NLA_F_NESTED | type}, NLA_HDRLEN);
}

void netlink_close(struct netlink_writer *w, size_t opened)
{
    set_length(w, opened, w->out.len - opened);
}

void netlink_put(struct netlink_writer *w, uint16_t type, const void *bytes, size_t len)
{
    const size_t at = netlink_open_head(w, &(struct nlattr){.nla_type = type}, NLA_HDRLEN);

    set_length(w, at, NLA_HDRLEN + len); /* without the padding */
    append(w, bytes, len);
}

void netlink_put_u32(struct netlink_writer *w, uint16_t type, uint32_t v)
{
    netlink_put(w, type, &v, sizeof(v));
}

void netlink_put_text(struct netlink_writer *w, uint16_t type, const char *text)
{
    netlink_put(w, type, text, strlen(text) + 1);
}

void netlink_put_ip(struct netlink_writer *w, uint16_t type, struct ip ip)
{
    uint8_t bytes[16];

    netlink_put(w, type, bytes, netlink_write_ip(bytes, ip));
}

size_t netlink_write_ip(uint8_t ret[16], struct ip ip)
{
    struct wr w = wr_to(ret, 16);

    wr_ip(&w, ip);
    return w.len;
}
