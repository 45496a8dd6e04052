/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The format of the state file of `steellb run`. Pure.
 *
 *     {"version": 1, "manifests": "/etc/steellb", "lbClass": "", "revision": 7,
 *      "services": {"default/web": [{"ip": "192.0.2.10"}, {"ip": "2001:db8::a", "new": true}]},
 *      "absent": {"default/late": [{"ip": "192.0.2.11", "new": true, "held": true}]},
 *      "requests": {"default/api": "192.0.2.10"}}
 *
 * A reader ignores members that it does not know, so a new fact about an IP is a new member beside
 * "ip". The version changes only if an older reader would misunderstand the file.
 */
#pragma once

#include "base/err.h"
#include "base/ip_list.h"
#include "base/text.h"
#include "plan/plan.h"

struct saved_state {
    const char *manifests; /* the absolute path of their directory */
    const char *lb_class;
    struct remembered remembered;
    struct holdings absent;  /* see absent.h; the file has the member only if there are any */
    struct ip_list new_ips;  /* that no node has announced yet; sorted, and not owned */
    struct ip_list held_ips; /* likewise: those for which this node has found another host */
};

/* Brings the requests into the order of a label_set. */
void state_sort_requests(struct label_set *requests);

void state_format(struct text *out, const struct saved_state *s);
/* The result lives in `a`. Returns 0 or -EBADMSG. */
NODISCARD int state_parse(struct saved_state *ret, const struct text *bytes, struct arena *a,
                          struct err *err);
