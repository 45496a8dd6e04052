/* SPDX-License-Identifier: Apache-2.0 */
#include "scene.h"

#include "base/log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEP_MS = 50, PATIENCE_MS = 10000 };

int scene_set_up(void **state)
{
    struct world *w = *state = xcalloc(1, sizeof(struct world));

    log_set_silent();
    world_init(w, "");
    world_synced(w);
    world_settle(w);
    return 0;
}

int scene_tear_down(void **state)
{
    world_done(*state);
    free(*state);
    return 0;
}

void scene_put(struct world *w, const char *format, ...)
{
    CLEANUP(xfreep) char *json = NULL;
    va_list args;

    va_start(args, format);
    assert_true(vasprintf(&json, format, args) > 0);
    va_end(args);
    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    world_put(w, json);
}

void scene_service(struct world *w, const char *name, const char *meta, const char *spec)
{
    world_service_meta(w, name, meta, spec);
    world_settle(w);
}

void scene_delete_unseen(enum object_kind kind, const char *name)
{
    world_delete(kind, kind == OBJ_SERVICE ? "default" : "metallb-system", name);
    server_lose_last();
}

void scene_tell(struct world *w)
{
    while (server_tell())
        ;
    world_loop(w);
}

void scene_serve(struct world *w, int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        for (world_loop(w); world_request(w, 0) != NULL; world_loop(w))
            world_answer(w, 0, false);
        world_pass(w, STEP_MS);
    }
}

/* The index in fake_server.requests of the oldest pending request. */
static size_t oldest(struct world *w)
{
    const char *line = world_request(w, 0);
    size_t i = w->answered;

    while (fake_server.requests[i].line != line)
        i++;
    return i;
}

/* Returns whether a request with that part is the oldest pending one. */
static bool serve_others(struct world *w, const char *part)
{
    for (scene_tell(w); world_request(w, 0) != NULL; scene_tell(w)) {
        if (part != NULL && strstr(world_request(w, 0), part) != NULL)
            return true;
        world_answer(w, 0, false);
    }
    return false;
}

unsigned scene_refuse(struct world *w, const char *part, unsigned status, int64_t ms)
{
    unsigned count = 0;

    for (; ms > 0; ms -= STEP_MS) {
        for (; serve_others(w, part); count++)
            server_answer(oldest(w), status == 0 ? -ECONNRESET : 0, status, "");
        world_pass(w, STEP_MS);
    }
    return count;
}

void scene_run(struct world *w, int64_t ms)
{
    (void)scene_refuse(w, NULL, 0, ms); /* it refuses none */
    (void)serve_others(w, NULL);
}

size_t scene_await(struct world *w, const char *part)
{
    for (int ms = 0; !serve_others(w, part); ms += STEP_MS) {
        if (ms >= PATIENCE_MS)
            fail_msg("no request has %s", part);
        world_pass(w, STEP_MS);
    }
    return oldest(w);
}

size_t scene_events(const char *part)
{
    size_t count = 0;

    for (const char *at = text_str(&fake_server.events); (at = strstr(at, part)) != NULL; at++)
        count++;
    return count;
}

bool scene_reports(const char *part)
{
    CLEANUP(xfreep)
    char *state = json_dumps(world_document(OBJ_CONFIGURATION_STATE, "controller"), 0);

    return state != NULL && strstr(state, part) != NULL;
}
