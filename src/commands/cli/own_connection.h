/* SPDX-License-Identifier: Apache-2.0 */
/* Connects to a Service from this machine, as a client would, but sends no data. */
#pragma once

#include <jansson.h>

#include "base/mem.h"
#include "cli/tcp_connect.h"

enum own_result {
    OWN_NOT_SENT, /* this machine has no route */
    OWN_SERVED,
    OWN_FAILED,
    OWN_ONE_WAY, /* the server has replied, but does not get our later packets */
};

struct own_connection {
    enum own_result result;
    struct ip ip, source;
    uint16_t port;
    bool is_refused;
    const char *error; /* a constant */
};

/* Tries the first few targets in turn, since some ports may be unused. Returns the first success,
 * or else the first failure. */
struct own_connection own_connection_try(const struct tcp_attempt *targets, size_t count);
/* Opens more such connections for some seconds, or until `fd` is readable. */
void own_connection_repeat(const struct own_connection *c, int fd);

/* The body of the reply of a Service's healthCheckNodePort, or NULL. The caller releases it. */
json_t *own_health_check(struct ip node, uint16_t port);

/* The next hop to the IP, or IP_NONE. With `is_configured`, ICMP redirects are ignored. */
struct ip own_gateway_to(struct ip ip, bool is_configured);
/* The interface through which this machine sends to the IP, or NULL. */
const char *own_interface_to(struct ip ip, struct arena *a);
const char *own_default_interface(enum ip_family family, struct arena *a); /* likewise */
