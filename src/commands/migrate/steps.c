/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that all moves have, and the output: one YAML file, with the rest as comments. */
#include "migrate/move.h"

#include <string.h>

#define POD_SECURITY "pod-security.kubernetes.io/"

enum { COLUMNS = 100 };

/* --- steps --- */

/* A controller without pools takes the addresses away that it finds marked as its own. */
static void add_unmarking(struct move *m)
{
    const struct object_list all = store_list(m->in->manifest.store, OBJ_SERVICE);
    size_t count = 0;

    for (size_t i = 0; i < all.count; i++) {
        const struct meta *meta = &all.items[i]->meta;

        if (annotation_find(meta, ANNOTATION_FROM_POOL) == NULL)
            continue;
        if (count++ == 0)
            move_step(m, PHASE_INSTALL, "Remove what an earlier MetalLB has left on Services.");
        move_command(m, PHASE_INSTALL,
                     "kubectl annotate service -n %s %s metallb.io/" ANNOTATION_FROM_POOL
                     "- metallb.universe.tf/" ANNOTATION_FROM_POOL "-",
                     meta->namespace, meta->name);
    }
}

static void add_namespace(struct move *m)
{
    const char *name = m->in->namespace;

    move_step(m, PHASE_INSTALL,
              "Let Pod Security admit the speakers, which use the host's network.");
    if (store_find(m->in->manifest.store, OBJ_NAMESPACE, "", name) == NULL)
        move_command(m, PHASE_INSTALL, "kubectl create namespace %s", name);
    move_command(m, PHASE_INSTALL,
                 "kubectl label --overwrite namespace %s " POD_SECURITY
                 "enforce=privileged " POD_SECURITY "audit=privileged " POD_SECURITY
                 "warn=privileged",
                 name);
}

static void add_install(struct move *m, const struct cluster_access *access)
{
    if (!str_empty(access->kubeconfig) || !str_empty(access->context))
        move_step(m, PHASE_INSTALL, "Let kubectl and helm use this cluster.");
    if (!str_empty(access->kubeconfig))
        move_command(m, PHASE_INSTALL, "export KUBECONFIG=%s", move_quote(m, access->kubeconfig));
    if (!str_empty(access->context))
        move_command(m, PHASE_INSTALL, "kubectl config use-context %s",
                     move_quote(m, access->context));
    if (m->is_installed)
        return;
    add_unmarking(m);
    add_namespace(m);
    move_step(m, PHASE_INSTALL,
              "Install SteelLB, with your image. As long as it has no pools, it changes nothing.");
    move_command(m, PHASE_INSTALL,
                 "helm upgrade --install metallb deploy/chart/steellb --namespace %s "
                 "--wait --set image.repository=registry.example/steellb%s%s%s%s",
                 m->in->namespace,
                 str_empty(m->lb_class) ? "" : " --set loadBalancerClass=", m->lb_class,
                 m->ignores_exclude_lb ? " --set speaker.ignoreExcludeLB=true" : "",
                 json_array_size(m->tolerations) == 0
                     ? ""
                     : arena_printf(m->arena, " --set-json speaker.tolerations=%s",
                                    move_quote(m, move_dump(m, m->tolerations))));
}

static void add_wait_for_speakers(struct move *m)
{
    const char *node;
    json_t *value;

    if (json_object_size(m->announcers) > 0)
        move_step(m, PHASE_INSTALL,
                  "Do not go on until a speaker runs on each node that can announce now.");
    json_object_foreach(m->announcers, node, value)
    {
        move_command(m, PHASE_INSTALL,
                     "until kubectl steellb status bgp --node %s >/dev/null; do sleep 1; done",
                     node);
    }
}

static void add_patch(struct move *m, enum move_phase phase, const struct move_service *s,
                      const json_t *patch)
{
    move_command(m, phase, "kubectl patch service -n %s %s -p %s", s->object->meta.namespace,
                 s->object->meta.name, move_quote(m, move_dump(m, patch)));
}

static void add_patches(struct move *m)
{
    const enum move_phase phase = m->changes_type ? PHASE_TAKE_OVER : PHASE_SERVICES;
    size_t count = 0;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        if (json_object_size(s->patch) == 0 || (s->is_lost && m->changes_type))
            continue;
        if (count++ == 0)
            move_step(m, phase, "Change these Services, here and in their manifests.");
        add_patch(m, phase, s, s->patch);
    }
}

