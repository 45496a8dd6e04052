/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Monitors whether the addresses of Services answer. One node that does not announce an address
 * probes it as a client would (probe/probe.h), at each port. Results are reported, and change no
 * announcement.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/metrics.h"
#include "base/text.h"
#include "monitor/stations.h"

struct answers;
struct watched; /* an address that this node probes */

struct answer_change {
    struct ip ip;
    enum {
        ANSWER_LOST,
        ANSWER_CONTESTED, /* another host has the address */
        ANSWER_BACK,
        ANSWER_DIFFERS, /* any other change of what is known, which is worth no Event */
        ANSWER_IN_USE,  /* another host had it before it was announced here */
    } kind;
    uint32_t announcer; /* of the answers_wish; 0: not known */
    const char *text;   /* what a client sees; "" for ANSWER_DIFFERS */
};

/* The name for the Event and the log line, such as "addressSilent"; NULL: none. */
const char *answer_event(const struct answer_change *c);
void answer_log(const char *service, const struct answer_change *c);

struct answers_options {
    struct event_base *base;
    const struct interfaces *interfaces; /* outlives the object */
    int64_t interval_ns;                 /* --probe-interval */
    /* A router that gets the route to the address, and has a session with this node; or IP_NONE. */
    struct ip (*router)(void *arg, struct ip ip);
    /* Fills in the stations and the announcer (answers_wish.announcer) of o->probe. */
    void (*identify)(void *arg, uint32_t announcer, struct observation *o);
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
    size_t ip_count; /* 0: nothing */
    const uint16_t *ports;
    size_t port_count;  /* TCP, at most 64; 0: ARP or NDP only */
    bool is_routed;     /* announced by BGP alone: probe through the router */
    bool keeps_source;  /* as in struct observation */
    uint32_t announcer; /* hash of the announcing node; changes when the address moves */
};

/* `of` is in the holder's record, NULL at first. Costs little when nothing has changed. */
void answers_put(struct answers *a, struct watched **of, const void *holder,
                 const struct answers_wish *wish);

struct answer_view {
    const void *holder;
    struct finding finding; /* without `service`; `text` is "" if it answers */
    enum probe_result result;
    unsigned owners; /* diagnosis_owners of the last probe */
    bool is_routed;
    int64_t took_ns;
};

typedef void (*answer_view_fn)(void *arg, const struct answer_view *v);
void answers_each(const struct answers *a, answer_view_fn fn, void *arg);

/* steellb_address_answer_seconds: how long the answers took. */
void answers_emit_times(struct exposition *x, unsigned which, const void *answers);
