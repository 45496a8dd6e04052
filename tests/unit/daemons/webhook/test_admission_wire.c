/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/review_wire.h"

#include "base/mem.h"
#include "base/text.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define META "\"metadata\":{\"name\":\"a\",\"namespace\":\"n\"}"
#define POOL                                                                                       \
    "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"IPAddressPool\"," META                      \
    ",\"spec\":{\"addresses\":[\"192.0.2.0/24\"]}}"
#define REVIEW(version_, request_)                                                                 \
    "{\"apiVersion\":\"admission.k8s.io/" version_                                                 \
    "\",\"kind\":\"AdmissionReview\",\"request\":{\"uid\":\"u-1\"," request_ "}}"
#define CREATE(object_) REVIEW("v1", "\"operation\":\"CREATE\",\"object\":" object_)

static const struct {
    const char *name, *review, *error; /* error NULL: valid */
    enum admission_operation operation;
    bool has_object, has_old;
} questions[] = {
    {"one to create", CREATE(POOL), NULL, ADMISSION_CREATE, true, false},
    {"one to update",
     REVIEW("v1", "\"operation\":\"UPDATE\",\"object\":" POOL ",\"oldObject\":" POOL), NULL,
     ADMISSION_UPDATE, true, true},
    {"one to delete", REVIEW("v1", "\"operation\":\"DELETE\",\"object\":null,\"oldObject\":" POOL),
     NULL, ADMISSION_DELETE, false, true},
    {"one to connect to", REVIEW("v1", "\"operation\":\"CONNECT\""), NULL, ADMISSION_OTHER, false,
     false},
    {"nothing", "", "invalid JSON: line 1, column 0", ADMISSION_OTHER, false, false},
    {"half of it", "{\"request\":{", "invalid JSON: line 1, column 12", ADMISSION_OTHER, false,
     false},
    {"no mapping", "[1]", "no request", ADMISSION_OTHER, false, false},
    {"no request", "{}", "no request", ADMISSION_OTHER, false, false},
    {"a request of another type", "{\"request\":\"x\"}", "no request", ADMISSION_OTHER, false,
     false},
    {"no object", REVIEW("v1", "\"operation\":\"CREATE\""),
     "object: not a Kubernetes object: expected a mapping", ADMISSION_CREATE, false, false},
    {"no old object", REVIEW("v1", "\"operation\":\"DELETE\",\"object\":" POOL),
     "object: not a Kubernetes object: expected a mapping", ADMISSION_DELETE, false, false},
    {"an object without a kind", CREATE("{\"apiVersion\":\"v1\"}"),
     "object: not a Kubernetes object: kind is missing", ADMISSION_CREATE, false, false},
    {"another kind", CREATE("{\"apiVersion\":\"v1\",\"kind\":\"Namespace\"," META "}"),
     "IPAddressPool expected, not Namespace", ADMISSION_CREATE, false, false},
    {"an unknown kind", CREATE("{\"apiVersion\":\"v1\",\"kind\":\"X\"," META "}"),
     "IPAddressPool expected, not another kind", ADMISSION_CREATE, false, false},
    {"a wrong type",
     CREATE("{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"IPAddressPool\"," META
            ",\"spec\":{\"addresses\":1}}"),
     "spec.addresses: expected a list, got a number", ADMISSION_CREATE, false, false},
};

static void reads_questions(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
        CLEANUP(admission_question_done) struct admission_question q;
        CLEANUP(err_done) struct err err = {0};
        const char *review = questions[i].review, *error = questions[i].error;
        int r = admission_question_read(&q, OBJ_IP_ADDRESS_POOL, review, strlen(review), &err);

        if ((r < 0) != (error != NULL) || (r < 0 && !str_eq(err_text(&err), error)))
            fail_msg("%s: %s", questions[i].name, err_text(&err));
        if (q.operation != questions[i].operation ||
            (q.object != NULL) != questions[i].has_object ||
            (q.old != NULL) != questions[i].has_old)
            fail_msg("%s: something else was read", questions[i].name);
    }
}

/* Small values, each of which needs a hundred times the memory of its text. */
static void refuses_too_many_values(void **state)
{
    CLEANUP(admission_question_done) struct admission_question q;
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text t = {0};

    (void)state;
    text_add(&t, "{\"request\":{\"x\":[0");
    for (size_t i = 0; i < 1 << 16; i++)
        text_add(&t, ",0");
    text_add(&t, "]}}");
    assert_int_equal(admission_question_read(&q, OBJ_IP_ADDRESS_POOL, t.chars, t.len, &err),
                     -EBADMSG);
    assert_string_equal(err_text(&err), "more than 65536 values");
}

#define ANSWER(version_, uid_, response_)                                                          \
    "{\"apiVersion\":\"admission.k8s.io/" version_                                                 \
    "\",\"kind\":\"AdmissionReview\",\"response\":{\"uid\":\"" uid_ "\"," response_ "}}"

static const struct {
    const char *name, *review;
    unsigned code;
    const char *message, *warnings[2], *want;
} answers[] = {
    {"yes",
     CREATE(POOL),
     200,
     NULL,
     {NULL},
     ANSWER("v1", "u-1", "\"allowed\":true,\"status\":{\"code\":200}")},
    {"yes, with warnings",
     CREATE(POOL),
     200,
     NULL,
     {"a", "b \"c\""},
     ANSWER("v1", "u-1",
            "\"allowed\":true,\"status\":{\"code\":200},\"warnings\":[\"a\",\"b \\\"c\\\"\"]")},
    {"no",
     CREATE(POOL),
     403,
     "a\nb",
     {NULL},
     ANSWER(
         "v1", "u-1",
         "\"allowed\":false,\"status\":{\"code\":403,\"reason\":\"Forbidden\",\"message\":\"a\\nb\"}")},
    {"to an older version",
     REVIEW("v1beta1", "\"operation\":\"CONNECT\""),
     200,
     NULL,
     {NULL},
     ANSWER("v1beta1", "u-1", "\"allowed\":true,\"status\":{\"code\":200}")},
    {"without a uid",
     "x",
     400,
     "m",
     {NULL},
     ANSWER("v1", "", "\"allowed\":false,\"status\":{\"code\":400,\"message\":\"m\"}")},
};

static void prints_answers(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
        CLEANUP(admission_question_done) struct admission_question q;
        CLEANUP(err_done) struct err err = {0};
        CLEANUP(xfreep) char *got = NULL;
        CLEANUP(admission_verdict_done)
        struct admission_verdict verdict = {.code = answers[i].code};
        const char *review = answers[i].review;
        int r = admission_question_read(&q, OBJ_IP_ADDRESS_POOL, review, strlen(review), &err);

        verdict.message = answers[i].message != NULL ? xstrdup(answers[i].message) : NULL;
        for (size_t k = 0; k < 2 && answers[i].warnings[k] != NULL; k++)
            verdict.warnings[verdict.warning_count++] = xstrdup(answers[i].warnings[k]);
        got = admission_response(&q, &verdict);
        if ((r < 0) != (answers[i].code == 400) || !str_eq(got, answers[i].want))
            fail_msg("%s: %s", answers[i].name, got);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_questions),
        cmocka_unit_test(refuses_too_many_values),
        cmocka_unit_test(prints_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
