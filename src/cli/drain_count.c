/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/drain_count.h"

#include "base/mono.h"
#include "cli/input.h"
#include "cli/pod_exec.h"
#include "plan/plan_reports.h"

#include <errno.h>

enum { TRIES = 3 }; /* the speaker counts only after it has seen the annotation */
#define PAUSE_NS (2 * NS_PER_SEC)

static int ask(const struct drain_count_options *o, char **argv, struct err *err)
{
    for (int i = 0; i < TRIES; i++) {
        CLEANUP(text_done) struct text reply = {0};
        int count = -1, r = pod_exec_read(&reply, argv, err);
        json_t *status;

        if (r < 0)
            return r;
        status = json_loads(text_str(&reply), 0, NULL);
        r = json_unpack(status, "{s:{s:i}}", "connectionForwarding", "connections", &count);
        json_decref(status);
        if (r == 0 && count >= 0)
            return count;
        sync_api_pause(o->api, PAUSE_NS / 2);
    }
    return err_set(err, -EIO, "its speaker reports no count; check `steellb status --node %s`",
                   o->node);
}

/* The chart enables forwarding with a variable, also where it cannot work. A speaker on which it is
 * not active may have no count, so only --wait asks it. */
static bool reports_forwarding(const struct drain_count_options *o, const struct object *pod,
                               struct arena *a)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_done) struct input in = {0};
    const struct speaker_report *r;
    struct node_reports all;

    if (input_read_kind(&in, o->access, OBJ_CONFIGURATION_STATE, pod->meta.namespace, &err) < 0)
        return o->wait_ns > 0;
    all = node_reports_read(in.manifest.store, a);
    r = node_reports_of(&all, o->node);
    return r != NULL && r->forwarding_obstacle != NULL &&
           (str_empty(r->forwarding_obstacle) || o->wait_ns > 0);
}

int drain_count(const struct drain_count_options *o, struct err *err)
{
    static const char *const words[] = {"status", "--output=json"};
    const struct mono end = mono_add(mono_now(), o->wait_ns);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(input_done) struct input in = {0};
    const struct object *pod;
    char **argv;

    if (input_read_kind(&in, o->access, OBJ_POD, "", err) < 0)
        return -ENOTSUP;
    pod = pod_exec_find(in.manifest.store, o->node);
    if (pod == NULL || !(string_list_has(&pod->pod.args, "--forward-connections") ||
                         reports_forwarding(o, pod, a)))
        return err_set(err, -ENOTSUP,
                       "found no speaker Pod with connection forwarding there; check the chart "
                       "value speaker.netAdmin, and that you may list Pods");
    argv = pod_exec_argv(pod, o->access, words, ARRAY_SIZE(words), a);
    for (int before = -1;;) {
        const int count = ask(o, argv, err);

        if (count >= 0 && count != before) {
            fprintf(o->progress, "open connections through node %s: %d\n", o->node, count);
            (void)fflush(o->progress); /* only progress would be lost */
        }
        if (count <= 0 || !mono_before(mono_now(), end))
            return count;
        before = count;
        sync_api_pause(o->api, PAUSE_NS);
    }
}
