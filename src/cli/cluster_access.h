/* SPDX-License-Identifier: Apache-2.0 */
/* kubectl's options that select a cluster, for all commands that reach one. */
#pragma once

#include <getopt.h>
#include <stdbool.h>

/* The API server, and MetalLB's namespace. NULL or "": found like kubectl does, and by MetalLB's
 * objects. */
struct cluster_access {
    const char *kubeconfig, *context;
    const char *namespace;
};

enum { OPT_NAMESPACE = 'n', OPT_KUBECONFIG = 512, OPT_CONTEXT };

#define CLUSTER_SHORTOPTS "n:"
/* clang-format off */
#define CLUSTER_LONGOPTS                                     \
    {"kubeconfig", required_argument, NULL, OPT_KUBECONFIG}, \
    {"context", required_argument, NULL, OPT_CONTEXT},       \
    {"namespace", required_argument, NULL, OPT_NAMESPACE}
/* clang-format on */

#define HELP_ACCESS                                                                                  \
    "      --kubeconfig=FILE   kubeconfig of the cluster; by default KUBECONFIG or ~/.kube/config\n" \
    "      --context=NAME      context of the kubeconfig, instead of the current one\n"

/* Takes a result of getopt_long; false if it is none of these options. */
bool cluster_access_take(struct cluster_access *a, int opt, const char *arg);
