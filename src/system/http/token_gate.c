/* SPDX-License-Identifier: Apache-2.0 */
#include "http/token_gate.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

/* --- the cache --- */

#define USER_NS (60 * NS_PER_SEC)
#define ALLOWED_NS (300 * NS_PER_SEC)
#define DENIED_NS (30 * NS_PER_SEC)

void token_cache_done(struct token_cache *c)
{
    for (size_t i = 0; i < TOKEN_CACHE_MAX; i++)
        json_decref(c->entries[i].user);
    *c = (struct token_cache){0};
}

static struct token_entry *entry_of(struct token_cache *c, const struct token_digest *digest)
{
    for (size_t i = 0; i < TOKEN_CACHE_MAX; i++) {
        struct token_entry *e = &c->entries[i];

        if (mono_is_set(e->user_until) && memcmp(&e->digest, digest, sizeof(*digest)) == 0)
            return e;
    }
    return NULL;
}

const struct token_entry *token_cache_find(struct token_cache *c, const struct token_digest *digest,
                                           struct mono now)
{
    const struct token_entry *e = entry_of(c, digest);

    return e != NULL && mono_before(now, e->user_until) ? e : NULL;
}

enum token_access token_entry_access(const struct token_entry *e, struct mono now)
{
    if (!mono_before(now, e->access_until))
        return TOKEN_ACCESS_UNKNOWN;
    return e->is_allowed ? TOKEN_ACCESS_ALLOWED : TOKEN_ACCESS_DENIED;
}

/* Evicts invalid tokens first, then those with the oldest review. An empty entry is both. */
static bool is_evicted_before(const struct token_entry *a, const struct token_entry *b)
{
    if ((a->user == NULL) != (b->user == NULL))
        return a->user == NULL;
    return mono_before(a->user_until, b->user_until);
}

static struct token_entry *evict(struct token_cache *c)
{
    struct token_entry *e = &c->entries[0];

    for (size_t i = 1; i < TOKEN_CACHE_MAX; i++) {
        if (is_evicted_before(&c->entries[i], e))
            e = &c->entries[i];
    }
    return e;
}

void token_cache_put(struct token_cache *c, const struct token_digest *digest, json_t *user_take,
                     struct mono now)
{
    struct token_entry *e = entry_of(c, digest);
    bool is_same = e != NULL && user_take != NULL && json_equal(e->user, user_take);

    if (e == NULL)
        e = evict(c);
    if (!is_same)
        e->access_until = (struct mono){0};
    json_decref(e->user);
    e->digest = *digest;
    e->user = user_take;
    e->user_until = mono_add(now, USER_NS);
}

void token_cache_put_access(struct token_cache *c, const struct token_digest *digest, bool allowed,
                            struct mono now)
{
    struct token_entry *e = entry_of(c, digest);

    if (e == NULL)
        return;
    e->is_allowed = allowed;
    e->access_until = mono_add(now, allowed ? ALLOWED_NS : DENIED_NS);
}

/* --- the JSON of the reviews --- */

#define AUTHENTICATED "system:authenticated"

static char *dump_take(json_t *o_take)
{
    char *text = json_dumps(o_take, JSON_COMPACT);

    json_decref(o_take);
    return text;
}

char *review_of_token(const char *token)
{
    return dump_take(json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "authentication.k8s.io/v1",
                               "kind", "TokenReview", "spec", "token", token));
}

static json_t *groups_of(const json_t *user)
{
    const json_t *had = json_object_get(user, "groups");
    json_t *groups = json_array();
    bool has_authenticated = false;

    for (size_t i = 0; i < json_array_size(had); i++) {
        const char *group = json_string_value(json_array_get(had, i));

        has_authenticated = has_authenticated || str_eq(group, AUTHENTICATED);
        if (group != NULL)
            json_array_append_new(groups, json_string(group));
    }
    if (!has_authenticated)
        json_array_append_new(groups, json_string(AUTHENTICATED));
    return groups;
}

