/* SPDX-License-Identifier: Apache-2.0 */
#include "router.h"

#include "../../protocols/bgp/fake_routers.h"
#include "../../protocols/bgp/rib_message.h"
#include "../../system/kube/fake_server.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { ROUTER_AS = 64500, ROUTES_MAX = 64 };

struct route {
    struct prefix prefix;
    bool draining;
    uint32_t weight;
};

static struct {
    struct route routes[ROUTES_MAX];
    size_t route_count;
    struct text shown;
} router;

static uint32_t as_of(void *arg, const struct fake_conn *c)
{
    (void)arg;
    (void)c;
    return ROUTER_AS;
}

static struct route *route_of(struct prefix p)
{
    size_t i = 0;

    while (i < router.route_count && !prefix_eq(router.routes[i].prefix, p))
        i++;
    return &router.routes[i];
}

/* GRACEFUL_SHUTDOWN is the only community here. */
static void on_update(void *arg, const struct fake_conn *c, const uint8_t *bytes, size_t len)
{
    struct rib_message *m = xcalloc(1, sizeof(*m));

    (void)arg;
    (void)c;
    if (!rib_message_read(m, bytes, len))
        m->count = 0; /* End-of-RIB */
    for (size_t i = 0; i < m->count; i++) {
        struct route *r = route_of(m->prefixes[i]);
        bool is_new = r == &router.routes[router.route_count];

        if (m->withdraw && !is_new)
            *r = router.routes[--router.route_count];
        if (m->withdraw)
            continue;
        *r = (struct route){m->prefixes[i], m->communities > 0, m->weight};
        router.route_count += is_new;
        assert_true(router.route_count < ROUTES_MAX);
    }
    free(m);
}

bool router_serve(void)
{
    static const struct fake_routers routers = {.as_of = as_of, .updated = on_update};

    fake_tcp_sweep();
    if (fake_tcp.count == 0)
        router.route_count = 0; /* the session has ended */
    return fake_routers_serve(&routers);
}

void router_reset(void)
{
    text_done(&router.shown);
    memset(&router, 0, sizeof(router));
    fake_tcp_reset();
}

void put_peer(const char *name, const char *address)
{
    CLEANUP(xfreep)
    char *path = xasprintf("/apis/metallb.io/v1beta2/namespaces/metallb-system/bgppeers/%s", name);
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"%s\"},"
                           "\"spec\":{\"myASN\":64512,\"peerASN\":%d,\"peerAddress\":\"%s\"}}",
                           name, ROUTER_AS, address);

    server_put(path, json);
}

static int by_prefix(const void *a, const void *b)
{
    return prefix_cmp(((const struct route *)a)->prefix, ((const struct route *)b)->prefix);
}

const char *router_has(void)
{
    text_done(&router.shown);
    if (router.route_count > 1)
        qsort(router.routes, router.route_count, sizeof(*router.routes), by_prefix);
    for (size_t i = 0; i < router.route_count; i++) {
        const struct route *r = &router.routes[i];

        text_printf(&router.shown, "%s%s ", prefix_format(r->prefix).s,
                    r->draining ? " draining" : "");
        if (r->weight > 0)
            text_printf(&router.shown, "weight %u ", r->weight);
    }
    return text_str(&router.shown);
}