/* The API server allows source ranges, even as an annotation, only on a load balancer. */
static void add_class_changes(struct move *m)
{
    size_t count = 0;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;
        const json_t *allocates = json_at(s->json, "spec.allocateLoadBalancerNodePorts");
        json_t *spec;

        if (!s->changes_class || (s->is_lost && m->changes_type))
            continue;
        if (count++ == 0)
            move_step(m, PHASE_TAKE_OVER,
                      "Change the class of these Services. Each has no address for a moment.");
        spec =
            json_pack("{s:s, s:s*, s:o*, s:O*}", "type", "LoadBalancer", "loadBalancerClass",
                      str_empty(m->lb_class) ? NULL : m->lb_class, "allocateLoadBalancerNodePorts",
                      json_is_false(allocates) ? json_false() : NULL, "loadBalancerSourceRanges",
                      json_at(s->json, "spec.loadBalancerSourceRanges"));
        add_patch(
            m, PHASE_TAKE_OVER, s,
            move_keep(m, json_pack("{s:{s:{s:n}}, s:{s:s, s:n, s:n}}", "metadata", "annotations",
                                   ANNOTATION_SOURCE_RANGES, "spec", "type", "NodePort",
                                   "loadBalancerClass", "loadBalancerSourceRanges")));
        add_patch(m, PHASE_TAKE_OVER, s,
                  move_keep(m, json_pack("{s:{s:{s:s*}}, s:o}", "metadata", "annotations",
                                         ANNOTATION_SOURCE_RANGES,
                                         label_find(&s->object->meta.annotations,
                                                    ANNOTATION_SOURCE_RANGES),
                                         "spec", spec)));
    }
}

static void add_apply(struct move *m)
{
    const char *name;
    json_t *command;

    if (json_object_size(m->secrets) > 0)
        move_step(m, PHASE_APPLY,
                  "Copy the BGP passwords. Where a command begins with head, type the password.");
    json_object_foreach(m->secrets, name, command)
    {
        move_command(m, PHASE_APPLY,
                     "%s | kubectl create secret generic -n %s %s "
                     "--type=kubernetes.io/basic-auth --from-file=password=/dev/stdin",
                     json_string_length(command) > 0 ? json_string_value(command)
                                                     : "head -n 1 | tr -d '\\n'",
                     m->in->namespace, name);
    }
    if (json_object_size(m->objects) == 0)
        return;
    move_step(m, PHASE_APPLY, "Apply this file.");
    move_command(m, PHASE_APPLY, "kubectl apply --server-side -f " MOVE_FILE);
}

static void add_wait_for_l2(struct move *m, const struct plan *p)
{
    size_t count = 0;

    MAP_EACH (&m->services, entry) {
        const struct move_service *s = entry->value;
        const struct meta *meta = &s->object->meta;
        const int i = plan_find(p, meta->namespace, meta->name);
        const char *unless = "";

        if (m->changes_type || s->count == 0 || s->is_lost || i < 0 ||
            (plan_owner(p, (size_t)i) == NULL && !(s->by_l2 && s->is_idle)))
            continue;
        if (s->is_idle) /* it may have got an endpoint by then */
            unless = arena_printf(
                m->arena,
                " || kubectl get endpointslices -n %s -l kubernetes.io/service-name=%s -o jsonpath='ready: {..ready}' | grep -v true",
                meta->namespace, meta->name);
        if (count++ == 0)
            move_step(
                m, PHASE_TAKE_OVER,
                "Wait until SteelLB answers for the addresses, too. If that takes more than a "
                "minute, `kubectl steellb status` says why.");
        move_command(m, PHASE_TAKE_OVER,
                     "until kubectl get servicel2statuses -n %s -o name -l " LABEL_STATUS_NAMESPACE
                     "=%s," LABEL_STATUS_SERVICE "=%s | grep .%s; do sleep 1; done",
                     m->in->namespace, meta->namespace, meta->name, unless);
    }
}

static size_t count_sessions(const struct snapshot *cfg, size_t node)
{
    size_t count = 0;

    for (size_t i = 0; i < cfg->peer_count; i++)
        count += bitset_has(&cfg->peers[i].nodes, node);
    return count;
}

