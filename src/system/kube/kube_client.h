/* SPDX-License-Identifier: Apache-2.0 */
/*
 * HTTP client of the API server. One HTTP/2 connection carries all watches and writes; a server or
 * proxy that speaks only HTTP/1.1 gets one connection per call.
 *
 * The client reconnects by itself. Calls that the server has not processed (GOAWAY, REFUSED_STREAM,
 * a connection that failed to open) are sent again on the next connection, for up to
 * connect_patience_ns; all other failures are reported to the caller. A dead connection is detected
 * by PING: after 30 s without a frame and another 15 s without an ACK. Token, client certificate
 * and CA files are read again when they change; a 401 response reads the token at once and sends
 * the call a second time.
 *
 * The process must ignore SIGPIPE: the server may close a connection while the client writes to it.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/macro.h"
#include "kube/kube_config.h"

struct kube_client;

struct kube_client_options {
    struct event_base *base;                   /* borrowed */
    const struct kube_config *config;          /* borrowed until kube_client_free */
    const char *user_agent;                    /* copied; the version is appended */
    int64_t ping_interval_ns, ping_timeout_ns; /* 0: 30 s and 15 s */
    int64_t connect_timeout_ns;                /* 0: 10 s, for TCP, proxy and TLS together */
    int64_t connect_patience_ns;               /* how long a call waits for a connection; 0: 3 s */
};

/* Connects with the first call, not before. */
NODISCARD int kube_client_new(struct kube_client **ret, const struct kube_client_options *options,
                              struct err *err);
/* Cancels all calls and fetches without calling their handlers. Not to be called from within a
 * handler. */
struct kube_client *kube_client_free(struct kube_client *c);
DEFINE_CLEANUP(struct kube_client, kube_client_free);

/*
 * Sets the number of such clients in the cluster; initially 0. Many of them lose their API server
 * at the same time, so each waits for kube_throttle_pause before it replaces a lost HTTP/2
 * connection, and has at most kube_throttle_reads GET requests pending.
 */
void kube_client_throttle(struct kube_client *c, size_t clients);

/* `accept` of a list: only the metadata of its objects. */
#define KUBE_ACCEPT_METADATA_LIST "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"

struct kube_request {
    const char *method;       /* "GET" */
    const char *path;         /* with its query, percent-encoded; "/api/v1/services?watch=1" */
    const char *accept;       /* NULL: application/json */
    const char *content_type; /* NULL: application/json if there is a body */
    const void *body;         /* copied; NULL for none */
    size_t body_len;
    bool uncompressed; /* do not accept gzip: faster for large lists on a fast network */
    int64_t stall_ns;  /* a response that pauses for this long ends the call with -ETIMEDOUT */
};

struct kube_response {
    unsigned status;        /* HTTP status */
    int64_t retry_after_ns; /* from the Retry-After header; -1: none */
    const char *warning;    /* text of the first Warning header with code 299; "": none */
};

/* `code` 0: the response is complete. Otherwise a negative errno, with `text` for a log:
 * -ECONNREFUSED, -ETIMEDOUT, -ECONNRESET (the stream or the connection was closed), -EPROTO,
 * -EACCES (TLS: one side rejects the other's certificate, or the server's name is invalid). */
struct kube_end {
    int code;
    const char *text;
};

/* `head` is called at most once, before `data`; `end` is called once, last. Handlers may start and
 * cancel calls, including their own. */
struct kube_handlers {
    void (*head)(void *arg, const struct kube_response *response);
    void (*data)(void *arg, const char *bytes, size_t len); /* decompressed */
    void (*end)(void *arg, const struct kube_end *end);
};

struct kube_call;

/* Errors are reported by `end`, from the loop, never from within this function. The client owns the
 * call and frees it after `end`. */
struct kube_call *kube_call_start(struct kube_client *c, const struct kube_request *request,
                                  const struct kube_handlers *handlers, void *arg);
void kube_call_cancel(struct kube_call *call); /* its handlers are not called again */

/* --- complete responses --- */

struct kube_reply {
    int code;           /* as in kube_end */
    unsigned status;    /* 0: no response */
    const char *text;   /* one line for a log: the error, or the message of the Status object; ""
                           for a 2xx status */
    const char *reason; /* of the Status object: "Conflict", "AlreadyExists"; "" otherwise */
    const char *bytes;  /* the body, NUL-terminated */
    size_t len;
    int64_t retry_after_ns;
};

typedef void (*kube_reply_fn)(void *arg, const struct kube_reply *reply);

/*
 * Collects the response and then calls `done`. As in client-go, a 429 or 5xx response with
 * Retry-After is retried after that time, up to ten times; every other result is reported as it is.
 */
struct kube_fetch;
struct kube_fetch *kube_fetch_start(struct kube_client *c, const struct kube_request *request,
                                    kube_reply_fn done, void *arg);
void kube_fetch_cancel(struct kube_fetch *f); /* not after `done` was called */

/* To be called right after kube_fetch_start: passes a 2xx body to `take` piece by piece, and not to
 * `done`. An error of `take` ends the fetch with that code and text. */
typedef int (*kube_body_fn)(void *arg, const char *bytes, size_t len, struct err *err);
void kube_fetch_stream(struct kube_fetch *f, kube_body_fn take);

/* --- statistics --- */

struct kube_client_stats {
    bool connected, http2;
    uint64_t connects, calls, retried, goaways, ping_timeouts, bytes_in, bytes_out;
    size_t open_calls;
    char server[64]; /* of the last connection, as "[2001:db8::1]:6443"; empty: none yet */
};
struct kube_client_stats kube_client_stats(const struct kube_client *c);
