/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Monitors whether the addresses of Services answer. One node that does not announce an address
 * probes it as a client would (probe/probe.h). Results are reported, and change no announcement.
 */
#pragma once

#include <event2/event.h>

#include "announce/stations.h"
#include "base/err.h"
#include "base/metrics.h"
#include "base/text.h"

struct answers;
struct watched; /* an address that this node probes */

struct answer_change {
    struct ip ip;
    enum {
        ANSWER_LOST,
        ANSWER_CONTESTED, /* another host has the address */
        ANSWER_BACK,
        ANSWER_NOT_ASKED, /* it was lost, and this node no longer probes it */
        ANSWER_IN_USE,    /* another host had it before it was announced here */
    } kind;
    const char *text; /* what a client sees; "" for ANSWER_NOT_ASKED */
};

/* The name for the Event and the log line, such as "addressSilent"; NULL: none. */
const char *answer_event(const struct answer_change *c);
void answer_log(const char *service, const struct answer_change *c);

struct answers_options {
    struct event_base *base;
    const struct interfaces *interfaces; /* outlives the object */
    int64_t interval_ns;                 /* --probe-interval */
    /* The address of a router to which this node has a BGP session; IP_NONE: none. */
    struct ip (*router)(void *arg, enum ip_family family);
    /*
     * Identifies the hosts that replied to a probe. Returns true if one is certainly not the
     * announcing node (answers_wish.announcer).
     */
    bool (*hosts)(void *arg, uint32_t announcer, const struct probe_fsm *f,
                  struct probe_hosts *ret);
    void (*changed)(void *arg, const void *holder, const struct answer_change *change);
    void *arg;
};

NODISCARD int answers_new(struct answers **ret, const struct answers_options *options,
                          struct err *err);
struct answers *answers_free(struct answers *a);                   /* accepts and returns NULL */
const struct asking_tools *answers_tools(const struct answers *a); /* for other probes */

/* Frees the list that a holder still has after answers_free. Returns NULL. */
struct watched *watched_free(struct watched *first);

/* The addresses that this node must probe for a holder (a Service). */
struct answers_wish {
    const struct ip *ips;
    size_t ip_count;    /* 0: nothing */
    uint16_t port;      /* TCP; 0: ARP or NDP only */
    bool is_routed;     /* announced by BGP alone: probe through the router */
    uint32_t announcer; /* hash of the announcing node; changes when the address moves */
};

/* `of` is in the holder's record, NULL at first. Costs little when nothing has changed. */
void answers_put(struct answers *a, struct watched **of, const void *holder,
                 const struct answers_wish *wish);

bool answers_are_lost(const struct watched *of); /* one of them does not answer; accepts NULL */

struct answer_view {
    const void *holder;
    struct ip ip;
    uint16_t port;
    enum probe_result result; /* PROBE_UNDECIDED: not probed yet */
    bool is_lost, is_routed;
    unsigned owners; /* hosts that replied to the last ARP or NDP request; 0 if routed */
    int64_t took_ns;
};

typedef void (*answer_view_fn)(void *arg, const struct answer_view *v);
void answers_each(const struct answers *a, answer_view_fn fn, void *arg);

/* steellb_address_answer_seconds: how long the answers took. */
void answers_emit_times(struct exposition *x, unsigned which, const void *answers);
