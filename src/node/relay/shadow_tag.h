/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reserves a tag (requests/tcp_entry_wire.h) for this speaker. Two installations can serve the
 * same Pod. With one tag, the entry that one of them has tagged would revive the stale shadow of
 * the other.
 */
#pragma once

#include <stdint.h>

#include "base/macro.h"

struct mnl_socket;

struct shadow_tag {
    uint8_t number;
    struct mnl_socket *port; /* its address is unique in the network namespace */
    int name_fd;             /* earlier releases use a UNIX socket; negative if that is forbidden */
};

/* Returns 0, -EADDRINUSE if all tags are taken, or another -errno. */
NODISCARD int shadow_tag_reserve(struct shadow_tag *ret);
void shadow_tag_done(struct shadow_tag *t);
