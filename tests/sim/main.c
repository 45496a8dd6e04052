/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the simulation: see README.md. */
#include "generate.h"
#include "shrink.h"

#include "base/text.h"

#include <getopt.h>
#include <glob.h>
#include <inttypes.h>
#include <openssl/sha.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define USAGE                                                                                      \
    "usage: sim [OPTION...] [FILE|FOLDER...]\n"                                                    \
    "Replays the files, or runs histories from seeds.\n"                                           \
    "  --seed N       the first seed (1)\n"                                                        \
    "  --count N      number of histories (1; with --seconds, no limit)\n"                         \
    "  --seconds N    starts no history after that time\n"                                         \
    "  --jobs N       runs that many at a time (1)\n"                                              \
    "  --steps N      in each history (100)\n"                                                     \
    "  --checks LIST  only these rules, as A,N1,N2-dropped; or all but these, as -A4,N3\n"         \
    "  --kinds LIST   only these kinds of steps, or all but these; \"help\" lists them\n"          \
    "  --always LIST  these kinds of steps in every history, not only in some\n"                   \
    "  --dense        few Services and sorts of steps in each history, and more races\n"           \
    "  --incidents    a healthy cluster with one fault or rollout in each history\n"               \
    "  --keep-going   goes on after a violation, and shrinks only the first of each rule\n"        \
    "  --no-shrink    only reports violations\n"                                                   \
    "  --shrink       shrinks files, too\n"                                                        \
    "  --twice        runs each history again without asking, and fails if the effects differ\n"   \
    "  --print        prints the histories instead of running them\n"                              \
    "  --client       prints what a client experienced in each history, as JSON\n"                 \
    "  -v, -vv, -vvv  traces effects; also logs; also debug logs and writes\n"

enum { RULES_MAX = 32, SEEDS_MAX = 20 };

struct options {
    int64_t seed, count, seconds, jobs, steps;
    struct generate_options generate;
    struct run_options run;
    bool keeps_going, shrinks, never_shrinks, runs_twice, prints, measures, has_incidents;
};

/* Shared by the jobs. */
struct tally {
    _Atomic int64_t begun, histories, failures, steps, simulated_s;
    _Atomic uint64_t looks, looks_split, looks_blind, looks_held, rests, moves,
        applied[APPLIED_KINDS];
    _Atomic size_t failed_seed_count;
    int64_t failed_seeds[SEEDS_MAX]; /* the first ones */
    _Atomic bool is_locked;
    struct {
        char name[RULE_MAX];
        int64_t count;
    } rules[RULES_MAX];
};

int __real_clock_gettime(clockid_t id, struct timespec *ret);

