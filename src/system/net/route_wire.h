/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes the payloads of rtnetlink's messages about routes. */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

/* Calls `fn` for each next hop, if the message describes a default route. */
void route_gateways_read(struct rd payload, void (*fn)(void *arg, struct ip gateway), void *arg);
