/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of this module. Each gets its own name in argv[0] and returns the exit status. */
#pragma once

#include "base/flags.h"
#include "base/wire.h"
#include "cli/cluster_access.h"
#include "cli/help_text.h"
#include "plan/plan.h"

/* Exit statuses. Bad usage and unreadable input have the same status, since neither gives an
 * answer. */
enum {
    CLI_OK = 0,
    CLI_FAULTS = 1,      /* the configuration has faults; explain: the Service is not announced */
    CLI_UNREADABLE = 2,  /* bad usage, unreadable input, unknown Service, unwritable output */
    CLI_DISTURBS = 3,    /* plan: a change would move an address in use, or lose it */
    CLI_UNEVALUATED = 4, /* plan: no harm was found, but part of the input was not evaluated */
};

int cli_plan(int argc, char **argv);
int cli_check(int argc, char **argv);
int cli_explain(int argc, char **argv);
int cli_reserve(int argc, char **argv);
int cli_rebalance(int argc, char **argv); /* writes to the cluster with --apply */
int cli_status(int argc, char **argv);    /* asks a cluster, or calls status_here */
int cli_probe(int argc, char **argv);     /* sends probe packets */
int cli_drain(int argc, char **argv);     /* it writes to the cluster */
int cli_completion(int argc, char **argv);
int cli_version(int argc, char **argv);

/* --- the command line of plan, check, explain and status --cluster --- */

/* Borrows the strings of argv; the array is owned. */
struct path_list {
    const char **items;
    const struct rd *contents; /* borrowed; not NULL: the files are in memory, one for each item */
    size_t count, cap;
    bool recurses; /* read sub-folders, too */
};

struct cli_options {
    struct path_list files, against;
    bool in_cluster;   /* use a cluster, to which the files are applied */
    bool asks_cluster; /* an option says so */
    struct cluster_access access;
    const char *service;          /* explain: as typed */
    const char *namespace;        /* --namespace, or NULL */
    const char *object_namespace; /* in a cluster: for objects that name none, or NULL */
    struct plan_options plan;
    const char *control_socket; /* explain, web: --control-socket, or NULL */
    bool is_verbose;            /* -v */
    bool history;               /* explain: --history */
    bool apply;                 /* rebalance: --apply */
    uint16_t port;              /* web: --port */
    bool no_open;               /* web: --no-open */
    bool json;
};

/* A command, with the options that it accepts. */
struct command {
    const char *name;
    const char *help; /* what --help prints */
    int (*run)(const struct cli_options *o);
    bool takes_files, takes_against, takes_service, takes_apply, takes_verbose;
    bool serves; /* it prints no result, but serves a page */
};

/* Parses the command line and runs the command. Returns the exit status. */
int cli_command_run(const struct command *c, int argc, char **argv);

/* The callback of -o: "text" or "json", into a bool. */
bool cli_take_output(void *ret_json, const char *form);
