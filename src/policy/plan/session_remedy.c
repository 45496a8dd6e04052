/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/session_remedy.h"

#include "base/macro.h"

#include <stdbool.h>
#include <stddef.h>

#define HOLD_TIMER "check the network path to the router for lost packets, and the router's load"
#define NEIGHBOR "on the router, add the node as a neighbor, or extend its listen range"
#define RESET "wait for the session to return. If it does not, read the router's log"

/* The code and subcode of a NOTIFICATION (RFC 4271 section 4.5, RFC 4486). */
static const struct {
    uint16_t code;
    bool has_any_subcode;
    const char *remedy;
} received[] = {
    {0x0202, false,
     "set myASN of that BGPPeer to the AS number that the router expects of this neighbor"},
    {0x0203, false,
     "give each node a router ID that differs from the router's, or correct routerID of that BGPPeer"},
    {0x0205, false, "compare the password of that BGPPeer with the router's"},
    {0x0206, false,
     "raise holdTime of that BGPPeer, or lower the router's minimum hold time for this neighbor"},
    {0x0204, false, "on the router, turn off strict capability matching for this neighbor"},
    {0x0207, false,
     "on the router, activate the address family for this neighbor, and turn off strict capability matching"},
    {0x020b, false, "on the router, turn off the strict mode of BGP roles for this neighbor"},
    {0x0300, true,
     "the router has refused a route. Read its log, and compare it with the BGPAdvertisements"},
    {0x0400, true, HOLD_TIMER},
    {0x0601, false,
     "on the router, raise the prefix limit of this neighbor, and clear the session. Or send fewer routes with aggregationLength"},
    {0x0602, false, "on the router, enable this neighbor again, because it was shut down there"},
    {0x0603, false, NEIGHBOR},
    {0x0605, false, NEIGHBOR},
    {0x0604, false, RESET},
    {0x0606, false, RESET},
    {0x0607, false, RESET},
    {0x0608, false, "check the router's memory and its limits for sessions and routes"},
    {0x060a, false,
     "check that BFD packets (UDP port 3784, or 4784 for multihop) pass in both directions"},
    {0x0800, true, HOLD_TIMER},
};

const char *session_remedy(struct session_end end)
{
    if (end.kind == SESSION_END_SENT && end.code == 0x0202)
        return "set peerASN of that BGPPeer to the router's AS number";
    if (end.kind != SESSION_END_RECEIVED)
        return end.kind == SESSION_END_SENT && end.code == 0x0400 ? HOLD_TIMER : NULL;
    for (size_t i = 0; i < ARRAY_SIZE(received); i++) {
        if (received[i].code == (received[i].has_any_subcode ? end.code & 0xff00 : end.code))
            return received[i].remedy;
    }
    return "the router has ended the session, so read its log, and check its settings for this neighbor";
}
