/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/session_remedy.h"

#include "base/macro.h"

#include <string.h>

#define HOLD_TIMER "check the network path to the router for lost packets, and the router's load"
#define NEIGHBOR "on the router, add the node as a neighbor, or extend its listen range"
#define RESET "wait for the session to return. If it does not, read the router's log"

/* The start of the code and subcode of a NOTIFICATION (RFC 4271 section 4.5, RFC 4486). */
static const struct {
    const char *number, *remedy;
} received[] = {
    {"0x0202",
     "set myASN of that BGPPeer to the AS number that the router expects of this neighbor"},
    {"0x0203",
     "give each node a router ID that differs from the router's, or correct routerID of that BGPPeer"},
    {"0x0205", "compare the password of that BGPPeer with the router's"},
    {"0x0206",
     "raise holdTime of that BGPPeer, or lower the router's minimum hold time for this neighbor"},
    {"0x0204", "on the router, turn off strict capability matching for this neighbor"},
    {"0x0207",
     "on the router, activate the address family for this neighbor, and turn off strict capability matching"},
    {"0x020b", "on the router, turn off the strict mode of BGP roles for this neighbor"},
    {"0x03",
     "the router has refused a route. Read its log, and compare it with the BGPAdvertisements"},
    {"0x04", HOLD_TIMER},
    {"0x0601",
     "on the router, raise the prefix limit of this neighbor, and clear the session. Or send fewer routes with aggregationLength"},
    {"0x0602", "on the router, enable this neighbor again, because it was shut down there"},
    {"0x0603", NEIGHBOR},
    {"0x0605", NEIGHBOR},
    {"0x0604", RESET},
    {"0x0606", RESET},
    {"0x0607", RESET},
    {"0x0608", "check the router's memory and its limits for sessions and routes"},
    {"0x060a",
     "check that BFD packets (UDP port 3784, or 4784 for multihop) pass in both directions"},
    {"0x08", HOLD_TIMER},
};

static const char *after(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : NULL;
}

static const char *remedy_of_received(const char *number)
{
    const char *inner = after(number, "0x0609 (hard reset): "); /* RFC 8538 section 3.1 */

    for (size_t i = 0; i < ARRAY_SIZE(received); i++) {
        if (after(inner != NULL ? inner : number, received[i].number) != NULL)
            return received[i].remedy;
    }
    return "the router has ended the session, so read its log, and check its settings for this neighbor";
}

const char *session_remedy(const char *error)
{
    const char *number = after(error, "peer sent ");

    if (number != NULL)
        return remedy_of_received(number);
    if (after(error, "peer has AS ") != NULL || after(error, "peer has our AS") != NULL)
        return "set peerASN of that BGPPeer to the router's AS number";
    return after(error, "no message within the hold time") != NULL ? HOLD_TIMER : NULL;
}
