/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Restores the gossip Secret with the same key when it is deleted. Without the Secret no speaker
 * Pod can start, and with a new key it could not talk to the running speakers.
 */
#pragma once

#include "controller/memberlist_secret.h"

struct memberlist_watch;

/* The strings of `options` are borrowed until memberlist_watch_free. */
struct memberlist_watch *memberlist_watch_new(const struct memberlist_secret_options *options);
void memberlist_watch_free(struct memberlist_watch *m);
