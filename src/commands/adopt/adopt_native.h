/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGP sessions of a MetalLB speaker in native mode, according to its log. That mode writes no
 * object about them, its image has no program to ask, and its metrics need a token since 0.16.
 *
 * The speaker logs each failed connection attempt as an error, so a session that is down always
 * appears in the recent log. An established one may not appear at all.
 */
#pragma once

#include "adopt/adopt_change.h"

/* Returns {peer address: 1 if established, else null} for the peers that the recent log mentions. A
 * new reference; NULL if the log cannot be read. */
json_t *adopt_native_sessions(const struct adopt_change *c, const struct adopt_pod *p);

/* The same for the text of a log. Never NULL. Pure. */
json_t *adopt_native_sessions_in_log(const char *log);

/* Whether the speakers' log level hides that a session has recovered. */
bool adopt_native_is_quiet(const json_t *daemon_set);
