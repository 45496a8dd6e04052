/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb check`. */
#include "cli/cli.h"
#include "cli/input.h"
#include "cli/plan_print.h"
#include "diagnose/plan_pending.h"
#include "ipam/ipam_request.h"

static const char check_help[] =
    "Usage: steellb check [-f PATH...] [OPTION]...\n"
    "Print the errors and warnings in manifests or in a cluster's configuration.\n"
    "\n" HELP_FILES HELP_CLUSTER HELP_EVALUATION HELP_OUTPUT
    "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  No errors were found. There may be warnings.\n"
    "    1  There are errors.\n"
    "    2  The command line is invalid, or reading the input or writing the output failed.\n";

static void print_json(const struct plan *p, const struct fault_list *assumed)
{
    fputs("{\"kind\": \"Check\", \"version\": 1,\n\"faults\": ", stdout);
    report_json_dump_take(stdout, report_json_faults(&p->faults));
    fputs(",\n\"warnings\": ", stdout);
    report_json_dump_take(stdout, report_json_faults(&p->warnings));
    report_json_assumed(stdout, assumed);
    plan_print_unseen_json(stdout, p);
    fputs("}\n", stdout);
}

static void print_text(const struct plan *p, const struct fault_list *assumed)
{
    CLEANUP(text_done) struct text summary = {0};
    struct term t = term_for(stdout);

    report_faults(&t, &p->faults);
    report_warnings(&t, &p->warnings);
    report_assumed(&t, assumed);
    plan_print_unseen(&t, p);
    if (p->faults.count == 0)
        text_add(&summary, "no faults");
    else
        text_add_count(&summary, p->faults.count, "fault", "faults");
    if (p->warnings.count > 0) {
        text_add(&summary, ", ");
        text_add_count(&summary, p->warnings.count, "warning", "warnings");
    }
    term_print(&t, p->faults.count == 0 ? TERM_GOOD : TERM_BAD, "%s\n", text_str(&summary));
}

/* The plan warns of what no pool can meet. The other commands show these Services as pending. */
static void warn_of_taken_requests(struct plan *p)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    for (size_t i = 0; i < p->count && p->cfg != NULL; i++) {
        const struct ipam_service *s = &p->allocations[i];
        struct ipam_reason unused;
        struct view v;

        if (s->verdict.addr_count > 0 || s->service->service.part > 0 ||
            ipam_request_text(s->service) == NULL ||
            ipam_check_request(p->ipam, s->service, a, &unused) != IPAM_OK)
            continue;
        v = view_of(p, i, a);
        fault_add(&p->warnings, s->service, "it would not get the IP that it requests: %s",
                  plan_pending_text(&v, a));
        arena_reset(a);
    }
}

static int check(const struct cli_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(question_done) struct question q = {0};
    const struct input *in = question_read_worst(&q, o, &err);

    if (in == NULL) {
        fprintf(stderr, "steellb check: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    warn_of_taken_requests(in->plan);
    if (o->json)
        print_json(in->plan, &in->manifest.assumed);
    else
        print_text(in->plan, &in->manifest.assumed);
    return in->plan->faults.count > 0 ? CLI_FAULTS : CLI_OK;
}

static const struct command check_command = {
    .name = "check", .help = check_help, .run = check, .takes_files = true};

int cli_check(int argc, char **argv)
{
    return cli_command_run(&check_command, argc, argv);
}
