/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether an interface leads to other hosts, and when its path to them changes. The carrier does
 * not tell: a bridge keeps it while a virtual machine is on it, a bond without miimon always, and a
 * VLAN or macvlan has that of its parent.
 *
 * The uplinks of a bond are its ports. Those of a bridge are its ports but taps, dummies and veths;
 * a veth named eth* is one, since that is how a node in a container has its cable. A bridge that
 * never had an uplink, like those of network plugins, works as long as it has a carrier.
 */
#pragma once

#include "base/map.h"
#include "net/interface_wire.h"

struct uplink_state {
    struct link_message link; /* the latest */

    /* Results of uplinks_update. */
    bool works;            /* it has a carrier, and so has what it depends on */
    uint32_t path_changes; /* counts the times at which switches had to learn its port again */

    /* Private. */
    bool had_uplink, is_notified, is_evaluated, has_new_path;
    uint64_t ports; /* a digest of the uplinks in use */
};

/* Stores a message about the interface. `s` begins as zeros. */
void uplink_state_set(struct uplink_state *s, const struct link_message *m);

/* Renews the results of all interfaces, by ifindex: uint32_t -> struct uplink_state. */
void uplinks_update(const struct map *all);
