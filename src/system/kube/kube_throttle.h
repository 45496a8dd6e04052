/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the load that many clients put on the API server. Thousands of speakers start together
 * after a power failure, and reconnect together when the server restarts. So each waits for a
 * random delay before it connects, and limits its concurrent requests. Fewer than a hundred clients
 * need neither. Pure.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* A random time, at most 10 ms times the number of clients and at most 20 s; 0 for few clients. */
int64_t kube_throttle_pause(uint64_t *random, size_t clients);

/*
 * The maximum number of pending GET requests per client. All speakers have the same ServiceAccount,
 * and with its default settings the API server queues 300 requests of one user. It rejects further
 * ones with 429, regardless of its capacity.
 */
size_t kube_throttle_reads(size_t clients);
