/* SPDX-License-Identifier: Apache-2.0 */
/* Owns the return path, which the peering and connection forwarding use too. */
#include "announce/announcer_int.h"
#include "netfilter/return_path.h"

#include <string.h>

static void on_checked(void *arg)
{
    const struct announcer *a = arg;

    peering_on_returns(a->peering);
}

void announcer_open_returns(struct announcer *a)
{
    CLEANUP(err_done) struct err err = {0};

    if (a->options.return_path &&
        return_path_new(&a->returns, a->options.base, on_checked, a, &err) < 0)
        log_warn("--return-path has no effect", F_S("reason", err_text(&err)),
                 F_S("error", strerror(-err.code)));
}

void announcer_renew_returns(struct announcer *a)
{
    if (a->returns != NULL)
        return_path_set(a->returns, RETURN_GATEWAYS, NULL, 0, false);
}

void announcer_close_returns(struct announcer *a)
{
    a->returns = return_path_free(a->returns);
}
