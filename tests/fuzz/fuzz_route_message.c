/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the payload of a message about a route. Each gateway takes at least 8 of its bytes. */
#include "net/route_wire.h"

#include "fuzz.h"

#include <stdlib.h>

static void count(void *arg, struct ip gateway)
{
    size_t *gateways = arg;

    if (gateway.family == IP_NONE)
        abort();
    (*gateways)++;
}

static void count_entry(void *arg, const struct route_entry *e)
{
    if (e->ifindex == 0)
        abort();
    ++*(size_t *)arg;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    size_t gateways = 0, entries = 0;

    route_gateways_read(rd_from(bytes, len), count, &gateways);
    route_entries_read(rd_from(bytes, len), count_entry, &entries);
    if (8 * gateways > len || 8 * entries > len)
        abort();
    return 0;
}
