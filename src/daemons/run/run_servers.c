/* SPDX-License-Identifier: Apache-2.0 */
#include "run/run_servers.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/readiness.h"
#include "probe/endpoint_probe.h"
#include "run/run_credentials.h"

#include <stdlib.h>

struct server {
    struct run_servers *of;
    char *key; /* the address and the probe; owned */
    struct ip ip;
    struct endpoint_probe *probe;
    struct run_credentials credentials;
    bool has_failed, is_used;
};

struct run_servers {
    struct event_base *base;
    void (*changed)(void *arg);
    void *arg;
    struct map all; /* by key: struct server */
};

static void on_probed(void *arg, enum probed_state, const char *why)
{
    struct server *server = arg;

    if (server->has_failed == (why != NULL))
        return;
    server->has_failed = why != NULL;
    if (why != NULL)
        log_warn("an endpoint is not ready", F_S("event", "endpointNotReady"),
                 F_S("ip", ip_format(server->ip).s), F_S("reason", why));
    else
        log_info("an endpoint is ready again", F_S("event", "endpointReady"),
                 F_S("ip", ip_format(server->ip).s));
    server->of->changed(server->of->arg);
}

static SSL_CTX *on_credentials(void *arg)
{
    struct server *server = arg;

    return run_credentials_read(&server->credentials, ip_format(server->ip).s);
}

static void on_unauthorized(void *arg)
{
    const struct server *server = arg;

    run_credentials_unauthorized(&server->credentials, ip_format(server->ip).s);
}

static struct server *server_get(struct run_servers *s, struct ip ip,
                                 const struct readiness_probe *how)
{
    CLEANUP(xfreep)
    char *key = readiness_probe_key(how, ip_format(ip).s);
    struct server *server = map_find_str(&s->all, key);

    if (server != NULL)
        return server;
    server = xcalloc(1, sizeof(*server));
    *server = (struct server){.of = s, .key = TAKE(key), .ip = ip};
    run_credentials_init(&server->credentials, how->credentials);
    server->probe = endpoint_probe_new(&(struct endpoint_probe_options){
        .base = s->base,
        .ip = ip,
        .probe = *how,
        .changed = on_probed,
        .credentials = on_credentials,
        .unauthorized = on_unauthorized,
        .arg = server,
    });
    (void)map_put_str(&s->all, server->key, server); /* it is new */
    return server;
}

size_t run_servers_select(struct run_servers *s, const struct object *service,
                          struct dnat_endpoint *endpoints, size_t count)
{
    CLEANUP(err_done) struct err err = {0};
    struct readiness_probe how;
    size_t ready = 0;

    if (str_eq(service->service.external_traffic_policy, "Local") ||
        readiness_probe_of(&how, service, &err) <= 0)
        return count;
    for (size_t i = 0; i < count; i++) {
        struct server *server = server_get(s, endpoints[i].ip, &how);

        server->is_used = true;
        if (!server->has_failed)
            endpoints[ready++] = endpoints[i];
    }
    return ready > 0 ? ready : count;
}

static void server_free(struct server *server)
{
    endpoint_probe_free(server->probe);
    run_credentials_done(&server->credentials);
    free(server->key);
    free(server);
}

void run_servers_sweep(struct run_servers *s)
{
    MAP_EACH (&s->all, entry) {
        struct server *server = entry->value;

        if (server->is_used)
            server->is_used = false;
        else
            server_free(map_del_str(&s->all, server->key));
    }
}

struct run_servers *run_servers_new(struct event_base *base, void (*changed)(void *arg), void *arg)
{
    struct run_servers *s = xcalloc(1, sizeof(*s));

    *s = (struct run_servers){.base = base, .changed = changed, .arg = arg};
    return s;
}

struct run_servers *run_servers_free(struct run_servers *s)
{
    if (s == NULL)
        return NULL;
    MAP_EACH (&s->all, entry)
        server_free(entry->value);
    map_done(&s->all);
    free(s);
    return NULL;
}
