/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include <stdint.h>

/* The turns in the schedule of a Service that another node probes (monitor_count). It is part of
 * the Service's record, and zeroed if no other node probes it. */
struct monitor_share {
    uint32_t announcer; /* 0: not counted */
    uint16_t prober;
    uint8_t numbers[2]; /* schedule_count of its first IPv4 and IPv6 address; 0: none */
};
