/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Log output of a process with an event loop: writing never blocks, even if the reader of the log
 * is slow.
 *
 * What the reader does not accept at once is buffered, up to 4 MiB, and written later. When the
 * buffer is full, new lines are dropped until it has been written completely; a warning then
 * reports their number.
 */
#pragma once

#include <event2/event.h>

#include "base/macro.h"

struct log_output;

/* Redirects the log to this object. To be called after the log format is set, and before privileges
 * are dropped: a pipe may belong to another user. */
struct log_output *log_output_new(struct event_base *base);

/* Waits up to half a second for the reader to accept the rest. Accepts NULL, returns NULL. */
struct log_output *log_output_free(struct log_output *o);
DEFINE_CLEANUP(struct log_output, log_output_free);
