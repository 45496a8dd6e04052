/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state of a cluster, from a script with one edit on each line. Invalid lines have no effect.
 *
 *     from damaged                 starts from damaged.jsonl instead of healthy.jsonl
 *     remove KIND NAME             the name * stands for all objects of the kind
 *     copy KIND NAME NEW_NAME
 *     add JSON
 *     set KIND NAME PATH JSON      a path is like status|conditions|0|type
 *     unset KIND NAME PATH
 *     refuse KIND STATUS           the API server answers lists with that HTTP status
 *     age SECONDS                  moves the clock
 *     explain Service NAME         the Service for `explain`
 *     connect NUMBER               the enum own_result of its own connection
 *     vanish KIND NAME             deletes the object while the web UI watches
 *
 * A path that begins with `report` leads into the message of a speaker's report.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/mem.h"
#include "base/text.h"

struct state {
    json_t *objects;
    json_t *refusals; /* kind -> status */
    json_t *vanishing;
    int64_t now_s;
    unsigned own_result;
    const char *explained;
};

/* The state lives in the arena. */
struct state state_of(const char *script, struct arena *a);
const json_t *state_captured(bool is_damaged);
const char *state_name_of(const json_t *object);
json_t *state_report_of(const json_t *object); /* or NULL */
/* The object as the API server sends it. */
const char *state_dump(const json_t *object, struct arena *a);
/* The content of a file of this directory. The caller frees it. */
char *state_read(const char *name);

/* Appends a random line that fits the state. */
void edit_add_random(struct text *script, const struct state *s, uint64_t *random, struct arena *a);

/* world.c replaces the API server, `kubectl exec`, the clock and the network with the state. */
void world_begin(const struct state *s, struct arena *a);
void world_delete_vanishing(void);
