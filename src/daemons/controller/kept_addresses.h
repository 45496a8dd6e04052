/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers which Service had which address, in pools with the annotation steellb.io/keep, so that
 * a Service that is deleted and created again gets its address back.
 *
 * Each assignment is stored in a ConfigMap (ipam/kept_wire.h) before the Service gets its address.
 * So the ConfigMap is complete whenever the controller exits, and a Service that is deleted
 * meanwhile is detected at the next start.
 */
#pragma once

#include "ipam/ipam.h"
#include "kube/kube_events.h"
#include "kube/kube_writer.h"
#include "model/store.h"

struct kept_addresses;

struct kept_addresses_options {
    struct event_base *base; /* all members are borrowed */
    struct kube_writer *writer;
    struct kube_events *events;
    const struct store *store;
    const char *namespace;
    struct ipam *ipam; /* receives the addresses to keep */
    /* Called once the address is stored, if kept_addresses_note had returned false. */
    void (*stored)(void *arg, const struct object *service);
    void (*released)(void *arg); /* an address is no longer kept */
    void (*rights)(void *arg);   /* the result of kept_addresses_is_forbidden may have changed */
    void *arg;
};

struct kept_addresses *kept_addresses_new(const struct kept_addresses_options *options);
struct kept_addresses *kept_addresses_free(struct kept_addresses *k);
DEFINE_CLEANUP(struct kept_addresses, kept_addresses_free);

/* Loads the ConfigMap, as written by an earlier controller or a user. NULL: it does not exist. */
void kept_addresses_load(struct kept_addresses *k, const struct object *config_map);

/* Call it once the store has all Services: marks the missing ones as deleted. */
void kept_addresses_compare(struct kept_addresses *k);

/* Records a verdict. Returns false if the Service must not get its address yet; see `stored`. */
bool kept_addresses_note(struct kept_addresses *k, const struct object *service,
                         const struct ipam_verdict *v);
void kept_addresses_on_gone(struct kept_addresses *k, const struct object *service);

/* To be called when `ipam` has a new configuration: moves entries to new prefixes, and drops those
 * that the pools do not keep. `before`: the previous configuration, or NULL. */
void kept_addresses_on_snapshot(struct kept_addresses *k, const struct snapshot *before);

void kept_addresses_stop(struct kept_addresses *k); /* starts no more writes */
void kept_addresses_resume(struct kept_addresses *k);
bool kept_addresses_is_forbidden(const struct kept_addresses *k); /* to write the ConfigMap */
