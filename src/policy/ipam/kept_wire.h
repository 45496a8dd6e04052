/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Storage format of the addresses that the controller keeps for Services (steellb.io/keep): one
 * line per Service, with the deletion time if it no longer exists.
 *
 *     shop/db 192.0.2.242,2001:db8::242
 *     shop/web 192.0.2.241 2026-12-21T10:00:00Z
 */
#pragma once

#include "base/text.h"
#include "ipam/ipam.h"

/* The text is stored under this key of a ConfigMap in the controller's namespace. */
#define KEPT_CONFIG_MAP "steellb-kept-addresses"
#define KEPT_KEY "addresses"

struct kept_line {
    const char *service; /* "namespace/name" */
    struct ip ips[SERVICE_MAX_ADDRS];
    size_t count;
    int64_t since_ns; /* deletion time, since 1970 UTC; INT64_MAX: the Service exists */
};

/* Parses the next line and advances *at past it. Skips invalid lines. Returns false at the end. */
bool kept_wire_next(struct kept_line *ret, const char **at, struct arena *a);

/* `since`: the deletion time in RFC 3339; NULL: the Service exists. */
void kept_wire_add(struct text *t, const struct kept_line *line, const char *since);

/* Moves the addresses to the current prefix of their pool. `before`: the previous configuration, or
 * NULL. Returns whether the line has changed. */
bool kept_line_renumber(struct kept_line *line, const struct ipam *m,
                        const struct snapshot *before);

/* For how long the addresses of the line are kept after a deletion; 0: their pool keeps none. */
int64_t kept_line_time_ns(const struct kept_line *line, const struct ipam *m);

/* Reserves the addresses listed in the text, as the controller does; see ipam_keep. Lines are
 * judged by the snapshot that is set. */
void kept_wire_apply(struct ipam *m, const char *text);
