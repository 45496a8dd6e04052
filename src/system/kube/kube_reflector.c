/* SPDX-License-Identifier: Apache-2.0 */
/*
 * At most one request is in progress. The phases:
 *
 *   phase       event                                next
 *   IDLE        start                                WATCH_LIST, or LIST if `lists`
 *   WATCH_LIST  bookmark that ends the initial set   WATCH, on the same request
 *   WATCH_LIST  not supported (400, 422, no end)     LIST; no watch-list for an hour
 *   WATCH_LIST  403                                  LIST
 *   LIST        complete                             WATCH from its resource version
 *   WATCH       ended by the server or interrupted   WATCH from the last resource version
 *   WATCH       410, or the version is unknown       WAITING, then a new set
 *   WATCH       403                                  WAITING, then LIST every 30 to 60 s; after a
 *                                                    watch that was allowed, first the same again
 *   any         another failure                      WAITING, then the same again
 *   WAITING     deadline                             the next request
 *
 * `needs_list` says whether the next request must fetch the complete set. Only an invalid resource
 * version, a refusal or repeated server errors set it; a lost connection does not. Two deviations
 * from client-go: a lost connection never causes a list, and with permission to list but not to
 * watch, we list every 30 to 60 s.
 */
#include "kube/kube_reflector.h"

#include "base/mem.h"
#include "base/random.h"
#include "base/text.h"
#include "kube/kube_api.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define WATCH_MIN_S 300u
#define WATCH_MAX_S 600u
#define STALL_EXTRA_NS (60 * NS_PER_SEC)
#define LIST_STALL_NS (60 * NS_PER_SEC)
#define QUIET_NS (10 * NS_PER_SEC)
#define SHORT_WATCH_NS NS_PER_SEC
#define BACKOFF_FIRST_NS (800 * NS_PER_MS)
#define BACKOFF_LAST_NS (30 * NS_PER_SEC)
#define LACK_PAUSE_LAST_NS (300 * NS_PER_SEC)
#define COMING_PAUSE_LAST_NS (5 * NS_PER_SEC)
#define HEALTH_NS (120 * NS_PER_SEC)
#define PAGE_LIMIT "500"

#define HEAD_WAIT_NS (90 * NS_PER_SEC)        /* longer than the server may queue a request */
#define RETRY_AFTER_MAX_NS (120 * NS_PER_SEC) /* upper limit, in case a proxy asks for more */
#define WATCH_LIST_AGAIN_NS (3600 * NS_PER_SEC)
#define SERVER_ERRORS_MAX 5 /* consecutive 5xx errors of watches before a new list */
#define REFUSALS_MAX 5      /* the same for 403, after a permitted watch */

enum { ACTIONS_MAX = 8 };

enum phase {
    PHASE_IDLE,
    PHASE_WAITING,
    PHASE_LIST,
    PHASE_WATCH_LIST, /* until the bookmark that ends the initial events; then PHASE_WATCH */
    PHASE_WATCH,
};

/* What a warning is about. A warning is repeated only after a success in between. */
enum concern { CONCERN_LIST, CONCERN_WATCH };
enum { CONCERNS = CONCERN_WATCH + 1 };

struct failure {
    unsigned status; /* of the response or of a Status object */
    const char *reason, *text;
    int64_t retry_after_ns;
};

struct kube_reflector {
    char *path, *field_selector, *label_selector;
    bool field_selector_refused;
    bool lists, may_lack, may_come;
    uint64_t random;

    enum phase phase;
    bool needs_list;
    bool lists_plainly; /* no permission to watch: use lists until a watch succeeds */
    bool takes_no_pages;
    bool is_replacing, is_synced;
    struct mono no_watch_list_until;
    char *version;        /* NULL: none yet; "": the last one is invalid */
    char *continue_token; /* of the next page; NULL: none */

    bool has_head; /* the request in progress has received its headers */
    uint64_t events;
    struct mono started;
    int64_t watch_ns; /* the longest time without data */

