/* SPDX-License-Identifier: Apache-2.0 */
#include "status/control.h"

#include "base/mem.h"
#include "base/thread.h"
#include "base/timer.h"
#include "net/listener.h"
#include "net/local_socket.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CONTROL_CHILDREN_MAX = 8 };

struct control_children {
    pid_t pids[CONTROL_CHILDREN_MAX];
    size_t count;
    bool held; /* no new child may be started */
    struct event ended;
    void (*has_room)(void *arg); /* after some have ended */
    void *arg;
};

int control_address_fill(struct control_address *ret, const char *path, struct err *err)
{
    struct control_address a = {.un = {.sun_family = AF_UNIX}};
    size_t len = strlen(path);

    if (len >= sizeof(a.un.sun_path))
        return err_set(err, -ENAMETOOLONG, "control socket %s: the path is longer than %zu bytes",
                       path, sizeof(a.un.sun_path) - 1);
    memcpy(a.un.sun_path, path, len);
    a.len = sizeof(a.un);
    if (*path == '@') {
        a.un.sun_path[0] = '\0';
        a.len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    }
    *ret = a;
    return 0;
}

char *control_address_of_container(void)
{
    char name[64] = "";
    ssize_t len = readlink("/proc/self/ns/mnt", name, sizeof(name) - 1); /* "mnt:[4026531841]" */

    return xasprintf("@steellb/speaker/%.*s", len > 0 ? (int)len : 0, name);
}

/*
 * Long replies of the control socket. With 10,000 Services the whole status takes longer to make
 * than the detection time of a fast BFD session. So a forked child builds it from the state at the
 * fork and waits for the client, while the loop goes on.
 */

enum { CHILD_S = 10 }; /* timeout for the client to read */

/* --- in the child --- */

