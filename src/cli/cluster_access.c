/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster_access.h"

bool cluster_access_take(struct cluster_access *a, int opt, const char *arg)
{
    if (opt == OPT_KUBECONFIG)
        a->kubeconfig = arg;
    else if (opt == OPT_CONTEXT)
        a->context = arg;
    else if (opt == OPT_NAMESPACE)
        a->namespace = arg;
    else
        return false;
    return true;
}