    struct mono deadline, last_event, healthy_since;
    int64_t backoff_ns, lack_ns; /* the last pauses; 0: none yet */
    unsigned server_errors, refusals;
    bool may_watch; /* the last watch was allowed */
    char *last_warnings[CONCERNS];

    struct reflect_action actions[ACTIONS_MAX];
    char *texts[ACTIONS_MAX];
    size_t action_count, action_next;
    char *request;
};

/* --- lifecycle --- */

struct kube_reflector *kube_reflector_new(const struct kube_reflector_options *options)
{
    struct kube_reflector *r = xcalloc(1, sizeof(*r));

    r->path = xstrdup(options->path);
    r->field_selector = xstrdup(options->field_selector != NULL ? options->field_selector : "");
    r->label_selector = xstrdup(options->label_selector != NULL ? options->label_selector : "");
    r->random = options->seed;
    r->lists = options->lists;
    r->may_lack = options->may_lack;
    r->may_come = options->may_come;
    if (options->needs_latest) {
        r->version = xstrdup("");
        r->takes_no_pages = true;
    }
    r->phase = PHASE_IDLE;
    r->needs_list = true;
    return r;
}

static void forget_actions(struct kube_reflector *r)
{
    for (size_t i = 0; i < r->action_count; i++) {
        free(r->texts[i]);
        r->texts[i] = NULL;
    }
    r->action_count = 0;
    r->action_next = 0;
}

struct kube_reflector *kube_reflector_free(struct kube_reflector *r)
{
    if (r == NULL)
        return NULL;
    forget_actions(r);
    for (size_t i = 0; i < CONCERNS; i++)
        free(r->last_warnings[i]);
    free(r->path);
    free(r->field_selector);
    free(r->label_selector);
    free(r->version);
    free(r->continue_token);
    free(r->request);
    free(r);
    return NULL;
}

bool kube_reflector_is_synced(const struct kube_reflector *r)
{
    return r->is_synced;
}

const char *kube_reflector_version(const struct kube_reflector *r)
{
    return r->version != NULL ? r->version : "";
}

struct mono kube_reflector_last_event(const struct kube_reflector *r)
{
    return r->last_event;
}

struct mono kube_reflector_deadline(const struct kube_reflector *r)
{
    return r->deadline;
}

/* --- actions --- */

bool kube_reflector_next(struct kube_reflector *r, struct reflect_action *ret)
{
    if (r->action_next == r->action_count) {
        forget_actions(r);
        return false;
    }
    *ret = r->actions[r->action_next++];
    return true;
}

static struct reflect_action *push(struct kube_reflector *r, enum reflect_action_kind kind)
{
    struct reflect_action *a;

    assert(r->action_count < ACTIONS_MAX);
    a = &r->actions[r->action_count++];
    *a = (struct reflect_action){.kind = kind, .path = "", .text = ""};
    return a;
}

static void log_take(struct kube_reflector *r, bool is_warning, char *text)
{
    struct reflect_action *a = push(r, REFLECT_LOG);

    a->is_warning = is_warning;
    a->text = text;
    r->texts[r->action_count - 1] = text;
}

static void set_string(char **to, const char *s)
{
    char *copy = xstrdup(s);

    free(*to);
    *to = copy;
}

static enum concern concern_of(enum phase phase)
{
    return phase == PHASE_LIST ? CONCERN_LIST : CONCERN_WATCH;
}

/* Logs a warning, or a debug message when the last warning was the same. */
PRINTF_LIKE(2, 3) static void warn_once(struct kube_reflector *r, const char *fmt, ...)
{
    enum concern concern = concern_of(r->phase);
    CLEANUP(xfreep) char *reason = NULL;
    va_list ap;

    va_start(ap, fmt);
    reason = xvasprintf(fmt, ap);
    va_end(ap);
    log_take(r, !str_eq(r->last_warnings[concern], reason),
             xasprintf("%s failed: %s", concern == CONCERN_LIST ? "list" : "watch", reason));
    set_string(&r->last_warnings[concern], reason);
}

