/* SPDX-License-Identifier: Apache-2.0 */
/* When the node that stands in for a home becomes the home. */
#include "controller/l2_reports.h"

#include "base/log.h"
#include "world.h"

#include <string.h>

#define WEB "default/web"

static void count_call(void *arg, const char *service)
{
    assert_string_equal(service, WEB);
    ++*(unsigned *)arg;
}

/* elm announces the Service in place of oak, in the watch and on the server. */
static void report_elm(struct l2_reports *r, struct world *w)
{
    struct label labels[] = {{"metallb.io/node", "elm"},
                             {"metallb.io/service-name", "web"},
                             {"metallb.io/service-namespace", "default"}};
    struct label instead = {ANNOTATION_INSTEAD_OF, "oak"};
    const struct object status = {
        .kind = OBJ_SERVICE_L2_STATUS,
        .meta = {.name = "l2-1", .labels = {labels, 3}, .annotations = {&instead, 1}},
    };

    world_put(w, "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"ServiceL2Status\","
                 "\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"l2-1\"}}");
    l2_reports_on_change(r, &(struct kube_change){.kind = status.kind, .after = &status});
}

/* The watch may be late, so the API server is asked whether the report still exists. */
static void a_failed_confirmation_is_repeated(void **state)
{
    CLEANUP(world_done) struct world w;
    struct l2_reports *r;
    unsigned calls = 0;

    (void)state;
    world_init(&w, "");
    world_synced(&w);
    world_settle(&w);
    r = l2_reports_new(&(struct l2_reports_options){&w.cluster, count_call, &calls});
    report_elm(r, &w);
    for (unsigned tries = 1; tries <= 2; tries++) {
        world_pass(&w, 1900);
        assert_int_equal(calls, tries - 1);
        world_pass(&w, 500);
        assert_int_equal(calls, tries);
        assert_null(l2_reports_stand_in(r, WEB, "oak", true));
        world_loop(&w);
        assert_non_null(strstr(world_request(&w, 0), "/servicel2statuses/l2-1"));
        world_answer(&w, 0, tries == 1);
    }
    assert_int_equal(calls, 3);
    assert_string_equal(l2_reports_stand_in(r, WEB, "oak", true), "elm");
    l2_reports_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_confirmation_is_repeated),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
