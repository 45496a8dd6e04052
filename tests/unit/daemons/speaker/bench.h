/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A complete `steellb speaker` for the node iris1, in the test process. Clock, interfaces, ARP, NDP
 * and the API client are simulated, and no frame is sent. The test function is called in place of
 * the event loop, and drives it.
 */
#pragma once

#include "../../protocols/l2/fake_responders.h"
#include "../../system/kube/fake_server.h"
#include "../../system/net/fake_clock.h"
#include "../../system/net/fake_interfaces.h"
#include "base/text.h"

/* Runs the speaker with these flags besides the usual ones, "--a=b --c". The objects of the server
 * stay for the next run. */
void speaker_live(void (*test)(void), const char *flags);
/* Sets a callback for each turn of the loop; it returns true if it did any work. */
void speaker_serve(bool (*serve)(void));

struct event_base *speaker_base(void);
void speaker_run(void); /* runs the loop until nothing is due; no effect without a speaker */
void speaker_pass(int64_t ms);

/* --- objects; NULL stands for a default --- */

void put_pool(const char *name, const char *addresses);
void put_advertisement(const char *kind, const char *name, const char *spec); /* JSON */
/* `labels` and `annotations`: JSON members. `status`: JSON; NULL: the InternalIP 192.0.2.1. */
void put_node(const char *name, const char *labels, const char *annotations, const char *status);
/* Of type LoadBalancer. `address` "": none; `policy` NULL: Cluster. */
void put_service(const char *name, const char *address, const char *policy);
/* One endpoint. `service` "": without the label. */
void put_slice(const char *name, const char *service, const char *node, bool ready);
void put_slice_with(const char *name, const char *service, const char *node, bool ready,
                    const char *pod_ip);
void drop_service(const char *name);
void drop_slice(const char *name);
void drop_pool(const char *name);

/* --- observed behaviour --- */

bool is_answered(const char *address); /* by ARP or NDP */
/* How many Events there were that contain the text, repetitions included. */
unsigned events_with(const char *text);