static void forget_warning(struct kube_reflector *r, enum concern concern)
{
    free(r->last_warnings[concern]);
    r->last_warnings[concern] = NULL;
}

/* --- time --- */

/* A random time between d and 2d, where d starts at 800 ms and doubles up to 30 s. Starts again
 * after two minutes without an error. */
static int64_t next_pause(struct kube_reflector *r, struct mono now)
{
    if (mono_is_set(r->healthy_since) && mono_sub(now, r->healthy_since) > HEALTH_NS)
        r->backoff_ns = 0;
    r->healthy_since = (struct mono){0};
    r->backoff_ns = r->backoff_ns == 0 ? BACKOFF_FIRST_NS : r->backoff_ns * 2;
    if (r->backoff_ns > BACKOFF_LAST_NS)
        r->backoff_ns = BACKOFF_LAST_NS;
    return r->backoff_ns + (int64_t)random_below(&r->random, (uint64_t)r->backoff_ns);
}

static void wait_for(struct kube_reflector *r, struct mono now, int64_t at_least_ns)
{
    int64_t pause = next_pause(r, now);

    if (at_least_ns > RETRY_AFTER_MAX_NS)
        at_least_ns = RETRY_AFTER_MAX_NS;
    r->phase = PHASE_WAITING;
    r->deadline = mono_add(now, pause > at_least_ns ? pause : at_least_ns);
}

/* The longest pause, for errors that only an administrator can fix. */
static void wait_long(struct kube_reflector *r, struct mono now)
{
    r->backoff_ns = BACKOFF_LAST_NS;
    wait_for(r, now, 0);
}

/* --- requests --- */

static void start_request(struct kube_reflector *r, struct mono now, enum phase phase,
                          struct text *path)
{
    struct reflect_action *a = push(r, REFLECT_START);

    if (*r->field_selector != '\0' && !r->field_selector_refused)
        kube_path_add(path, "fieldSelector", r->field_selector);
    if (*r->label_selector != '\0')
        kube_path_add(path, "labelSelector", r->label_selector);
    free(r->request);
    r->request = text_take(path);
    r->phase = phase;
    r->has_head = false;
    r->events = 0;
    r->started = now;
    r->deadline = mono_add(now, HEAD_WAIT_NS);
    a->path = r->request;
    a->is_watch = phase != PHASE_LIST;
    a->stall_ns = phase == PHASE_LIST ? LIST_STALL_NS : r->watch_ns;
}

static void start_watch(struct kube_reflector *r, struct mono now, bool with_initial_events)
{
    unsigned seconds =
        WATCH_MIN_S + (unsigned)random_below(&r->random, WATCH_MAX_S - WATCH_MIN_S + 1);
    struct text path = {0}, number = {0};

    text_add(&path, r->path);
    kube_path_add(&path, "watch", "1");
    kube_path_add(&path, "allowWatchBookmarks", "true");
    if (with_initial_events) {
        kube_path_add(&path, "sendInitialEvents", "true");
        kube_path_add(&path, "resourceVersionMatch", "NotOlderThan");
    }
    if (!str_empty(r->version))
        kube_path_add(&path, "resourceVersion", r->version);
    text_printf(&number, "%u", seconds);
    kube_path_add(&path, "timeoutSeconds", text_str(&number));
    text_done(&number);
    r->watch_ns = (int64_t)seconds * NS_PER_SEC + STALL_EXTRA_NS;
    start_request(r, now, with_initial_events ? PHASE_WATCH_LIST : PHASE_WATCH, &path);
}

/* With a resource version, the list comes from the watch cache, which ignores limits. Without one
 * it may be large, and is requested in pages. */
static void start_list(struct kube_reflector *r, struct mono now)
{
    bool has_version = r->version == NULL || *r->version != '\0';
    struct text path = {0};

    text_add(&path, r->path);
    if (r->continue_token != NULL) {
        kube_path_add(&path, "limit", PAGE_LIMIT);
        kube_path_add(&path, "continue", r->continue_token);
    } else if (has_version) {
        kube_path_add(&path, "resourceVersion", r->version != NULL ? r->version : "0");
    } else if (!r->takes_no_pages) {
        kube_path_add(&path, "limit", PAGE_LIMIT);
    }
    start_request(r, now, PHASE_LIST, &path);
}

