/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A finding as JSON, in the report of a speaker and in the output of `steellb probe --hops`:
 *
 *     {"service": "default/web", "address": "192.0.2.240", "port": 80, "cause": "degraded",
 *      "text": "...", "problem": ["node-drops-some", "oak"],
 *      "since": 1797861727, "tried": 64, "passed": 43,
 *      "clientsServed": 5, "clientsWaiting": 0,
 *      "edges": [{"hop": "endpoint", "node": "oak", "endpoint": "198.18.2.7", "port": 8080,
 *                 "tried": 21, "passed": 0}]}
 *
 * The hops are "network", "proxy" and "endpoint". Readers skip other ones. "problem" has a code
 * of model/problem_codes.def and its arguments.
 */
#pragma once

#include <jansson.h>

#include "base/mem.h"
#include "model/finding.h"

enum { FINDING_EDGES_MAX = 48 }; /* in one report */

json_t *finding_problem_json(const struct problem *p); /* NULL for NULL */
const struct problem *finding_problem_decode(const json_t *list, struct arena *a); /* or NULL */

json_t *finding_json(const struct finding *f);
/* False if the address or the cause is not understood. The result lives in the arena. */
bool finding_decode(struct finding *ret, const json_t *o, struct arena *a);
