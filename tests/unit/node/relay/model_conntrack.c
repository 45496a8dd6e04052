/* SPDX-License-Identifier: Apache-2.0 */
#include "model_conntrack.h"

#include "net/attribute_wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <stdlib.h>

enum { SPAN = 1 << 16 }; /* the positions of one side of a connection */

/* --- entries --- */

bool model_end_eq(struct model_end a, struct model_end b)
{
    return a.ip == b.ip && a.port == b.port;
}

static bool tuple_eq(struct model_tuple a, struct model_tuple b)
{
    return model_end_eq(a.from, b.from) && model_end_eq(a.to, b.to);
}

struct model_entry *model_find(struct model_conntrack *c, int64_t now_ms, struct model_tuple t)
{
    for (struct model_entry *e = c->entries; e < c->entries + c->used; e++) {
        if (e->expires_ms > now_ms && (tuple_eq(e->tuples[0], t) || tuple_eq(e->tuples[1], t)))
            return e;
    }
    return NULL;
}

static struct model_entry *insert(struct model_conntrack *c, int64_t now_ms, struct model_entry e)
{
    size_t i = 0;

    while (i < c->used && c->entries[i].expires_ms > now_ms)
        i++;
    if (i == MODEL_ENTRIES)
        abort();
    c->used += i == c->used;
    c->entries[i] = e;
    return &c->entries[i];
}

struct model_tuple model_translate(const struct model_entry *e, struct model_tuple t)
{
    return tuple_eq(e->tuples[0], t) ? (struct model_tuple){e->tuples[1].to, e->new_to}
                                     : (struct model_tuple){e->tuples[0].to, e->tuples[0].from};
}

/* --- segments --- */

/* With the settings of kube-proxy. */
static int64_t timeout_s(const struct model_entry *e)
{
    const bool awaits_ack =
        ((e->flags[0] | e->flags[1]) & IP_CT_TCP_FLAG_DATA_UNACKNOWLEDGED) != 0 ||
        e->last.end == 0 || e->last.flags == SEGMENT_RST;

    if (e->state == TCP_CONNTRACK_SYN_RECV)
        return 60;
    if (e->state == TCP_CONNTRACK_ESTABLISHED)
        return awaits_ack || (e->status & IPS_SEEN_REPLY) == 0 ? 300 : MODEL_ESTABLISHED_S;
    if (e->state == TCP_CONNTRACK_CLOSE_WAIT)
        return awaits_ack ? 300 : 3600;
    return e->state == TCP_CONNTRACK_LAST_ACK ? 30 : e->state == TCP_CONNTRACK_CLOSE ? 10 : 120;
}

/* The sequence numbers of a later connection are far ahead. */
static unsigned position(const struct segment *s, int side, unsigned count)
{
    return (2 * s->connection + (unsigned)side) * SPAN + count;
}

static void note(struct model_entry *e, int side, const struct segment *s, bool with_numbers)
{
    e->last.side = side;
    e->last.flags = s->flags;
    if (with_numbers) {
        e->last.end = position(s, side, s->sent);
        e->last.ack = position(s, !side, s->received);
    }
}

static bool fits(struct model_entry *e, int side, const struct segment *s)
{
    const bool has_ack = (s->flags & SEGMENT_ACK) != 0;
    const unsigned end = position(s, side, s->sent);
    const unsigned ack = has_ack ? position(s, !side, s->received) : e->seen[!side];

    if (!e->has_window[0] && !e->has_window[1]) {
        e->connection = s->connection;
        e->seen[!side] = ack;
    }
    if (!e->has_window[side])
        e->seen[side] = end;
    e->has_window[side] = true;
    if (end / SPAN != e->seen[side] / SPAN || ack / SPAN != e->seen[!side] / SPAN ||
        ack > e->seen[!side])
        return (e->flags[side] & IP_CT_TCP_FLAG_BE_LIBERAL) != 0;
    if (end > e->seen[side]) {
        e->seen[side] = end;
        e->flags[side] |= IP_CT_TCP_FLAG_DATA_UNACKNOWLEDGED;
    }
    if (has_ack) {
        e->flags[side] |= IP_CT_TCP_FLAG_MAXACK_SET;
        e->acked[side] = ack;
    }
    if (ack == e->seen[!side])
        e->flags[!side] &= (uint8_t)~IP_CT_TCP_FLAG_DATA_UNACKNOWLEDGED;
    note(e, side, s, s->flags == SEGMENT_ACK);
    return true;
}