static void start_next(struct kube_reflector *r, struct mono now)
{
    if (str_empty(r->version))
        r->needs_list = true; /* there is no version to watch from */
    if (!r->needs_list)
        start_watch(r, now, false);
    else if (r->lists || r->lists_plainly || mono_before(now, r->no_watch_list_until))
        start_list(r, now);
    else
        start_watch(r, now, true);
}

void kube_reflector_start(struct kube_reflector *r, struct mono now)
{
    if (r->phase == PHASE_IDLE)
        start_next(r, now);
}

/* --- the set --- */

static void begin_set(struct kube_reflector *r)
{
    if (r->is_replacing)
        return; /* this is a further page */
    r->is_replacing = true;
    push(r, REFLECT_BEGIN);
}

static void abandon_set(struct kube_reflector *r)
{
    free(r->continue_token);
    r->continue_token = NULL;
    if (!r->is_replacing)
        return;
    r->is_replacing = false;
    push(r, REFLECT_ABANDON);
}

static void complete_set(struct kube_reflector *r)
{
    r->is_replacing = false;
    r->is_synced = true;
    r->needs_list = false;
    r->takes_no_pages = false;
    r->lack_ns = 0;
    push(r, REFLECT_REPLACED);
}

/* --- failures --- */

static bool is_expired(const struct failure *f)
{
    return f->status == 410 || str_eq(f->reason, "Expired") || str_eq(f->reason, "Gone");
}

/* The server's version is older than ours: it was restored from a backup, or is a replica that
 * lags. The cause ResourceVersionTooLarge has this text. */
static bool is_from_future(const struct failure *f)
{
    return strstr(f->text, "Too large resource version") != NULL;
}

/* A server that has watch-lists fails them with 500 if its etcd cannot report progress. */
static bool has_old_storage(const struct failure *f)
{
    return strstr(f->text, "RequestWatchProgress") != NULL;
}

/*
 * The resource version is invalid. After a watch, the next list still requests it, as "not older
 * than": that is answered from the watch cache, which matters when all clients list at the same
 * time. After a list or a page, the next list has no version and follows at once, unless the failed
 * one had none either.
 */
static void drop_version(struct kube_reflector *r, struct mono now, bool was_page, bool from_future)
{
    bool had_version = r->version == NULL || *r->version != '\0';
    bool is_list = r->phase != PHASE_WATCH;

    r->needs_list = true;
    if (was_page)
        r->takes_no_pages = true;
    if (is_list || from_future)
        set_string(&r->version, "");
    if (is_list && (had_version || was_page))
        start_next(r, now);
    else
        wait_for(r, now, 0);
}

/*
 * 400 and 422: the server does not know a parameter, or not for this kind. The texts differ between
 * releases, so parameters are dropped by trial: first the watch-list. If the list that follows is
 * refused, too, it is because of the field selector; watch-lists are then tried again without it.
 */
static void drop_parameter(struct kube_reflector *r, struct mono now, const struct failure *f)
{
    bool has_selector = *r->field_selector != '\0' && !r->field_selector_refused;

    r->needs_list = true;
    if (has_selector && r->phase == PHASE_LIST) {
        r->field_selector_refused = true;
        r->no_watch_list_until = (struct mono){0};
        log_take(r, true,
                 xasprintf("the server refuses the field selector %s, reading all objects: %s",
                           r->field_selector, f->text));
        start_next(r, now);
    } else if (r->phase == PHASE_WATCH_LIST) {
        r->no_watch_list_until = mono_add(now, WATCH_LIST_AGAIN_NS);
        log_take(r, false, xasprintf("the server does not support watch-lists: %s", f->text));
        start_next(r, now);
    } else {
        warn_once(r, "%s", f->text);
        wait_for(r, now, 0);
    }
}

