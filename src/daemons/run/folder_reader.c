/* SPDX-License-Identifier: Apache-2.0 */
#include "run/folder_reader.h"

#include "base/mem.h"
#include "net/worker.h"

#include <malloc.h>
#include <stdlib.h>

struct folder_reader {
    const char *path, *namespace;
    folder_reader_fn fn;
    void *arg;
    struct worker *worker;
    bool reading, again, is_closing;

    /* Owned by the thread while it reads. */
    struct manifest_cache *cache;
    struct manifest m;
    int result;
    struct err err;
};

static void read_all(void *arg)
{
    struct folder_reader *r = arg;

    manifest_init(&r->m, r->namespace);
    r->m.cache = r->cache;
    r->result = manifest_load(&r->m, r->path, &r->err);
    if (r->result == 0) {
        manifest_finish(&r->m);
        manifest_cache_sweep(r->cache);
    }
}

static void on_done(void *arg)
{
    struct folder_reader *r = arg;

    if (!r->again && !r->is_closing)
        r->fn(r->arg, r->result == 0 ? &r->m : NULL, &r->err);
    manifest_done(&r->m);
    err_done(&r->err);
    r->reading = false;
    if (r->again && !r->is_closing)
        folder_reader_begin(r);
}

void folder_reader_begin(struct folder_reader *r)
{
    r->again = r->reading;
    r->reading = true;
    if (!r->again)
        worker_do(r->worker, read_all, on_done, r);
}

int folder_reader_new(struct folder_reader **ret, struct event_base *base, const char *path,
                      const char *namespace, folder_reader_fn fn, void *arg, struct err *err)
{
    CLEANUP(folder_reader_freep) struct folder_reader *r = xcalloc(1, sizeof(*r));
    int code;

    *r = (struct folder_reader){.path = path, .namespace = namespace, .fn = fn, .arg = arg};
    r->cache = manifest_cache_new();
    code = worker_new(&r->worker, base, err);
    if (code < 0)
        return code;
    (void)mallopt(M_ARENA_MAX, 1); /* the loop frees memory that the thread allocated */
    *ret = TAKE(r);
    return 0;
}

struct folder_reader *folder_reader_free(struct folder_reader *r)
{
    if (r == NULL)
        return NULL;
    r->is_closing = true;
    worker_free(r->worker);
    manifest_cache_free(r->cache);
    free(r);
    return NULL;
}
