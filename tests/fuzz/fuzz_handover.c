/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a message of another speaker. Each statement must survive a round trip, and leave the
 * state machines of an announcing and of an asking node with a deadline in the future. */
#include "announce/handover_fsm.h"

#include "fuzz.h"

#include <stdlib.h>

static void check_round_trip(const struct handover_statement *s)
{
    uint8_t bytes[HANDOVER_STATEMENT_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));
    struct handover_statement again;
    struct rd r;

    handover_write_statement(&w, s);
    r = rd_from(bytes, w.len);
    if (w.bad || handover_read_statement(&again, &r) < 0 || !ip_eq(s->ip, again.ip) ||
        s->stance != again.stance || s->asks != again.asks || s->is_bgp != again.is_bgp ||
        s->is_held != again.is_held || s->route_len != again.route_len)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const struct handover_view own = {.changed = {150}, .current = {150}};
    const struct handover_wish wish = {.role = ROLE_ELECTED};
    struct handover_fsm nodes[] = {handover_fsm_new(true, true), handover_fsm_new(true, false)};
    struct handover_context c = {.now = {1}, .self = 1, .peer_count = 1, .has_messages = true};
    struct rd r = rd_from(bytes, len);
    struct handover_statement s;
    struct handover_header h;

    if (handover_read_header(&h, &r) < 0 || h.sender == 0)
        return 0;
    c.peers = &h.sender;
    while (r.left > 0 && handover_read_statement(&s, &r) == 0) {
        const struct handover_heard heard = {h.sender, s.stance, handover_age_of(&h.view, &own),
                                             h.partition_size, 1};

        check_round_trip(&s);
        c.now.ns += s.route_len * NS_PER_MS;
        for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
            (void)handover_fsm_on_wish(&nodes[i], &c, &wish);
            (void)handover_fsm_on_heard(&nodes[i], &c, &heard);
            if (mono_is_due(handover_fsm_deadline(&nodes[i], &c), c.now))
                abort();
        }
    }
    return 0;
}
