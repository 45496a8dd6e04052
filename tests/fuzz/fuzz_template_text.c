/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a file of a repository, which may be a template. */
#include "manifest/template_text.h"

#include "base/mem.h"
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(xfreep) char *text = text_without_comments((const char *)bytes, len);
    CLEANUP(xfreep) char *again = text_without_comments(text, strlen(text));

    if (strlen(text) > len || strcmp(text, again) != 0)
        abort();
    /* Every kind of placeholder and action has one of these signs. */
    if (text_is_template(text) && strpbrk(text, "{%$@[") == NULL)
        abort();
    return 0;
}
