/* SPDX-License-Identifier: Apache-2.0 */
/* Lines on stdin, for the programs that tests drive. */
#pragma once

#include "net/loop.h"

struct tool_input;

/* Calls `on_line` for each line when no other event is due; the callback may modify the line. If it
 * is NULL, input is discarded. `base` must come from loop_new(); its loop ends at EOF on stdin. */
struct tool_input *tool_input_new(struct event_base *base, void (*on_line)(void *arg, char *line),
                                  void *arg);
void tool_input_free(struct tool_input *t);
