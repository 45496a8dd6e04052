/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An HTTP/1.1 server for few clients, with or without TLS, that slow, silent or numerous clients
 * cannot block: headers and bodies have size limits, each and in total; requests and responses have
 * time limits; and when HTTP_CONNECTIONS_MAX connections are open, a new one replaces the one that
 * has been idle longest.
 */
#pragma once

#include <event2/event.h>
#include <event2/http.h>

#include "base/err.h"
#include "http/tls_identity.h"

enum { HTTP_CONNECTIONS_MAX = 32 };

struct http_server;

struct http_server_options {
    struct event_base *base;
    const char *address; /* "": all addresses */
    uint16_t port;
    struct tls_identity *tls; /* must outlive the server; NULL: without TLS */
    const char *what;         /* for errors: "metrics" */
    size_t connections_max;   /* a lower limit than HTTP_CONNECTIONS_MAX; 0: none */
    size_t body_max;          /* size limit of a request's body */
    size_t bodies_max;        /* limit of the total size of unanswered requests; beyond it the
                                 largest is dropped */
    /* Must answer the request, now or later. Meanwhile the connection may close:
     * evhttp_connection_set_closecb reports that within a second. Must not free the server. */
    void (*request)(void *arg, struct evhttp_request *request);
    void *arg;
};

NODISCARD int http_server_new(struct http_server **ret, const struct http_server_options *options,
                              struct err *err);
struct http_server *http_server_free(struct http_server *s);
DEFINE_CLEANUP(struct http_server, http_server_free);

/* Whether another process listens on the TCP port; `address` "": on any address. */
bool http_port_is_taken(const char *address, uint16_t port);

/* Sends an error with one line of text, as Go's http.Error, and closes the connection, so that
 * rejected clients do not occupy one. */
void http_refuse(struct evhttp_request *request, int code, const char *text);
