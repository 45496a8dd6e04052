/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the settings of a kube-vip container, for `adopt --from` and `control-plane --from`. As in
 * kube-vip, a variable takes precedence over a flag, and an empty variable counts as unset. A
 * reference to a variable whose value is not known stays in the text as $(NAME).
 */
#pragma once

#include <jansson.h>

#include "base/map.h"
#include "base/mem.h"

struct kube_vip_setting {
    const char *name;  /* of the variable; of the flag, if there is no such variable */
    const char *label; /* as it is written: "vip_arp" or "--arp" */
    const char *value; /* not empty; NULL: not known */
    const char *kind, *object, *key; /* the ConfigMap or Secret that has the value, or NULL */
    bool is_expanded;                /* $(NAME) or $$ was replaced in the variable */
    bool is_node_address;            /* the kubelet fills in the address of the node */
    bool is_default;                 /* from ${NAME:=VALUE} in a template */
    bool is_referenced;              /* by $(NAME) in another one */
    bool is_taken;                   /* it has a note */
};

struct kube_vip_source {
    struct arena *arena; /* for the settings */
    /* Returns the ConfigMap or Secret, or NULL if it is not available. */
    const json_t *(*object)(void *arg, const char *kind, const char *name);
    /* An object of envFrom is not available. */
    void (*missing)(void *arg, const char *kind, const char *name);
    /* A part of the container is ignored. Unless `is_lost`, kube-vip ignores it too. */
    void (*ignored)(void *arg, const char *label, bool is_lost, const char *why);
    void *arg;
};

/* The container of kube-vip itself, or with `is_provider` of its cloud provider; or NULL. */
const json_t *kube_vip_container(const json_t *pod_spec, bool is_provider);

/* Fills the map with struct kube_vip_setting by name. Returns false if there may be more. */
bool kube_vip_read(struct map *settings, const json_t *container,
                   const struct kube_vip_source *source);
