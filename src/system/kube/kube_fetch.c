/* SPDX-License-Identifier: Apache-2.0 */
/* Complete responses: one call after another until the response is not a request to wait. */
#include "kube/kube_client_int.h"

#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"

#include <stdlib.h>

enum { TRIES_MAX = 10, TOO_MANY_REQUESTS = 429 };

struct kube_fetch {
    TAILQ_ENTRY(kube_fetch) link;
    struct kube_client *client;
    struct arena *arena; /* of the request */
    struct kube_request request;
    kube_body_fn take; /* NULL: `body` collects a 2xx body, too */
    kube_reply_fn done;
    void *arg;
    struct kube_call *call; /* NULL between two attempts */
    struct timer again;
    unsigned tries;
    unsigned status;
    int64_t retry_after_ns;
    struct text body;
};

static void fetch_free(struct kube_fetch *f)
{
    TAILQ_REMOVE(&f->client->fetches, f, link);
    timer_stop(&f->again);
    text_done(&f->body);
    arena_free(f->arena);
    free(f);
}

static void fetch_finish(struct kube_fetch *f, int code, const char *text)
{
    struct kube_refusal status = {0};
    struct kube_reply reply = {.code = code,
                               .status = f->status,
                               .text = text,
                               .reason = "",
                               .bytes = text_str(&f->body),
                               .len = f->body.len,
                               .retry_after_ns = f->retry_after_ns};

    f->call = NULL;
    if (code == 0 && f->status / 100 != 2) {
        status = kube_refusal_read(f->status, reply.bytes, reply.len);
        reply.text = status.text;
        reply.reason = status.reason;
        if (reply.retry_after_ns < 0)
            reply.retry_after_ns = status.retry_after_ns;
    }
    f->done(f->arg, &reply);
    kube_refusal_done(&status);
    fetch_free(f);
}

static void on_head(void *arg, const struct kube_response *response)
{
    struct kube_fetch *f = arg;

    f->status = response->status;
    f->retry_after_ns = response->retry_after_ns;
    if (*response->warning != '\0')
        log_debug("warning of the API server", F_S("path", f->request.path),
                  F_S("text", response->warning));
}

static void on_data(void *arg, const char *bytes, size_t len)
{
    struct kube_fetch *f = arg;

    if (f->take != NULL && f->status / 100 == 2) {
        CLEANUP(err_done) struct err err = {0};
        int r = f->take(f->arg, bytes, len, &err);

        if (r < 0) {
            kube_call_cancel(f->call);
            fetch_finish(f, r, err_text(&err));
        }
        return;
    }
    text_add_n(&f->body, bytes, len);
}

static bool is_to_wait(unsigned status, int64_t retry_after_ns, unsigned tries)
{
    return retry_after_ns >= 0 && tries < TRIES_MAX &&
           (status == TOO_MANY_REQUESTS || status / 100 == 5);
}

static void on_end(void *arg, const struct kube_end *end)
{
    struct kube_fetch *f = arg;

    f->call = NULL;
    if (end->code != 0 || !is_to_wait(f->status, f->retry_after_ns, f->tries)) {
        fetch_finish(f, end->code, end->text);
        return;
    }
    log_debug("the API server asks to retry later", F_S("path", f->request.path),
              F_U("status", f->status), F_I("seconds", f->retry_after_ns / NS_PER_SEC));
    timer_in(&f->again, f->retry_after_ns);
}

static const struct kube_handlers handlers = {on_head, on_data, on_end};

static void fetch_send(struct kube_fetch *f)
{
    f->tries++;
    f->status = 0;
    f->retry_after_ns = -1;
    text_done(&f->body);
    f->call = kube_call_start(f->client, &f->request, &handlers, f);
}

static void on_again(void *arg)
{
    fetch_send(arg);
}

void kube_fetches_free(struct kube_client *c)
{
    while (!TAILQ_EMPTY(&c->fetches))
        fetch_free(TAILQ_FIRST(&c->fetches));
}

struct kube_fetch *kube_fetch_start(struct kube_client *c, const struct kube_request *request,
                                    kube_reply_fn done, void *arg)
{
    struct kube_fetch *f = xcalloc(1, sizeof(*f));

    f->client = c;
    f->arena = arena_new();
    f->request = kube_request_copy(f->arena, request);
    f->done = done;
    f->arg = arg;
    timer_init(&f->again, c->options.base, LOOP_PRIORITY_USUAL, on_again, f);
    TAILQ_INSERT_TAIL(&c->fetches, f, link);
    fetch_send(f);
    return f;
}

void kube_fetch_stream(struct kube_fetch *f, kube_body_fn take)
{
    f->take = take;
}

void kube_fetch_cancel(struct kube_fetch *f)
{
    if (f->call != NULL)
        kube_call_cancel(f->call);
    fetch_free(f);
}
