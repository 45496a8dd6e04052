/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces rules/return_path.c: a test sees the routes for replies. */
#pragma once

#include "rules/return_path.h"

struct fake_return_path {
    const char *obstacle; /* of all interfaces */
    size_t spare_count;   /* of the last call, like the next one */
    bool awaits_more;
};

extern struct fake_return_path fake_return_path;

/* "4 dev 2 198.18.0.2, 6 dev 2 2001:db8::2 for 10.20.30.0/24", "" without routes; valid until the
 * next change. */
const char *fake_return_routes(void);
void fake_return_reset(void);
