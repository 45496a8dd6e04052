/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The proxy of each node, at the healthCheckNodePort of Services with policy Local, in place of
 * libevent's HTTP client. As in kube-proxy, the port is open only in the families of the Service,
 * and answers 200 while the node has a ready endpoint, else 503. Port 10256 reports the health of
 * the proxy itself.
 */
#pragma once

#include "clock.h"

enum proxy_fault {
    PROXY_LATE,    /* it learns of changes late */
    PROXY_SILENT,  /* connections time out */
    PROXY_CLOSED,  /* they are refused */
    PROXY_FAILING, /* 503 */
};

void proxy_disturb(int node, enum proxy_fault fault, int64_t lag, int64_t duration);
int64_t proxy_disturbed_until(int node);

/* After a reboot: until then, the node forwards nothing, and all ports of the proxy are closed.
 * With `opens_early`, port 10256 already answers. */
void proxy_start_at(int node, int64_t at, bool opens_early);
bool proxy_forwards(int node);
bool proxy_is_healthy(int node); /* port 10256 answers 200 */

void proxies_on_change(void); /* of the facts */
