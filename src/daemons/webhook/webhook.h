/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The webhooks of metallb.io, called by the API server: validation of objects before they are
 * stored (admission), and conversion between versions.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "http/health.h"
#include "http/tls_identity.h"
#include "kube/kube_client.h"
#include "kube/kube_cluster.h"

struct webhooks;

struct webhooks_options {
    uint16_t port;
    const char *secret;         /* the Secret with the certificate */
    const char *service;        /* the Service in the certificate's name */
    const char *cert_dir;       /* a folder with the certificate; NULL: use the Secret */
    struct tls_flags tls_flags; /* of the command line */
};

/* The cluster and everything in the options must outlive it. Failures are logged and retried, and
 * reported by webhooks_check. */
struct webhooks *webhooks_new(const struct webhooks_options *options, struct cluster *cluster);
struct webhooks *webhooks_free(struct webhooks *w);

struct health_check webhooks_check(struct webhooks *w); /* fails while they cannot answer */
