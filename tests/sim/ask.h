/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the real `status` and `explain`, and the source of the web UI, against the objects of
 * ask_view.h. They run as on a machine that has neither kubectl nor a route to the Services.
 */
#pragma once

#include "facts.h"

struct answer {
    int exit_status;
    json_t *json; /* NULL: it was not asked */
};

struct answers {
    struct answer status, explain[SERVICES];
    struct answer sessions;  /* `status bgp` */
    json_t *peers;           /* the web UI's document of that name */
    json_t *attention;       /* likewise */
    json_t *rows;            /* its rows of Services, by key */
    json_t *pages[SERVICES]; /* its documents of single Services */
};

/* Output that is not valid JSON violates the rule D1. To save time, `explain` covers only a third
 * of the Services in turn, unless `is_thorough`. */
struct answers ask_all(bool is_thorough);
void answers_done(struct answers *a);

struct service_key {
    char s[16];
};
struct service_key service_key(int service); /* "shop/s0" */
