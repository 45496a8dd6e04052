/* SPDX-License-Identifier: Apache-2.0 */
/* What the lender and the session owner have in common: see peering_share.h. */
#include "base/hash.h"
#include "base/log.h"
#include "base/text.h"
#include "net/local_socket.h"
#include "peering/peering_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REPEAT_NS (1 * NS_PER_SEC)
#define SILENCE_NS (5 * NS_PER_SEC)
enum { READ_BATCH = 16 };

/* --- a connection --- */

static void on_readable(evutil_socket_t, short, void *arg)
{
    struct peering *peering = arg;

    peering->share.turn.fn(peering);
}

void share_link_open(struct share_link *l, struct peering *peering, int fd_take)
{
    *l = (struct share_link){.is_open = true, .is_trusted = local_socket_trusts(fd_take)};
    event_assign(&l->readable, peering->options.base, fd_take, EV_READ | EV_PERSIST, on_readable,
                 peering);
    (void)event_add(&l->readable, NULL); /* fails only without memory */
}

void share_link_close(struct share_link *l)
{
    if (!l->is_open)
        return;
    event_del(&l->readable);
    close(event_get_fd(&l->readable));
    arena_free(l->arena);
    free(l->sent);
    *l = (struct share_link){0};
}

static int read_one(struct share_link *l, uint8_t *bytes, struct mono now)
{
    CLEANUP(arena_freep) struct arena *a = NULL;
    bool proved = false;
    int len = local_socket_receive(event_get_fd(&l->readable), bytes, SHARE_MESSAGE_MAX, &proved);

    if (len < 0)
        return len;
    l->is_trusted = l->is_trusted || proved;
    if (!l->is_trusted)
        return -EACCES;
    a = arena_new();
    if (share_read(&l->heard, rd_from(bytes, (size_t)len), a) < 0)
        return -EBADMSG;
    arena_free(l->arena);
    l->arena = TAKE(a);
    l->heard_at = now;
    return 0;
}

int share_link_read(struct share_link *l, struct mono now)
{
    CLEANUP(xfreep) uint8_t *bytes = l->is_open ? xmalloc(SHARE_MESSAGE_MAX) : NULL;
    int r = 0;

    for (int i = 0; l->is_open && i < READ_BATCH && r == 0; i++)
        r = read_one(l, bytes, now);
    if (r == 0 || r == -EAGAIN)
        return 0;
    share_link_close(l);
    return r;
}

struct share_message share_link_heard(const struct share_link *l, struct mono now)
{
    return l->arena != NULL && mono_sub(now, l->heard_at) < SILENCE_NS ? l->heard
                                                                       : (struct share_message){0};
}

bool share_link_send(struct share_link *l, const struct share_message *m, struct mono now)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(SHARE_MESSAGE_MAX);
    struct wr w = wr_to(bytes, SHARE_MESSAGE_MAX);
    bool fits;

    share_write(&w, m);
    fits = !w.bad;
    if (!fits) {
        w = wr_to(bytes, SHARE_MESSAGE_MAX);
        share_write(&w, &(struct share_message){0});
    }
    if (w.len == l->sent_len && memcmp(bytes, l->sent, w.len) == 0 &&
        mono_sub(now, l->sent_at) < REPEAT_NS)
        return fits;
    /* After a failure, the next turn tries again or reads the end of the connection. */
    if (local_socket_send(event_get_fd(&l->readable), bytes, w.len, l->proves) == 0) {
        free(l->sent);
        l->sent = TAKE(bytes);
        l->sent_len = w.len;
        l->sent_at = now;
        l->proves = false;
    }
    return fits;
}

/* --- a peer --- */

uint64_t share_id(const struct peering_peer *p)
{
    const struct peer *cfg = p->cfg;
    struct ip source = cfg->source_address.family != IP_NONE ? cfg->source_address : p->source;
    CLEANUP(text_done) struct text t = {0};

    if (cfg->address.family == IP_NONE)
        text_add(&t, cfg->interface);
    else
        text_printf(&t, "%s %s", ip_format(cfg->address).s, ip_format(source).s);
    text_printf(&t, " %u %s", peering_peer_port(cfg), cfg->vrf);
    return hash_text(HASH_START, text_str(&t));
}

uint64_t share_settings(const struct peering_peer *p)
{
    const struct peer *cfg = p->cfg;
    CLEANUP(text_done) struct text t = {0};

    text_printf(&t, "%u", cfg->local_asn != 0 ? cfg->local_asn : cfg->my_asn);
    return hash_text(hash_text(HASH_START, text_str(&t)),
                     cfg->password != NULL ? cfg->password : "");
}

enum share_stance share_stance_of(const struct peering *peering, const struct peering_peer *p)
{
    struct bgp_peer_view v;

    return p->id >= 0 && bgp_peer_view(peering->bgp, p->cfg->name, &v) &&
                   v.state == BGP_STATE_ESTABLISHED
               ? SHARE_ESTABLISHED
               : SHARE_DIALS;
}

void share_note_differs(struct peering_peer *p, bool differs)
{
    if (differs && !p->differs)
        log_warn("another process on this node has a BGPPeer for this router, which takes only one "
                 "session from it; to share that, give both BGPPeers the same myASN, password and "
                 "address families",
                 F_S("event", "sessionNotShared"), F_S("name", p->cfg->name));
    p->differs = differs;
}

/* --- turns --- */

void share_note(struct peering *peering)
{
    if (!peering->share.has_ended)
        timer_soon(&peering->share.turn);
}

void share_schedule(struct peering *peering)
{
    timer_in(&peering->share.turn, SHARE_TICK_NS);
}

bool share_is_holder(const struct peering *peering, const void *holder)
{
    return (uintptr_t)holder - (uintptr_t)peering->share.links < sizeof(peering->share.links);
}

void share_stop(struct peering *peering)
{
    struct share *s = &peering->share;

    s->has_ended = true;
    timer_stop(&s->turn);
    for (size_t i = 0; i < SHARE_LINKS; i++) {
        if (s->links[i].is_open)
            event_del(&s->links[i].readable);
    }
    if (s->is_listening)
        listener_stop(&s->accept);
}

void share_end(struct peering *peering)
{
    struct share *s = &peering->share;

    share_stop(peering);
    for (size_t i = 0; i < SHARE_LINKS; i++)
        share_link_close(&s->links[i]);
    if (s->is_listening)
        close(s->accept.options.fd);
    s->is_listening = false;
}