/* Conntrack counts FINs, and does not care which side has sent them. */
static uint8_t next_state(uint8_t state, int side, unsigned flags)
{
    if (state >= TCP_CONNTRACK_TIME_WAIT)
        return state;
    if ((flags & SEGMENT_FIN) != 0)
        return state <= TCP_CONNTRACK_ESTABLISHED ? TCP_CONNTRACK_FIN_WAIT : TCP_CONNTRACK_LAST_ACK;
    if (state == TCP_CONNTRACK_SYN_RECV && side == 0)
        return TCP_CONNTRACK_ESTABLISHED;
    return state == TCP_CONNTRACK_FIN_WAIT   ? TCP_CONNTRACK_CLOSE_WAIT
           : state == TCP_CONNTRACK_LAST_ACK ? TCP_CONNTRACK_TIME_WAIT
                                             : state;
}

static void enter(struct model_entry *e, int64_t now_ms, int side, uint8_t state)
{
    if (state == TCP_CONNTRACK_FIN_WAIT && e->state != state)
        e->flags[side] |= IP_CT_TCP_FLAG_CLOSE_INIT;
    if (state == TCP_CONNTRACK_ESTABLISHED && (e->status & IPS_SEEN_REPLY) != 0)
        e->status |= IPS_ASSURED;
    e->state = state;
    if ((e->status & IPS_FIXED_TIMEOUT) == 0)
        e->expires_ms = now_ms + 1000 * timeout_s(e);
    if (side == 1)
        e->status |= IPS_SEEN_REPLY;
}

static bool follows(const struct model_entry *e, int side, unsigned flags)
{
    return e->last.side == side && e->last.flags == flags;
}

/* The segment passes with the entry's NAT, and does not renew it. */
static enum model_verdict ignore(struct model_entry *e, int side, const struct segment *s)
{
    note(e, side, s, true);
    if (side == 1)
        e->status |= IPS_SEEN_REPLY;
    return MODEL_TRACKED;
}

static enum model_verdict accept_as(struct model_entry *e, int64_t now_ms, int side,
                                    const struct segment *s, uint8_t state)
{
    const bool is_refused = s->flags == SEGMENT_RST && (e->status & IPS_SEEN_REPLY) == 0;

    note(e, side, s, false);
    enter(e, now_ms, side, state);
    if (is_refused) /* the caller still needs the entry's NAT */
        e->expires_ms = now_ms + 1;
    return MODEL_TRACKED;
}

/* If both sides close outside of the windows, the entry expires early. */
static enum model_verdict reject(struct model_entry *e, int64_t now_ms, int side,
                                 const struct segment *s)
{
    const unsigned closes = SEGMENT_FIN | SEGMENT_RST;

    if ((e->status & IPS_ASSURED) == 0 || (s->flags & closes) == 0)
        return MODEL_INVALID;
    if (e->last.side == side || (e->last.flags & closes) == 0)
        note(e, side, s, false);
    else if (e->expires_ms > now_ms + 300000)
        e->expires_ms = now_ms + 300000;
    return MODEL_INVALID;
}

/* A SYN passes an open entry with its old NAT. The reply then resets its windows and flags, except
 * that the replies stay liberal. */
