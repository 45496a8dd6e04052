/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/review_wire.h"

#include "base/text.h"
#include "model/decode.h"
#include "webhook/conversion.h"

#include <errno.h>
#include <stdlib.h>

struct webhook_review_form {
    const char *api_version, *kind; /* used in the response when the review lacks them */
    size_t values_max;              /* limit of JSON values: small ones need far more memory than
                                       their text */
};

/* --- common to both --- */

/* An upper bound: every value is the first of an object or list, or follows a comma. */
static size_t count_values(const char *bytes, size_t len)
{
    size_t count = 1;

    for (size_t i = 0; i < len; i++)
        count += bytes[i] == ',' || bytes[i] == '[' || bytes[i] == '{';
    return count;
}

static json_t *copy_of_string(const json_t *mapping, const char *name, const char *otherwise)
{
    json_t *value = json_object_get(mapping, name);

    return json_string_length(value) > 0 ? json_incref(value) : json_string(otherwise);
}

/* Returns a new reference to the document, or NULL with `err`. */
static json_t *load(size_t values_max, const char *bytes, size_t len, struct err *err)
{
    json_error_t error;
    json_t *doc;

    if (count_values(bytes, len) > values_max) {
        err_set(err, -EBADMSG, "more than %zu values", values_max);
        return NULL;
    }
    doc = json_loadb(bytes, len, JSON_ALLOW_NUL, &error);
    if (doc == NULL)
        err_set(err, -EBADMSG, "invalid JSON: line %d, column %d", error.line, error.column);
    return doc;
}

/*
 * -EBADMSG: invalid JSON, no request, or too many values. Even then *ret can be answered, and must
 * be freed with webhook_review_done.
 */
NODISCARD static int webhook_review_read(struct webhook_review *ret,
                                         const struct webhook_review_form *form, const char *bytes,
                                         size_t len, struct err *err)
{
    json_t *doc = load(form->values_max, bytes, len, err);
    json_t *request = json_object_get(doc, "request");
    json_t *response = json_pack("{s:o}", "uid", copy_of_string(request, "uid", ""));
    int r = doc != NULL ? 0 : -EBADMSG;

    if (r == 0 && !json_is_object(request))
        r = err_set(err, -EBADMSG, "no request");
    *ret = (struct webhook_review){
        .request = r == 0 ? json_incref(request) : NULL,
        .document = json_pack("{s:o, s:o, s:o}", "apiVersion",
                              copy_of_string(doc, "apiVersion", form->api_version), "kind",
                              copy_of_string(doc, "kind", form->kind), "response", response),
        .response = response,
    };
    json_decref(doc);
    return r;
}

static void webhook_review_done(struct webhook_review *r)
{
    json_decref(r->request);
    json_decref(r->document);
    *r = (struct webhook_review){0};
}

/* Returns the response, which the caller frees. */
static char *webhook_review_print(const struct webhook_review *r)
{
    return json_dumps(r->document, JSON_COMPACT);
}

/* --- ConversionReview --- */

/* A list is converted in one review: the limit allows 5,000 peers with all their managedFields. */
static const struct webhook_review_form conversion_form = {
    .api_version = "apiextensions.k8s.io/v1", .kind = "ConversionReview", .values_max = 1 << 19};

/* *ret is a new list in the order of the request. */
NODISCARD static int convert_all(json_t **ret, const json_t *request, struct err *err)
{
    const char *to = json_string_value(json_object_get(request, "desiredAPIVersion"));
    const json_t *objects = json_object_get(request, "objects");
    json_t *all = json_array();

    for (size_t i = 0; i < json_array_size(objects); i++) {
        json_t *converted;
        int r =
            conversion_of_peer(&converted, json_array_get(objects, i), to != NULL ? to : "", err);

        if (r < 0) {
            json_decref(all);
            return r;
        }
        json_array_append_new(all, converted);
    }
    *ret = all;
    return 0;
}

int conversion_response(char **ret, const char *bytes, size_t len, struct err *err)
{
    CLEANUP(webhook_review_done) struct webhook_review review = {0};
    CLEANUP(err_done) struct err why = {0};
    json_t *objects, *result;
    int r = webhook_review_read(&review, &conversion_form, bytes, len, err);

    if (r < 0)
        return r;
    if (convert_all(&objects, review.request, &why) == 0) {
        json_object_set_new(review.response, "convertedObjects", objects);
        result = json_pack("{s:s}", "status", "Success");
    } else {
        result = json_pack("{s:s, s:s}", "status", "Failure", "message", err_text(&why));
    }
    json_object_set_new(review.response, "result", result);
    *ret = webhook_review_print(&review);
    return 0;
}

