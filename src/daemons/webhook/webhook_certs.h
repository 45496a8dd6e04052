/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The certificate of the webhooks and its CA, stored in a Secret in MetalLB's format, so that
 * either program can take over the other's. Decides what must be renewed, and makes it. Pure, apart
 * from random numbers.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "base/macro.h"

/* How long before expiry certificates are renewed. */
#define WEBHOOK_CERTS_RENEW_S (90 * 24 * INT64_C(3600))

enum webhook_certs_key {
    WEBHOOK_CA_CERT, /* "ca.crt" of the Secret */
    WEBHOOK_CA_KEY,
    WEBHOOK_TLS_CERT,
    WEBHOOK_TLS_KEY,
};
enum { WEBHOOK_CERTS_KEYS = WEBHOOK_TLS_KEY + 1 };

struct webhook_certs {
    char *pem[WEBHOOK_CERTS_KEYS]; /* owned; NULL: absent or invalid base64 */
};

void webhook_certs_done(struct webhook_certs *c); /* the struct can be used again */

/* Reads the Secret's `data`; absent members are NULL. `secret` may be NULL. */
void webhook_certs_read(struct webhook_certs *ret, const json_t *secret);
/* Returns a new reference to the `data` of the Secret. */
json_t *webhook_certs_data(const struct webhook_certs *c);

enum webhook_certs_need {
    WEBHOOK_CERTS_FINE,
    WEBHOOK_CERTS_NEED_SERVER, /* only a new server certificate, signed by the same CA */
    WEBHOOK_CERTS_NEED_ALL,
};

/* What must be renewed so that a client accepts `server` at that time (seconds since 1970 UTC). */
enum webhook_certs_need webhook_certs_need(const struct webhook_certs *c, const char *server,
                                           int64_t at_s);

/*
 * Creates what is needed in *ret and copies the rest from `old`. An RSA key takes between a tenth
 * of a second and several seconds, too long for the event loop.
 */
NODISCARD int webhook_certs_make(struct webhook_certs *ret, const struct webhook_certs *old,
                                 enum webhook_certs_need need, const char *server, int64_t now_s,
                                 struct err *err);

/* --- the CA in the objects that refer to the webhooks --- */

/*
 * These return a JSON patch (RFC 6902) that sets caBundle, or NULL when nothing has changed. The
 * patch includes the resource version, so the server refuses it when the object has changed since.
 * `ca_cert` is PEM.
 */

/* For all webhooks of a ValidatingWebhookConfiguration. */
json_t *webhook_bundle_for_webhooks(const json_t *configuration, const char *ca_cert);
/* For the conversion webhook of a CustomResourceDefinition, if it has one. */
json_t *webhook_bundle_for_conversion(const json_t *crd, const char *ca_cert);
