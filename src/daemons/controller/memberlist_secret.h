/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Secret with the encryption key of the speakers' gossip, as in MetalLB: created if it does not
 * exist; never changed.
 */
#pragma once

#include <event2/event.h>

#include "kube/kube_client.h"

struct memberlist_secret_options {
    struct event_base *base;
    struct kube_client *client;
    const char *namespace, *name;
    const char *deployment; /* the owner of the Secret */
};

/* Runs the loop until the Secret exists. -errno; `err` says what failed. */
NODISCARD int memberlist_secret_ensure(const struct memberlist_secret_options *options,
                                       struct err *err);