static double real_seconds(void)
{
    struct timespec t;

    (void)__real_clock_gettime(CLOCK_MONOTONIC, &t); /* cannot fail */
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* --- one history --- */

/* Returns how often the rule was violated before. */
static int64_t count_failure(struct tally *t, const char *rule)
{
    size_t i = 0;
    int64_t before;

    while (atomic_exchange(&t->is_locked, true))
        continue;
    while (i + 1 < RULES_MAX && t->rules[i].count > 0 && !str_eq(t->rules[i].name, rule))
        i++;
    (void)snprintf(t->rules[i].name, RULE_MAX, "%s", rule);
    before = t->rules[i].count++;
    t->is_locked = false;
    t->failures++;
    return before;
}

static void add_to_tally(struct tally *t, const struct verdict *v)
{
    t->histories++;
    t->steps += (int64_t)v->steps;
    t->simulated_s += v->at / NS_PER_SEC;
    t->looks += v->looks;
    t->looks_split += v->looks_split;
    t->looks_blind += v->looks_blind;
    t->looks_held += v->looks_held;
    t->rests += v->rests;
    t->moves += v->moves;
    for (int i = 0; i < APPLIED_KINDS; i++)
        t->applied[i] += v->applied[i];
}

static void print_verdict(const char *name, const struct verdict *v)
{
    printf("# %s: %s at %.3f s, after step %zu: %s\n", name, v->rule,
           (double)v->at / (double)NS_PER_SEC, v->steps, v->text);
}

/* Returns whether the history has passed. */
static bool judge(struct script *h, const char *name, bool shrinks, const struct options *o,
                  struct tally *t)
{
    struct verdict v = script_run(h, &o->run);
    struct run_options again = o->run;

    again.never_asks = true;
    if (o->runs_twice && str_empty(v.rule) && script_run(h, &again).digest != v.digest)
        v = (struct verdict){.rule = "process-differs",
                             .text = "the second run has other effects",
                             .steps = v.steps};
    add_to_tally(t, &v);
    if (o->measures)
        client_print(name, &v.client);
    if (str_empty(v.rule))
        return true;
    print_verdict(name, &v);
    if (count_failure(t, v.rule) > 0 || !shrinks || o->never_shrinks ||
        str_eq(v.rule, "process-differs"))
        return false;
    v = script_shrink(h, v, o->run.checks);
    printf("\n");
    print_verdict(arena_printf(h->arena, "%s, shrunk", name), &v);
    script_print(h, stdout);
    printf("\n");
    return false;
}

/* --- many --- */

static void note_failed_seed(struct tally *t, int64_t seed)
{
    const size_t at = t->failed_seed_count++;

    if (at < SEEDS_MAX)
        t->failed_seeds[at] = seed;
    (void)fflush(stdout); /* a long run shows its failures as they occur */
}

static void run_seeds(const struct options *o, struct tally *t, double end)
{
    while ((o->keeps_going || t->failures == 0) && (o->seconds == 0 || real_seconds() < end)) {
        int64_t number = t->begun++, seed = o->seed + number;
        CLEANUP(script_done) struct script h = script_new();

        if (o->count > 0 && number >= o->count)
            break;
        if (o->has_incidents)
            script_generate_incident(&h, (uint64_t)seed);
        else
            script_generate(&h, (uint64_t)seed, (size_t)o->steps, &o->generate);
        if (o->prints)
            script_print(&h, stdout);
        else if (!judge(&h, arena_printf(h.arena, "seed %" PRId64, seed),
                        o->run.level == TRACE_NOTHING, o, t))
            note_failed_seed(t, seed);
    }
    (void)fflush(stdout);
}

static bool run_file(const char *path, const struct options *o, struct tally *t)
{
    CLEANUP(script_done) struct script h = script_new();
    CLEANUP(err_done) struct err err = {0};

    if (script_read(&h, path, &err) < 0) {
        fprintf(stderr, "sim: %s\n", err_text(&err));
        return false;
    }
    (void)judge(&h, path, o->shrinks, o, t);
    return true;
}

/* A folder stands for its files *.txt. Every job lists all files, and runs those that no other job
 * has begun. */
static bool run_files(char **paths, const struct options *o, struct tally *t)
{
    int64_t listed = 0, next = t->begun++;
    bool is_whole = true;

    for (; *paths != NULL && is_whole; paths++) {
        CLEANUP(xfreep) char *pattern = xasprintf("%s/*.txt", *paths);
        glob_t found = {0};
        const bool is_folder = glob(pattern, 0, NULL, &found) == 0;

        for (size_t i = 0; i < (is_folder ? found.gl_pathc : 1) && is_whole; i++) {
            if (listed++ != next)
                continue;
            is_whole = run_file(is_folder ? found.gl_pathv[i] : *paths, o, t);
            (void)fflush(stdout);
            next = t->begun++;
        }
        globfree(&found);
    }
    return is_whole;
}

/* Without paths, the histories come from seeds. */
static bool run_job(char **paths, const struct options *o, struct tally *t, double end)
{
    if (*paths != NULL)
        return run_files(paths, o, t);
    run_seeds(o, t, end);
    return true;
}

static bool run_jobs(char **paths, const struct options *o, struct tally *t)
{
    double end = real_seconds() + (double)o->seconds;
    bool is_whole;

    for (int64_t i = 1; i < o->jobs; i++) {
        if (fork() == 0)
            _exit(!run_job(paths, o, t, end));
    }
    is_whole = run_job(paths, o, t, end);
    for (int status; wait(&status) > 0;)
        is_whole = is_whole && status == 0;
    return is_whole;
}

static double share(uint64_t part, uint64_t whole)
{
    return whole > 0 ? 100.0 * (double)part / (double)whole : 0;
}

static void print_applied(const struct tally *t)
{
    static const char *const names[APPLIED_KINDS] = {
        [APPLIED_ASK] = "D1",
        [APPLIED_NO_IP] = "D2 without an IP",
        [APPLIED_OUTAGE] = "D2 without a failure",
        [APPLIED_FAULT_OUTAGE] = "D2 after a failure",
        [APPLIED_FAMILY] = "D2 for one family",
        [APPLIED_HEALTHY] = "D3 at rest",
        [APPLIED_ROLLOUT] = "D3 in a rollout",
        [APPLIED_SERVED] = "D3 for one Service",
        [APPLIED_BLAME] = "D4",
        [APPLIED_NOTICED] = "D4 for a lasting fault",
        [APPLIED_REMEDY] = "D4 for a remedy",
        [APPLIED_AGREE] = "D5",
        [APPLIED_CLAIM] = "D6",
        [APPLIED_SESSION] = "D7",
    };

    for (int i = 0; t->applied[APPLIED_ASK] > 0 && i < APPLIED_KINDS; i++)
        printf("%s%s %" PRIu64 "%s", i == 0 ? "times that a rule applied: " : "", names[i],
               (uint64_t)t->applied[i], i + 1 < APPLIED_KINDS ? ", " : "\n");
}

static void print_tally(const struct tally *t, double seconds)
{
    struct rusage u;
    double cpu;

    (void)getrusage(RUSAGE_CHILDREN, &u); /* cannot fail */
    cpu = (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
          (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
    for (size_t i = 0; i < RULES_MAX && t->rules[i].count > 0; i++)
        printf("%6" PRId64 " %s\n", t->rules[i].count, t->rules[i].name);
    printf("%" PRId64 " steps, %" PRId64 " simulated seconds, %" PRIu64 " rests, %" PRIu64
           " moves; time with an excuse for N1: %.0f%%, for some gap: %.0f%%\n",
           (int64_t)t->steps, (int64_t)t->simulated_s, (uint64_t)t->rests, (uint64_t)t->moves,
           share(t->looks_split, t->looks), share(t->looks_blind, t->looks));
    if (t->looks_held > 0)
        printf("looks at an IP that H1 protects: %" PRIu64 "\n", (uint64_t)t->looks_held);
    print_applied(t);
    printf("%" PRId64 " histories in %.1f s, %.1f a second, %.1f ms of CPU each: %" PRId64
           " failed",
           (int64_t)t->histories, seconds, (double)t->histories / seconds,
           1000 * cpu / (double)later_of(t->histories, 1), (int64_t)t->failures);
    for (size_t i = 0; i < t->failed_seed_count && i < SEEDS_MAX; i++)
        printf("%s%" PRId64, i == 0 ? ", with the seeds " : " ", t->failed_seeds[i]);
    printf("%s\n", t->failed_seed_count > SEEDS_MAX ? " and more" : "");
}

/* --- options --- */

static bool parse_number(int64_t *ret, const char *text)
{
    char *end;

    *ret = strtoll(text, &end, 10);
    return end != text && *end == '\0' && *ret >= 0;
}

static bool parse_options(struct options *o, int argc, char **argv)
{
    static const struct option all[] = {
        {"seed", required_argument, NULL, 0},    {"count", required_argument, NULL, 0},
        {"seconds", required_argument, NULL, 0}, {"jobs", required_argument, NULL, 0},
        {"steps", required_argument, NULL, 0},   {"checks", required_argument, NULL, 'c'},
        {"kinds", required_argument, NULL, 'k'}, {"always", required_argument, NULL, 'a'},
        {"keep-going", no_argument, NULL, 'g'},  {"shrink", no_argument, NULL, 's'},
        {"no-shrink", no_argument, NULL, 'n'},   {"client", no_argument, NULL, 'm'},
        {"twice", no_argument, NULL, 't'},       {"print", no_argument, NULL, 'p'},
        {"dense", no_argument, NULL, 'd'},       {"incidents", no_argument, NULL, 'i'},
        {"help", no_argument, NULL, '?'},        {0},
    };
    int64_t *const numbers[] = {&o->seed, &o->count, &o->seconds, &o->jobs, &o->steps};

    for (int c, index = 0; (c = getopt_long(argc, argv, "v", all, &index)) != -1;) {
        if (c == '?' || (c == 0 && !parse_number(numbers[index], optarg)))
            return false;
        o->run.checks = c == 'c' ? optarg : o->run.checks;
        o->generate.kinds = c == 'k' ? optarg : o->generate.kinds;
        o->generate.always = c == 'a' ? optarg : o->generate.always;
        o->generate.is_dense |= c == 'd';
        o->run.level += c == 'v' && o->run.level < TRACE_DETAILS;
        o->keeps_going |= c == 'g';
        o->shrinks |= c == 's';
        o->never_shrinks |= c == 'n';
        o->measures |= c == 'm';
        o->runs_twice |= c == 't';
        o->prints |= c == 'p';
        o->has_incidents |= c == 'i';
    }
    if (o->count == 0 && o->seconds == 0)
        o->count = 1;
    return o->steps <= STEPS_MAX - 20; /* the steps that undo others come on top */
}

int main(int argc, char **argv)
{
    struct options o = {.seed = 1, .jobs = 1, .steps = 100};
    struct tally *t =
        mmap(NULL, sizeof(*t), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    double start = real_seconds();
    bool is_whole;

    if (t == MAP_FAILED || !parse_options(&o, argc, argv)) {
        fputs(USAGE, stderr);
        return 2;
    }
    if (str_eq(o.generate.kinds, "help")) {
        kinds_print(stdout);
        return 0;
    }
    /* The first digest loads OpenSSL's algorithms, which each history would do again. */
    (void)SHA256((const uint8_t *)"", 0, (uint8_t[SHA256_DIGEST_LENGTH]){0});
    is_whole = run_jobs(argv + optind, &o, t);
    if (!o.prints)
        print_tally(t, real_seconds() - start);
    return !is_whole ? 2 : t->failures > 0;
}
