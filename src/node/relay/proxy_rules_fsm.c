/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/proxy_rules_fsm.h"

#define RULES_CHECK_NS (50 * NS_PER_MS)
#define HELLO_WAIT_NS (2 * NS_PER_SEC)
/* If the node has a new MAC address, its peers need 8 s to replace a stale neighbor entry. */
#define TEST_WAIT_NS (10 * NS_PER_SEC)

struct mono proxy_rules_fsm_on_check(struct proxy_rules_fsm *f, struct mono now,
                                     enum relay_readiness readiness, bool is_joining)
{
    if (readiness == RELAY_LACKS_PROXY)
        f->state = PROXY_RULES_MISSING;
    if (readiness == RELAY_LACKS_PROXY || is_joining)
        f->since = now;
    if (readiness == RELAY_READY ||
        mono_sub(now, f->since) >= (readiness == RELAY_TESTING ? TEST_WAIT_NS : HELLO_WAIT_NS))
        f->state = PROXY_RULES_DONE;
    else if (mono_is_due(f->deadline, now))
        f->state = PROXY_RULES_OVERDUE;
    else
        return mono_add(now, RULES_CHECK_NS);
    return (struct mono){0};
}
