/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds what would keep this host from serving an address whose connections it forwards, before it
 * has to. `steellb run` and `steellb control-plane --check` say it in the same words.
 */
#pragma once

#include "base/map.h"
#include "base/mem.h"
#include "model/object.h"
#include "net/interfaces.h"
#include "requests/rules_wire.h"

/* The interfaces and addresses at one moment. */
struct host_view {
    struct arena *arena;   /* owned */
    struct map interfaces; /* by name */
    struct map addresses;  /* struct ip_key -> the name of an interface */
};

void host_view_init(struct host_view *v, const struct interfaces *interfaces);
void host_view_done(struct host_view *v);
const char *host_view_find(const struct host_view *v, struct ip ip); /* its interface, or NULL */

/* What one address needs. */
struct host_needs {
    const char *node;
    struct ip address;
    struct ip own; /* of the node's endpoint, if this host itself must have it; else IP_NONE */
    bool has_local, has_remote; /* endpoints to which it forwards */
    bool is_layer2;
    struct string_list interfaces; /* one of them must exist; empty: any */
};

/* The worst is last. */
enum host_effect {
    HOST_FINE,
    HOST_NOTED,       /* nothing follows from it here */
    HOST_LOCAL_ONLY,  /* serves with its own endpoint alone */
    HOST_LAST_RESORT, /* could serve, but not give the address to another node */
    HOST_UNFIT,       /* cannot serve */
};

/* Calls `fn` for each fault, with a sentence that has cause and remedy. Returns the worst. */
typedef void (*host_fault_fn)(void *arg, enum host_effect effect, const char *text);
enum host_effect host_check(const struct host_needs *needs, const struct host_view *view,
                            const struct host_kernel *kernel, host_fault_fn fn, void *arg);
