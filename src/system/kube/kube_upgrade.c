/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_upgrade.h"

#include "base/log.h"
#include "model/chart_upgrade.h"

#define HOLD_NS                                                                                    \
    (30 * NS_PER_SEC)        /* the notice stays if Helm fails, and while it waits for Pods        \
                              */
#define SETTLE_NS NS_PER_SEC /* the watches of other kinds may be behind */

void kube_upgrade_on_change(struct timer *hold, const struct kube_change *c)
{
    if (chart_upgrade_objects(c->after) != NULL) {
        log_info("keeping the configuration until Helm has written all objects",
                 F_S("event", "configHeld"));
        timer_in(hold, HOLD_NS);
    } else if (chart_upgrade_objects(c->before) != NULL) {
        timer_in(hold, SETTLE_NS);
    }
}
