/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shared by kube_client.c (connections, calls and the client itself) and kube_fetch.c (complete
 * responses).
 *
 * Nothing is freed from within its own callback: connections and calls that have ended are freed in
 * the next round of the loop (`pump`).
 */
#pragma once

#include <openssl/ssl.h>
#include <sys/queue.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"
#include "kube/kube_client.h"
#include "kube/kube_credentials.h"
#include "kube/kube_dial.h"
#include "kube/kube_h1.h"
#include "kube/kube_h2.h"
#include "kube/kube_http.h"

/* A connection: `dial` while it is being opened, then either `h2` or `h1`. */
struct kube_conn {
    LIST_ENTRY(kube_conn) link;
    struct kube_client *client;
    struct kube_dial *dial;
    struct kube_h2 *h2;
    struct bufferevent *fresh; /* HTTP/1.1 before its exchange has started */
    struct kube_h1 *h1;
    char *address; /* owned; NULL while dialling */
    bool is_dead;
};

LIST_HEAD(kube_conns, kube_conn);

enum kube_call_state {
    KUBE_CALL_WAITING, /* for a connection */
    KUBE_CALL_SENT,
    KUBE_CALL_DEAD, /* ended or cancelled */
};

struct kube_call {
    TAILQ_ENTRY(kube_call) link;
    struct kube_client *client;
    enum kube_call_state state;
    struct arena *arena;      /* of the request */
    struct arena *head_arena; /* of the request headers; freed once they are sent */
    struct kube_request request;
    struct kube_handlers handlers;
    void *arg;
    uint64_t serial; /* from 1 */
    struct mono started, last_rx;
    struct timer stall;
    bool is_second;    /* sent again after a 401 */
    bool has_response; /* has received the headers of its response */

    struct kube_exchange exchange;
    struct kube_h2_stream *stream; /* while sent: either this or `h1` */
    struct kube_h1 *h1;
    struct kube_inflate *inflate; /* NULL for a response that is not compressed */
};

TAILQ_HEAD(kube_calls, kube_call);
TAILQ_HEAD(kube_fetches, kube_fetch);

struct kube_client {
    struct kube_client_options options;
    char *user_agent, *authority;
    struct kube_dns *dns;
    struct kube_auth *auth;
    struct kube_reload *reload;
    SSL_CTX *tls; /* NULL for plain HTTP */

    struct kube_calls waiting, sent, dead;
    struct kube_fetches fetches;
    struct timer pump;

    struct kube_conns conns;
    struct kube_conn *current; /* the HTTP/2 connection for new streams; NULL: none */
    bool http1;                /* the last connection negotiated HTTP/1.1 */
    struct timer redial;       /* while pending, no new connection is opened */
    int64_t redial_ns;
    size_t clients;  /* set by kube_client_throttle */
    bool has_paused; /* kube_throttle_pause was applied since the last connection */
    uint64_t random;
    struct log_limit limit_up, limit_lost, limit_failed;

    struct kube_client_stats stats; /* of closed connections; kube_client_stats adds the open
                                       ones */
};

void kube_fetches_free(struct kube_client *c); /* without calling their handlers */

struct kube_request kube_request_copy(struct arena *a, const struct kube_request *q);