char *review_of_access(json_t *user, const char *verb, const char *path)
{
    json_t *o =
        json_pack("{s:s, s:s, s:{s:s, s:o, s:{s:s, s:s}}}", "apiVersion", "authorization.k8s.io/v1",
                  "kind", "SubjectAccessReview", "spec", "user", review_user_name(user), "groups",
                  groups_of(user), "nonResourceAttributes", "verb", verb, "path", path);
    json_t *spec = json_object_get(o, "spec");
    static const char *const copied[] = {"uid", "extra"};

    for (size_t i = 0; i < ARRAY_SIZE(copied); i++) {
        json_t *value = json_object_get(user, copied[i]);

        if (value != NULL)
            json_object_set(spec, copied[i], value);
    }
    return dump_take(o);
}

/* Returns a new reference to the status. */
NODISCARD static int read_status(json_t **ret, const char *bytes, size_t len, struct err *err)
{
    json_t *o = json_loadb(bytes, len, 0, NULL);
    json_t *status = json_incref(json_object_get(o, "status"));

    json_decref(o);
    if (!json_is_object(status)) {
        json_decref(status);
        return err_set(err, -EBADMSG, "the API server's response has no status");
    }
    *ret = status;
    return 0;
}

int review_read_token(json_t **ret_user, const char *bytes, size_t len, struct err *err)
{
    json_t *status, *user = NULL;
    int r = read_status(&status, bytes, len, err);

    if (r < 0)
        return r;
    if (json_is_true(json_object_get(status, "authenticated")))
        user = json_object_get(status, "user");
    *ret_user = json_is_object(user) ? json_incref(user) : NULL;
    json_decref(status);
    return 0;
}

int review_read_access(bool *ret_allowed, const char *bytes, size_t len, struct err *err)
{
    json_t *status;
    int r = read_status(&status, bytes, len, err);

    if (r < 0)
        return r;
    *ret_allowed = json_is_true(json_object_get(status, "allowed")) &&
                   !json_is_true(json_object_get(status, "denied"));
    json_decref(status);
    return 0;
}

const char *review_user_name(const json_t *user)
{
    const char *name = json_string_value(json_object_get(user, "username"));

    return name != NULL ? name : "";
}

/* --- questions --- */

enum { OPEN_QUESTIONS_MAX = 16 };
#define REVIEW_TIMEOUT_NS (10 * NS_PER_SEC)
#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

struct token_gate {
    struct event_base *base;
    struct kube_client *client;
    const char *path;
    struct token_cache cache;
    unsigned open; /* open questions */
    struct log_limit limit;
};

struct token_question {
    struct token_gate *gate;
    struct token_digest digest;
    json_t *user; /* owned; NULL until it is known */
    struct kube_fetch *fetch;
    struct timer timeout;
    token_fn fn;
    void *arg;
};

struct token_gate *token_gate_new(struct event_base *base, struct kube_client *client,
                                  const char *path)
{
    struct token_gate *g = xcalloc(1, sizeof(*g));

    g->base = base;
    g->client = client;
    g->path = path;
    return g;
}

struct token_gate *token_gate_free(struct token_gate *g)
{
    if (g == NULL)
        return NULL;
    token_cache_done(&g->cache);
    free(g);
    return NULL;
}

/* --- questions: the end --- */

void token_question_cancel(struct token_question *q)
{
    if (q->fetch != NULL)
        kube_fetch_cancel(q->fetch);
    timer_stop(&q->timeout);
    q->gate->open--;
    json_decref(q->user);
    free(q);
}

static void conclude(struct token_question *q, enum token_verdict verdict)
{
    json_t *user = json_incref(q->user);
    token_fn fn = q->fn;
    void *arg = q->arg;

    token_question_cancel(q);
    fn(arg, verdict, review_user_name(user));
    json_decref(user);
}

static void fail(struct token_question *q, const char *why)
{
    bool is_user = q->user == NULL;

    if (log_limit_pass(&q->gate->limit, mono_now().ns, LOG_INTERVAL_NS))
        log_warn(is_user ? "Authentication failed" : "Authorization failed", F_S("op", "metrics"),
                 F_S("error", why));
    conclude(q, is_user ? TOKEN_REVIEW_FAILED : TOKEN_ACCESS_REVIEW_FAILED);
}

