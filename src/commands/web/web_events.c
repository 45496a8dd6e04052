/* SPDX-License-Identifier: Apache-2.0 */
/* The events of the stream (text/event-stream, HTML section 9.2): only what has changed. */
#include "cli/print.h"
#include "model/json_text.h"
#include "web/web_documents.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS_BYTES = 256 << 10 }; /* of one event, so that the page can work while more arrive */

struct told_row {
    bool is_seen; /* in this round */
    char *text;
    char key[];
};

static void add_document(struct text *out, struct web_told *told, const char *name, char *text_take)
{
    if (!str_eq(map_find_str(&told->documents, name), text_take))
        text_printf(out, "event: %s\ndata: %s\n\n", name, text_take);
    free(map_put_str(&told->documents, name, text_take));
}

/* --- the rows of Services --- */

static void add_rows(struct text *out, struct web_told *told, struct text *put, json_t *drop_take)
{
    bool is_needed = put->len > 0 || json_array_size(drop_take) > 0 || !told->has_rows;
    CLEANUP(xfreep) char *drop = web_dump_take(drop_take);

    if (is_needed)
        text_printf(out, "event: services\ndata: {\"reset\":%s,\"put\":[%s],\"drop\":%s}\n\n",
                    told->has_rows ? "false" : "true", text_str(put), drop);
    told->has_rows = true;
    text_done(put);
}

static void put_row(struct text *put, struct web_told *told, json_t *document_take)
{
    const char *key = json_member_text(document_take, "key");
    struct told_row *row = map_find_str(&told->rows, key);
    char *text;

    if (row == NULL) {
        row = xcalloc(1, sizeof(*row) + strlen(key) + 1);
        memcpy(row->key, key, strlen(key));
        (void)map_put_str(&told->rows, row->key, row); /* the key is new */
    }
    row->is_seen = true;
    text = web_dump_take(document_take);
    if (str_eq(row->text, text)) {
        free(text);
        return;
    }
    text_add(put, put->len > 0 ? "," : "");
    text_add(put, text);
    free(row->text);
    row->text = text;
}

static void row_free(struct told_row *row)
{
    free(row->text);
    free(row);
}

static json_t *drop_unseen(struct web_told *told)
{
    json_t *keys = json_array();

    MAP_EACH (&told->rows, e) {
        struct told_row *row = e->value;

        if (row->is_seen) {
            row->is_seen = false;
            continue;
        }
        json_array_append_new(keys, json_text(row->key));
        row_free(map_del_str(&told->rows, row->key));
    }
    return keys;
}

static void add_services(struct text *out, struct web_told *told, const struct web_source *s)
{
    CLEANUP(text_done) struct text put = {0};

    for (size_t i = 0; s->in.plan != NULL && i < s->in.plan->count; i++) {
        put_row(&put, told, web_row(s, i));
        if (put.len > ROWS_BYTES)
            add_rows(out, told, &put, json_array());
    }
    add_rows(out, told, &put, drop_unseen(told));
}

/* --- all --- */

void web_events_add(struct text *out, struct web_told *told, const struct web_source *s)
{
    json_t *nodes;

    add_document(out, told, "source", web_dump_take(web_about(s)));
    add_document(out, told, "attention", web_dump_take(web_attention(&nodes, s)));
    add_document(out, told, "nodes", web_dump_take(nodes));
    add_document(out, told, "pools", web_pools(s));
    add_document(out, told, "peers",
                 web_dump_take(s->in.plan != NULL ? web_peers(s) : json_array()));
    add_services(out, told, s);
    text_add(out, "event: ready\ndata: {}\n\n");
}

void web_told_done(struct web_told *told)
{
    MAP_EACH (&told->documents, e)
        free(e->value);
    MAP_EACH (&told->rows, e)
        row_free(e->value);
    map_done(&told->documents);
    map_done(&told->rows);
    told->has_rows = false;
}
