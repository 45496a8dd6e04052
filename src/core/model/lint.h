/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Warnings about likely mistakes: fields, kinds and annotations that are meant for MetalLB but do
 * not exist. `kubectl apply` refuses most of them; in a file they would be ignored, and the rest of
 * the object might get another meaning. The valid names are those in the decoder's tables.
 */
#pragma once

#include <jansson.h>

#include "model/fault.h"
#include "model/object.h"

/* Warns about each field that the schema of the document's kind lacks. Only for MetalLB's kinds. */
void lint_fields(const json_t *doc, struct fault_list *warnings);
/* Warns about a misspelled loadBalancerSourceRanges in a Service, which would admit every client.
 */
void lint_source_ranges(const json_t *doc, struct fault_list *warnings);

/* Warns about a document that object_decode ignored because its kind or version does not exist, if
 * it belongs to MetalLB or resembles a known kind. True when it has warned. */
bool lint_kind(const json_t *doc, struct origin origin, struct fault_list *warnings);

/* Warns about unknown annotations with a prefix of MetalLB or SteelLB, about
 * an invalid weight of a Node, and about labels that should be annotations. */
void lint_annotations(const struct object *o, struct fault_list *warnings);

/* The part of those about invalid values of the annotations yield, monitor and addresses. */
void lint_values(const struct object *o, struct fault_list *warnings);
