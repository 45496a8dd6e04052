/* SPDX-License-Identifier: Apache-2.0 */
#include "tool.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { READ_MAX = 4096 };

struct tool_input {
    struct event_base *base;
    struct event *readable;
    char *bytes; /* unprocessed input; starts at the beginning of a line */
    size_t len, cap;
    void (*on_line)(void *arg, char *line);
    void *arg;
};

static void take_lines(struct tool_input *t)
{
    char *line = t->bytes, *end = t->bytes + t->len, *newline;

    while ((newline = memchr(line, '\n', (size_t)(end - line))) != NULL) {
        *newline = '\0';
        if (t->on_line != NULL)
            t->on_line(t->arg, line);
        line = newline + 1;
    }
    t->len = (size_t)(end - line);
    memmove(t->bytes, line, t->len);
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct tool_input *t = arg;
    ssize_t n;

    (void)what;
    t->bytes = array_grow(t->bytes, &t->cap, t->len + READ_MAX, 1);
    n = read(fd, t->bytes + t->len, READ_MAX);
    if (n <= 0) {
        event_base_loopbreak(t->base);
        return;
    }
    t->len += (size_t)n;
    take_lines(t);
}

struct tool_input *tool_input_new(struct event_base *base, void (*on_line)(void *arg, char *line),
                                  void *arg)
{
    struct tool_input *t = xcalloc(1, sizeof(*t));

    *t = (struct tool_input){.base = base, .on_line = on_line, .arg = arg};
    t->readable = event_new(base, STDIN_FILENO, EV_READ | EV_PERSIST, on_readable, t);
    event_priority_set(t->readable, LOOP_PRIORITY_WORK);
    event_add(t->readable, NULL);
    return t;
}

void tool_input_free(struct tool_input *t)
{
    event_free(t->readable);
    free(t->bytes);
    free(t);
}
