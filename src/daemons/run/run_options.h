/* SPDX-License-Identifier: Apache-2.0 */
/* The command lines of run and pin. */
#pragma once

#include <stdint.h>

#include "membership/membership.h"
#include "model/object.h"
#include "plan/plan.h"

#define DEFAULT_STATE_DIR "/var/lib/steellb"

/* The shell command that prints a new key for --secret-file. */
#define MAKE_KEY_COMMAND "head -c 32 /dev/urandom | base64"

struct run_options {
    const char *folder, *node_name, *namespace, *lb_class;
    const char *user;           /* NULL: no change */
    const char *control_socket; /* "" for none; for pin, NULL when not given */
    const char *state_dir;      /* NULL when not given */
    struct string_list exclude; /* owned array; the strings are argv's or constants */
    int64_t gratuitous_interval_ns;
    int64_t gratuitous_rate;
    bool ignore_exclude_lb, pin;
    bool realtime;        /* run at a real-time priority, for BFD */
    bool shares_path_mtu; /* --share-path-mtu */
    bool return_path;     /* peering_options */
    bool answers_ping;
    bool respawn;
    bool seccomp;             /* install net/syscall_filter */
    bool firewall_accepts;    /* forwarded connections, whatever its policy */
    uint16_t bgp_listen_port; /* 0: does not listen */
    enum forward_mode forward;
    int64_t drain_delay_ns, probe_interval_ns;
    struct gossip_addr metrics_listen; /* IP_NONE: no metrics */

    /* Membership; without `peers` every node of the folder is assumed to be alive. */
    const char *peers, *secret_file, *memberlist_config; /* NULL when not given */
    struct gossip_addr bind; /* IP_NONE: the entry of `peers` that is local to this host */
    struct fast_detect fast;
};

/*
 * 0 to go on, or -1 when the process should end with *ret_exit: help was printed, or the command
 * line is wrong and stderr says how.
 */
int run_options_parse(struct run_options *ret, int argc, char **argv, int *ret_exit);
int pin_options_parse(struct run_options *ret, int argc, char **argv, int *ret_exit);
void run_options_done(struct run_options *o);

/* The options for a plan, from the command line. */
struct plan_options run_evaluation_options(const struct run_options *o);
