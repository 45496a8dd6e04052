/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Client side of SOCKS 5 (RFC 1928) with user name and password (RFC 1929). The proxy gets the
 * server's name and resolves it. Pure: each message of the proxy goes in, the next message to send
 * comes out.
 */
#pragma once

#include "base/wire.h"

enum { KUBE_SOCKS_MESSAGE_MAX = 3 + 255 + 255 };

enum kube_socks_verdict {
    KUBE_SOCKS_MORE, /* incomplete message; nothing was consumed */
    KUBE_SOCKS_SEND, /* `out` has the next message */
    KUBE_SOCKS_OPEN, /* the tunnel is open; all further bytes are the server's */
    KUBE_SOCKS_REFUSED,
};

struct kube_socks {
    enum {
        KUBE_SOCKS_GREETED,
        KUBE_SOCKS_LOGGED_IN,
        KUBE_SOCKS_ASKED
    } step; /* the last message that was sent */
    uint8_t login[KUBE_SOCKS_MESSAGE_MAX], request[KUBE_SOCKS_MESSAGE_MAX];
    size_t login_len, request_len; /* login_len 0: no user name */
};

/* Writes the first message. `userinfo` is "user:password" or "". False when the user name, the
 * password or the host is longer than 255 bytes. */
bool kube_socks_begin(struct kube_socks *s, struct wr *out, const char *host, uint16_t port,
                      const char *userinfo);

/* Reads one message of the proxy. When it refuses, `ret_why` is a constant text with the reason. */
enum kube_socks_verdict kube_socks_read(struct kube_socks *s, struct rd *in, struct wr *out,
                                        const char **ret_why);
