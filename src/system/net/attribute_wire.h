/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the attributes of a netlink message. Pure. */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

struct attribute {
    uint16_t type;
    struct rd value;
};

/* False at the end, and at an attribute with a wrong length. */
bool attribute_next(struct rd *r, struct attribute *ret);
/* The value of the first attribute of that type; without one, it is empty. */
struct rd attribute_find(struct rd r, uint16_t type);
/* Sets `ret[type]` like attribute_find for each type below `count`, and reads the bytes only once.
 * `count` is at most 64. */
void attribute_index(struct rd *ret, size_t count, struct rd r);
/* IP_NONE unless the value has 4 or 16 bytes. */
struct ip attribute_ip(struct rd value);