static void on_timeout(void *arg)
{
    fail(arg, "timeout waiting for the API server");
}

/* --- questions: the requests --- */

static bool is_good(const struct kube_reply *reply)
{
    return reply->code == 0 && reply->status >= 200 && reply->status < 300;
}

static void ask(struct token_question *q, const char *path, char *body_take, kube_reply_fn done)
{
    const struct kube_request post = {
        .method = "POST",
        .path = path,
        .body = body_take,
        .body_len = strlen(body_take),
    };

    q->fetch = kube_fetch_start(q->gate->client, &post, done, q);
    timer_in(&q->timeout, REVIEW_TIMEOUT_NS);
    free(body_take);
}

static void on_access(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    struct token_question *q = arg;
    bool allowed;

    q->fetch = NULL;
    if (!is_good(reply)) {
        fail(q, reply->text);
        return;
    }
    if (review_read_access(&allowed, reply->bytes, reply->len, &err) < 0) {
        fail(q, err_text(&err));
        return;
    }
    token_cache_put_access(&q->gate->cache, &q->digest, allowed, mono_now());
    conclude(q, allowed ? TOKEN_ALLOWED : TOKEN_DENIED);
}

static void ask_access(struct token_question *q)
{
    ask(q, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
        review_of_access(q->user, "get", q->gate->path), on_access);
}

static void on_user(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    struct token_question *q = arg;
    json_t *user;

    q->fetch = NULL;
    if (!is_good(reply)) {
        fail(q, reply->text);
        return;
    }
    if (review_read_token(&user, reply->bytes, reply->len, &err) < 0) {
        fail(q, err_text(&err));
        return;
    }
    token_cache_put(&q->gate->cache, &q->digest, json_incref(user), mono_now());
    q->user = user;
    if (user != NULL)
        ask_access(q);
    else
        conclude(q, TOKEN_INVALID);
}

/* RFC 6750 section 2.1 allows only a part of these characters. */
static bool is_token(const char *token)
{
    for (const char *c = token; *c != '\0'; c++) {
        if (*c < '!' || *c > '~')
            return false;
    }
    return *token != '\0';
}

/* True when the cache has the complete result. */
static bool is_known(enum token_verdict *ret, const struct token_entry *e)
{
    enum token_access access;

    if (e == NULL)
        return false;
    access = token_entry_access(e, mono_now());
    if (e->user != NULL && access == TOKEN_ACCESS_UNKNOWN)
        return false;
    *ret = e->user == NULL                  ? TOKEN_INVALID
           : access == TOKEN_ACCESS_ALLOWED ? TOKEN_ALLOWED
                                            : TOKEN_DENIED;
    return true;
}

static struct token_question *new_question(struct token_gate *g, const struct token_digest *digest)
{
    struct token_question *q = xcalloc(1, sizeof(*q));

    q->gate = g;
    q->digest = *digest;
    timer_init(&q->timeout, g->base, LOOP_PRIORITY_USUAL, on_timeout, q);
    g->open++;
    return q;
}

struct token_question *token_gate_ask(struct token_gate *g, const char *token, token_fn fn,
                                      void *arg)
{
    const struct token_entry *e;
    enum token_verdict verdict = TOKEN_INVALID;
    struct token_question *q;
    struct token_digest digest;

    if (EVP_Digest(token, strlen(token), digest.bytes, NULL, EVP_sha256(), NULL) != 1)
        abort(); /* no memory, as in base/mem.c */
    e = token_cache_find(&g->cache, &digest, mono_now());
    if (!is_token(token) || is_known(&verdict, e)) {
        fn(arg, verdict, e != NULL ? review_user_name(e->user) : "");
        return NULL;
    }
    if (g->open >= OPEN_QUESTIONS_MAX) {
        fn(arg, TOKEN_REVIEW_FAILED, "");
        return NULL;
    }
    q = new_question(g, &digest);
    q->fn = fn;
    q->arg = arg;
    q->user = e != NULL ? json_incref(e->user) : NULL;
    if (q->user != NULL)
        ask_access(q);
    else
        ask(q, "/apis/authentication.k8s.io/v1/tokenreviews", review_of_token(token), on_user);
    return q;
}
