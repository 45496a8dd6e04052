/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interfaces on which an address is announced. Thousands of Services share a few rules, so
 * equal rules are one object, and can be compared by pointer.
 */
#pragma once

#include "base/map.h"
#include "model/object.h"

struct rule {
    bool all_interfaces;
    struct string_list interfaces; /* names, when not all; owned */
    size_t refs;
    struct map *set; /* the map that contains it */
    size_t key_len;
    char key[];
};

/* Returns a new reference to the rule in `set`, which must outlive its rules. */
struct rule *rule_ref(struct map *set, bool all_interfaces, const struct string_list *interfaces);
struct rule *rule_unref(struct rule *r); /* accepts NULL, returns NULL */

static inline bool rule_allows(const struct rule *r, const char *interface)
{
    return r->all_interfaces || string_list_has(&r->interfaces, interface);
}

/* Another reference to the same rule. */
static inline struct rule *rule_share(struct rule *r)
{
    r->refs++;
    return r;
}