static enum model_verdict track_syn(struct model_entry *e, int64_t now_ms, int side,
                                    const struct segment *s)
{
    const bool is_opening = e->state == TCP_CONNTRACK_SYN_SENT;

    if (side == 0 && e->state >= TCP_CONNTRACK_TIME_WAIT &&
        (((e->flags[0] | e->flags[1]) & IP_CT_TCP_FLAG_CLOSE_INIT) != 0 ||
         follows(e, 0, SEGMENT_RST))) {
        e->expires_ms = 0;
        return MODEL_NEW;
    }
    if (side == 0 && is_opening)
        e->seen[0] = position(s, 0, 0);
    e->awaits_challenge = side == 0 && e->state == TCP_CONNTRACK_LAST_ACK;
    if (side == 0 ||
        !(is_opening || (follows(e, 0, SEGMENT_SYN) && e->last.end == position(s, 0, 0))))
        return ignore(e, side, s);
    if (is_opening && e->seen[0] != position(s, 0, 0))
        return MODEL_INVALID;
    e->flags[0] = IP_CT_TCP_FLAG_WINDOW_SCALE;
    e->flags[1] = IP_CT_TCP_FLAG_WINDOW_SCALE | (e->flags[1] & IP_CT_TCP_FLAG_BE_LIBERAL);
    e->has_window[0] = e->has_window[1] = false;
    (void)fits(e, side, s);
    e->has_window[0] = true;
    return accept_as(e, now_ms, side, s, TCP_CONNTRACK_SYN_RECV);
}

/* A closing entry accepts every reset. An established one, even if it is liberal, only closes if it
 * has seen everything before the reset. */
static enum model_verdict track_reset(struct model_entry *e, int64_t now_ms, int side,
                                      const struct segment *s)
{
    const unsigned seq = position(s, side, s->sent);
    const bool is_checked =
        (e->flags[!side] & IP_CT_TCP_FLAG_MAXACK_SET) != 0 && e->last.flags != SEGMENT_SYN;
    const bool is_exact =
        seq == e->acked[!side] || (follows(e, side, SEGMENT_ACK) && seq == e->last.end);
    const bool stays = is_checked && !is_exact && e->state == TCP_CONNTRACK_ESTABLISHED &&
                       (e->status & IPS_ASSURED) != 0;
    const bool answers_challenge =
        e->state == TCP_CONNTRACK_SYN_SENT && follows(e, 1, SEGMENT_ACK) && seq == e->last.ack;

    if (e->state > TCP_CONNTRACK_ESTABLISHED || answers_challenge ||
        (side == 1 && e->last.flags == 0))
        return accept_as(e, now_ms, side, s, TCP_CONNTRACK_CLOSE);
    if ((is_checked && seq < e->acked[!side]) ||
        (e->state == TCP_CONNTRACK_SYN_SENT && side == 0 && seq != e->seen[0]))
        return MODEL_INVALID;
    if (!fits(e, side, s))
        return reject(e, now_ms, side, s);
    return accept_as(e, now_ms, side, s, stays ? e->state : TCP_CONNTRACK_CLOSE);
}

enum model_verdict model_track(struct model_conntrack *c, int64_t now_ms, const struct segment *s)
{
    struct model_entry *e = model_find(c, now_ms, s->ends);
    const int side = e != NULL && !tuple_eq(e->tuples[0], s->ends);

    if (e == NULL)
        return s->flags == SEGMENT_SYN || s->flags == SEGMENT_ACK ? MODEL_NEW : MODEL_INVALID;
    if ((s->flags & SEGMENT_SYN) != 0)
        return track_syn(e, now_ms, side, s);
    if (s->flags == SEGMENT_RST)
        return track_reset(e, now_ms, side, s);
    if (e->state == TCP_CONNTRACK_SYN_SENT)
        return side == 1 && s->flags == SEGMENT_ACK ? ignore(e, side, s) : MODEL_INVALID;
    if (e->awaits_challenge && side == 1 && s->flags == SEGMENT_ACK && follows(e, 0, SEGMENT_SYN)) {
        e->awaits_challenge = false;
        return MODEL_TRACKED;
    }
    if (!fits(e, side, s))
        return reject(e, now_ms, side, s);
    return accept_as(e, now_ms, side, s, next_state(e->state, side, s->flags));
}

