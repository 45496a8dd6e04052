/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/placeholder.h"

#include "base/text.h"
#include "model/annotations.h"

#include <string.h>

static const struct {
    const char *sign;
    enum skip_reason as;
} marks[] = {
    {"{{", SKIP_TEMPLATE},    /* Helm, Jinja */
    {"ENC[", SKIP_ENCRYPTED}, /* SOPS */
    {"${", SKIP_VARIABLE},    /* Flux, envsubst */
};

enum skip_reason placeholder_in_text(const char *text)
{
    for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
        if (strstr(text, marks[i].sign) != NULL)
            return marks[i].as;
    }
    return SKIP_NONE;
}

enum skip_reason placeholder_in(const json_t *value)
{
    enum skip_reason found = SKIP_NONE;
    const char *key;
    json_t *item;
    size_t i;

    if (json_is_string(value))
        return placeholder_in_text(json_string_value(value));
    json_array_foreach(value, i, item)
    {
        found = found != SKIP_NONE ? found : placeholder_in(item);
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, item)
    {
        found = found != SKIP_NONE ? found : placeholder_in(item);
    }
    return found;
}

/* Considers MetalLB's annotations, and those that replace an address in the spec. Those of
 * other programs may contain templates. */
static enum skip_reason mark_in_annotations(const json_t *annotations)
{
    const char *key;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)annotations, key, value)
    {
        if ((strncmp(key, "metallb.", strlen("metallb.")) == 0 ||
             str_eq(key, ANNOTATION_FROM_NODES) || str_eq(key, ANNOTATION_PEER_FROM) ||
             str_eq(key, ANNOTATION_SOURCE_FROM) || str_eq(key, ANNOTATION_PREFIX_FROM) ||
             str_eq(key, ANNOTATION_PREFIX)) &&
            placeholder_in(value) != SKIP_NONE)
            return placeholder_in(value);
    }
    return SKIP_NONE;
}

enum skip_reason placeholder_of_object(const json_t *doc)
{
    const json_t *metadata = json_object_get(doc, "metadata");
    const json_t *read[] = {json_object_get(metadata, "name"),
                            json_object_get(metadata, "namespace"), json_object_get(doc, "spec")};
    enum skip_reason found = mark_in_annotations(json_object_get(metadata, "annotations"));

    for (size_t i = 0; i < ARRAY_SIZE(read) && found == SKIP_NONE; i++)
        found = placeholder_in(read[i]);
    return found;
}

static bool is_encrypted(const json_t *mapping, const char *key)
{
    return placeholder_in(json_object_get(mapping, key)) == SKIP_ENCRYPTED;
}

bool placeholder_hides_name(const json_t *doc)
{
    const json_t *metadata = json_object_get(doc, "metadata");

    return is_encrypted(doc, "kind") || is_encrypted(metadata, "name") ||
           is_encrypted(metadata, "namespace");
}

static void mask(json_t *mapping, const char *key)
{
    if (is_encrypted(mapping, key))
        (void)json_object_set_new(mapping, key, json_string("ENC[...]"));
}

json_t *placeholder_mask_name(const json_t *doc)
{
    json_t *copy = json_deep_copy(doc);

    mask(json_object_get(copy, "metadata"), "name");
    mask(json_object_get(copy, "metadata"), "namespace");
    return copy;
}
