/* SPDX-License-Identifier: Apache-2.0 */
#include "net/uplinks.h"

#include <string.h>

/* Linux stacks at most 8 interfaces (MAX_NEST_DEV). */
enum { DEPTH_MAX = 16 };

void uplink_state_set(struct uplink_state *s, const struct link_message *m)
{
    if (m->is_of_bridge) {
        s->link.is_blocked = m->is_blocked;
        return;
    }
    s->is_notified = s->is_notified || m->notifies_peers;
    s->link = *m;
}

static bool has_ports(const struct link_message *m)
{
    return m->kind == INTERFACE_BRIDGE || m->kind == INTERFACE_BOND || m->kind == INTERFACE_TEAM;
}

static bool is_uplink(const struct link_message *port, const struct link_message *master)
{
    if (port->master != master->ifindex)
        return false;
    if (master->kind != INTERFACE_BRIDGE)
        return true;
    if (port->kind == INTERFACE_VETH)
        return strncmp(port->name, "eth", strlen("eth")) == 0;
    return port->kind != INTERFACE_LOCAL;
}

static void evaluate(const struct map *all, struct uplink_state *s, int depth);

/* Differs for other ports, and after a loss of carrier that was too short for an event. */
static uint64_t digest_of(const struct link_message *port)
{
    return ((uint64_t)port->carrier_ups << 32) + port->ifindex;
}

/* Returns whether an uplink works. A monitored bond is about to replace an active port that has
 * failed, so any port will do; one without monitoring never does that. */
static bool evaluate_ports(const struct map *all, struct uplink_state *s, int depth)
{
    bool any = false;
    uint64_t ports = 0;

    MAP_EACH (all, e) {
        struct uplink_state *port = e->value;
        bool is_active = s->link.active_port == 0 || s->link.active_port == port->link.ifindex;

        if (!is_uplink(&port->link, &s->link))
            continue;
        s->had_uplink = true;
        evaluate(all, port, depth + 1);
        if (!port->works || port->link.is_blocked)
            continue;
        any = any || is_active || s->link.is_monitored;
        if (is_active) {
            ports += digest_of(&port->link);
            s->has_new_path = s->has_new_path || port->has_new_path;
        }
    }
    s->has_new_path = s->has_new_path || (ports != s->ports && ports != 0);
    s->ports = ports;
    return any || !s->had_uplink;
}

/* Messages come one by one, so for a moment interfaces can seem to depend on each other in a
 * circle; `is_evaluated` ends it. */
static void evaluate(const struct map *all, struct uplink_state *s, int depth)
{
    struct uplink_state *parent = map_find(all, &s->link.parent, sizeof(s->link.parent));

    if (s->is_evaluated)
        return;
    s->is_evaluated = true;
    s->works = s->link.carrier;
    s->has_new_path = s->is_notified;
    s->is_notified = false;
    if (depth < DEPTH_MAX && has_ports(&s->link)) {
        s->works = evaluate_ports(all, s, depth) && s->link.carrier;
    } else if (depth < DEPTH_MAX && parent != NULL) {
        evaluate(all, parent, depth + 1);
        s->works = s->link.carrier && parent->works;
        s->has_new_path = s->has_new_path || parent->has_new_path;
    }
    s->path_changes += s->has_new_path ? 1 : 0;
}

void uplinks_update(const struct map *all)
{
    MAP_EACH (all, e)
        ((struct uplink_state *)e->value)->is_evaluated = false;
    MAP_EACH (all, e)
        evaluate(all, e->value, 0);
}
