/* SPDX-License-Identifier: Apache-2.0 */
/* What the readers of Cilium's Layer 2 and BGP resources have in common. */
#pragma once

#include "migrate/move.h"

/* All objects of a resource of cilium.io, in the newest version that the cluster has; or NULL. */
json_t *cilium_list(struct move *m, const char *resource);
const char *cilium_what(struct move *m, const json_t *object); /* "KIND NAME" */

/* Does the selector match the labels? NULL matches all. */
bool cilium_matches(const json_t *selector, const json_t *labels);
/* The same for a Service, with the keys for its namespace and name. */
bool cilium_selects(const json_t *selector, const json_t *service);

/*
 * Lets an advertisement select the same Services as `selector`, and marks them as announced. One
 * that selects by namespace or name becomes a label on those Services, and a loss.
 */
void cilium_select_services(struct move *m, const char *what, json_t *advertisement,
                            json_t *selector);

/* A loss for each selected Service with externalIPs. */
void cilium_judge_external_ips(struct move *m, const char *what, const json_t *selector);

/* `secrets`: the namespace of the passwords. */
void cilium_read_bgp(struct move *m, const char *secrets);

#define CILIUM_NAMESPACE_KEY "io.kubernetes.service.namespace"
#define CILIUM_NAME_KEY "io.kubernetes.service.name"
#define CILIUM_L2_CLASS "io.cilium/l2-announcer"
#define CILIUM_BGP_CLASS "io.cilium/bgp-control-plane"

/* The part of a selector about `key`, with that key renamed to `as`; with `key` NULL, the part
 * about real labels. NULL if it is empty. */
json_t *cilium_selector_part(struct move *m, const json_t *selector, const char *key,
                             const char *as);
