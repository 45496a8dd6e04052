/* SPDX-License-Identifier: Apache-2.0 */
#include "manifest/unrelated.h"

#include "base/mem.h"
#include "manifest/manifest_documents.h"
#include "manifest/manifest_int.h"
#include "model/decode.h"

#include <errno.h>
#include <string.h>

static const char *const related_words[] = {"metallb",     "steellb",       "oadBalancer",
                                            "oadbalancer", "Kustomization", NULL};
static const char *const placeholder_signs[] = {"{{", "[[", "__", "$", "@", "%", "<", NULL};
/* The placeholders of ytt are comments, which leave their fields empty. */
static const char *const empty_fields[] = {"\"name\":null", "\"port\":null", NULL};
/* A mistake in one of these can change a plan, although it has none of the related words. */
static const char *const read_kinds[] = {
    "Service", "Endpoint", "Node", "Namespace", "Gateway", "Secret", "Helm", "Application", NULL};

static bool has_any(const void *bytes, size_t len, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (memmem(bytes, len, *words, strlen(*words)) != NULL)
            return true;
    }
    return false;
}

bool unrelated_is_file(const void *bytes, size_t len)
{
    return !has_any(bytes, len, related_words) &&
           (has_any(bytes, len, placeholder_signs) || !has_any(bytes, len, read_kinds));
}

static int ignore(void *arg, json_t *doc, unsigned line, struct err *err)
{
    (void)arg;
    (void)doc;
    (void)line;
    (void)err;
    return 0;
}

static bool is_broken(const char *from, const char *to)
{
    struct input_bytes part = input_bytes_borrow("", from, (size_t)(to - from));
    CLEANUP(err_done) struct err err = {0};

    return has_any(part.bytes, part.len, related_words) &&
           documents_read_yaml(&part, ignore, NULL, &err) == -EBADMSG;
}

bool unrelated_hides_mistake(const char *bytes, size_t len)
{
    const char *end = bytes + len, *document = bytes, *next;
    bool is_template = false;

    for (const char *line = bytes; line < end; line = next) {
        const char *word = line;

        next = memchr(line, '\n', (size_t)(end - line));
        next = next != NULL ? next + 1 : end;
        if (next - line >= 3 && memcmp(line, "---", 3) == 0) {
            if (!is_template && is_broken(document, line))
                return true;
            document = line;
            is_template = false;
        }
        while (word < next - 1 && *word == ' ')
            word++;
        is_template |= *word != '#' && memmem(word, (size_t)(next - word), "{{", 2) != NULL;
    }
    return !is_template && is_broken(document, end);
}

static bool is_invalid(const json_t *doc)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(object_freep) struct object *o = NULL;
    CLEANUP(err_done) struct err err = {0};

    (void)object_decode(&o, doc, (struct origin){.file = ""}, &faults, &err); /* see `faults` */
    return faults.count > 0;
}

/* Such as APP_NAME. */
static bool is_in_capitals(const char *name)
{
    return strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") > 1;
}

bool unrelated_is_object(const json_t *doc)
{
    const json_t *metadata = json_object_get(doc, "metadata");
    CLEANUP(xfreep) char *text = NULL;

    if (manifest_is_config(doc) || manifest_is_settled(doc) || !is_invalid(doc))
        return false;
    text = json_dumps(doc, JSON_COMPACT);
    if (text == NULL)
        return false;
    if (strstr(text, "{{") != NULL && !manifest_is_core(doc, OBJ_SERVICE))
        return true;
    return !has_any(text, strlen(text), related_words) &&
           (manifest_is_core(doc, OBJ_POD) || has_any(text, strlen(text), placeholder_signs) ||
            has_any(text, strlen(text), empty_fields) ||
            is_in_capitals(json_member_text(metadata, "name")) ||
            is_in_capitals(json_member_text(metadata, "namespace")));
}
