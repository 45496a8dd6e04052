/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads manifests in a thread, because reading thousands of objects would delay the loop for longer
 * than BFD's detection time or the interval of heartbeats. The thread makes a manifest and ends.
 * Unchanged files are not read again; their objects are shared.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/macro.h"
#include "manifest/manifest.h"

struct folder_reader;

/*
 * Called with the finished manifest, which is freed after the call, so data to keep must be moved
 * out. NULL with the reason in `err` when the path cannot be read. Must not free the reader.
 */
typedef void (*folder_reader_fn)(void *arg, struct manifest *m, const struct err *err);

/* All parameters except `ret` and `err` are borrowed until folder_reader_free. */
NODISCARD int folder_reader_new(struct folder_reader **ret, struct event_base *base,
                                const char *path, const char *namespace, folder_reader_fn fn,
                                void *arg, struct err *err);
/* Waits for a running thread, and drops its result. Accepts NULL, returns NULL. */
struct folder_reader *folder_reader_free(struct folder_reader *r);
DEFINE_CLEANUP(struct folder_reader, folder_reader_free);

/* Starts reading. If a thread is running already, its result is dropped, because it may have missed
 * a change, and reading starts again. */
void folder_reader_begin(struct folder_reader *r);
