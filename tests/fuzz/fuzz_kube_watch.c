/* SPDX-License-Identifier: Apache-2.0 */
/* Input: the requested kind, and a watch event as a line of JSON or protobuf. */
#include "kube/kube_api.h"
#include "kube/kube_nodes_fsm.h"
#include "kube/kube_wire.h"

#include "fuzz.h"
#include "model/store.h"

#include <assert.h>
#include <string.h>

static void check_event(const struct kube_watch_event *e, size_t len)
{
    const struct kube_item *o = &e->object;
    struct kube_status status = kube_status_of(o->doc);

    assert(value_is(o->doc, VALUE_MAPPING));
    if (o->bytes != NULL) {
        assert(o->len >= 2 && o->len <= len);
        assert(o->bytes[0] == '{' && o->bytes[o->len - 1] == '}');
    }
    assert(o->name != NULL && o->namespace != NULL && o->resource_version != NULL);
    assert(!e->ends_initial_events || e->type == KUBE_WATCH_BOOKMARK);
    assert(kube_node_last_write(o->doc).time_ns >= 0);
    assert(status.code < 1000 && status.message != NULL && status.reason != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(store_freep) struct store *store = store_new();
    CLEANUP(err_done) struct err err = {0};
    const char *line = (const char *)bytes + 1;
    struct kube_watch_event e;
    struct kube_list_meta meta;
    struct kube_item item;
    const struct object *view;
    struct object *o;
    enum object_kind kind;
    bool can_view;

    if (len < 1)
        return 0;
    kind = (enum object_kind)(bytes[0] % OBJECT_KINDS);
    if (kube_list_meta_read(&meta, a, line, len - 1, &err) == 0)
        assert(meta.resource_version != NULL && meta.continue_token != NULL);
    if (kube_listed_read(&item, a, kind, line, len - 1, &err) == 0)
        assert(item.name != NULL && item.namespace != NULL && item.resource_version != NULL);
    if (kube_watch_event_read(&e, a, line, len - 1, &err) < 0)
        return 0;
    check_event(&e, len - 1);
    can_view = kube_item_view(&view, a, &e.object, kind, &err) == 0;
    assert((kube_item_decode(&o, a, &e.object, kind, &err) == 0) == can_view);
    if (!can_view && kind == OBJ_SERVICE)
        object_free(kube_item_salvage_service(a, &e.object));
    if (!can_view)
        return 0;
    assert(o->kind == kind && o->arena == NULL);
    assert(strcmp(o->meta.name, view->meta.name) == 0 && strcmp(o->meta.uid, view->meta.uid) == 0);
    assert(o->meta.name == o->meta.namespace + strlen(o->meta.namespace) + 1);
    store_put_take(store, o);
    assert(store_find(store, kind, o->meta.namespace, o->meta.name) == o);
    return 0;
}