static bool has_peers(const struct move *m)
{
    const char *key;
    json_t *o;

    json_object_foreach(m->objects, key, o)
    {
        if (str_eq(json_text_at(o, "kind"), "BGPPeer"))
            return true;
    }
    return false;
}

static void add_node(struct move *m, const struct snapshot *cfg, size_t index)
{
    const char *node = cfg->nodes.items[index];
    const json_t *leaves = json_object_get(m->leaves, node);
    const size_t sessions = count_sessions(cfg, index);

    if (json_object_get(m->announcers, node) == NULL)
        return;
    for (size_t k = 0; k < json_array_size(leaves); k++)
        move_command(m, PHASE_END_ANNOUNCER, "%s", json_string_value(json_array_get(leaves, k)));
    if (sessions == 0)
        return;
    /* The API servers may be without a route for a moment. */
    move_command(m, PHASE_END_ANNOUNCER, "%skubectl label node %s " LABEL_MOVED "=true%s",
                 m->moves_api ? "until " : "", node, m->moves_api ? "; do sleep 1; done" : "");
    /* A session of `steellb control-plane` has no routes of Services; it passes to the speaker. */
    move_command(m, PHASE_END_ANNOUNCER,
                 "until [ $(kubectl steellb status bgp --node %s | grep -c ', Established') "
                 "-ge %zu ]; do sleep 1; done",
                 node, sessions);
}

static void add_nodes(struct move *m, const struct snapshot *cfg)
{
    move_step(m, PHASE_END_ANNOUNCER,
              "Give the BGP sessions to SteelLB, node by node; the routes of the other nodes "
              "carry the traffic. If a session does not come up, stop here: `kubectl steellb "
              "status` says why.");
    for (size_t i = 0; i < cfg->nodes.count; i++) {
        if (json_object_get(m->leaders, cfg->nodes.items[i]) == NULL)
            add_node(m, cfg, i);
    }
    for (size_t i = 0; i < cfg->nodes.count; i++) {
        if (json_object_get(m->leaders, cfg->nodes.items[i]) != NULL)
            add_node(m, cfg, i);
    }
}

static void add_control_plane(struct move *m)
{
    move_step(
        m, PHASE_TAKE_OVER,
        "kube-vip also announces the address of the API servers. Start SteelLB for that address beside it, "
        "on every node of the control plane: run `steellb control-plane --from=FILE --nodes=NAME=ADDRESS,... --force` "
        "with kube-vip's manifest. The only loss to accept there is svc_enable. Follow its steps until the status "
        "answers on each node, but do not end kube-vip: the next steps here do that.");
    move_command(m, PHASE_TAKE_OVER,
                 "read -p 'When it runs on all these nodes, press Enter. ' answer");
}

static bool has_interim_values(const struct move *m)
{
    MAP_EACH (&m->pools, e) {
        const struct move_pool *p = e->value;

        if (p->is_auto && p->count > 0)
            return true;
    }
    return has_peers(m);
}

void move_add_steps(struct move *m, const struct plan *p, const struct cluster_access *access)
{
    add_install(m, access);
    add_wait_for_speakers(m);
    add_patches(m);
    add_apply(m);
    add_class_changes(m);
    add_wait_for_l2(m, p);
    if (m->moves_api)
        add_control_plane(m);
    if (has_peers(m) || json_object_size(m->leaves) > 0)
        add_nodes(m, p->cfg);
    if (!has_interim_values(m))
        return;
    move_step(m, PHASE_FINISH, "Set the final values, so that new Services and nodes are served.");
    move_command(m, PHASE_FINISH, "sed -i '/^ /s/: .*" MOVE_AFTER "/: /' " MOVE_FILE);
    move_command(m, PHASE_FINISH, "kubectl apply --server-side -f " MOVE_FILE);
    if (has_peers(m))
        move_command(m, PHASE_FINISH, "kubectl label nodes --all " LABEL_MOVED "-");
}

/* --- the output --- */

