/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the owner of the log output drop lines before they are formatted. */
#pragma once

#include "base/log.h"

/* Returns whether the line is written. */
typedef bool (*log_filter_fn)(void *arg, enum log_level level, const char *message,
                              const struct log_field *fields);
void log_set_filter(log_filter_fn fn, void *arg); /* NULL: all lines are written */