void model_confirm(struct model_conntrack *c, int64_t now_ms, const struct segment *s,
                   struct model_tuple after_nat)
{
    struct model_entry e = {.tuples = {s->ends, {after_nat.to, after_nat.from}},
                            .new_to = after_nat.to,
                            .status = IPS_CONFIRMED,
                            .connection = s->connection,
                            .seen = {position(s, 0, s->sent)},
                            .has_window = {true}};

    while (model_find(c, now_ms, e.tuples[1]) != NULL)
        e.tuples[1].to.port += 1000;
    if (s->flags != SEGMENT_SYN)
        e.flags[0] = e.flags[1] = IP_CT_TCP_FLAG_BE_LIBERAL;
    note(&e, 0, s, false);
    enter(insert(c, now_ms, e), now_ms, 0,
          s->flags == SEGMENT_SYN ? TCP_CONNTRACK_SYN_SENT : TCP_CONNTRACK_ESTABLISHED);
}

/* --- ctnetlink --- */

static uint32_t number_or(struct rd in, uint16_t type, uint32_t otherwise)
{
    struct rd v = attribute_find(in, type);

    return v.left == 0   ? otherwise
           : v.left == 1 ? rd_u8(&v)
           : v.left == 2 ? rd_u16(&v)
                         : rd_u32(&v);
}

static struct model_tuple read_tuple(struct rd in)
{
    const struct rd ips = attribute_find(in, CTA_TUPLE_IP);
    const struct rd ports = attribute_find(in, CTA_TUPLE_PROTO);

    return (struct model_tuple){
        {number_or(ips, CTA_IP_V4_SRC, 0), number_or(ports, CTA_PROTO_SRC_PORT, 0)},
        {number_or(ips, CTA_IP_V4_DST, 0), number_or(ports, CTA_PROTO_DST_PORT, 0)}};
}

static struct model_end nat_or(struct rd in, uint16_t type, struct model_end otherwise)
{
    const struct rd nat = attribute_find(in, type);

    return (struct model_end){
        number_or(nat, CTA_NAT_V4_MINIP, otherwise.ip),
        number_or(attribute_find(nat, CTA_NAT_PROTO), CTA_PROTONAT_PORT_MIN, otherwise.port)};
}

static void put_tuple(struct nlmsghdr *m, uint16_t type, struct model_tuple t)
{
    struct nlattr *tuple = mnl_attr_nest_start(m, type);
    struct nlattr *part = mnl_attr_nest_start(m, CTA_TUPLE_IP);

    mnl_attr_put_u32(m, CTA_IP_V4_SRC, htonl(t.from.ip));
    mnl_attr_put_u32(m, CTA_IP_V4_DST, htonl(t.to.ip));
    mnl_attr_nest_end(m, part);
    part = mnl_attr_nest_start(m, CTA_TUPLE_PROTO);
    mnl_attr_put_u8(m, CTA_PROTO_NUM, IPPROTO_TCP);
    mnl_attr_put_u16(m, CTA_PROTO_SRC_PORT, htons((uint16_t)t.from.port));
    mnl_attr_put_u16(m, CTA_PROTO_DST_PORT, htons((uint16_t)t.to.port));
    mnl_attr_nest_end(m, part);
    mnl_attr_nest_end(m, tuple);
}

static void report(const struct model_entry *e, int64_t now_ms, netlink_fn fn, void *arg)
{
    struct nlmsghdr room[16];
    struct nlmsghdr *m = mnl_nlmsg_put_header(room);
    struct nlattr *info, *tcp;

    (void)mnl_nlmsg_put_extra_header(m, sizeof(struct nfgenmsg));
    put_tuple(m, CTA_TUPLE_ORIG, e->tuples[0]);
    put_tuple(m, CTA_TUPLE_REPLY, e->tuples[1]);
    mnl_attr_put_u32(m, CTA_STATUS, htonl(e->status));
    mnl_attr_put_u32(m, CTA_TIMEOUT, htonl((uint32_t)((e->expires_ms - now_ms) / 1000)));
    mnl_attr_put(m, CTA_LABELS, 4 * sizeof(e->labels), (uint32_t[4]){[3] = e->labels});
    info = mnl_attr_nest_start(m, CTA_PROTOINFO);
    tcp = mnl_attr_nest_start(m, CTA_PROTOINFO_TCP);
    mnl_attr_put_u8(m, CTA_PROTOINFO_TCP_STATE, e->state);
    mnl_attr_put(m, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, 2, (uint8_t[]){e->flags[0], 0});
    mnl_attr_put(m, CTA_PROTOINFO_TCP_FLAGS_REPLY, 2, (uint8_t[]){e->flags[1], 0});
    mnl_attr_nest_end(m, tcp);
    mnl_attr_nest_end(m, info);
    fn(arg, m);
}

