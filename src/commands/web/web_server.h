/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP server of the page, on 127.0.0.1. Other users of the machine and other sites in the
 * browser can connect to it, too. So every path begins with a random token, and a request with
 * another Host (DNS rebinding) or Origin is refused.
 */
#pragma once

#include "web/web_source.h"

struct web_server;

/* `port` 0: any free one. Borrows the source. */
NODISCARD int web_server_new(struct web_server **ret, struct event_base *base,
                             struct web_source *source, uint16_t port, struct err *err);
struct web_server *web_server_free(struct web_server *s);
DEFINE_CLEANUP(struct web_server, web_server_free);

/* The caller frees both. The second link leads to the first, once: it is meant for a command line,
 * which other users can read. */
char *web_server_link(const struct web_server *s);
char *web_server_one_time_link(struct web_server *s);