/* `first` begins the first line; the others are indented as far. */
static void print_wrapped(FILE *out, const char *margin, const char *first, const char *text)
{
    const int indent = (int)strlen(first);
    const size_t room = COLUMNS - strlen(margin) - strlen(first);

    do {
        size_t len = strlen(text);
        const char *blank = len > room ? str_find_last(text, ' ', room) : NULL;

        if (blank != NULL)
            len = (size_t)(blank - text);
        fprintf(out, "%s%*s%.*s\n", margin, indent, first, (int)len, text);
        text += len + (text[len] == ' ');
        first = "";
    } while (*text != '\0');
}

void move_print_findings(const struct move *m, FILE *out, const char *margin)
{
    const char *text;
    json_t *value;

    json_object_foreach(m->notes, text, value)
    {
        fprintf(out, "%snote: %s\n", margin, text);
    }
    json_object_foreach(m->losses, text, value)
    {
        fprintf(out, "%slost: %s\n", margin, text);
    }
}

static void print_steps(const struct move *m)
{
    size_t number = 0;

    for (size_t phase = 0; phase < MOVE_PHASES; phase++) {
        for (size_t i = 0; i < json_array_size(m->steps[phase]); i++) {
            const char *line = json_string_value(json_array_get(m->steps[phase], i));

            if (line[0] == ' ') {
                printf("#     %s\n", line);
                continue;
            }
            puts("#");
            print_wrapped(stdout, "# ", arena_printf(m->arena, "%zu. ", ++number), line);
        }
    }
}

static json_t *on_moved_nodes(struct move *m, const json_t *selectors)
{
    json_t *moved = move_keep(m, json_deep_copy(selectors));

    for (size_t i = 0; i < json_array_size(moved); i++) {
        CLEANUP(json_decrefp)
        json_t *label = json_pack("{s:{s:s}}", "matchLabels", LABEL_MOVED, "true");

        json_object_update_recursive(json_array_get(moved, i), label);
    }
    return moved;
}

/*
 * The value of a field during the move, or NULL if it is the final one. Objects are applied one by
 * one: a pool with autoAssign would renumber the Services of the pools that follow it.
 */
static const json_t *interim_value(struct move *m, const json_t *o, const char *key,
                                   const json_t *value)
{
    if (str_eq(key, "autoAssign") && json_is_true(value))
        return json_false();
    if (str_eq(key, "nodeSelectors") && str_eq(json_text_at(o, "kind"), "BGPPeer"))
        return on_moved_nodes(m, value);
    return NULL;
}

static void print_object(struct move *m, const json_t *o)
{
    const char *lines = json_member_text(json_at(o, "metadata.annotations"), ANNOTATION_RESERVE);
    json_t *spec = json_at(o, "spec"), *value;
    const char *key;

    printf("---\napiVersion: %s\nkind: %s\nmetadata:\n  name: %s\n  namespace: %s\n",
           json_text_at(o, "apiVersion"), json_text_at(o, "kind"), json_text_at(o, "metadata.name"),
           move_dump(m, json_at(o, "metadata.namespace")));
    if (*lines != '\0')
        puts("  annotations:\n    " ANNOTATION_RESERVE ": |-");
    for (size_t len; *lines != '\0'; lines += len + (lines[len] == '\n')) {
        len = strcspn(lines, "\n");
        printf("      %.*s\n", (int)len, lines);
    }
    puts("spec:");
    json_object_foreach(spec, key, value)
    {
        const json_t *interim = interim_value(m, o, key, value);

        printf("  %s: %s%s%s\n", key, interim != NULL ? move_dump(m, interim) : "",
               interim != NULL ? MOVE_AFTER : "", move_dump(m, value));
    }
}

void move_print(struct move *m)
{
    CLEANUP(text_done) struct text count = {0};
    size_t kept = 0;
    const char *key;
    json_t *o;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        kept += s->count > 0 && !s->is_lost;
    }
    text_add_count(&count, kept, "Service keeps its address", "Services keep their addresses");
    printf("# From %s to SteelLB: %s.\n# Save this as " MOVE_FILE
           " and follow the steps. Keep the file, and do not overwrite it half-way.\n",
           m->from, text_str(&count));
    if (json_object_size(m->notes) + json_object_size(m->losses) > 0)
        puts("#");
    move_print_findings(m, stdout, "# ");
    print_steps(m);
    json_object_foreach(m->objects, key, o)
    {
        print_object(m, o);
    }
}