/* Termination signals kill the child at once, without the speaker's shutdown sequence. */
static void reset_signals(void)
{
    static const int ends[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
        (void)signal(ends[i], SIG_DFL);
}

static void write_all(int fd, const char *bytes, size_t len)
{
    while (len > 0) {
        ssize_t n = write(fd, bytes, len);

        if (n < 0 && errno != EINTR)
            return; /* the client is gone */
        bytes += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
}

/* Closes all inherited descriptors: a connection that the speaker closes meanwhile must not stay
 * open because a client reads slowly. */
[[noreturn]] static void child_run(int client, json_t *(*reply)(void *arg), void *arg)
{
    char *body;

    reset_signals();
    (void)alarm(CHILD_S);
    body = json_dumps(reply(arg), JSON_INDENT(2));
    if (body == NULL || dup2(client, STDIN_FILENO) < 0 || fcntl(STDIN_FILENO, F_SETFL, 0) < 0)
        _exit(1);
    (void)close_range(STDERR_FILENO + 1, UINT_MAX, 0); /* before Linux 5.9: they stay open */
    write_all(STDIN_FILENO, body, strlen(body));
    write_all(STDIN_FILENO, "\n", 1);
    _exit(0);
}

/* --- in the parent --- */

static void on_ended(evutil_socket_t, short, void *arg)
{
    struct control_children *c = arg;
    size_t left = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (waitpid(c->pids[i], NULL, WNOHANG) == 0)
            c->pids[left++] = c->pids[i];
    }
    c->count = left;
    if (left < CONTROL_CHILDREN_MAX)
        c->has_room(c->arg);
}

static void control_children_init(struct control_children *c, struct event_base *base,
                                  void (*has_room)(void *arg), void *arg)
{
    *c = (struct control_children){.has_room = has_room, .arg = arg};
    (void)event_assign(&c->ended, base, SIGCHLD, EV_SIGNAL | EV_PERSIST, on_ended, c);
    (void)event_add(&c->ended, NULL); /* fails only without memory */
}

/* the remaining children end by themselves */
static void control_children_done(struct control_children *c)
{
    event_del(&c->ended);
}

/*
 * Forks a child that sends the result of `reply` to the client as one document. The caller closes
 * its own copy of `client`. 0; -EBUSY: too many children, or control_hold is active; else -errno.
 */
NODISCARD static int control_children_reply(struct control_children *c, int client,
                                            json_t *(*reply)(void *arg), void *arg)
{
    pid_t child;

    if (c->held || c->count == CONTROL_CHILDREN_MAX)
        return -EBUSY;
    child = fork();
    if (child < 0)
        return -errno;
    if (child == 0)
        child_run(client, reply, arg);
    c->pids[c->count++] = child;
    return 0;
}

enum { CLIENTS_MAX = 64 };

/* A client sends its request with the connection, or none. */
static const struct timeval request_timeout = {.tv_usec = 200000};
/* How long a client may stop reading: a user may be viewing the listing in a pager. */
static const struct timeval read_timeout = {.tv_sec = 30};
#define FORK_RETRY_NS (5 * NS_PER_MS)

struct control {
    struct event_base *base;
    struct control_reply *(*ask)(void *arg, const char *request);
    json_t *(*reply)(void *arg);
    void *arg;
    struct listener listener;
    char *path;                          /* owned; the socket file is ours to remove */
    struct client *clients[CLIENTS_MAX]; /* the oldest first */
    size_t client_count;
    struct control_children children;
};

struct client {
    struct control *control;
    struct bufferevent *stream;
    bool has_asked, waits;
    struct control_reply *reply; /* owned; NULL: no request yet, or the reply is complete */
    struct timer turn;           /* retries a fork, or continues a reply that produced no portion */
};

/* --- replies of one portion --- */

struct document {
    struct control_reply reply;
    json_t *json; /* a reference */
};

static bool document_next(struct control_reply *a, struct text *out)
{
    struct document *d = container_of(a, struct document, reply);
    char *body = json_dumps(d->json, JSON_INDENT(2));

    if (body != NULL) /* else the client sees the connection end */
        text_printf(out, "%s\n", body);
    free(body);
    return false;
}

static void document_free(struct control_reply *a)
{
    struct document *d = container_of(a, struct document, reply);

    json_decref(d->json);
    free(d);
}

struct control_reply *control_document_take(json_t *document_take)
{
    struct document *d = xcalloc(1, sizeof(*d));

    d->reply = (struct control_reply){.next = document_next, .free = document_free};
    d->json = document_take;
    return &d->reply;
}

struct control_reply *control_refusal(const char *why)
{
    return control_document_take(json_pack("{s:s}", "error", why));
}

/* --- clients --- */

static void client_free(struct client *k)
{
    struct control *c = k->control;
    size_t i = 0;

    while (c->clients[i] != k)
        i++;
    memmove(&c->clients[i], &c->clients[i + 1], (c->client_count - i - 1) * sizeof(*c->clients));
    c->client_count--;
    if (k->reply != NULL)
        k->reply->free(k->reply);
    timer_stop(&k->turn);
    bufferevent_free(k->stream);
    free(k);
}

/* At most one portion; the next one when the stream has taken it. */
static void client_go_on(struct client *k)
{
    CLEANUP(text_done) struct text portion = {0};
    bool more = k->reply->next(k->reply, &portion);

    if (!more) {
        k->reply->free(k->reply);
        k->reply = NULL;
    }
    if (portion.len > 0 && bufferevent_write(k->stream, portion.chars, portion.len) < 0) {
        client_free(k);
        return;
    }
    if (portion.len > 0)
        return;
    if (more) /* not timer_soon, which would run before the loop polls its sockets */
        timer_in(&k->turn, k->reply->pause_ns);
    else
        client_free(k);
}

/* Forks for the whole status. The client waits while there are too many children, or a hold. */
static void client_hand_over(struct client *k)
{
    struct control *c = k->control;
    int r;

    if (thread_prevents_fork()) {
        timer_in(&k->turn, FORK_RETRY_NS);
        return;
    }
    timer_stop(&k->turn);
    r = control_children_reply(&c->children, bufferevent_getfd(k->stream), c->reply, c->arg);
    k->waits = r == -EBUSY;
    if (k->waits)
        return;
    if (r == 0) {
        client_free(k);
        return;
    }
    k->reply = control_refusal("no process can be started for the answer");
    client_go_on(k);
}

static void on_turn(void *arg)
{
    struct client *k = arg;

    if (k->reply != NULL)
        client_go_on(k);
    else
        client_hand_over(k);
}

static void on_room(void *arg)
{
    const struct control *c = arg;
    size_t i = 0;

    while (i < c->client_count && c->children.count < CONTROL_CHILDREN_MAX) {
        size_t before = c->client_count;

        if (c->clients[i]->waits)
            client_hand_over(c->clients[i]);
        i += c->client_count == before; /* else the next one has moved up */
    }
}

/* From here on nothing is read. */
static void client_ask(struct client *k, const char *request)
{
    const struct control *c = k->control;

    bufferevent_disable(k->stream, EV_READ);
    bufferevent_set_timeouts(k->stream, NULL, &read_timeout);
    k->has_asked = true;
    k->reply = c->ask(c->arg, request);
    if (k->reply != NULL)
        client_go_on(k);
    else
        client_hand_over(k);
}

static void on_client_request(struct bufferevent *stream, void *arg)
{
    struct evbuffer *input = bufferevent_get_input(stream);
    struct client *k = arg;
    char *line = evbuffer_readln(input, NULL, EVBUFFER_EOL_CRLF);

    if (line != NULL)
        client_ask(k, line);
    else if (evbuffer_get_length(input) >= CONTROL_REQUEST_MAX)
        client_free(k);
    free(line);
}

static void on_client_taken(struct bufferevent *, void *arg)
{
    struct client *k = arg;

    if (k->reply != NULL)
        client_go_on(k);
    else if (k->has_asked)
        client_free(k);
}

/*
 * Timeout or EOF without a whole line: what has arrived is the request. If this process itself was
 * stalled for that long, the request is still in the socket; read it, since closing a socket with
 * unread data resets the connection.
 */
static void ask_without_line(struct client *k)
{
    char request[CONTROL_REQUEST_MAX] = "";
    size_t len = bufferevent_read(k->stream, request, sizeof(request) - 1);

    if (recv(bufferevent_getfd(k->stream), request + len, sizeof(request) - 1 - len, MSG_DONTWAIT) <
        0)
        request[len] = '\0'; /* nothing more */
    request[strcspn(request, "\r\n")] = '\0';
    client_ask(k, request);
}

static void on_client_event(struct bufferevent *, short what, void *arg)
{
    struct client *k = arg;
    bool has_ended = (what & BEV_EVENT_EOF) != 0 || what == (BEV_EVENT_READING | BEV_EVENT_TIMEOUT);

    if (!k->has_asked && (what & BEV_EVENT_READING) != 0 && has_ended)
        ask_without_line(k);
    else
        client_free(k); /* failed, or the client does not read */
}

static void add_client(struct control *c, int fd)
{
    struct bufferevent *stream = NULL;
    struct client *k;

    if (*c->path != '@' || local_socket_trusts(fd))
        stream = bufferevent_socket_new(c->base, fd, BEV_OPT_CLOSE_ON_FREE);
    if (stream == NULL) {
        close(fd);
        return;
    }
    if (c->client_count == CLIENTS_MAX)
        client_free(c->clients[0]); /* the oldest is the most likely to be stuck */
    k = xcalloc(1, sizeof(*k));
    k->control = c;
    k->stream = stream;
    c->clients[c->client_count++] = k;
    timer_init(&k->turn, c->base, LOOP_PRIORITY_WORK, on_turn, k);
    bufferevent_priority_set(stream, LOOP_PRIORITY_WORK);
    bufferevent_setwatermark(stream, EV_READ, 0, CONTROL_REQUEST_MAX);
    bufferevent_setcb(stream, on_client_request, on_client_taken, on_client_event, k);
    bufferevent_set_timeouts(stream, &request_timeout, NULL);
    bufferevent_enable(stream, EV_READ);
}

static int accept_one(void *arg, int listener)
{
    int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0)
        return -errno;
    add_client(arg, fd);
    return 0;
}