/* A role may be allowed to list and not to watch: MetalLB's controller has only "list" on Nodes. */
static void on_forbidden(struct kube_reflector *r, struct mono now, const struct failure *f)
{
    bool is_list = r->phase == PHASE_LIST;

    if (r->may_lack && r->phase == PHASE_WATCH_LIST)
        log_take(r, false, xasprintf("watch failed: %s", f->text)); /* the list that follows reports
                                                                       it */
    else
        warn_once(r, "%s", f->text);
    r->needs_list = true;
    r->may_watch = r->may_watch && is_list;
    r->lists_plainly = !is_list;
    if (r->phase == PHASE_WATCH_LIST)
        start_next(r, now);
    else
        wait_long(r, now);
}

/* A newly started API server answers 403 until it has loaded the RBAC roles. Retry the watch;
 * otherwise all clients would list at the same time. */
static bool is_starting_up(struct kube_reflector *r, const struct failure *f)
{
    return f->status == 403 && r->phase == PHASE_WATCH && r->may_watch &&
           ++r->refusals <= REFUSALS_MAX;
}

/* The first requests for a new CRD arrive before the server has filled its cache. */
static bool is_filling_cache(struct kube_reflector *r, const struct failure *f)
{
    return strstr(f->text, "storage is (re)initializing") != NULL && ++r->refusals == 1;
}

/* A 403 to a watch does not count: listing may still be allowed. */
static bool is_refused(const struct kube_reflector *r, const struct failure *f)
{
    return r->may_lack && (f->status == 404 || (f->status == 403 && r->phase == PHASE_LIST));
}

/* Reports the refusal. It may be permanent, on a thousand nodes, so the pauses grow to ten
 * minutes. */
static void report_refused(struct kube_reflector *r, struct mono now, const struct failure *f)
{
    struct reflect_action *a = push(r, REFLECT_REFUSED);
    int64_t longest = r->may_come ? COMING_PAUSE_LAST_NS : LACK_PAUSE_LAST_NS;
    char *text = xstrdup(f->text);

    a->status = f->status;
    a->text = text;
    r->texts[r->action_count - 1] = text;
    r->needs_list = true;
    r->lists_plainly = false;
    r->lack_ns = r->lack_ns == 0 ? BACKOFF_FIRST_NS : r->lack_ns * 2;
    if (r->lack_ns > longest)
        r->lack_ns = longest;
    r->phase = PHASE_WAITING;
    r->deadline =
        mono_add(now, r->lack_ns + (int64_t)random_below(&r->random, (uint64_t)r->lack_ns));
}

static void fail(struct kube_reflector *r, struct mono now, const struct failure *f)
{
    bool was_page = r->continue_token != NULL;

    abandon_set(r);
    if (is_expired(f) || is_from_future(f)) {
        log_take(r, false, xasprintf("the resource version is no longer valid: %s", f->text));
        drop_version(r, now, was_page, is_from_future(f));
        return;
    }
    if (f->status == 400 || f->status == 422 || has_old_storage(f)) {
        drop_parameter(r, now, f);
        return;
    }
    if (is_refused(r, f)) {
        report_refused(r, now, f);
        return;
    }
    if (is_starting_up(r, f)) {
        warn_once(r, "%s", f->text);
        wait_for(r, now, f->retry_after_ns);
        return;
    }
    if (f->status == 403) {
        on_forbidden(r, now, f);
        return;
    }
    if (is_filling_cache(r, f))
        log_take(r, false, xasprintf("the server is not ready yet: %s", f->text));
    else
        warn_once(r, "%s", f->text);
    if (f->status == 429) {
        wait_for(r, now, f->retry_after_ns);
        return;
    }
    if (f->status < 500 || ++r->server_errors >= SERVER_ERRORS_MAX)
        r->needs_list = true;
    wait_for(r, now, f->retry_after_ns);
}

static bool has_request(const struct kube_reflector *r)
{
    return r->phase == PHASE_LIST || r->phase == PHASE_WATCH_LIST || r->phase == PHASE_WATCH;
}

