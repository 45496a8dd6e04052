/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the evidence about one Service into its verdict, for `explain`, `status` and the web UI. */
#pragma once

#include "plan/plan_reports.h"

/* What clients can expect of a Service. */
enum service_state {
    SERVICE_UNTESTED, /* it is announced, but no test shows whether clients are served */
    SERVICE_HEALTHY,
    SERVICE_IDLE, /* it has no Pods on purpose */
    SERVICE_DEGRADED,
    SERVICE_BROKEN,
};

const char *service_state_name(enum service_state state); /* "untested" */

/* Each string is a part of a sentence, or NULL if it does not apply. */
struct evidence {
    const char *service; /* "namespace/name" */

    /* From the configuration and the Service. */
    const char *unreadable;     /* a kind that is needed, and that the account may not list */
    const char *obstacle;       /* why it gets no IP */
    const char *config_error;   /* the first error of an invalid configuration */
    const char *planned;        /* "192.0.2.1 by oak on Layer 2" */
    bool has_node_ips;          /* `planned` is then "oak, elm" */
    const char *no_announcer;   /* why no node is eligible */
    bool is_unassigned;         /* the controller has not written the IP */
    const char *source_ranges;  /* "192.0.2.0/24" */
    const char *ignored;        /* a misspelled annotation */
    const char *other_protocol; /* of a port that probes cannot test: "UDP" */
    const char *outside;        /* the cause if packets are lost: setup_outside */

    /* From its Pods and their nodes. */
    const char *starting;       /* a published endpoint that does not serve yet */
    bool lacks_endpoints;       /* none is ready or serving */
    const char *idle;           /* "Deployment web is scaled to zero" */
    const char *no_endpoints;   /* why no endpoint is ready */
    const char *defect;         /* why all connections to some port must fail */
    const char *partial_defect; /* why some connections must fail */
    const char *doubt;          /* why clients may fail although a probe succeeds */
    const char *if_unresolved;  /* a possible cause, in case ARP or NDP gets no reply */
    const char *suspects;       /* possible causes, in case a probe fails */
    const char *shared;         /* one of them that also affects other Services */
    const char *if_refused;     /* advice in case a connection is refused */

    /* From the speakers. */
    const char *reported;   /* "by Layer 2 from oak"; "": by no node; NULL: as planned */
    const char *why_silent; /* why no speaker reports it */
    const char *split;      /* why gossip fails between running speakers */
    const char *lost;       /* what has happened to the node that announced it */
    const char *no_session; /* why no BGP route is sent */
    bool needs_session;     /* it is not announced by Layer 2 */
    const char *waiting;    /* a node that waits for its proxy */
    const char *unhealthy;  /* the nodes, if all endpoints fail ANNOTATION_PROBE */

    /* From probes: one result for each IP, with CAUSE_NOT_PROBED if it was not tested. */
    const struct witnessed *results;
    size_t result_count;
    const char *no_clients;   /* a hop test saw no client, and what that can mean */
    const char *unused_ports; /* those that accept no connection, while another one does */

    /* From the machine that runs the command, unless it is part of the cluster. */
    bool is_reached_from_here; /* it could connect */
    const char *not_from_here; /* what it saw, if it could not; the rest requires this */
    struct ip unreached_ip;
    const char *own_cause; /* why it could not, if that is certain */
    bool is_near;          /* it is in the subnet of a node */
};

enum { VERDICT_NOTES_MAX = 8 };

struct service_verdict {
    enum service_state state;
    const char *summary; /* the state in a sentence: "default/web is not announced" */
    const char *detail;  /* the cause and the next step (diagnose/remedy.h), or "" */
    const char *notes[VERDICT_NOTES_MAX];
    size_t note_count;
    const char *text; /* all of these in one line; begins with the Service, unless `is_in_doubt` */
    const char *reason; /* the detail of a failure, which other Services may share; or NULL */
    enum cause cause;   /* of the worst IP */
    bool announced;
    bool is_starting;   /* its state is untested for that reason */
    bool is_unreported; /* it should be announced, and no speaker reports that */
    bool is_in_doubt;   /* objects that the verdict needs may not be read */
};

/* Depends on nothing but `e`. The strings are in the arena or borrowed from `e`. */
struct service_verdict verdict_of(const struct evidence *e, struct arena *a);
