/* SPDX-License-Identifier: Apache-2.0 */
/* HTTP/1.1 (RFC 9112): one request per connection, sent with "Connection: close". */
#pragma once

#include <event2/bufferevent.h>
#include <event2/event.h>
#include <stdint.h>

#include "kube/kube_http.h"

struct kube_h1;

struct kube_h1_options {
    struct event_base *base;
    struct bufferevent *stream_take;      /* connected */
    const struct kube_exchange *exchange; /* borrowed until it ends or is cancelled */
    /* Called once, last. The receiver frees the object later, not from within this call. */
    void (*closed)(void *arg, struct kube_h1 *h);
    void *arg;
};

struct kube_h1 *kube_h1_new(const struct kube_h1_options *options);
struct kube_h1 *kube_h1_free(struct kube_h1 *h); /* not to be called from within a callback */
void kube_h1_cancel(struct kube_h1 *h); /* closes the connection: calls `closed`, but not the
                                           exchange's handlers */

struct kube_h1_counts {
    uint64_t bytes_in, bytes_out;
};
struct kube_h1_counts kube_h1_counts(const struct kube_h1 *h);
