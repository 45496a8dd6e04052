/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks which endpoints of a Service may refuse connections without an alarm. Pure.
 *
 * An endpoint that is only published (model/endpoint.h) is excused for ENDPOINT_START_S after this
 * node first saw it so. None is excused once no endpoint has served for that long.
 *
 * A Pod that has served and is now unready has failed, and has no excuse until it terminates. Its
 * UID and its IP identify it, so a Pod that gets another IP after a reboot starts anew.
 */
#pragma once

#include "base/mono.h"
#include "model/endpoint.h"

struct grace; /* NULL while there is nothing to track; release it with free() */

struct grace_endpoints {
    struct object_list slices;
    bool is_local, has_affinity;
    bool publishes_unready; /* only then are the healthy endpoints remembered */
};

/* Returns true if an endpoint has entered or left the list, or if a failed one terminates. */
bool grace_update(struct grace **g, const struct grace_endpoints *from, struct mono now);

/* Whether the last update has found a new failure. Accepts NULL. */
bool grace_has_new_failure(const struct grace *g);

/* These let a failure outlast the process, and accept NULL. `pod` is never 0. grace_recall asks
 * about the Pods that have been unready since the first update, and returns true if one failed. */
void grace_each_failed(const struct grace *g, void (*fn)(void *arg, uint32_t pod), void *arg);
bool grace_recall(struct grace *g, bool (*has_failed)(void *arg, uint32_t pod), void *arg);

/* These accept NULL. A hop test takes a while, so grace_has_endpoint and grace_on_node include
 * endpoints that have left the list in the last few seconds. */
bool grace_is_running(const struct grace *g, struct mono now);
bool grace_has_endpoint(const struct grace *g, struct ip endpoint, struct mono now);

/* Whether that endpoint, or any for NULL, is still only published but no longer excused. */
bool grace_has_expired(const struct grace *g, const struct ip *endpoint, struct mono now);

enum grace_share {
    GRACE_NONE,
    GRACE_SOME, /* healthy endpoints get some of the node's connections, too */
    GRACE_ALL,
};

/* How many of one client's connections through the node may end at its excused endpoints. */
enum grace_share grace_on_node(const struct grace *g, const char *node, struct mono now);
