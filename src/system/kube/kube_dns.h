/* SPDX-License-Identifier: Apache-2.0 */
/* The resolver (libevent's): /etc/hosts, then the servers of /etc/resolv.conf, one at a time.
 * Reads nothing before the first lookup. */
#pragma once

#include <event2/event.h>
#include <event2/util.h>

struct kube_dns;

struct kube_dns *kube_dns_new(struct event_base *base);
/* Cancels all lookups. If there were any, the loop frees the memory later (loop_free). */
struct kube_dns *kube_dns_free(struct kube_dns *d);

/* The receiver frees `addresses` with evutil_freeaddrinfo; NULL: `text` has the error. If it is
 * called before kube_dns_lookup returns, that returns NULL. */
typedef void (*kube_dns_fn)(void *arg, struct evutil_addrinfo *addresses, const char *text);

struct kube_lookup;

struct kube_lookup *kube_dns_lookup(struct kube_dns *d, const char *name, const char *port,
                                    kube_dns_fn done, void *arg);
void kube_lookup_cancel(struct kube_lookup *l); /* not after `done` was called */
