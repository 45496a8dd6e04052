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

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    size_t gateways = 0;

    route_gateways_read(rd_from(bytes, len), count, &gateways);
    if (8 * gateways > len)
        abort();
    return 0;
}
