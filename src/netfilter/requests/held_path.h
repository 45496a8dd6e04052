/* SPDX-License-Identifier: Apache-2.0 */
/* The TCP connections of outside clients that this node's conntrack leads to one Pod. Pure. */
#pragma once

#include "base/mem.h"
#include "requests/handoff_wire.h"

/* The source IP that the Pod sees. */
enum held_source {
    HELD_CLIENT,
    HELD_THIS_NODE, /* the replies come here wherever the Pod is */
    HELD_ENTRY_NODE /* the node that has handed the connections off to this one */
};

struct held_path {
    struct flow_end service, pod;
    enum held_source source;
    /* In a request, the Pod is only challenged, and its connections stay. In the reply, it has
     * missed that challenge. Comparisons ignore this field. */
    bool is_doubtful;
};

/* Zeros are an empty list. */
struct held_paths {
    struct held_path *items;
    size_t count, cap;
};

enum { HELD_PATH_MIN = 14 }; /* bytes */

int held_path_cmp(const void *a, const void *b); /* first by the Service's IP */
void held_path_write(struct wr *w, const struct held_path *p);
/* Marks the reader as bad if the bytes are invalid. */
struct held_path held_path_read(struct rd *r);

void held_paths_add(struct held_paths *all, struct held_path p);
void held_paths_done(struct held_paths *all);
