/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces kube_fetch_start and kube_fetch_cancel at link time: a test takes the requests one by
 * one and answers them.
 */
#pragma once

#include "kube/kube_client.h"

struct kube_fetch {
    struct kube_fetch *next;
    char *method, *path, *content_type, *body;
    kube_reply_fn done;
    void *arg;
};

size_t fake_count(void); /* unanswered requests */
size_t fake_most(void);  /* highest number of unanswered requests since fake_reset */
void fake_reset(void);   /* at the end of a test; asserts that no request is unanswered */

/* The oldest unanswered request; NULL: none. It stays until it is answered or cancelled. */
const struct kube_fetch *fake_first(void);
const struct kube_fetch *fake_find(const char *method, const char *path_part);

void fake_answer(const struct kube_fetch *f, unsigned status, const char *bytes);
void fake_break(const struct kube_fetch *f); /* fails with -ECONNRESET */
