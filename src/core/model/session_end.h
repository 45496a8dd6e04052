/* SPDX-License-Identifier: Apache-2.0 */
/* The last error of a BGP session, as data. Its text is only for people. */
#pragma once

#include <stdint.h>

enum session_end_kind {
    SESSION_END_OTHER,
    SESSION_END_SENT,     /* this node has sent a NOTIFICATION */
    SESSION_END_RECEIVED, /* the peer has sent one */
};

struct session_end {
    enum session_end_kind kind;
    uint16_t code; /* 256 times its code, plus the subcode; for a hard reset, the inner ones */
};
