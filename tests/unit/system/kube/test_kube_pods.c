/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of Pods, from a Table or a PodList. */
#include "kube/kube_pods.h"

#include "base/mem.h"
#include "base/text.h"
#include "fake_client.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define COLUMNS                                                                                    \
    "\"columnDefinitions\":[{\"name\":\"Name\"},{\"name\":\"Ready\"},{\"name\":\"Restarts\"},"     \
    "{\"name\":\"IP\"}]"
#define TABLE(rows) "{\"kind\":\"Table\"," COLUMNS ",\"rows\":[" rows "]}"
#define ROW(ready, ip) "{\"cells\":[\"a\",\"" ready "\",\"1 (2s ago)\",\"" ip "\"],\"object\":null}"

static const struct {
    const char *name, *bytes;
    unsigned status;
    int want;
    size_t starting;
    const char *ips;
} cases[] = {
    {"rows", TABLE(ROW("1/1", "192.0.2.1") "," ROW("0/1", "2001:db8::2")), 200, 0, 1,
     "192.0.2.1 2001:db8::2 "},
    {"no address yet", TABLE(ROW("0/2", "<none>") "," ROW("1/2", "192.0.2.1")), 200, 0, 2,
     "192.0.2.1 "},
    {"no rows", "{\"kind\":\"Table\"," COLUMNS ",\"rows\":null}", 200, 0, 0, ""},
    {"no columns", "{\"kind\":\"Table\",\"rows\":[" ROW("0/1", "192.0.2.1") "]}", 200, 0, 0, ""},
    {"odd cells", TABLE("{\"cells\":[1,2,3,4]},{\"cells\":[]},7," ROW("x", "192.0.2.1")), 200, 0, 0,
     "192.0.2.1 "},
    {"a PodList",
     "{\"kind\":\"PodList\",\"items\":[{\"status\":{\"podIP\":\"192.0.2.1\"}},{\"status\":{}}]}",
     200, 0, 0, "192.0.2.1 "},
    {"not JSON", "<html>", 200, -EBADMSG, 0, ""},
    {"refused", "{}", 403, -EBADMSG, 0, ""},
};

static void reads_pods(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct kube_reply reply = {.status = cases[i].status,
                                         .text = "why",
                                         .bytes = cases[i].bytes,
                                         .len = strlen(cases[i].bytes)};
        CLEANUP(err_done) struct err err = {0};
        CLEANUP(text_done) struct text ips = {0};
        struct kube_pods pods = {0};

        print_message("# %s\n", cases[i].name);
        assert_int_equal(kube_pods_read(&pods, &reply, &err), cases[i].want);
        assert_int_equal(pods.starting, cases[i].starting);
        for (size_t k = 0; k < pods.count; k++)
            text_printf(&ips, "%s ", ip_format(pods.ips[k]).s);
        assert_string_equal(text_str(&ips), cases[i].ips);
        kube_pods_done(&pods);
    }
}

static void passes_errors_on(void **state)
{
    const struct kube_reply reply = {.code = -ETIMEDOUT, .text = "no data from the server"};
    CLEANUP(err_done) struct err err = {0};
    struct kube_pods pods;

    (void)state;
    assert_int_equal(kube_pods_read(&pods, &reply, &err), -ETIMEDOUT);
    assert_string_equal(err_text(&err), "no data from the server");
}

static void on_reply(void *arg, const struct kube_reply *reply)
{
    (void)arg;
    (void)reply;
}

static void asks_the_watch_cache(void **state)
{
    struct kube_fetch *f = kube_pods_list(NULL, "home", "a=b,c", on_reply, NULL);

    (void)state;
    assert_string_equal(f->path, "/api/v1/namespaces/home/pods?labelSelector=a%3Db%2Cc"
                                 "&resourceVersion=0&includeObject=None");
    kube_fetch_cancel(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_pods),
        cmocka_unit_test(passes_errors_on),
        cmocka_unit_test(asks_the_watch_cache),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
