/* SPDX-License-Identifier: Apache-2.0 */
#include "status/path_reply.h"

#include "model/finding_json.h"
#include "trace/tracer.h"

#include <stdlib.h>
#include <string.h>

#define POLL_NS (50 * NS_PER_MS)

struct path_reply {
    struct control_reply reply;
    struct trace_query *query;
};

static bool reply_next(struct control_reply *reply, struct text *out)
{
    const struct finding *f =
        trace_query_result(container_of(reply, struct path_reply, reply)->query);
    struct control_reply *document;

    if (f == NULL)
        return true;
    document = control_document_take(finding_json(f));
    (void)document->next(document, out);
    document->free(document);
    return false;
}

static void reply_free(struct control_reply *reply)
{
    struct path_reply *r = container_of(reply, struct path_reply, reply);

    trace_query_free(r->query);
    free(r);
}

static bool parse_target(struct capture_target *t, const char *words)
{
    CLEANUP(xfreep) char *copy = xstrdup(words);
    char *rest = NULL;
    const char *word = strtok_r(copy, " ", &rest);
    uint64_t port;

    if (word == NULL || !ip_parse(&t->ip, word))
        return false;
    while ((word = strtok_r(NULL, " ", &rest)) != NULL) {
        if (t->port_count == CAPTURE_PORTS_MAX || !parse_uint(&port, word, 1, UINT16_MAX))
            return false;
        t->ports[t->port_count++] = (uint16_t)port;
    }
    return t->port_count > 0;
}

struct control_reply *path_reply(struct monitor *m, const char *words)
{
    struct capture_target target = {0};
    struct trace_query *query;
    struct path_reply *r;

    if (!parse_target(&target, words))
        return control_refusal("give a Service IP and 1 to 64 of its TCP ports");
    if (m == NULL)
        return control_refusal("probes are turned off by --probe-interval=0");
    query = monitor_test_hops(m, &target);
    if (query == NULL)
        return control_refusal("too many hop tests are running; try again in a few seconds");
    r = xcalloc(1, sizeof(*r));
    r->reply = (struct control_reply){.next = reply_next, .free = reply_free, .pause_ns = POLL_NS};
    r->query = query;
    return &r->reply;
}
