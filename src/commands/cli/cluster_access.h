/* SPDX-License-Identifier: Apache-2.0 */
/* kubectl's options that select a cluster, for all commands that reach one. */
#pragma once

/* The API server, and MetalLB's namespace. NULL or "": found like kubectl does, and by MetalLB's
 * objects. */
struct cluster_access {
    const char *kubeconfig, *context;
    const char *namespace;
};

/* Rows of struct flag. */
/* clang-format off */
#define CLUSTER_FLAGS(access_, namespace_)                        \
    {"kubeconfig", FLAG_STRING, .value = &(access_)->kubeconfig}, \
    {"context", FLAG_STRING, .value = &(access_)->context},       \
    {"metallb-namespace", FLAG_STRING, .value = &(access_)->namespace}, \
    {"namespace,n", FLAG_STRING, .value = (namespace_)}
/* clang-format on */
