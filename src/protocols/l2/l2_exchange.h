/* SPDX-License-Identifier: Apache-2.0 */
/* What the ARP and NDP sessions show their owner before they send a reply. */
#pragma once

#include "base/ip.h"

struct l2_exchange {
    struct ip ip;
    const uint8_t *request, *reply; /* complete frames, valid during the call */
    size_t request_len, reply_len;
};

/* Returns true if the session must not send the reply. */
typedef bool (*l2_holds_fn)(void *arg, const struct l2_exchange *x);
