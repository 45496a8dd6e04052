/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes our ConfigurationState object: creates it at start and again after it is deleted, applies
 * the condition that reports whether the configuration is valid, and computes the result from all
 * of its conditions.
 *
 * MetalLB applies the condition at every pass, with a new time each; we apply it only when it
 * differs from the object's.
 */
#pragma once

#include "kube/kube_cluster.h"

/* The value of metadata.ownerReferences of a status object: a new list with our Pod, or an empty
 * one. */
json_t *cluster_owner_references(const struct cluster *c);

struct config_state;

enum config_state_of { CONFIG_STATE_CONTROLLER, CONFIG_STATE_SPEAKER };

/* `node`: the speaker's node; NULL for the controller. The cluster must outlive it. */
struct config_state *config_state_new(struct cluster *c, enum config_state_of of, const char *node);
struct config_state *config_state_free(struct config_state *s);
DEFINE_CLEANUP(struct config_state, config_state_free);

/* Selects our own object; must be among the selections of the watch. */
struct kube_selection config_state_selection(const struct config_state *s);
/* To be called for every change of an OBJ_CONFIGURATION_STATE, and when the watch has received all
 * of them. */
void config_state_on_change(struct config_state *s);

/* Reports the result of a configuration: NULL when it is valid, else the text after "configuration
 * error: ". */
void config_state_report(struct config_state *s, const char *fault);
/* Sets the message of SPEAKER_REPORT_CONDITION. The controller removes it with NULL. */
void config_state_publish(struct config_state *s, const char *report);

enum { CONFIG_STATE_ANNOTATIONS = 2 };

/* Sets one of up to CONFIG_STATE_ANNOTATIONS annotations of the object, for tools that read the
 * cluster. */
void config_state_annotate(struct config_state *s, const char *key, const char *value);
