/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the kernel's reverse path filter, which exists only for IPv4. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Whether the interface drops packets from sources to which the route uses another interface. */
bool reverse_path_is_strict(uint32_t ifindex);
