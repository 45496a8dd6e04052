/* SPDX-License-Identifier: Apache-2.0 */
#include "model/json_path.h"

#include "base/mem.h"
#include "base/text.h"

#include <string.h>

json_t *json_at(const json_t *value, const char *path)
{
    for (;;) {
        const size_t len = strcspn(path, ".");
        CLEANUP(xfreep) char *key = xstrndup(path, len);
        json_t *member = json_object_get(value, key);

        if (path[len] == '\0')
            return member;
        value = member;
        path += len + 1;
    }
}

const char *json_text_at(const json_t *value, const char *path)
{
    const char *text = json_string_value(json_at(value, path));

    return text != NULL ? text : "";
}

bool json_has_text(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (str_eq(json_string_value(json_array_get(array, i)), text))
            return true;
    }
    return false;
}
