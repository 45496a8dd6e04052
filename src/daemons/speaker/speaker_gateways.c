/* SPDX-License-Identifier: Apache-2.0 */
/* The Events about steellb.io/gateway. */
#include "speaker/speaker_int.h"

void speaker_on_gateway_fault(void *arg, const struct gateway_warning *f)
{
    struct speaker *sp = arg;
    const struct object *o;

    if (f == NULL) {
        findings_changed(sp, true);
        return;
    }
    o = store_find(sp->cluster.store, OBJ_L2_ADVERTISEMENT, sp->cluster.namespace,
                   f->fault.advertisement);
    if (o != NULL && f->is_of_node)
        kube_event(sp->cluster.events, o, KUBE_EVENT_WARNING, "gatewayUnusable", "%s", f->text);
    else if (o != NULL && speaker_is_first_alive(sp))
        kube_event(sp->cluster.events, o, KUBE_EVENT_WARNING, "InvalidAnnotation", "%s", f->text);
}
