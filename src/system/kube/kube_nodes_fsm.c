/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_nodes_fsm.h"

#include "base/random.h"

#include <string.h>

/* --- one write --- */

/* `fields` is a tree in JSON, such as {"f:status":{"f:conditions":{"k:{\"type\":\"Ready\"}":{}}}}.
 * A list without members is owned as a whole. */
static bool may_own_status(const char *fields)
{
    return *fields != '{' || strstr(fields, "NetworkUnavailable") != NULL ||
           strstr(fields, "\"f:addresses\"") != NULL || strstr(fields, "\"f:taints\"") != NULL ||
           strstr(fields, "\"f:unschedulable\"") != NULL ||
           strstr(fields, "\"f:conditions\":{}") != NULL;
}

struct kube_node_write kube_node_last_write(const struct value *doc)
{
    struct kube_node_write last = {0};

    VALUE_EACH (value_get(value_get(doc, "metadata"), "managedFields"), entry) {
        const struct value *time = value_get(entry, "time");

        if (!value_is(time, VALUE_TIME) || time->integer < last.time_ns)
            continue;
        if (time->integer > last.time_ns)
            last = (struct kube_node_write){.time_ns = time->integer};
        if (may_own_status(value_get_chars(value_get(entry, "fieldsV1"), "Raw")))
            last.may_have_status = true;
    }
    return last;
}

/* Without a later time, the latest entry need not be that of the writer: two writes in one second,
 * API servers whose clocks differ, or a write that only removes fields. */
bool kube_node_keeps_status(const struct node *stored, struct kube_node_write write)
{
    return stored != NULL && stored->written_ns != 0 && write.time_ns > stored->written_ns &&
           !write.may_have_status && !stored->network_unavailable && !stored->is_silent &&
           !stored->is_cordoned;
}

void kube_node_copy_status(struct node *to, const struct node *from)
{
    to->network_unavailable = from->network_unavailable;
    to->is_silent = from->is_silent;
    to->is_unready = from->is_unready;
    to->internal_v4 = from->internal_v4;
    to->internal_v6 = from->internal_v6;
    to->external_v4 = from->external_v4;
    to->external_v6 = from->external_v6;
}

/* --- the watch --- */

void kube_nodes_on_event(struct kube_nodes_fsm *f, struct mono now, bool keeps_status)
{
    if (!keeps_status)
        f->full_until = mono_add(now, KUBE_NODES_FULL_NS +
                                          (int64_t)random_below(&f->random, KUBE_NODES_FULL_NS));
    f->metadata_suffices = !mono_is_set(f->full_until) || mono_is_due(f->full_until, now);
}

void kube_nodes_on_item(struct kube_nodes_fsm *f, struct mono now, struct kube_node_write write)
{
    kube_nodes_on_event(f, now, write.time_ns != 0);
}
