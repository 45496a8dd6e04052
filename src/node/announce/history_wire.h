/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The message in which a speaker sends its newest history entries to other members at shutdown:
 *
 *     "SLBC" | each: length 2, then in as many bytes: kind 1, protocol 1, time in ms since 1970 8,
 *     ms without an answer 8 (-1: unknown), texts
 *
 * The texts are those of struct history_change in its order, printable ASCII with a NUL after each.
 * The next text is `number` in decimal, unless that is 0.
 * Kinds, protocols and texts after these belong to later versions, and are ignored. Pure.
 */
#pragma once

#include "announce/history.h"
#include "base/macro.h"
#include "base/wire.h"

enum { HISTORY_MESSAGE_MAX = 64 * 1024 };

/* The newest changes that fit, the newest first; returns their number. */
size_t history_write(struct wr *w, const struct history *h);

/*
 * Adds the changes dated up to `now_ms`: a node whose clock is ahead must not displace later
 * entries. Returns 0; -EBADMSG at the first malformed change, with those before it added.
 */
NODISCARD int history_read(struct history *h, struct rd *r, int64_t now_ms);
