/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/pod_security.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"

#include <stdlib.h>

#define PREFIX "pod-security.kubernetes.io/"
#define LEVEL "privileged"

enum { RETRY_S = 5 };

struct pod_security {
    struct kube_writer *writer;
    const char *namespace;
    struct timer retry;
    bool has_failed; /* and has logged it */
};

static enum kube_edit add_labels(void *arg, json_t *object)
{
    const char *const keys[] = {PREFIX "enforce", PREFIX "audit", PREFIX "warn"};
    const struct pod_security *p = arg;
    /* Since Kubernetes 1.21, every namespace has a label: its name. */
    json_t *labels = json_object_get(json_object_get(object, "metadata"), "labels");
    const char *level = json_string_value(json_object_get(labels, keys[0]));

    if (level != NULL) {
        if (!str_eq(level, LEVEL))
            log_warn("the Pod Security level of the namespace rejects the speakers: set its "
                     "label " PREFIX "enforce to " LEVEL,
                     F_S("op", "labelNamespace"), F_S("namespace", p->namespace),
                     F_S("enforce", level));
        return KUBE_EDIT_NOTHING;
    }
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (json_object_get(labels, keys[i]) == NULL)
            json_object_set_new(labels, keys[i], json_string(LEVEL));
    }
    return KUBE_EDIT_WRITE;
}

static void on_written(void *arg, const struct kube_reply *reply)
{
    struct pod_security *p = arg;

    if (reply->code == 0 && reply->status < 300) {
        if (reply->status != 0)
            log_info("the namespace now has the Pod Security level " LEVEL,
                     F_S("op", "labelNamespace"), F_S("namespace", p->namespace));
        return;
    }
    if (!p->has_failed)
        log_warn("cannot label the namespace: if Pod Security rejects the speakers, give it the "
                 "label " PREFIX "enforce=" LEVEL,
                 F_S("op", "labelNamespace"), F_S("namespace", p->namespace),
                 F_S("error", reply->text));
    p->has_failed = true;
    timer_in(&p->retry, RETRY_S * NS_PER_SEC);
}

static void on_attempt(void *arg)
{
    struct pod_security *p = arg;
    const struct kube_edit_request request = {
        .kind = OBJ_NAMESPACE,
        .name = p->namespace,
        .edit = add_labels,
        .done = on_written,
        .arg = p,
    };

    kube_writer_edit(p->writer, &request);
}

struct pod_security *pod_security_new(struct event_base *base, struct kube_writer *writer,
                                      const char *namespace)
{
    struct pod_security *p = xcalloc(1, sizeof(*p));

    p->writer = writer;
    p->namespace = namespace;
    timer_init(&p->retry, base, LOOP_PRIORITY_USUAL, on_attempt, p);
    timer_soon(&p->retry);
    return p;
}

struct pod_security *pod_security_free(struct pod_security *p)
{
    if (p == NULL)
        return NULL;
    timer_stop(&p->retry);
    kube_writer_forget(p->writer, p);
    free(p);
    return NULL;
}
