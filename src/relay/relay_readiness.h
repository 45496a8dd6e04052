/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a node that has just booted could already forward the connections of other nodes. */
#pragma once

/* With several links, the highest value counts. */
enum relay_readiness {
    RELAY_READY,       /* it could, or waiting would not help */
    RELAY_UNSURE,      /* it could not, but perhaps no node can */
    RELAY_TESTING,     /* a peer has not passed its test yet */
    RELAY_LACKS_PROXY, /* kube-proxy has rules on another node, and none here */
};
