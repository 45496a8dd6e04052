/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the links of the gateways in steellb.io/gateway, and why a gateway does not work here. */
#pragma once

#include "base/mem.h"
#include "model/snapshot.h"
#include "model/speaker_report.h"
#include "net/interfaces.h"
#include "net/routes.h"
#include "rules/return_path.h"

struct pool_gateways_question {
    const struct snapshot *cfg;
    const char *node;
    const struct interfaces *interfaces;
    struct routes *routes;
    struct return_path *path; /* NULL: this process cannot write the rules */
};

struct gateway_warning {
    struct gateway_fault fault;
    const char *text; /* "cause; remedy" */
    bool is_of_node;  /* otherwise, it is l2_adv.gateway_fault */
};

struct gateway_faults {
    struct gateway_warning *items; /* at most one for each L2Advertisement */
    size_t count;
};

/* Sets the routes of RETURN_GATEWAYS. */
void pool_gateways_apply(const struct pool_gateways_question *q);
/* The result is in the arena. */
struct gateway_faults pool_gateways_check(const struct pool_gateways_question *q, struct arena *a);
bool gateway_faults_have(const struct gateway_faults *l, const struct gateway_warning *f);
