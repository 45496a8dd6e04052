/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_routers.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

static void answer_open(const struct fake_routers *r, const struct fake_conn *c,
                        const uint8_t *body, size_t len)
{
    uint8_t bytes[BGP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));
    struct bgp_open o;
    struct bgp_error e;

    assert_true(bgp_open_read(&o, body, len, &e));
    o.asn = o.caps.asn = r->as_of(r->arg, c);
    o.hold_s = r->hold_s;
    o.id++;
    o.caps.restarting = false;
    bgp_open_write(&w, &o);
    bgp_keepalive_write(&w);
    assert_int_equal(send(c->peer, bytes, w.len, MSG_NOSIGNAL), w.len);
}

/* Reads one message; false: there is none. */
static bool serve(const struct fake_routers *r, const struct fake_conn *c)
{
    CLEANUP(xfreep) uint8_t *bytes = NULL;
    uint8_t header[BGP_HEADER_LEN];
    struct bgp_header h;
    struct bgp_error e;

    if (c->refused || c->peer < 0 ||
        recv(c->peer, header, sizeof(header), MSG_PEEK) != sizeof(header))
        return false;
    assert_true(bgp_header_read(&h, header, &e));
    bytes = xmalloc(h.len);
    assert_int_equal(recv(c->peer, bytes, h.len, 0), h.len);
    if (h.type == BGP_OPEN)
        answer_open(r, c, bytes + BGP_HEADER_LEN, h.len - (size_t)BGP_HEADER_LEN);
    else if (h.type == BGP_UPDATE)
        r->updated(r->arg, c, bytes, h.len);
    else if (h.type == BGP_NOTIFICATION && r->notified != NULL) {
        bgp_notification_read(&e, bytes + BGP_HEADER_LEN, h.len - (size_t)BGP_HEADER_LEN);
        r->notified(r->arg, c, &e);
    }
    return true;
}

bool fake_routers_serve(const struct fake_routers *r)
{
    bool any = false;

    for (size_t i = 0; i < fake_tcp.count; i++) {
        while (serve(r, &fake_tcp.conns[i]))
            any = true;
    }
    return any;
}
