/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of --help that several commands share. */
#pragma once

#define HELP_FILES                                                                                     \
    "  -f, --filename=PATH...    Read YAML or JSON manifests from files or directories. Use '-' for\n" \
    "                            standard input.\n"                                                    \
    "  -R, --recursive           Also read subdirectories. This is the default at the root of a Git\n" \
    "                            repository.\n"

#define HELP_ACCESS                                                                                \
    "      --kubeconfig=FILE     Use this kubeconfig instead of KUBECONFIG or ~/.kube/config.\n"   \
    "      --context=NAME        Use this kubeconfig context instead of the current one.\n"

#define HELP_CLUSTER                                                                                        \
    "      --cluster             Read the cluster, as if any files given were applied to it. This is the\n" \
    "                            default without -f, with --kubeconfig or --context, and for `kubectl\n"    \
    "                            steellb`.\n" HELP_ACCESS

#define HELP_NAMESPACE                                                                                    \
    "      --metallb-namespace=NS\n"                                                                      \
    "                            Read the load balancer configuration from this namespace. By default,\n" \
    "                            the namespace is detected.\n"

#define HELP_METALLB                                                                               \
    HELP_NAMESPACE                                                                                 \
    "      --lb-class=CLASS      Handle only Services with this spec.loadBalancerClass.\n"

#define HELP_OUTPUT "  -o, --output=FORMAT       Print text (the default) or json.\n"

#define HELP_EVALUATION                                                                                              \
    "  -n, --namespace=NS        Use this namespace for Services that specify none, as kubectl does.\n" HELP_METALLB \
    "      --ignore-exclude-lb   Also announce from nodes that have the\n"                                           \
    "                            exclude-from-external-load-balancers label.\n"                                      \
    "      --all-nodes           List every node, even if there are more than 100.\n"
