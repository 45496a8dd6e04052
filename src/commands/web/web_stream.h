/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the changes of a source to all open pages. Without one, no plan is made. */
#pragma once

#include <event2/http.h>

#include "web/web_source.h"

struct web_stream;

struct web_stream *web_stream_new(struct event_base *base, struct web_source *source);
/* Before the HTTP server, which then ends the requests. Accepts and returns NULL. */
struct web_stream *web_stream_free(struct web_stream *s);

/* Answers the request, until the page closes its connection. */
void web_stream_add(struct web_stream *s, struct evhttp_request *request);