void kube_reflector_on_response(struct kube_reflector *r, struct mono now, unsigned status,
                                const char *reason, const char *text, int64_t retry_after_ns)
{
    struct failure f = {status, reason, text, retry_after_ns};

    if (!has_request(r) || r->has_head)
        return;
    if (status / 100 != 2) {
        fail(r, now, &f);
        return;
    }
    r->has_head = true;
    r->may_watch = r->phase != PHASE_LIST || r->may_watch;
    r->refusals = 0;
    if (!mono_is_set(r->healthy_since))
        r->healthy_since = now;
    switch (r->phase) {
    case PHASE_LIST:
        begin_set(r);
        r->deadline = (struct mono){0}; /* LIST_STALL_NS applies */
        break;
    case PHASE_WATCH_LIST:
        begin_set(r);
        r->deadline = mono_add(now, QUIET_NS);
        break;
    case PHASE_WATCH:
        r->lists_plainly = false;
        r->deadline = mono_add(now, r->watch_ns);
        break;
    case PHASE_IDLE:
    case PHASE_WAITING:
        break;
    }
}

/* --- events --- */

static bool is_watching(const struct kube_reflector *r)
{
    return r->has_head && (r->phase == PHASE_WATCH_LIST || r->phase == PHASE_WATCH);
}

/* The initial objects of a watch-list are not ordered by version, so their versions are ignored. */
static void note_version(struct kube_reflector *r, enum reflect_event type, const char *version)
{
    if (*version == '\0' || (r->phase == PHASE_WATCH_LIST && type == REFLECT_ADDED))
        return;
    set_string(&r->version, version);
}

enum reflect_use kube_reflector_on_event(struct kube_reflector *r, struct mono now,
                                         enum reflect_event type, const char *resource_version,
                                         bool initial_events_end)
{
    static const enum reflect_use uses[] = {
        [REFLECT_ADDED] = REFLECT_PUT,
        [REFLECT_MODIFIED] = REFLECT_PUT,
        [REFLECT_DELETED] = REFLECT_DELETE,
        [REFLECT_BOOKMARK] = REFLECT_IGNORE,
    };

    if (!is_watching(r))
        return REFLECT_IGNORE;
    r->events++;
    r->last_event = now;
    r->server_errors = 0;
    forget_warning(r, CONCERN_WATCH);
    note_version(r, type, resource_version);
    if (type == REFLECT_BOOKMARK && initial_events_end && r->phase == PHASE_WATCH_LIST) {
        complete_set(r);
        r->phase = PHASE_WATCH;
    }
    /* A server without watch-lists ignores the parameter and sends changes of any type. Only ADDED
     * events show that the initial set is still being sent. */
    if (r->phase == PHASE_WATCH)
        r->deadline = mono_add(now, r->watch_ns);
    else if (type == REFLECT_ADDED)
        r->deadline = mono_add(now, QUIET_NS);
    return uses[type];
}

void kube_reflector_on_error_event(struct kube_reflector *r, struct mono now, unsigned code,
                                   const char *reason, const char *text, int64_t retry_after_ns)
{
    struct failure f = {code, reason, text, retry_after_ns};

    if (!is_watching(r))
        return;
    push(r, REFLECT_CANCEL);
    fail(r, now, &f);
}

enum reflect_use kube_reflector_on_item(struct kube_reflector *r, struct mono now)
{
    if (r->phase != PHASE_LIST || !r->has_head)
        return REFLECT_IGNORE;
    r->events++;
    r->last_event = now;
    return REFLECT_PUT;
}

/* Counts as a server error: a watch from the same version may deliver the same bytes again, so
 * after some attempts a new list is needed. */
void kube_reflector_on_garbage(struct kube_reflector *r, struct mono now, const char *text)
{
    struct failure f = {.status = 500, .reason = "", .text = text, .retry_after_ns = -1};

    if (!has_request(r) || !r->has_head)
        return;
    push(r, REFLECT_CANCEL);
    fail(r, now, &f);
}

void kube_reflector_restart(struct kube_reflector *r, struct mono now)
{
    if (has_request(r))
        push(r, REFLECT_CANCEL);
    abandon_set(r);
    r->needs_list = true;
    start_next(r, now);
}

