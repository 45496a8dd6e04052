/* SPDX-License-Identifier: Apache-2.0 */
/* Input: an AdmissionReview from an untrusted client, for each of the webhooks. The response must
 * be JSON. */
#include "fuzz.h"

#include "base/mem.h"
#include "webhook/admission.h"

#include <assert.h>
#include <string.h>

static void ask(enum object_kind kind, const char *bytes, size_t len)
{
    CLEANUP(admission_question_done) struct admission_question q;
    CLEANUP(admission_verdict_done) struct admission_verdict verdict;
    CLEANUP(store_freep) struct store *store = store_new();
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *answer = NULL;
    const struct admission_world world = {.store = store, .namespace = "n", .with_advice = true};
    json_t *review;
    bool is_advised;

    if (admission_question_read(&q, kind, bytes, len, &err) < 0)
        admission_refuse(&verdict, 400, err_text(&err));
    else
        admission_judge(&verdict, &is_advised, &q, &world);
    if (verdict.code != 400 && admission_upgrade_needs(&q, &verdict, world.namespace) != 0)
        admission_judge_upgrade(&verdict, &q, &world);
    answer = admission_response(&q, &verdict);
    review = json_loadb(answer, strlen(answer), JSON_ALLOW_NUL, NULL);
    assert(json_is_boolean(json_object_get(json_object_get(review, "response"), "allowed")));
    json_decref(review);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    for (unsigned kind = OBJ_IP_ADDRESS_POOL; kind <= OBJ_COMMUNITY; kind++)
        ask((enum object_kind)kind, (const char *)bytes, len);
    return 0;
}
