/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The client certificate of a probe (model/readiness.h). Tokens and passwords of a kubeconfig are
 * not used: the server is not verified, so they would go to whoever has the port.
 */
#pragma once

#include <openssl/types.h>

/* Starts zeroed. */
struct run_credentials {
    char *paths; /* owned; NULL: the probe has none */
    char *fault; /* as last logged; owned; NULL: they could be read */
};

void run_credentials_init(struct run_credentials *c, const char *paths); /* accepts NULL paths */
void run_credentials_done(struct run_credentials *c);

/* For the callbacks of probe/endpoint_probe.h. Both log, with `probed`: a Service or an address. */
SSL_CTX *run_credentials_read(struct run_credentials *c, const char *probed);
void run_credentials_unauthorized(const struct run_credentials *c, const char *probed);
