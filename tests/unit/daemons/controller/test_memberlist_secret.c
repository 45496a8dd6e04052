/* SPDX-License-Identifier: Apache-2.0 */
/* The gossip Secret is created at the start, also if another replica does so at the same time. */
#include "controller/memberlist_secret.h"

#include "scene.h"

#include <string.h>

#define NONE "{\"items\":[]}"
#define OWNER "{\"metadata\":{\"uid\":\"uid-of-owner\"}}"

struct response {
    unsigned status;
    const char *body;
};

/* For the list of Secrets, the Deployment and the new Secret. fake_server.each_turn gets no
 * argument. */
static const struct response *responses;
static size_t first; /* the index of the first of these requests */

static void respond(void)
{
    for (size_t i = first; i < fake_server.count; i++) {
        if (fake_server.requests[i].fetch != NULL)
            server_answer(i, 0, responses[i - first].status, responses[i - first].body);
    }
}

static int ensure(struct world *w, const struct response *all)
{
    const struct memberlist_secret_options options = {w->cluster.base, w->cluster.client,
                                                      "metallb-system", "memberlist", "controller"};
    CLEANUP(err_done) struct err err = {0};

    responses = all;
    first = fake_server.count;
    fake_server.each_turn = respond;
    return memberlist_secret_ensure(&options, &err);
}

static void a_missing_secret_is_created_with_its_owner(void **state)
{
    const struct response all[] = {{200, NONE}, {200, OWNER}, {201, "{}"}};

    assert_int_equal(ensure(*state, all), 0);
    assert_int_equal(fake_server.count - first, 3);
    assert_non_null(strstr(fake_server.requests[first + 2].line, "uid-of-owner"));
    assert_non_null(strstr(fake_server.requests[first + 2].line, "secretkey"));
}

static void an_existing_secret_is_left_alone(void **state)
{
    const struct response all[] = {{200, "{\"items\":[{}]}"}, {200, OWNER}, {201, "{}"}};

    assert_int_equal(ensure(*state, all), 0);
    assert_int_equal(fake_server.count - first, 1);
}

static void the_secret_of_a_faster_replica_suffices(void **state)
{
    const struct response all[] = {{200, NONE}, {200, OWNER}, {409, ""}};

    assert_int_equal(ensure(*state, all), 0);
}

static void any_other_error_fails_the_start(void **state)
{
    for (size_t i = 0; i < 3; i++) {
        struct response all[] = {{200, NONE}, {200, OWNER}, {201, "{}"}};

        all[i].status = 403;
        assert_true(ensure(*state, all) < 0);
        assert_int_equal(fake_server.count - first, i + 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(a_missing_secret_is_created_with_its_owner),
        SCENE_TEST(an_existing_secret_is_left_alone),
        SCENE_TEST(the_secret_of_a_faster_replica_suffices),
        SCENE_TEST(any_other_error_fails_the_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