void kube_reflector_reset(struct kube_reflector *r, struct mono now)
{
    set_string(&r->version, "");
    kube_reflector_restart(r, now);
}

void kube_reflector_retry_soon(struct kube_reflector *r, struct mono now)
{
    if (r->phase != PHASE_WAITING)
        return;
    r->backoff_ns = 0;
    r->deadline = mono_earlier(r->deadline, mono_add(now, next_pause(r, now)));
}

void kube_reflector_rewatch(struct kube_reflector *r, struct mono now)
{
    if (r->phase != PHASE_WATCH)
        return;
    push(r, REFLECT_CANCEL);
    start_next(r, now);
}

/* --- ends --- */

static void end_list(struct kube_reflector *r, struct mono now, const char *version,
                     const char *continue_token)
{
    if (*continue_token != '\0') {
        set_string(&r->continue_token, continue_token);
        start_list(r, now);
        return;
    }
    free(r->continue_token);
    r->continue_token = NULL;
    set_string(&r->version, version);
    r->last_event = now; /* an empty list counts, too */
    forget_warning(r, CONCERN_LIST);
    complete_set(r);
    start_next(r, now);
}

/* While the server is unreachable, the pause stays at 1.6 to 3.2 s. Such a request costs the server
 * nothing, and the client limits the connection attempts of all kinds together. */
static void fail_request(struct kube_reflector *r, struct mono now, const char *text)
{
    if (!r->has_head && r->backoff_ns > BACKOFF_FIRST_NS)
        r->backoff_ns = BACKOFF_FIRST_NS;
    abandon_set(r);
    warn_once(r, "%s", text);
    wait_for(r, now, 0);
}

/* Most watches end by the server's timeout. The next one follows at once, also after a lost
 * connection: it will show whether the server is reachable. */
static void end_watch(struct kube_reflector *r, struct mono now, int code, const char *text)
{
    bool is_short = mono_sub(now, r->started) < SHORT_WATCH_NS;

    if (!r->has_head || (is_short && (code != 0 || r->events == 0))) {
        fail_request(r, now, code != 0 ? text : "closed by the server at once");
        return;
    }
    if (code != 0)
        log_take(r, false, xasprintf("watch interrupted: %s", text));
    start_next(r, now);
}

void kube_reflector_on_end(struct kube_reflector *r, struct mono now, int code, const char *text,
                           const char *resource_version, const char *continue_token)
{
    bool is_same_page = r->continue_token != NULL && str_eq(r->continue_token, continue_token);

    switch (r->phase) {
    case PHASE_IDLE:
    case PHASE_WAITING:
        return;
    case PHASE_LIST:
        if (code != 0)
            fail_request(r, now, text);
        else if (!r->has_head || *resource_version == '\0' || is_same_page)
            fail_request(r, now, "incomplete list");
        else
            end_list(r, now, resource_version, continue_token);
        return;
    case PHASE_WATCH_LIST:
        fail_request(r, now, code != 0 ? text : "ended before all initial objects were sent");
        return;
    case PHASE_WATCH:
        end_watch(r, now, code, text);
        return;
    }
}

static void expire(struct kube_reflector *r, struct mono now)
{
    push(r, REFLECT_CANCEL);
    if (!r->has_head) {
        fail_request(r, now, "no response");
        return;
    }
    if (r->phase == PHASE_WATCH) {
        fail_request(r, now, "no data, not even a bookmark");
        return;
    }
    abandon_set(r);
    r->no_watch_list_until = mono_add(now, WATCH_LIST_AGAIN_NS);
    log_take(r, false, xstrdup("the server does not complete watch-lists"));
    start_next(r, now);
}

void kube_reflector_tick(struct kube_reflector *r, struct mono now)
{
    if (!mono_is_set(r->deadline) || mono_before(now, r->deadline))
        return;
    if (r->phase == PHASE_WAITING)
        start_next(r, now);
    else
        expire(r, now);
}
