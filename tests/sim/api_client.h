/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connection of a process to the API server, in place of kube/kube_client.c, and its faults.
 * Requests and responses take up to 2 ms each. Each watch is in order; different ones are not.
 */
#pragma once

#include "api_store.h"
#include "network.h"

enum write_fault {
    WRITE_FAILS,     /* 500 */
    WRITE_CONFLICTS, /* 409 */
    WRITE_FORBIDDEN, /* 403 */
    WRITE_UNHEARD,   /* it is made, but the response is lost */
};

/* The faults of one host. Those of writes do not affect Leases. */
struct api_faults {
    int64_t silent_until;   /* nothing passes; neither does it while the host is not attached */
    int64_t refused_until;  /* calls fail at once */
    int64_t lag_until, lag; /* of watches */
    int lag_kind;           /* -1: of all kinds */
    int64_t writes_until;
    enum write_fault write_fault;
    int write_percent;
};

void api_clients_start(void);
struct api_faults *api_faults_of(int host);

/* Only kernel probes are sent to this IP. */
#define API_SERVER_IP ip_v4(0xcb0071fe)
bool api_server_is_reachable(int host);

/* Ends all calls of the process. `compacts`: it cannot resume its watches, and must list again. */
void api_client_break(const struct process *p, bool compacts);
/* Nothing passes for that long. As with the real client, a missed PING also ends idle watches. */
void api_client_silence(int host, int64_t duration);
void api_client_forget(struct process *p); /* it has ended; its requests may still arrive */

/* Whether the process may lack a change that is older than the usual delay. */
bool api_client_is_behind(const struct process *p);
bool api_client_can_write(const struct process *p); /* no fault stands in the way */
bool api_client_watches(const struct process *p, enum object_kind kind);

/* Calls `fn` for each write of a process that reaches the server, except to Leases. */
void api_observe_writes(void (*fn)(const struct process *author, const char *path));
