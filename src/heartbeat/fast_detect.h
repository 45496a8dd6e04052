/* SPDX-License-Identifier: Apache-2.0 */
/* The setting of the heartbeats. */
#pragma once

#include <stdint.h>

#include "base/err.h"
#include "base/macro.h"

/* --fast-detect: a heartbeat every `interval_ns`; a node is out after `count` missed in a row. */
struct fast_detect {
    int64_t interval_ns; /* 0: off */
    unsigned count;
};

/* Parses "50msx3". Returns 0 or -EINVAL. */
NODISCARD int fast_detect_parse(struct fast_detect *ret, const char *text, struct err *err);
