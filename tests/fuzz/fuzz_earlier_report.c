/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a text that a speaker of a build before 0.2.0 reports. */
#include "model/earlier_report.h"

#include "base/mem.h"
#include "fuzz.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *text = arena_strndup(a, len > 0 ? (const char *)bytes : "", len);
    const struct problem *p = earlier_report_split("oak", text, a);

    if (p == NULL || p->text == NULL)
        abort();
    return 0;
}
