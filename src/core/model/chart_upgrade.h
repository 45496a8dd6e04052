/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helm writes the objects of the chart value `config` one by one, and deletes last. The states in
 * between can be invalid, or lack an IP or an advertisement. Before it begins, a hook therefore
 * creates a notice: an empty Community, with all objects of the new revision in an annotation.
 * Another hook deletes it afterwards.
 *
 * The webhook refuses the notice if the result would be invalid (webhook/admission_upgrade.h). The
 * controller and the speakers skip the states in between (kube/kube_upgrade.h). The notice is a
 * Community because all three already receive that kind, and an empty one has no effect.
 */
#pragma once

#include "model/object.h"

#define CHART_LABEL_CONFIG "chart.steellb.io/config" /* on the objects of the value `config` */
#define CHART_LABEL_STRICT "chart.steellb.io/strict" /* on a notice: unknown fields are faults */
/* On the notice of a rollback to a revision whose objects were hooks. That rollback restores none
 * of them, and deletes those that were added later. */
#define CHART_LABEL_FIRST "chart.steellb.io/first-revision"
#define CHART_ANNOTATION_OBJECTS "chart.steellb.io/objects"

/* The objects of a notice as a JSON array; NULL for any other object, and for NULL. */
static inline const char *chart_upgrade_objects(const struct object *o)
{
    return o != NULL && o->kind == OBJ_COMMUNITY
               ? label_find(&o->meta.annotations, CHART_ANNOTATION_OBJECTS)
               : NULL;
}
