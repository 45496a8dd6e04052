/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_source.h"

#include <stdlib.h>
#include <time.h>

struct web_source *web_source_free(struct web_source *s)
{
    if (s == NULL)
        return NULL;
    if (s->ops->free != NULL)
        s->ops->free(s);
    input_done(&s->in);
    json_decref(s->speaker);
    free(s->name);
    free(s->unreadable);
    free(s->old);
    free(s);
    return NULL;
}

bool web_source_set_old(struct web_source *s, const char *text)
{
    if (str_eq(s->old, text))
        return false;
    if (s->old == NULL)
        s->old_since_s = time(NULL);
    free(s->old);
    s->old = text != NULL ? xstrdup(text) : NULL;
    return true;
}

void web_source_take(struct web_source *s, struct input *in, const struct err *err)
{
    CLEANUP(xfreep) char *why = NULL;

    free(s->unreadable);
    s->unreadable = err->code != 0 ? xstrdup(err_text(err)) : NULL;
    if (s->unreadable == NULL) {
        input_done(&s->in);
        s->in = TAKE_STRUCT(*in);
    } else if (s->in.plan != NULL) {
        why = xasprintf("the files cannot be read any more: %s", s->unreadable);
    }
    (void)web_source_set_old(s, why); /* these sources are polled */
}

const char *web_key(const struct plan *p, size_t service, struct arena *a)
{
    return object_key_in(a, p->allocations[service].service);
}

char *web_dump_take(json_t *document_take)
{
    char *text = json_dumps(document_take, JSON_COMPACT);

    json_decref(document_take);
    if (text == NULL)
        abort(); /* no memory, as in base/mem.c */
    return text;
}
