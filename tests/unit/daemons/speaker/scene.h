/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A small cluster for the speaker of bench.h. It has the Node iris1 with the interface eth0, the
 * pool "lan", and the L2Advertisement "all". In the JSON of these functions, single quotes stand
 * for double quotes. Each function lets the speaker react.
 */
#pragma once

#include "bench.h"
#include "model/object.h"
#include "router.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define WEB_IP "198.18.1.1"
#define OWN_API "/apis/metallb.io/v1beta1/namespaces/metallb-system/"

struct scene {
    void (*before)(void); /* runs before the speaker starts; may be NULL */
    void (*test)(void);
    const char *flags;
};

/* clang-format off */
#define SCENE_TEST_WITH(test, before, flags) \
    {#test, scene_play, NULL, scene_clear, &(struct scene){before, test, flags}}
/* clang-format on */
#define SCENE_TEST(test) SCENE_TEST_WITH(test, NULL, "")

void scene_play(void **state);
int scene_clear(void **state);

/* `meta` has further members of the metadata, and `rest` those of the object. Both may be empty. */
void scene_put(enum object_kind kind, const char *name, const char *meta, const char *rest);
void scene_delete(enum object_kind kind, const char *name);
/* Creates a Service and its endpoint on iris1. */
void scene_announce(const char *name, const char *ip);
/* Replaces the L2Advertisement with a BGPAdvertisement and the peer "tor". */
void scene_use_bgp(void);

/* The flags that turn the gossip on, and `more`. The caller frees them. */
char *scene_gossip_flags(const char *more);

/* Makes the server store the speaker's ConfigurationState, for scene_reports. Call it before the
 * speaker starts. */
void scene_keep_reports(void);
bool scene_reports(const char *text);
