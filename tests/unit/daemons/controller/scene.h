/* SPDX-License-Identifier: Apache-2.0 */
/* Steps for tests that put the requests and watch events of a world (world.h) in a certain order.
 */
#pragma once

#include "world.h"

#define SCENE_TEST(test) cmocka_unit_test_setup_teardown(test, scene_set_up, scene_tear_down)

/* The state of the test is a struct world, whose controller runs without any pool. */
int scene_set_up(void **state);
int scene_tear_down(void **state);

/* Writes an object on the server. Single quotes in the JSON stand for double quotes. */
void scene_put(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Writes a Service, and lets the controller come to rest. */
void scene_service(struct world *w, const char *name, const char *meta, const char *spec);
/* Deletes an object, and drops the watch event. If it is created again, the controller sees only
 * another UID, as after a new list. */
void scene_delete_unseen(enum object_kind kind, const char *name);

void scene_tell(struct world *w); /* delivers all watch events, and answers no request */
/* Answers requests for that time, and delivers no watch event. */
void scene_serve(struct world *w, int64_t ms);
/* Runs the controller for that time. Requests that contain `part` get the error status, and 0
 * stands for a broken connection. Returns their number. */
unsigned scene_refuse(struct world *w, const char *part, unsigned status, int64_t ms);
void scene_run(struct world *w, int64_t ms); /* the same without errors */
/* Answers other requests until one that contains `part` is pending. Returns its index in
 * fake_server.requests, and leaves it open. */
size_t scene_await(struct world *w, const char *part);

size_t scene_events(const char *part); /* how many Events had that text */
bool scene_reports(const char *part);  /* the ConfigurationState of the controller has that text */
