/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces net/interfaces.c and net/routes.c: a test says which interfaces and addresses the host
 * has. There is a route to each of their networks. */
#pragma once

#include "net/interfaces.h"

void fake_interfaces_reset(void);

/* `addresses`: "198.18.0.1/24 2001:db8::1/64". The interface is up. */
void fake_interface_put(const char *name, uint32_t ifindex, const char *addresses);
struct interface *fake_interface(const char *name); /* the caller may modify it */
void fake_interface_del(const char *name);
void fake_interfaces_changed(void); /* calls the monitor's callback */

/* Gives every interface a default route through that gateway. */
void fake_gateway_put(struct ip gateway);

/* Sets the default route, and reports it. A gateway of the family IP_NONE removes it. */
void fake_default_route_put(struct ip gateway, uint32_t ifindex);

/* Removes the routes to the networks of that interface, and reports it; 0: all are back. */
void fake_route_del(uint32_t ifindex);

void fake_neighbours_set(struct ip first, unsigned count); /* consecutive, on every interface */
void fake_unresolved_set(struct ip ip, unsigned count);    /* so often, on every interface */
