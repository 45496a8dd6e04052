/* SPDX-License-Identifier: Apache-2.0 */
/* The exceptions of docs/internals/guarantees.md that the model can reach. */
#pragma once

#include "model_history.h"

enum model_exception {
    /* history_judge recognizes these by what has happened to the connection. */
    LOST_RESET,
    EARLY_REUSE,
    UNPROTECTED_SHUTDOWN,
    /* These need two faults. */
    DELETED_NODE,
    BROKEN_PATH,
    UNSEEN_CLOSE,
    SECOND_OUTAGE,
    NO_EXCEPTION,
};
enum { EXCEPTIONS = NO_EXCEPTION };

/* The history must be shrunk, so that the failure needs each of its events. */
enum model_exception exception_find(const struct history *h, const struct outcome *o);
const char *exception_name(enum model_exception e);