static bool is_socket(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && S_ISSOCK(st.st_mode);
}

/* A socket file without a listener is left over from a process that was killed. Connecting to a
 * file of another type is refused as well. */
static bool is_stale(const struct control_address *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool refused;

    if (fd < 0)
        return false;
    refused = connect(fd, (const struct sockaddr *)&address->un, address->len) < 0 &&
              errno == ECONNREFUSED;
    close(fd);
    return refused;
}

/* Returns the listening descriptor or -errno. The mode is set before the name can be seen. */
static int listen_at(const struct control_address *address)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    mode_t before;
    int r;

    if (fd < 0)
        return -errno;
    before = umask(0177);
    r = bind(fd, (const struct sockaddr *)&address->un, address->len);
    umask(before);
    if (r == 0)
        r = listen(fd, 8);
    if (r == 0)
        return fd;
    r = -errno;
    close(fd);
    return r;
}

int control_open(struct control **ret, const struct control_options *options, struct err *err)
{
    const char *path = options->path;
    struct control_address address;
    struct control *c;
    int fd, r;

    r = control_address_fill(&address, path, err);
    if (r < 0)
        return r;
    if (is_socket(path) && is_stale(&address))
        (void)unlink(path); /* if that fails, binding says why */
    fd = listen_at(&address);
    if (fd == -EADDRINUSE && *path != '@' && !is_socket(path))
        return err_set(err, fd, "control socket %s: there is something else of that name", path);
    if (fd == -EADDRINUSE)
        return err_set(err, fd,
                       "control socket %s: another process answers there; give each its own "
                       "--control-socket",
                       path);
    if (fd < 0)
        return err_set(err, fd, "control socket %s: %s", path, strerror(-fd));
    c = xcalloc(1, sizeof(*c));
    c->base = options->base;
    c->ask = options->ask;
    c->reply = options->reply;
    c->arg = options->arg;
    c->path = xstrdup(path);
    control_children_init(&c->children, c->base, on_room, c);
    listener_start(&c->listener, &(struct listener_options){
                                     .base = c->base,
                                     .priority = LOOP_PRIORITY_USUAL,
                                     .fd = fd,
                                     .what = "control socket",
                                     .accept = accept_one,
                                     .arg = c,
                                 });
    *ret = c;
    return 0;
}

void control_hold(struct control *c, bool held)
{
    if (c == NULL)
        return;
    c->children.held = held;
    on_room(c);
}

struct control *control_close(struct control *c)
{
    if (c == NULL)
        return NULL;
    listener_stop(&c->listener);
    control_children_done(&c->children);
    while (c->client_count > 0)
        client_free(c->clients[0]);
    close(c->listener.options.fd);
    if (*c->path != '@')
        (void)unlink(c->path); /* after a switch of user the folder may refuse the removal; the next
                                  start finds a stale file */
    free(c->path);
    free(c);
    return NULL;
}
