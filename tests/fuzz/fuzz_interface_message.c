/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: payloads of rtnetlink, each after a byte for its type (new link, deleted link, address)
 * and two for its length. Whatever the interfaces depend on, none works without a carrier, and
 * without a message no path changes.
 */
#include "net/uplinks.h"

#include "base/wire.h"
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

enum { LINKS = 32 };

struct host {
    struct uplink_state states[LINKS]; /* by ifindex */
    uint32_t keys[LINKS];
    struct map all;
};

static void require(bool holds)
{
    if (!holds)
        abort();
}

static void check(struct host *h)
{
    uint32_t before[LINKS];

    uplinks_update(&h->all);
    for (size_t i = 0; i < LINKS; i++)
        before[i] = h->states[i].path_changes;
    uplinks_update(&h->all);
    for (size_t i = 0; i < LINKS; i++) {
        require(h->states[i].link.carrier || !h->states[i].works);
        require(h->states[i].path_changes == before[i]);
    }
}

static void on_link(struct host *h, bool is_deleted, struct rd payload)
{
    struct link_message m;
    uint32_t *key;

    if (link_message_read(&m, payload.pos, payload.left) < 0)
        return;
    require(m.ifindex != 0 && memchr(m.name, '\0', sizeof(m.name)) != NULL);
    if (m.ifindex >= LINKS)
        return;
    key = &h->keys[m.ifindex];
    *key = m.ifindex;
    if (is_deleted) {
        map_del(&h->all, key, sizeof(*key));
        h->states[*key] = (struct uplink_state){0};
    } else {
        uplink_state_set(&h->states[*key], &m);
        if (!m.is_of_bridge)
            map_put(&h->all, key, sizeof(*key), &h->states[*key]);
    }
    check(h);
}

static void on_address(struct rd payload)
{
    struct address_message m;

    if (address_message_read(&m, payload.pos, payload.left) < 0)
        return;
    require(prefix_contains(m.network, m.peer.family != IP_NONE ? m.peer : m.ip));
    require(m.ip.family == m.network.addr.family && !(m.usable && m.tentative));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct rd in = rd_from(bytes, len);
    struct host h = {0};

    while (in.left > 0) {
        uint8_t type = rd_u8(&in) % 3;
        struct rd payload = rd_sub(&in, rd_u16(&in));

        if (in.bad)
            break;
        if (type == 2)
            on_address(payload);
        else
            on_link(&h, type == 1, payload);
    }
    map_done(&h.all);
    return 0;
}
