/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/explain_answer.h"

#include "base/mem.h"
#include "cli/pod_exec.h"
#include "decide/decide_asker.h"

#include <errno.h>
#include <jansson.h>

/* --- nodes that wait for their proxy --- */

enum { NODES_ASKED = 16 };

static bool is_announcer(const struct plan *plan, int service, size_t node)
{
    const struct l2_verdict *l2 = &plan->l2[service];
    const struct bgp_node_verdict *bgp = plan->bgp[service].nodes;

    return (l2->eligible_count > 0 && l2->candidates[0].node == node) ||
           (bgp != NULL && bgp[node].reason == BGP_OK);
}

/* Speakers of earlier releases do not support this request, and never wait for the proxy. */
static void add_if_waiting(struct plan_steps *h, struct pod_exec *run, const char *node,
                           const char *service)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text output = {0};
    const json_t *name;
    json_t *waiting;
    size_t i;

    if (pod_exec_end(run, &output, &err) < 0)
        return;
    waiting = json_loadb(output.chars, output.len, 0, NULL);
    json_array_foreach(waiting, i, name)
    {
        if (!str_eq(json_string_value(name), service))
            continue;
        plan_step_add(h, "proxy", MARK_ATTENTION,
                      "%s waits for the proxy: it does not forward the Service yet", node);
        if (!h->announced)
            h->verdict = arena_printf(
                h->arena, "%s will be announced when the proxy of %s forwards it", service, node);
    }
    json_decref(waiting);
}

static void explain_waiting(struct plan_steps *h, const struct plan *plan,
                            const struct cluster_access *access)
{
    static const char *const words[] = {"status", "waiting", "--output=json"};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *nodes[NODES_ASKED], *service;
    struct pod_exec runs[NODES_ASKED];
    const struct object *o;
    size_t count = 0;

    if (h->service < 0 || plan->cfg == NULL)
        return;
    o = plan->services[h->service].service;
    if (o->service.health_check_node_port == 0)
        return;
    service = arena_printf(a, "%s/%s", o->meta.namespace, o->meta.name);
    for (size_t i = 0; i < plan->cfg->nodes.count && count < NODES_ASKED; i++) {
        const char *node = plan->cfg->nodes.items[i];
        const struct object *pod =
            is_announcer(plan, h->service, i) ? pod_exec_find(plan->store, node) : NULL;

        if (pod == NULL)
            continue;
        nodes[count] = node;
        pod_exec_begin(&runs[count++], pod_exec_argv(pod, access, words, ARRAY_SIZE(words), a));
    }
    for (size_t i = 0; i < count; i++)
        add_if_waiting(h, &runs[i], nodes[i], service);
}

/* --- probing the addresses --- */

/* "192.0.2.240:443", "[2001:db8::1]:443", or without a port. */
static const char *target(struct ip ip, uint16_t port, struct arena *a)
{
    if (port == 0)
        return arena_strdup(a, ip_format(ip).s);
    return arena_printf(a, "%s:%u", ip_format_host(ip).s, port);
}

static void add_answer(struct plan_steps *h, const json_t *answer, const char *node)
{
    const char *result = json_string_value(json_object_get(answer, "result"));
    const char *said = json_string_value(json_object_get(answer, "text"));
    const char *text = said != NULL ? said : "no answer";
    bool is_good = str_eq(result, "answers") || str_eq(result, "station");
    enum plan_mark mark = is_good || str_eq(result, "returned") ? MARK_OK : MARK_ATTENTION;

    if (is_good && json_array_size(json_object_get(answer, "stations")) > 1)
        mark = MARK_ATTENTION;
    if (is_good)
        plan_step_add(h, "answer", mark, "%s, asked from %s", text, node);
    else
        plan_step_add(h, "answer", mark, "asked from %s: %s", node, text);
}

/* Probes the addresses from that speaker Pod. Returns 0, or -errno if the probe could not run. */
static int ask_from(struct plan_steps *h, const struct object *pod, const struct decide_service *s,
                    uint16_t port, const struct cluster_access *access, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(text_done) struct text output = {0};
    const char **words = arena_calloc(a, s->addr_count + 2, sizeof(*words));
    json_t *answers;
    const json_t *answer;
    size_t i;
    int r;

    words[0] = "probe";
    words[1] = "--output=json";
    for (i = 0; i < s->addr_count; i++)
        words[2 + i] = target(s->addrs[i], port, a);
    r = pod_exec_read(&output, pod_exec_argv(pod, access, words, s->addr_count + 2, a), err);
    if (r < 0)
        return r;
    answers = json_loadb(output.chars, output.len, 0, NULL);
    if (!json_is_array(answers)) {
        json_decref(answers);
        return err_set(err, -EBADMSG, "unexpected output");
    }
    json_array_foreach(answers, i, answer) add_answer(h, answer, pod->pod.node);
    json_decref(answers);
    return 0;
}

static void explain_answers(struct plan_steps *h, const struct plan *plan,
                            const struct cluster_access *access)
{
    CLEANUP(err_done) struct err err = {0};
    int i = h->service;
    const struct decide_service *s;
    struct decide_askers askers;
    const struct object *pod;
    const char *node;

    if (i < 0 || !h->announced || plan->cfg == NULL || plan->services[i].addr_count == 0)
        return;
    s = &plan->services[i];
    askers = decide_askers(&plan->world, s, &plan->l2[i],
                           bgp_own_of(&plan->bgp[i], plan->cfg->nodes.count, -1).by_others);
    if (askers.nodes[0] < 0) {
        plan_step_add(h, "answer", MARK_OK, "not asked: no other node has a speaker");
        return;
    }
    node = plan->cfg->nodes.items[askers.nodes[0]];
    pod = pod_exec_find(plan->store, node);
    if (pod == NULL)
        plan_step_add(h, "answer", MARK_OK, "not asked: the speaker's Pod on %s is not known",
                      node);
    else if (ask_from(h, pod, s, askers.port, access, &err) < 0)
        plan_step_add(h, "answer", MARK_OK, "not asked: the speaker on %s: %s", node,
                      err_text(&err));
}

void explain_asked(struct plan_steps *h, const struct plan *plan,
                   const struct cluster_access *access)
{
    explain_waiting(h, plan, access);
    explain_answers(h, plan, access);
}
