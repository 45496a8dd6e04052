/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helm writes the objects of the chart value `config` one by one, and deletes last. The states in
 * between can be invalid, or lack an IP or an advertisement. Before it begins, a hook therefore
 * creates a notice: an empty Community, with all objects of the new revision in an annotation.
 * Another hook deletes it afterwards, so it stays if Helm fails.
 *
 * The webhook refuses the notice if the result would be invalid (webhook/admission_upgrade.h). The
 * controller and the speakers skip the states in between (kube/kube_upgrade.h), and complete a
 * state that Helm has left behind (config/config_upgrade.h). The notice is a Community because all
 * three already receive that kind, and an empty one has no effect.
 *
 * Both hooks begin by deleting the existing notice, which the cluster may still depend on. Each is
 * therefore preceded by a check: another empty Community, which the webhook can refuse.
 */
#pragma once

#include "base/text.h"
#include "model/object.h"

#define CHART_LABEL_CONFIG "chart.steellb.io/config" /* on the objects of the value `config` */
#define CHART_LABEL_STRICT "chart.steellb.io/strict" /* on a notice: unknown fields are faults */
/* On the notice of a rollback to a revision whose objects were hooks. That rollback restores none
 * of them, and deletes those that were added later. */
#define CHART_LABEL_FIRST "chart.steellb.io/first-revision"
#define CHART_LABEL_LAST_CHECK "chart.steellb.io/last-check" /* the notice is about to end */
#define CHART_ANNOTATION_OBJECTS "chart.steellb.io/objects"
#define CHART_ANNOTATION_PROPOSED "chart.steellb.io/proposed" /* the same, on the first check */
/* The checksum of an object's entry in `config`. Edits with kubectl leave it unchanged. */
#define CHART_ANNOTATION_ENTRY "chart.steellb.io/entry"

/* The objects of a notice as a JSON array; NULL for any other object, and for NULL. */
static inline const char *chart_upgrade_objects(const struct object *o)
{
    return o != NULL && o->kind == OBJ_COMMUNITY
               ? label_find(&o->meta.annotations, CHART_ANNOTATION_OBJECTS)
               : NULL;
}

/* The same for a notice or the check that precedes it. */
static inline const char *chart_upgrade_proposal(const struct object *o)
{
    const char *objects = chart_upgrade_objects(o);

    return objects == NULL && o != NULL && o->kind == OBJ_COMMUNITY
               ? label_find(&o->meta.annotations, CHART_ANNOTATION_PROPOSED)
               : objects;
}

static inline bool chart_upgrade_is_last_check(const struct object *o)
{
    return o != NULL && o->kind == OBJ_COMMUNITY &&
           label_find(&o->meta.labels, CHART_LABEL_LAST_CHECK) != NULL;
}

static inline bool chart_upgrade_is_to_first(const struct object *notice)
{
    return label_find(&notice->meta.labels, CHART_LABEL_FIRST) != NULL;
}

/* Whether the upgrade deletes the object unless the notice has it. Helm leaves an object with the
 * policy `keep`. If the chart has set that, a hook deletes it. */
static inline bool chart_upgrade_owns(const struct object *notice, const struct meta *m)
{
    return label_find(&m->labels, CHART_LABEL_CONFIG) != NULL &&
           (!str_eq(label_find(&m->annotations, "helm.sh/resource-policy"), "keep") ||
            (label_find(&m->annotations, "chart.steellb.io/created-by-hook") != NULL &&
             !chart_upgrade_is_to_first(notice)));
}
