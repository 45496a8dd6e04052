/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the router on a link by its router advertisements (RFC 4861), for unnumbered peers, and
 * sends our own, so that the router finds us. These have lifetime 0: we are no default router.
 */
#pragma once

#include <event2/event.h>
#include <net/if.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"

struct ra;

/*
 * The router on that interface has changed; IP_NONE: it has expired, or the interface is down.
 * Called by the loop, never from inside another function; must not call functions of this header.
 */
typedef void (*ra_fn)(void *arg, const char *interface, struct ip router);

NODISCARD int ra_new(struct ra **ret, struct event_base *base, ra_fn fn, void *arg,
                     struct err *err);
struct ra *ra_free(struct ra *r); /* sends a last advertisement on each interface */
DEFINE_CLEANUP(struct ra, ra_free);

struct ra_interface {
    char name[IFNAMSIZ];
    uint32_t ifindex; /* 0: it does not exist */
    struct ip link_local;
    uint8_t mac[6];
    bool up;
};

/*
 * Sets the interfaces, without duplicates; copies them. Call it whenever the list or the state of
 * an interface has changed. An interface that came up, or has another address, starts with quick
 * advertisements. Removed interfaces are not reported any more.
 */
void ra_set_interfaces(struct ra *r, const struct ra_interface *interfaces, size_t count);
/* The present router on the interface; IP_NONE: none. */
struct ip ra_router(const struct ra *r, const char *interface);
/* The next router to try: the one that appeared before `router`; after the oldest, the newest. */
struct ip ra_router_after(const struct ra *r, const char *interface, struct ip router);
