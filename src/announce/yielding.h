/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Addresses that another node is to answer for, once its proxy serves them (proxy_health.h). Until
 * it announces them, this node goes on answering, at most as long as the other node may wait for
 * its proxy.
 */
#pragma once

#include <event2/event_struct.h>

#include "base/ip.h"

struct yielded;

struct yielding {
    struct yielded *first;
    struct event timer;
    void (*ended)(void *arg, const void *holder, struct ip ip); /* stop answering */
    void *arg;
};

void yielding_init(struct yielding *y, struct event_base *base,
                   void (*ended)(void *arg, const void *holder, struct ip ip), void *arg);
void yielding_done(struct yielding *y); /* accepts a zeroed struct; does not call `ended` */

void yielding_add(struct yielding *y, const void *holder, struct ip ip);
/*
 * Removes an entry without calling `ended`: the holder has the address again, or has lost it
 * permanently. Returns whether the entry existed.
 */
bool yielding_take(struct yielding *y, const void *holder, struct ip ip);
void yielding_forget(struct yielding *y, const void *holder); /* ends all of them */
void yielding_on_rival(struct yielding *y, struct ip ip);     /* another node announces it */
