/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_dns.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/system.h"

#include <event2/dns.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <sys/socket.h>

enum { SERVERS_MAX = 8 };

struct kube_dns {
    struct event_base *base;
    /* One for each name server. A single one would spread the queries of a lookup over all servers,
     * although often only the first knows the local names. */
    struct evdns_base *resolvers[SERVERS_MAX];
    int count;      /* 0 before the first lookup */
    bool stale;     /* a lookup has failed: read resolv.conf again, it may have
                       changed */
    bool is_closed; /* it is freed with its last lookup */
    LIST_HEAD(, kube_lookup) lookups;
};

/* Lives until libevent has called back, even if cancelled. */
struct kube_lookup {
    LIST_ENTRY(kube_lookup) link;
    struct kube_dns *dns;
    struct evdns_getaddrinfo_request *request;
    kube_dns_fn done; /* NULL: cancelled */
    void *arg;
    char *name, *port;
    int server;
};

/* Messages about nameservers that fail and recover. Without this function libevent writes them to
 * stderr. */
static void on_log(int, const char *text)
{
    log_debug("resolver", F_S("text", text));
}

struct kube_dns *kube_dns_new(struct event_base *base)
{
    struct kube_dns *d = xcalloc(1, sizeof(*d));

    d->base = base;
    LIST_INIT(&d->lookups);
    evdns_set_log_fn(on_log);
    return d;
}

static void free_resolvers(struct kube_dns *d)
{
    while (d->count > 0)
        evdns_base_free(d->resolvers[--d->count], 0);
}

/* libevent uses the resolver until it has called back for each cancelled lookup. */
static void free_if_unused(struct kube_dns *d)
{
    if (!d->is_closed || !LIST_EMPTY(&d->lookups))
        return;
    free_resolvers(d);
    free(d);
}

struct kube_dns *kube_dns_free(struct kube_dns *d)
{
    if (d == NULL)
        return NULL;
    for (struct kube_lookup *l = LIST_FIRST(&d->lookups); l != NULL; l = LIST_NEXT(l, link)) {
        if (l->done != NULL)
            kube_lookup_cancel(l);
    }
    d->is_closed = true;
    free_if_unused(d);
    return NULL;
}

static const struct evutil_addrinfo tcp_hints = {
    .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_protocol = IPPROTO_TCP};

static void on_resolved(int error, struct evutil_addrinfo *addresses, void *arg);

/* Returns false if the lookup has ended at once, which has freed it. */
static bool ask(struct kube_lookup *l)
{
    struct evdns_getaddrinfo_request *request;

    l->request = NULL;
    request = evdns_getaddrinfo(l->dns->resolvers[l->server], l->name, l->port, &tcp_hints,
                                on_resolved, l);
    if (request != NULL)
        l->request = request;
    return request != NULL;
}

static void on_resolved(int error, struct evutil_addrinfo *addresses, void *arg)
{
    struct kube_lookup *l = arg;
    struct kube_lookup was = *l;

    /* Without a request, the error is not that of a server. */
    if (error != 0 && l->done != NULL && l->request != NULL && ++l->server < l->dns->count) {
        l->dns->stale = true;
        (void)ask(l);
        return;
    }
    LIST_REMOVE(l, link);
    free(l->name);
    free(l->port);
    free(l);
    was.dns->stale = was.dns->stale || error != 0;
    free_if_unused(was.dns);
    if (was.done != NULL)
        was.done(was.arg, error == 0 ? addresses : NULL, evutil_gai_strerror(error));
    else if (addresses != NULL)
        evutil_freeaddrinfo(addresses);
}

/* The timeout lets a connection attempt reach the third server. */
static void keep_one_server(struct evdns_base *resolver, int index)
{
    struct sockaddr_storage room;
    struct sockaddr *server = (struct sockaddr *)&room;
    const int len = evdns_base_get_nameserver_addr(resolver, index, server, sizeof(room));

    if (len <= 0)
        return;
    /* If one of these fails, so does the lookup. */
    (void)evdns_base_clear_nameservers_and_suspend(resolver);
    (void)evdns_base_nameserver_sockaddr_add(resolver, server, (ev_socklen_t)len, 0);
    (void)evdns_base_set_option(resolver, "timeout:", "1.5");
    (void)evdns_base_set_option(resolver, "attempts:", "2");
    (void)evdns_base_resume(resolver);
}

static void add_resolvers(struct kube_dns *d)
{
    for (int servers = 1; d->count < servers && d->count < SERVERS_MAX; d->count++) {
        struct evdns_base *resolver = evdns_base_new(d->base, EVDNS_BASE_DISABLE_WHEN_INACTIVE);

        if (resolver == NULL)
            return;
        /* If the file is missing or has no server, /etc/hosts and a local server remain. */
        (void)evdns_base_resolv_conf_parse(resolver, DNS_OPTIONS_ALL, "/etc/resolv.conf");
        servers = evdns_base_count_nameservers(resolver);
        if (servers > 1) /* libevent lists those after the first in reverse order */
            keep_one_server(resolver, (servers - d->count) % servers);
        d->resolvers[d->count] = resolver;
    }
}

/* Creates the resolvers, or new ones after a failed lookup, unless lookups are still in
 * progress. */
static bool resolver_ready(struct kube_dns *d)
{
    if (d->stale && LIST_EMPTY(&d->lookups))
        free_resolvers(d);
    if (d->count == 0) {
        add_resolvers(d);
        d->stale = false;
    }
    return d->count > 0;
}

/* Handles a numeric address without creating a resolver. */
static bool resolve_numeric(const char *name, const char *port, const struct evutil_addrinfo *hints,
                            kube_dns_fn done, void *arg)
{
    struct evutil_addrinfo with_flag = *hints;
    struct evutil_addrinfo *addresses = NULL;

    with_flag.ai_flags |= EVUTIL_AI_NUMERICHOST | EVUTIL_AI_NUMERICSERV;
    if (evutil_getaddrinfo(name, port, &with_flag, &addresses) != 0)
        return false;
    done(arg, addresses, "");
    return true;
}

/* Blocks, which only a command can afford. */
static void resolve_by_system(const char *name, const char *port,
                              const struct evutil_addrinfo *hints, kube_dns_fn done, void *arg)
{
    struct evutil_addrinfo *addresses = NULL;
    int error = evutil_getaddrinfo(name, port, hints, &addresses);

    done(arg, error == 0 ? addresses : NULL, evutil_gai_strerror(error));
}

struct kube_lookup *kube_dns_lookup(struct kube_dns *d, const char *name, const char *port,
                                    kube_dns_fn done, void *arg)
{
    struct kube_lookup *l;

    if (resolve_numeric(name, port, &tcp_hints, done, arg))
        return NULL;
    if (system_resolves_names()) {
        resolve_by_system(name, port, &tcp_hints, done, arg);
        return NULL;
    }

    if (!resolver_ready(d)) {
        done(arg, NULL, "cannot create a resolver");
        return NULL;
    }
    l = xcalloc(1, sizeof(*l));
    *l = (struct kube_lookup){
        .dns = d, .done = done, .arg = arg, .name = xstrdup(name), .port = xstrdup(port)};
    LIST_INSERT_HEAD(&d->lookups, l, link);
    return ask(l) ? l : NULL;
}

void kube_lookup_cancel(struct kube_lookup *l)
{
    l->done = NULL;
    evdns_getaddrinfo_cancel(l->request);
}