/* --- AdmissionReview --- */

/* Far more values than any real object has. */
static const struct webhook_review_form admission_form = {
    .api_version = "admission.k8s.io/v1", .kind = "AdmissionReview", .values_max = 1 << 16};

static const struct {
    const char *name, *word;
} operations[] = {
    [ADMISSION_CREATE] = {"CREATE", "create"},
    [ADMISSION_UPDATE] = {"UPDATE", "update"},
    [ADMISSION_DELETE] = {"DELETE", "delete"},
    [ADMISSION_OTHER] = {"CONNECT", "connect"},
};

const char *admission_operation_name(enum admission_operation operation)
{
    return operations[operation].word;
}

/* --- AdmissionReview: the question --- */

static enum admission_operation operation_of(const json_t *request)
{
    const char *name = json_string_value(json_object_get(request, "operation"));

    for (size_t i = 0; i < ADMISSION_OTHER; i++) {
        if (str_eq(name, operations[i].name))
            return (enum admission_operation)i;
    }
    return ADMISSION_OTHER;
}

/* Returns the first fault, or `err` if there is none. */
static int refuse(const struct fault_list *faults, struct err *err)
{
    if (faults->count > 0)
        return err_set(err, -EBADMSG, "%s", faults->items[0].message);
    return err_wrap(err, "object");
}

NODISCARD static int read_object(struct object **ret, const json_t *doc, enum object_kind kind,
                                 struct fault_list *faults, struct err *err)
{
    CLEANUP(object_freep) struct object *o = NULL;
    const struct origin nowhere = {.file = ""};

    switch (object_decode(&o, doc, nowhere, faults, err)) {
    case DECODE_OK:
        break;
    case DECODE_INVALID:
    case DECODE_NOT_OBJECT:
        return refuse(faults, err);
    case DECODE_IGNORED:
        return err_set(err, -EBADMSG, "%s expected, not another kind", object_kind_name(kind));
    }
    if (o->kind != kind)
        return err_set(err, -EBADMSG, "%s expected, not %s", object_kind_name(kind),
                       object_kind_name(o->kind));
    *ret = TAKE(o);
    return 0;
}

NODISCARD static int read_objects(struct admission_question *q, const json_t *request,
                                  enum object_kind kind, struct err *err)
{
    const json_t *object = json_object_get(request, "object");
    const json_t *old = json_object_get(request, "oldObject");
    int r = 0;

    if (q->operation == ADMISSION_OTHER)
        return 0;
    if (q->operation != ADMISSION_DELETE)
        r = read_object(&q->object, object, kind, &q->faults, err);
    if (r == 0 && q->operation != ADMISSION_CREATE)
        r = read_object(&q->old, old, kind, &q->old_faults, err);
    return r;
}

int admission_question_read(struct admission_question *ret, enum object_kind kind,
                            const char *bytes, size_t len, struct err *err)
{
    struct admission_question q = {.operation = ADMISSION_OTHER};
    int r = webhook_review_read(&q.review, &admission_form, bytes, len, err);

    if (r == 0) {
        q.operation = operation_of(q.review.request);
        r = read_objects(&q, q.review.request, kind, err);
    }
    json_decref(TAKE(q.review.request)); /* many times larger than the objects read from it */
    *ret = q;
    return r;
}

void admission_question_done(struct admission_question *q)
{
    webhook_review_done(&q->review);
    object_free(q->object);
    object_free(q->old);
    fault_list_done(&q->faults);
    fault_list_done(&q->old_faults);
    *q = (struct admission_question){0};
}

/* --- AdmissionReview: the verdict --- */

void admission_verdict_done(struct admission_verdict *v)
{
    free(v->message);
    for (size_t i = 0; i < v->warning_count; i++)
        free(v->warnings[i]);
    *v = (struct admission_verdict){0};
}

char *admission_response(const struct admission_question *q, const struct admission_verdict *v)
{
    json_t *response = q->review.response, *warnings = json_array();
    json_t *status = json_pack("{s:i}", "code", (int)v->code);

    if (v->code == 403)
        json_object_set_new(status, "reason", json_string("Forbidden"));
    if (v->message != NULL)
        json_object_set_new(status, "message", json_string(v->message));
    json_object_set_new(response, "allowed", json_boolean(v->code == 200));
    json_object_set_new(response, "status", status);
    for (size_t i = 0; i < v->warning_count; i++)
        json_array_append_new(warnings, json_string(v->warnings[i]));
    if (v->warning_count > 0)
        json_object_set(response, "warnings", warnings);
    json_decref(warnings);
    return webhook_review_print(&q->review);
}
