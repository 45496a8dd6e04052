/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From MetalLB's objects to the sessions and routes of the node "pandora": real config, decide and
 * peering with the engines.
 */
#pragma once

#include "../../policy/config/world.h"
#include "../../policy/decide/fixture.h"
#include "bench.h"

#define STAGE_NODE "pandora"
enum { STAGE_SERVICES = 2 };

/* No type: the Service does not exist. No IP: it has no address. */
struct stage_service {
    const char *type, *policy, *ip;
    const char *endpoints; /* see struct service_spec */
    const char *labels;    /* see fixture_labels; NULL: none */
};

struct stage {
    struct bench b;
    struct fixture f; /* of the Services */
    struct snapshot *cfg;
    struct decide_node *nodes;
    char holders[STAGE_SERVICES];
    bool changed[STAGE_SERVICES]; /* holder_changed was called; cleared by the test */
};

int stage_set_up(void **state);
int stage_tear_down(void **state);

/* Lines as for struct world; a seed other than 0 shuffles them. A fault fails the test `name`. */
void stage_configure(struct stage *s, const char *name, const char *lines, unsigned seed);
void stage_evaluate(struct stage *s, size_t at, const struct stage_service *row);

void stage_expect(const char *step, const char *what, const char *got, const char *want);
