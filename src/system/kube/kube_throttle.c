/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_throttle.h"

#include "base/mono.h"
#include "base/random.h"

#define SHARE_NS (10 * NS_PER_MS)
#define PAUSE_MAX_NS (20 * NS_PER_SEC)

enum {
    CLIENTS_MIN = 100,
    QUEUED_MAX = 300, /* 6 queues of 50 requests: handSize and queueLengthLimit */
};

int64_t kube_throttle_pause(uint64_t *random, size_t clients)
{
    uint64_t most = PAUSE_MAX_NS;

    if (clients < CLIENTS_MIN)
        return 0;
    if (clients < PAUSE_MAX_NS / SHARE_NS)
        most = clients * SHARE_NS;
    return (int64_t)random_below(random, most);
}

size_t kube_throttle_reads(size_t clients)
{
    if (clients < CLIENTS_MIN)
        return SIZE_MAX;
    return clients < QUEUED_MAX ? QUEUED_MAX / clients : 1;
}
