/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces membership/kernel_probes.c. Nothing is sent, and the test decides who answers. */
#pragma once

#include "base/ip.h"

/* Ends all probes that are under way, and returns their number. */
size_t fake_probes_end(bool (*answers)(struct ip ip, uint16_t port));
