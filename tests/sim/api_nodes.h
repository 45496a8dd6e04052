/* SPDX-License-Identifier: Apache-2.0 */
/* What the API server does for Nodes only: it records who wrote them, and sends them as protobuf,
 * in full or as metadata. Speakers rely on both (kube/kube_nodes_fsm.h). */
#pragma once

#include "api_store.h"
#include "base/text.h"

enum api_form { API_JSON, API_PROTOBUF, API_PROTOBUF_METADATA };

/* Updates metadata.managedFields of `json`, which has those of `old`. NULL: it is created. */
void api_node_note_write(json_t *json, const struct api_object *old);

void api_nodes_list(struct text *body, enum api_form form);
void api_node_event(struct text *body, enum api_form form, const char *type, const json_t *node);
void api_nodes_expired(struct text *body); /* the ERROR event with 410 */
