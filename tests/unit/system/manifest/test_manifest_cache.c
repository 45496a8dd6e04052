/* SPDX-License-Identifier: Apache-2.0 */
/* Reading with a cache gives the same result as without, whatever changes in the folder. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/text.h"
#include "manifest/manifest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { STEPS = 150, FILES = 6 };

static time_t written; /* when the last file was written */
static time_t ahead;   /* the cache's clock stands still this many seconds later */
static long writes;

time_t __wrap_time(time_t *t);

time_t __wrap_time(time_t *t)
{
    assert_null(t);
    return written + ahead;
}

struct stage {
    char folder[64];
    struct manifest_cache *cache;
};

static const char *path_of(const struct stage *s, const char *name)
{
    static char path[128];

    snprintf(path, sizeof(path), "%s/%s", s->folder, name);
    return path;
}

/* Sets the modification time, because the kernel may give two quick writes the same one. */
static void put(const struct stage *s, const char *name, const char *text)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = ++writes * 1000}};
    FILE *f = fopen(path_of(s, name), "w");
    struct stat st;

    assert_non_null(f);
    fputs(text, f);
    fflush(f);
    assert_int_equal(futimens(fileno(f), times), 0);
    assert_int_equal(fstat(fileno(f), &st), 0);
    written = st.st_ctime;
    fclose(f);
}

static int stage_make(void **state)
{
    struct stage *s = xcalloc(1, sizeof(*s));

    *state = s;
    ahead = 10;
    snprintf(s->folder, sizeof(s->folder), "/tmp/test-manifest-cache-XXXXXX");
    assert_non_null(mkdtemp(s->folder));
    s->cache = manifest_cache_new();
    return 0;
}

static int stage_clear(void **state)
{
    struct stage *s = *state;
    char command[128];

    manifest_cache_free(s->cache);
    snprintf(command, sizeof(command), "rm -r %s", s->folder);
    assert_int_equal(system(command), 0);
    free(s);
    return 0;
}

static void load(struct manifest *ret, const struct stage *s, struct manifest_cache *cache)
{
    CLEANUP(err_done) struct err err = {0};

    manifest_init(ret, "metallb-system");
    ret->cache = cache;
    if (manifest_load(ret, s->folder, &err) < 0)
        fail_msg("%s", err_text(&err));
    manifest_finish(ret);
    if (cache != NULL)
        manifest_cache_sweep(cache);
}

static const struct object *find(const struct manifest *m, enum object_kind kind, const char *name)
{
    return store_find(m->store, kind, kind == OBJ_SERVICE ? "default" : "metallb-system", name);
}

#define POOL(name)                                                                                 \
    "{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: " name "}}\n"
#define SERVICE                                                                                    \
    "---\napiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: LoadBalancer}\n"
#define PIN                                                                                        \
    "apiVersion: v1\nkind: Service\nmetadata: {name: web, annotations: {steellb.io/pinned: "       \
    "'true'}}\nstatus: {loadBalancer: {ingress: [{ip: 198.18.0.1}]}}\n"

static void test_what_stays_is_shared(void **state)
{
    const struct stage *s = *state;
    CLEANUP(manifest_done) struct manifest first, second;

    put(s, "a.yaml", POOL("one"));
    put(s, "b.yaml", POOL("two"));
    load(&first, s, s->cache);
    put(s, "b.yaml", POOL("six"));
    load(&second, s, s->cache);
    assert_ptr_equal(find(&first, OBJ_IP_ADDRESS_POOL, "one"),
                     find(&second, OBJ_IP_ADDRESS_POOL, "one"));
    assert_null(find(&second, OBJ_IP_ADDRESS_POOL, "two"));
    assert_non_null(find(&second, OBJ_IP_ADDRESS_POOL, "six"));
}

static void test_a_recent_file_is_read_again(void **state)
{
    const struct stage *s = *state;
    CLEANUP(manifest_done) struct manifest first, second;

    ahead = 0;
    put(s, "a.yaml", POOL("one"));
    load(&first, s, s->cache);
    load(&second, s, s->cache);
    assert_ptr_not_equal(find(&first, OBJ_IP_ADDRESS_POOL, "one"),
                         find(&second, OBJ_IP_ADDRESS_POOL, "one"));
}

static void test_a_pin_changes_no_other_reading(void **state)
{
    const struct stage *s = *state;
    CLEANUP(manifest_done) struct manifest without, with, again;

    put(s, "web.yaml", SERVICE);
    load(&without, s, s->cache);
    put(s, MANIFEST_PINS_FILE, PIN);
    load(&with, s, s->cache);
    assert_false(find(&without, OBJ_SERVICE, "web")->service.is_pinned);
    assert_string_equal(find(&with, OBJ_SERVICE, "web")->service.ingress[0].ip, "198.18.0.1");
    (void)unlink(path_of(s, MANIFEST_PINS_FILE));
    load(&again, s, s->cache);
    assert_int_equal(find(&again, OBJ_SERVICE, "web")->service.ingress_count, 0);
}

/* --- random changes --- */

static const char *const contents[] = {
    "",
    POOL("one"),
    POOL("two"),
    POOL("one") "---\n" POOL("two"),
    SERVICE,
    SERVICE SERVICE,
    PIN,
    "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: other}\n",
    "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {ports: 1}\n",
    "apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: far, namespace: x}\n",
};

static void tell_faults(struct text *t, const struct fault_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        text_printf(t, "%s/%s: %s\n", list->items[i].kind, list->items[i].name,
                    list->items[i].message);
}

static void tell(struct text *t, const struct stage *s, struct manifest_cache *cache)
{
    CLEANUP(manifest_done) struct manifest m;

    load(&m, s, cache);
    for (int k = 0; k < OBJECT_KINDS; k++) {
        struct object_list all = store_list(m.store, (enum object_kind)k);

        for (size_t i = 0; i < all.count; i++)
            text_printf(t, "%s %s from %s:%u\n", object_kind_name((enum object_kind)k),
                        all.items[i]->meta.name, all.items[i]->origin.file,
                        all.items[i]->origin.line);
    }
    if (find(&m, OBJ_SERVICE, "web") != NULL)
        text_printf(t, "pinned: %d\n", find(&m, OBJ_SERVICE, "web")->service.is_pinned);
    tell_faults(t, &m.faults);
    tell_faults(t, &m.warnings);
}

static void test_any_edits(void **state)
{
    const struct stage *s = *state;
    unsigned dice = 1;

    for (unsigned step = 0; step < STEPS; step++) {
        CLEANUP(text_done) struct text cached = {0}, fresh = {0};
        char name[16];

        dice = dice * 1103515245 + 12345;
        snprintf(name, sizeof(name), "%u.yaml", (dice >> 8) % FILES);
        if ((dice >> 16) % 4 == 0)
            (void)unlink(path_of(s, name)); /* it may not exist */
        else
            put(s, name, contents[(dice >> 16) % ARRAY_SIZE(contents)]);
        tell(&cached, s, s->cache);
        tell(&fresh, s, NULL);
        assert_string_equal(text_str(&cached), text_str(&fresh));
    }
}

#define STAGED(test) cmocka_unit_test_setup_teardown(test, stage_make, stage_clear)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED(test_what_stays_is_shared),
        STAGED(test_a_recent_file_is_read_again),
        STAGED(test_a_pin_changes_no_other_reading),
        STAGED(test_any_edits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
