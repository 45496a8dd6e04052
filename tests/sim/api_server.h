/* SPDX-License-Identifier: Apache-2.0 */
/* The REST interface of the API server, in JSON but for api_nodes.h. It validates nothing but
 * resource versions. */
#pragma once

#include "api_nodes.h"
#include "api_store.h"
#include "base/text.h"
#include "kube/kube_client.h"

enum { KIND_EVENT = -1, KIND_UNKNOWN = -2 };

/* What the path of a request names. Absent parts are "". */
struct api_target {
    int kind;
    const char *namespace, *name, *subresource;
    const char *fields, *labels, *version;
    bool is_watch, sends_initial_events;
    enum api_form form;                                            /* of lists and watches */
    const struct api_object *(*object_at)(int kind, size_t index); /* for these; usually api_at */
};

struct api_target api_target_parse(const struct kube_request *q, struct arena *a);

/* Any request but a watch. Returns the HTTP status. */
unsigned api_serve(struct text *body, const struct api_target *t, const struct kube_request *q,
                   const struct process *author);
unsigned api_refuse(struct text *body, unsigned status); /* with a Status object */

/* The first events of a watch. Changes up to `compacted` are forgotten. False: the watch ends. */
bool api_watch_begin(struct text *body, const struct api_target *t, size_t compacted);
/* Adds the event, if the watch has one for this change. */
void api_watch_event(struct text *body, const struct api_target *t, const struct api_change *c);
