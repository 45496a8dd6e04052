/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/status_causes.h"

#include "model/json_text.h"

enum { SERVICES_SHOWN = 20 }; /* for each cause */

static const struct problem *problem_of(const struct root_cause *c)
{
    return c->common != NULL ? c->common : c->problem;
}

/* NULL without Services. */
static const char *summary_of(const struct root_cause *c, struct arena *a)
{
    if (c->service_count <= 1)
        return c->first != NULL ? c->first->summary : NULL;
    return arena_printf(a, "%zu Services are affected", c->service_count);
}

void status_causes_print(const struct term *t, const struct cluster_status *s, bool is_verbose)
{
    for (size_t i = 0; i < s->cause_count; i++) {
        const struct root_cause *c = s->causes[i];
        const struct service_summary *service = c->service_count > 1 ? c->first : NULL;

        report_verdict(t, TERM_NOTICE, summary_of(c, s->arena), problem_of(c), is_verbose);
        for (size_t k = 0; service != NULL && k < SERVICES_SHOWN; k++, service = service->next)
            term_print(t, TERM_PLAIN, "  %s\n", service->summary);
        if (service != NULL)
            term_print(t, TERM_PLAIN, "  and %zu more (-o json lists all)\n",
                       c->service_count - SERVICES_SHOWN);
    }
}

void status_causes_put(json_t *o, const struct cluster_status *s)
{
    json_t *causes = json_array(), *services = json_array();

    for (size_t i = 0; i < s->cause_count; i++) {
        const struct root_cause *c = s->causes[i];
        const char *text =
            c->common != NULL && c->service_count == 1 ? c->first->verdict : c->problem->text;
        json_t *names = json_array();

        for (const struct service_summary *v = c->first; v != NULL; v = v->next)
            json_array_append_new(names, json_text(v->name));
        json_array_append_new(
            causes,
            json_pack("{s:o, s:o, s:o}", "text", json_text(text), "services", names, "summary",
                      report_json_verdict(summary_of(c, s->arena), problem_of(c))));
    }
    for (size_t i = 0; i < s->service_count; i++) {
        const struct service_summary *v = &s->services[i];

        json_array_append_new(services, json_pack("{s:o, s:s, s:o}", "service", json_text(v->name),
                                                  "state", service_state_name(v->state), "verdict",
                                                  json_text(v->verdict)));
    }
    report_json_put(o, "state", service_state_name(s->state));
    json_object_set_new_nocheck(o, "causes", causes);
    json_object_set_new_nocheck(o, "services", services);
}
