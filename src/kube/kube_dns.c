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

struct kube_dns {
    struct event_base *base;
    struct evdns_base *resolver; /* NULL before the first lookup */
    bool stale;                  /* a lookup has failed: read resolv.conf again, it may have
                                    changed */
    bool is_closed;              /* it is freed with its last lookup */
    LIST_HEAD(, kube_lookup) lookups;
};

/* Lives until libevent has called back, even if cancelled. */
struct kube_lookup {
    LIST_ENTRY(kube_lookup) link;
    struct kube_dns *dns;
    struct evdns_getaddrinfo_request *request;
    kube_dns_fn done; /* NULL: cancelled */
    void *arg;
};

/* Messages about nameservers that fail and recover. Without this function libevent writes them to
 * stderr. */
static void on_log(int is_warning, const char *text)
{
    (void)is_warning;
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

/* libevent uses the resolver until it has called back for each cancelled lookup. */
static void free_if_unused(struct kube_dns *d)
{
    if (!d->is_closed || !LIST_EMPTY(&d->lookups))
        return;
    if (d->resolver != NULL)
        evdns_base_free(d->resolver, 0);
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

static void on_resolved(int error, struct evutil_addrinfo *addresses, void *arg)
{
    struct kube_lookup *l = arg;
    struct kube_lookup was = *l;

    LIST_REMOVE(l, link);
    free(l);
    was.dns->stale = was.dns->stale || error != 0;
    free_if_unused(was.dns);
    if (was.done != NULL)
        was.done(was.arg, error == 0 ? addresses : NULL, evutil_gai_strerror(error));
    else if (addresses != NULL)
        evutil_freeaddrinfo(addresses);
}

/* Creates the resolver, or a new one after a failed lookup, unless lookups are still in
 * progress. */
static bool resolver_ready(struct kube_dns *d)
{
    if (d->stale && LIST_EMPTY(&d->lookups) && d->resolver != NULL) {
        evdns_base_free(d->resolver, 0);
        d->resolver = NULL;
    }
    if (d->resolver == NULL) {
        d->resolver = evdns_base_new(d->base, EVDNS_BASE_DISABLE_WHEN_INACTIVE);
        /* If the file is missing or has no server, /etc/hosts and a local server remain. */
        if (d->resolver != NULL)
            (void)evdns_base_resolv_conf_parse(d->resolver, DNS_OPTIONS_ALL, "/etc/resolv.conf");
        d->stale = false;
    }
    return d->resolver != NULL;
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
    struct evutil_addrinfo hints = {
        .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM, .ai_protocol = IPPROTO_TCP};
    struct evdns_getaddrinfo_request *request;
    struct kube_lookup *l;

    if (resolve_numeric(name, port, &hints, done, arg))
        return NULL;
    if (system_resolves_names()) {
        resolve_by_system(name, port, &hints, done, arg);
        return NULL;
    }

    if (!resolver_ready(d)) {
        done(arg, NULL, "cannot create a resolver");
        return NULL;
    }
    l = xcalloc(1, sizeof(*l));
    *l = (struct kube_lookup){.dns = d, .done = done, .arg = arg};
    LIST_INSERT_HEAD(&d->lookups, l, link);
    request = evdns_getaddrinfo(d->resolver, name, port, &hints, on_resolved, l);
    if (request == NULL)
        return NULL; /* on_resolved has freed `l` */
    l->request = request;
    return l;
}

void kube_lookup_cancel(struct kube_lookup *l)
{
    l->done = NULL;
    evdns_getaddrinfo_cancel(l->request);
}
