/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the speaker: MetalLB's flags and environment, some flags of ours, and the
 * files that they name. */
#pragma once

#include "http/tls_identity.h"
#include "membership/membership.h"
#include "model/object.h"
#include "peering/peering.h"

struct speaker_options {
    /* As given. Strings are the command line's or the environment's, "" when absent. */
    const char *kubeconfig, *namespace, *node, *pod_name;
    const char *lb_class;
    bool ignore_exclude_lb;
    const char *ml_bind_addr, *ml_bind_port, *ml_labels, *ml_secret_dir;
    bool ml_wan;
    const char *fast_detect, *min_timeout;
    bool realtime;        /* run at a real-time priority, for BFD */
    bool shares_path_mtu; /* --share-path-mtu */
    bool return_path;     /* peering_options */
    bool answers_ping, avoids_dead_nodes, forwards_connections, forwards_udp, drains_on_cordon;
    bool protects_connections;
    bool seccomp; /* install net/syscall_filter */
    int64_t port, health_port;
    struct tls_identity_options tls; /* of the metrics */
    const char *bgp_listen, *drain_delay, *probe_interval, *proxy_wait, *masquerade_bit;
    const char *control_socket; /* NULL: not given; "": none */
    const char *config_dir;     /* of excludel2.yaml and memberlist/config.json */

    /* Parsed. */
    int64_t gratuitous_interval_ns;
    int64_t gratuitous_rate;
    struct gossip_addr bind; /* without an address: membership is off */
    struct fast_detect fast;
    int64_t min_timeout_ns;    /* 0: not given */
    uint16_t bgp_listen_port;  /* 0: does not listen */
    uint32_t masquerade_mark;  /* of --masquerade-bit */
    int64_t proxy_wait_ns;     /* --wait-for-proxy; 0: off */
    int64_t probe_interval_ns; /* between probes of each address; 0: off */
    int64_t drain_delay_ns;    /* from the start of a drain to the withdrawal */
};

/* Reads the command line and sets up the log. 0, or -1 when the process should end with *ret_exit;
 * errors are printed in MetalLB's words. */
NODISCARD int speaker_options_parse(struct speaker_options *ret, int argc, char **argv,
                                    int *ret_exit);

/* Membership needs a bind address, and labels to find the other speakers by. */
bool speaker_options_has_membership(const struct speaker_options *o);

/* excludel2.yaml, read once; no file and no list mean none. The list lives in `a`. 0 or -errno. */
NODISCARD int speaker_read_exclude(struct string_list *ret, const struct speaker_options *o,
                                   struct arena *a, struct err *err);
