/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the webhooks' certificate valid, as MetalLB's certificate rotator does: creates or renews
 * the Secret, and writes its CA to the webhook configuration and the BGPPeer definition. These
 * three objects are watched, and checked every hour.
 *
 * Several replicas may do this at the same time: the server refuses a write to an object that has
 * changed, and the replica then reads it again. Failures are logged with a remedy and retried.
 */
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>
#include <sys/types.h>

#include "base/text.h"
#include "kube/kube_client.h"
#include "webhook/webhook_certs.h"

struct webhook_certs_session;

struct webhook_certs_session_options { /* all borrowed */
    struct event_base *base;
    struct kube_client *client;
    const char *namespace;
    const char *secret;
    const char *service; /* the webhooks' Service in that namespace, for the certificate's name */
    /* The Secret has a new certificate that clients accept; borrowed. */
    void (*usable)(void *arg, const struct webhook_certs *certs);
    void *arg;
};

struct webhook_certs_session *
webhook_certs_session_new(const struct webhook_certs_session_options *options);
struct webhook_certs_session *webhook_certs_session_free(struct webhook_certs_session *s);
