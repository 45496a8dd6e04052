/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a link with $BROWSER, or else with the system's program for that. */
#pragma once

#include <sys/types.h>

#include "base/timer.h"

struct web_browser {
    pid_t pid;
    const char *program;
    struct timer timer;
};

/* A failure is printed on stderr, now or when the program ends. */
void web_browser_open(struct web_browser *ret, struct event_base *base, char *link_take);
void web_browser_done(struct web_browser *b); /* accepts a zeroed one; the browser stays open */
