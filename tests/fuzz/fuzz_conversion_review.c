/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a ConversionReview from an untrusted client. Converting the result back and forth must
 * give the same object, so nothing is lost. */
#include "fuzz.h"

#include "base/mem.h"
#include "webhook/conversion.h"
#include "webhook/review_wire.h"

#include <assert.h>
#include <string.h>

#define V1BETA1 "metallb.io/v1beta1"
#define V1BETA2 "metallb.io/v1beta2"

static void try_peer(json_t *peer, const char *to, const char *back)
{
    CLEANUP(err_done) struct err err = {0};
    json_t *there, *here, *again;

    if (conversion_of_peer(&there, peer, to, &err) < 0)
        return;
    assert(conversion_of_peer(&here, there, back, &err) == 0);
    assert(conversion_of_peer(&again, here, to, &err) == 0);
    assert(json_equal(there, again));
    json_decref(there);
    json_decref(here);
    json_decref(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *answer = NULL;
    json_t *review, *objects;

    if (conversion_response(&answer, (const char *)bytes, len, &err) < 0)
        return 0;
    review = json_loadb(answer, strlen(answer), JSON_ALLOW_NUL, NULL);
    assert(json_is_object(json_object_get(review, "response")));
    json_decref(review);
    review = json_loadb((const char *)bytes, len, JSON_ALLOW_NUL, NULL);
    objects = json_object_get(json_object_get(review, "request"), "objects");
    for (size_t i = 0; i < json_array_size(objects); i++) {
        try_peer(json_array_get(objects, i), V1BETA1, V1BETA2);
        try_peer(json_array_get(objects, i), V1BETA2, V1BETA1);
    }
    json_decref(review);
    return 0;
}
