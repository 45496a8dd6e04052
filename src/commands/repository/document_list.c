/* SPDX-License-Identifier: Apache-2.0 */
/* A list that holds a reference to each of its documents. */
#include "repository/repository_int.h"

#include <stdlib.h>

void document_list_add(struct document_list *list, struct document d)
{
    json_incref(d.json);
    list->items = array_grow(list->items, &list->cap, list->count + 1, sizeof(d));
    list->items[list->count++] = d;
}

void document_list_done(struct document_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        json_decref(list->items[i].json);
    free(list->items);
}
