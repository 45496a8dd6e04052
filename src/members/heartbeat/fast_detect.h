/* SPDX-License-Identifier: Apache-2.0 */
/* The setting of the heartbeats. */
#pragma once

#include <stdint.h>

#include "base/err.h"
#include "base/macro.h"
#include "base/mono.h"

/* --fast-detect: a heartbeat every `interval_ns`; a node is out after `count` missed in a row. */
struct fast_detect {
    int64_t interval_ns; /* 0: off */
    unsigned count;
    bool is_auto; /* the default: the timeout adapts, and late nodes are asked */
};

#define FAST_AUTO_INTERVAL_NS (100 * NS_PER_MS)
enum { FAST_AUTO_COUNT = 3 };
#define FAST_AUTO_TIMEOUT_NS ((2 * FAST_AUTO_COUNT + 1) * FAST_AUTO_INTERVAL_NS / 2)
/* The timeout without connection forwarding, where a needless failover breaks connections. It is
 * longer than a VM snapshot, and shorter than the time that gossip needs. */
#define FAST_AUTO_CAUTIOUS_NS (3 * NS_PER_SEC)
#define FAST_DETECT_AUTO {FAST_AUTO_INTERVAL_NS, FAST_AUTO_COUNT, true}

/* An interval and a count were given. */
static inline bool fast_detect_is_fixed(const struct fast_detect *f)
{
    return f->interval_ns > 0 && !f->is_auto;
}

/* Parses "auto", "off" or "", which is the same, or "50msx3". Returns 0 or -EINVAL. */
NODISCARD int fast_detect_parse(struct fast_detect *ret, const char *text, struct err *err);