static void change(struct model_entry *e, int64_t now_ms, struct rd in)
{
    const struct rd tcp = attribute_find(attribute_find(in, CTA_PROTOINFO), CTA_PROTOINFO_TCP);

    if (attribute_find(in, CTA_TIMEOUT).left > 0)
        e->expires_ms = now_ms + 1000 * (int64_t)number_or(in, CTA_TIMEOUT, 0);
    e->status |= number_or(in, CTA_STATUS, 0);
    e->state = (uint8_t)number_or(tcp, CTA_PROTOINFO_TCP_STATE, e->state);
    for (uint16_t side = 0; side < 2; side++) {
        const uint32_t pair = number_or(tcp, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL + side, 0);

        e->flags[side] = (uint8_t)((e->flags[side] & ~pair) | (pair >> 8 & pair));
    }
}

static int create(struct model_conntrack *c, int64_t now_ms, struct rd in)
{
    struct model_entry e = {.tuples = {read_tuple(attribute_find(in, CTA_TUPLE_ORIG)),
                                       read_tuple(attribute_find(in, CTA_TUPLE_REPLY))}};

    e.new_to = nat_or(in, CTA_NAT_DST, e.tuples[0].to);
    e.tuples[1].from = nat_or(in, CTA_NAT_DST, e.tuples[1].from);
    e.tuples[1].to = nat_or(in, CTA_NAT_SRC, e.tuples[1].to);
    if (model_find(c, now_ms, e.tuples[0]) != NULL || model_find(c, now_ms, e.tuples[1]) != NULL)
        return -EEXIST;
    change(insert(c, now_ms, e), now_ms, in);
    return 0;
}

static int answer(struct model_conntrack *c, int64_t now_ms, const struct nlmsghdr *m,
                  netlink_fn fn, void *arg)
{
    const struct rd in = netlink_payload(m, sizeof(struct nfgenmsg));
    struct model_entry *e = model_find(c, now_ms, read_tuple(attribute_find(in, CTA_TUPLE_ORIG)));

    if ((m->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP) {
        for (e = c->entries; e < c->entries + c->used; e++) {
            if (e->expires_ms > now_ms)
                report(e, now_ms, fn, arg);
        }
        return 0;
    }
    if ((m->nlmsg_flags & NLM_F_CREATE) != 0)
        return create(c, now_ms, in);
    if (e == NULL)
        return -ENOENT;
    if (NFNL_MSG_TYPE(m->nlmsg_type) == IPCTNL_MSG_CT_GET)
        report(e, now_ms, fn, arg);
    else if (NFNL_MSG_TYPE(m->nlmsg_type) == IPCTNL_MSG_CT_DELETE)
        e->expires_ms = 0;
    else if ((e->status & IPS_FIXED_TIMEOUT) != 0 && attribute_find(in, CTA_TIMEOUT).left > 0)
        return -EPERM;
    else
        change(e, now_ms, in);
    return 0;
}

int model_ctnetlink(struct model_conntrack *c, int64_t now_ms, const struct netlink_writer *request,
                    netlink_fn fn, void *arg)
{
    int left = (int)request->out.len, first = 0;

    for (const struct nlmsghdr *m = (const void *)request->out.start; mnl_nlmsg_ok(m, left);
         m = mnl_nlmsg_next(m, &left)) {
        const int r = answer(c, now_ms, m, fn, arg);

        first = first < 0 ? first : r;
    }
    return first;
}
