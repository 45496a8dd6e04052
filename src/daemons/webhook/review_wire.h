/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses and answers the reviews that the API server sends to webhooks. Each contains a request;
 * the response has the same version and uid. Pure.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>

#include "base/err.h"
#include "base/macro.h"
#include "model/fault.h"
#include "model/object.h"

/* Common to both kinds of review. */
struct webhook_review {
    json_t *request;  /* owned: an object; NULL: none */
    json_t *document; /* owned: the document to return */
    json_t *response; /* borrowed from `document`; has the uid */
};

/* --- ConversionReview of apiextensions.k8s.io --- */

/*
 * Converts the objects of a review. The caller frees *ret. If one object cannot be converted, the
 * response has the error and no objects. -EBADMSG: not a review, or without a request.
 */
NODISCARD int conversion_response(char **ret, const char *bytes, size_t len, struct err *err);

/* --- AdmissionReview of admission.k8s.io --- */
enum admission_operation {
    ADMISSION_CREATE,
    ADMISSION_UPDATE,
    ADMISSION_DELETE,
    ADMISSION_OTHER, /* not handled */
};

const char *admission_operation_name(enum admission_operation operation); /* "create" */

struct admission_question {
    struct webhook_review review; /* for the response; `request` is NULL */
    enum admission_operation operation;
    struct object *object;                /* owned: the new version; NULL for a deletion */
    struct object *old;                   /* owned: the existing version; NULL for a new object */
    struct fault_list faults, old_faults; /* schema violations of each; the API server validates
                                             objects, but before it converts them */
};

/*
 * -EBADMSG: the review has no valid object of that kind. Even then *ret can be answered, and must
 * be freed with admission_question_done. ADMISSION_OTHER has no objects.
 */
NODISCARD int admission_question_read(struct admission_question *ret, enum object_kind kind,
                                      const char *bytes, size_t len, struct err *err);
void admission_question_done(struct admission_question *q);

enum {
    ADMISSION_WARNINGS_MAX = 5,
    ADMISSION_WARNING_LEN_MAX = 255, /* kubectl prints each on a line, and servers truncate
                                        longer ones */
};

struct admission_verdict {
    unsigned code;                          /* 200: allowed; 400: invalid review; 403: refused */
    char *message;                          /* owned; NULL with 200 */
    char *warnings[ADMISSION_WARNINGS_MAX]; /* owned */
    size_t warning_count;
};

void admission_verdict_done(struct admission_verdict *v);

/* The caller frees it. */
char *admission_response(const struct admission_question *q, const struct admission_verdict *v);
