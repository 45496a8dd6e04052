/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Addresses that Services have released, but that their status may still have.
 *
 * `ipam` gives such an address to the next Service at once, as a plan does, and the write of that
 * Service waits here. If the write that removes the address is stuck, `ipam` withholds it, so that
 * the next Service can get another.
 */
#pragma once

#include "ipam/ipam.h"

struct vacating;

struct vacating_options {
    struct ipam *ipam; /* borrowed */
    /* The state of an address for which the Service waited has changed. Must not call
     * vacating_change. */
    void (*wake)(void *arg, const char *service);
    void (*released)(void *arg); /* an address is no longer withheld */
    void *arg;
};

struct vacating *vacating_new(const struct vacating_options *options);
struct vacating *vacating_free(struct vacating *v); /* calls nothing */

enum vacancy {
    VACANCY_FREE,
    VACANCY_SOON,  /* a write that removes it is under way */
    VACANCY_STUCK, /* that write keeps failing, or is delayed */
};

/* Records that the state of the address in the status of one Service has changed: `to` is not
 * `from`. */
void vacating_change(struct vacating *v, struct ip ip, enum vacancy from, enum vacancy to);

/* The state of the address over all Services. */
enum vacancy vacating_state(const struct vacating *v, struct ip ip);

/* Asks for one call of `wake`. The address is not free. `service` is copied. */
void vacating_wait(struct vacating *v, struct ip ip, const char *service);
