/* SPDX-License-Identifier: Apache-2.0 */
/* Delays a new configuration while Helm is writing its objects (model/chart_upgrade.h). */
#pragma once

#include "base/timer.h"
#include "kube/kube_watch.h"

/* Sets `hold` if the change concerns the notice of an upgrade. The caller keeps its configuration
 * while that timer is pending. Do not pass the initial list, which can have an abandoned notice. */
void kube_upgrade_on_change(struct timer *hold, const struct kube_change *c);
