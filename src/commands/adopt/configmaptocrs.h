/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the configuration of MetalLB up to 0.12, a YAML text in a ConfigMap, to custom
 * resources. */
#pragma once

#include <jansson.h>

#include "base/text.h"
#include "model/fault.h"
#include "model/object.h"

/* The old configuration, stored in the structs of today's resources where the meaning is the
 * same. */
struct old_pool {
    const char *protocol, *name;
    struct ip_address_pool spec;
    struct bgp_advertisement *advs;
    size_t adv_count;
};

struct old_profile {
    const char *name;
    struct bfd_profile spec;
};

/* Everything lives in the arena. */
struct old_config {
    struct arena *arena;
    const char *namespace; /* of the ConfigMap, or metallb-system */
    struct bgp_peer *peers;
    struct old_pool *pools;
    struct old_profile *profiles;
    size_t peer_count, pool_count, profile_count;
    struct label_set communities;
};

/*
 * Reads a configuration. `bytes` contain one ConfigMap with a configuration, possibly among other
 * objects, or with `only_data` only the text of its key `config`. `name` identifies the file in
 * messages. False after a fault; faults and warnings name the key. Warnings concern keys without
 * effect and ambiguous values.
 */
bool old_config_read(struct old_config *ret, const char *name, const char *bytes, size_t len,
                     bool only_data, struct fault_list *faults, struct fault_list *warnings);
void old_config_done(struct old_config *c); /* accepts a zeroed one */

/* A Kubernetes object, and the key from which it was made: "address-pools[2]". */
struct new_resource {
    json_t *doc;
    char *from;
};

struct new_resources {
    struct new_resource *items;
    size_t count, cap;
};

/* Makes the resources in the order of the output. Changes invalid names with a warning; a name that
 * cannot be corrected is a fault. */
void new_resources_make(struct new_resources *ret, const struct old_config *c,
                        struct fault_list *faults, struct fault_list *warnings);
void new_resources_done(struct new_resources *r);
