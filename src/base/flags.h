/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Command lines in Go's syntax, which MetalLB's programs have: `-f`, `--f`, `-f=v`, `-f v`;
 * booleans only `-f` or `-f=true`. Environment variables set defaults, so a flag takes precedence.
 * An unknown flag or a bad value prints the usage on stderr and exits with 2; -h prints it and
 * exits with 0.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/macro.h"

enum flag_kind { FLAG_STRING, FLAG_BOOL, FLAG_INT };

struct flag {
    const char *name; /* without dashes */
    enum flag_kind kind;
    void *value;     /* const char **, bool * or int64_t *; its value is the default */
    const char *env; /* of FLAG_STRING: the variable with its default; or NULL */
    const char *help;
};

/* Returns 0 to continue, or -1 when the process should exit with *ret_exit. String values point
 * into argv or the environment. */
int flags_parse(const char *program, const struct flag *flags, size_t count, int argc, char **argv,
                int *ret_exit);

/* The value of flag `name` on the command line of another process, whose other flags are unknown:
 * "true" when it has no value, NULL when it is absent. Borrowed from `args`. */
const char *flags_find(const char *const *args, size_t count, const char *name);

/* --- flags that `controller` and `speaker` share --- */

/*
 * Applies --log-level (all, debug, info, warn, error, none) and --log-format (json, which is
 * MetalLB's, or text). Returns -1 after printing the error on stdout, as MetalLB does; the process
 * then exits with 1.
 */
NODISCARD int log_flags_apply(const char *level, const char *format);
#define LOG_LEVEL_FLAG_HELP "least severe lines to log: debug, info, warn or error; or all, or none"

/* --pprof-bind-address is accepted because MetalLB has it, but opens no port. */
#define UNUSED_FLAG_HELP "accepted for compatibility with MetalLB; has no effect"
#define PPROF_FLAG_HELP                                                                            \
    "accepted for compatibility with MetalLB; to profile this process, use perf record -g -p PID"

void pprof_flag_tell(const char *address); /* logs that, unless "" or "0" */
