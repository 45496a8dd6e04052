/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of probe targets, and its stored form: one line of 16 hexadecimal digits for each key. The
 * upper half of a key identifies the Service, and the lower half the IP, the port and the path.
 * The lower half may also identify a Pod that has failed (trace/grace_fsm.h).
 */
#pragma once

#include "base/ip.h"

enum { RESPONSE_SET_MAX = 15000 }; /* the annotations of an object are limited to 256 KiB */

struct response_set {
    uint64_t *keys; /* sorted; owned */
    size_t count, cap;
};

uint64_t response_service_key(const char *uid); /* the lower half is 0 */
uint64_t response_key(const char *uid, struct ip ip, uint16_t port, struct ip via,
                      bool keeps_source);

void response_set_done(struct response_set *s); /* leaves an empty set */
bool response_set_has(const struct response_set *s, uint64_t key);
size_t response_set_count(const struct response_set *s, uint64_t key); /* of that key's Service */
/* Returns false if the set has the key already, or is full. */
bool response_set_add(struct response_set *s, uint64_t key);
/* Removes the keys of all Services whose response_service_key is not in `services`. */
void response_set_retain(struct response_set *s, const struct response_set *services);
/* Returns true if the Service had any keys. */
bool response_set_remove_service(struct response_set *s, uint64_t service_key);

struct response_set response_set_parse(const char *text); /* skips other lines; accepts NULL */
char *response_set_format(const struct response_set *s);  /* the caller frees it */
