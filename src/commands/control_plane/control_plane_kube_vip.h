/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration of kube-vip: its flags and environment variables, under the variables' names.
 */
#pragma once

#include "control_plane/control_plane_change.h"
#include "migrate/kube_vip_reader.h"
#include "migrate/kube_vip_wire.h"

/* Its parts are in the arena of `ch`. */
struct kube_vip {
    struct change *ch;
    struct map settings;   /* by name: struct kube_vip_setting */
    bool is_for_all_nodes; /* a DaemonSet or a template, not the file of one node */
    bool is_incomplete;    /* it has settings in other objects or files */
};

/* --- control_plane_kube_vip_manifest.c --- */

/* Finds the kube-vip of the control plane in a manifest, and notes what else ends with it. */
NODISCARD int kube_vip_find(struct kube_vip *k, struct input_bytes *file, struct err *err);

/* --- control_plane_kube_vip_settings.c --- */

/* Reads a container. `objects` has the ConfigMaps and Secrets of the file, by "KIND/NAME". */
void kube_vip_read_container(struct kube_vip *k, const json_t *container, const json_t *objects);
void kube_vip_done(struct kube_vip *k);
/* NULL: not set, or not in this file. */
const char *kube_vip_value(const struct kube_vip *k, const char *name);
/* Returns a setting that has a value, for which the caller adds a note; or NULL. */
const struct kube_vip_setting *kube_vip_take(struct kube_vip *k, const char *name);
/* Does the text have a placeholder of a template, or a reference that was not resolved? */
bool kube_vip_is_placeholder(const char *text);

/* --- control_plane_kube_vip_bgp.c --- */

NODISCARD int kube_vip_take_bgp(struct kube_vip *k, struct control_plane *c, struct err *err);
