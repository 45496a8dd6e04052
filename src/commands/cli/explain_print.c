/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/explain_print.h"

#include "cli/print.h"
#include "cli/status_history.h"

#include <string.h>

/* JSON has only the first three words: its readers may know no others. */
static const struct {
    const char *word, *json, *sign;
    enum term_style style;
} marks[] = {
    [MARK_OK] = {"ok", "ok", "\xe2\x9c\x93", TERM_GOOD},
    [MARK_ATTENTION] = {"attention", "attention", "!", TERM_NOTICE},
    [MARK_BROKEN] = {"broken", "broken", "\xe2\x9c\x97", TERM_BAD},
    [MARK_UNKNOWN] = {"unknown", "attention", "?", TERM_NOTICE},
    [MARK_INFO] = {"info", "ok", "-", TERM_DIM},
};

const struct plan_step explain_step_of_files = {
    "answer", MARK_UNKNOWN, "not tested: files do not show whether an IP responds", STEP_ALWAYS};

const char *explain_mark(const struct plan_step *step)
{
    return marks[step->mark].word;
}

const char *explain_basis(const struct plan_step *step)
{
    static const char *const bases[][2] = {
        {"service", "read"},    {"configuration", "read"},  {"endpoint", "read"},
        {"cluster", "read"},    {"now", "observed"},        {"proxy", "observed"},
        {"wire", "observed"},   {"answer", "observed"},     {"session", "observed"},
        {"rules", "observed"},  {"hop", "observed"},        {"pod", "observed"},
        {"client", "observed"}, {"forwarding", "observed"}, {"port", "read"},
    };

    if (step->mark == MARK_UNKNOWN)
        return "open";
    for (size_t i = 0; i < ARRAY_SIZE(bases); i++) {
        if (str_eq(bases[i][0], step->link))
            return bases[i][1];
    }
    return "predicted";
}

const char *explain_label(const struct plan_step *step)
{
    static const char *const labels[][2] = {
        {"now", "speaker"}, {"rules", "failover"}, {"wire", "BGP route"}, {"answer", "probe"}};

    for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
        if (str_eq(labels[i][0], step->link))
            return labels[i][1];
    }
    return step->link;
}

static void print_verdict(const struct term *t, const struct plan_steps *h, bool is_verbose)
{
    static const enum term_style styles[] = {
        [SERVICE_UNTESTED] = TERM_NOTICE, [SERVICE_HEALTHY] = TERM_GOOD,
        [SERVICE_IDLE] = TERM_PLAIN,      [SERVICE_DEGRADED] = TERM_BAD,
        [SERVICE_BROKEN] = TERM_BAD,
    };

    report_verdict(t, styles[h->state], h->summary, h->problem, is_verbose);
    for (size_t i = 0; i < h->notes.count; i++)
        term_print(t, TERM_PLAIN, "Note:  %s%s\n", h->notes.items[i],
                   strchr(h->notes.items[i], '\0')[-1] == '?' ? "" : ".");
    if (h->skipped != NULL && !is_verbose) /* it is also a step */
        term_print(t, TERM_PLAIN, "Note:  %s.\n", h->skipped);
    if (*h->releases != '\0' && is_verbose)
        term_print(t, TERM_NOTICE, "Note:  %s\n", h->releases);
    else if (*h->releases != '\0' && h->announced && h->evidence.lacks_serving)
        term_print(t, TERM_PLAIN,
                   "Note:  MetalLB 0.14.0 to 0.14.4 would not announce this Service.\n");
}

static void print_step(const struct term *t, const struct plan_step *step, bool is_verbose)
{
    term_print(t, marks[step->mark].style, t->unicode ? "  %s" : "  %-9s",
               t->unicode ? marks[step->mark].sign : marks[step->mark].word);
    if (is_verbose)
        term_print(t, TERM_DIM, " %-9s", step->mark == MARK_UNKNOWN ? "-" : explain_basis(step));
    term_print(t, TERM_DIM, " %-13s", explain_label(step));
    term_print(t, TERM_PLAIN, " %s\n", step->text);
}

static void print_all_steps(const struct term *t, const struct plan_steps *h)
{
    for (const struct plan_step *step = h->items; step < h->items + h->count; step++) {
        if (step->shown != STEP_IMPLIED)
            print_step(t, step, true);
    }
}

void explain_print_text(const struct plan_steps *h, bool is_verbose, const json_t *history)
{
    struct term t = term_for(stdout);

    print_verdict(&t, h, is_verbose);
    if (is_verbose)
        print_all_steps(&t, h);
    if (h->announced && !h->was_asked)
        print_step(&t, &explain_step_of_files, is_verbose);
    if (history != NULL) {
        puts(json_array_size(history) > 0 ? "" : "\nno speaker has recorded a change");
        status_history_print(history, true);
    }
}

static json_t *hops_of(const struct plan_steps *h)
{
    json_t *hops = json_array();

    for (const struct plan_step *step = h->items; step < h->items + h->count; step++) {
        json_t *hop;

        if (step->shown == STEP_SUMMARY)
            continue;
        hop = json_object();
        report_json_put(hop, "link", step->link);
        report_json_put(hop, "mark", marks[step->mark].json);
        report_json_put(hop, "text", step->text);
        report_json_put(hop, "basis", explain_basis(step));
        json_array_append_new(hops, hop);
    }
    return hops;
}

void explain_print_json(const struct plan_steps *h, const struct meta *service, json_t *history)
{
    bool answers =
        (h->cause == CAUSE_ACCEPTED || h->state == SERVICE_HEALTHY) && !plan_steps_fail(h);
    json_t *o = json_object();

    report_json_put(o, "kind", "Explanation");
    json_object_set_new_nocheck(o, "version", json_integer(1));
    report_json_put(o, "namespace", service->namespace);
    report_json_put(o, "name", service->name);
    json_object_set_new_nocheck(o, "announced", json_boolean(h->announced));
    json_object_set_new_nocheck(
        o, "answers", answers || plan_steps_fail(h) ? json_boolean(answers) : json_null());
    report_json_put(o, "state", service_state_name(h->state));
    report_json_put(o, "cause", cause_name(h->cause));
    report_json_put(o, "verdict", h->verdict);
    json_object_set_new_nocheck(o, "summary", report_json_verdict(h->summary, h->problem));
    report_json_put(o, "releases", h->releases);
    json_object_set_new_nocheck(o, "hops", hops_of(h));
    if (history != NULL)
        json_object_set_nocheck(o, "history", history);
    report_json_dump_take(stdout, o);
    fputs("\n", stdout);
}
