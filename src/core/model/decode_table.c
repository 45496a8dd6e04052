/* SPDX-License-Identifier: Apache-2.0 */
#include "base/duration.h"
#include "base/sanitizer.h"
#include "base/text.h"
#include "model/decode.h"
#include "model/decode_int.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- the pack: one allocation for an object --- */

/* Repeated strings are stored once, but searched for only in this many bytes: objects repeat their
 * name and labels, and searching a long list for each of its items would take quadratic time. */
#define SEARCHED_MAX ((size_t)2048)
#define FIRST_CAP ((size_t)64)

/* The room that an array takes, rounded up so that the next piece is aligned for any member. */
static size_t pack_size(size_t count, size_t size)
{
    size_t align = sizeof(void *), bytes;

    if (ckd_mul(&bytes, count, size) || bytes > SIZE_MAX - align - SANITIZER_GAP)
        abort(); /* impossible for an array in memory */
    return (bytes + align - 1) / align * align + SANITIZER_GAP;
}

/* Like array_grow, but in an arena, which also keeps the old array. */
static void *grow(struct arena *a, void *items, size_t *cap, size_t need, size_t size)
{
    size_t next = *cap > 0 ? *cap * 2 : FIRST_CAP, used = *cap * size;
    void *larger;

    if (need <= *cap)
        return items;
    *cap = next > need ? next : need;
    larger = arena_calloc(a, *cap, size);
    if (used > 0)
        memcpy(larger, items, used);
    return larger;
}

static size_t add_chars(struct pack *p, const char *s, size_t size)
{
    size_t at = p->len;

    p->chars = grow(p->arena, p->chars, &p->cap, at + size, 1);
    memcpy(p->chars + at, s, size);
    p->len += size;
    return at;
}

/* Call before any string is noted. */
void pack_set_key(struct pack *p, const char *namespace, const char *name)
{
    (void)add_chars(p, namespace, strlen(namespace) + 1);
    (void)add_chars(p, name, strlen(name) + 1);
}

/* Returns the offset of `s`, which may be the end of a longer string. */
static size_t place_string(struct pack *p, const char *s, size_t size)
{
    size_t searched = p->len < SEARCHED_MAX ? p->len : SEARCHED_MAX;
    const char *found = memmem(p->chars, searched, s, size);

    if (found != NULL)
        return (size_t)(found - p->chars);
    p->chars = grow(p->arena, p->chars, &p->cap, p->len + SANITIZER_GAP, 1);
    p->len += SANITIZER_GAP;
    return add_chars(p, s, size);
}

void pack_note_string(struct pack *p, const char *s)
{
    size_t offset = place_string(p, s, strlen(s) + 1);

    p->offsets =
        grow(p->arena, p->offsets, &p->offset_cap, p->offset_count + 1, sizeof(*p->offsets));
    p->offsets[p->offset_count++] = offset;
}

/* Returns the next piece of the block, zeroed. */
static void *pack_take(struct pack *p, size_t count, size_t size)
{
    size_t bytes = pack_size(count, size);
    void *piece = p->block + p->taken;

    assert(bytes <= p->chars_at - p->taken);
    p->taken += bytes;
    sanitizer_allow(piece, count * size);
    return piece;
}

/* Ends the first pass: allocates the block, which starts with the object. */
struct object *pack_open(struct pack *p, enum object_kind kind)
{
    size_t key_size = strlen(p->chars) + 1;
    struct object *o;

    key_size += strlen(p->chars + key_size) + 1;
    p->chars_at = pack_size(1, object_size(kind)) + p->struct_bytes;
    p->block = xcalloc(1, p->chars_at + p->len);
    memcpy(p->block + p->chars_at, p->chars, p->len);
    sanitizer_forbid(p->block, p->chars_at + p->len);
    sanitizer_allow(pack_key(p), key_size);
    o = pack_take(p, 1, object_size(kind));
    o->kind = kind;
    o->meta.name = "";
    o->meta.namespace = "";
    return o;
}

const char *pack_next_string(struct pack *p)
{
    size_t offset;

    assert(p->next < p->offset_count);
    offset = p->offsets[p->next++];
    sanitizer_allow(p->block + p->chars_at + offset, strlen(p->chars + offset) + 1);
    return p->block + p->chars_at + offset;
}

const char *pack_key(const struct pack *p)
{
    return p->block + p->chars_at;
}

/* An arena rounds every piece up to 16 bytes. Most strings are shorter, so they share chunks. */
#define CHUNK_SIZE 128u
#define CHUNK_PIECE_MAX 64u
#define SHARED_ARRAY_MAX 16u

/* Strings of every EndpointSlice, the most frequent objects of a cluster: constants replace the
 * copies. */
#define COMMON(s_) {s_, sizeof(s_)}
static const struct {
    const char *s;
    size_t size;
} common_strings[] = {
    COMMON("kubernetes.io/service-name"),
    COMMON("endpointslice.kubernetes.io/managed-by"),
    COMMON("endpointslice-controller.k8s.io"),
    COMMON("endpoints.kubernetes.io/last-change-trigger-time"),
};

/* --- faults --- */

static void path_print(struct text *t, const struct path *at)
{
    if (at->up != NULL)
        path_print(t, at->up);
    if (at->name == NULL) {
        text_printf(t, "[%zu]", at->index);
    } else if (at->is_key) {
        text_add(t, "[");
        text_quote(t, at->name);
        text_add(t, "]");
    } else {
        text_add(t, at->up != NULL ? "." : "");
        text_add(t, at->name);
    }
}

PRINTF_LIKE(3, 0)
static void report(struct reader *r, const struct path *at, const char *fmt, va_list ap)
{
    CLEANUP(text_done) struct text place = {0};
    CLEANUP(xfreep) char *message = xvasprintf(fmt, ap);

    path_print(&place, at);
    fault_add(r->faults, r->object, "%s: %s", text_str(&place), message);
}

void reader_fault(struct reader *r, const struct path *at, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    report(r, at, fmt, ap);
    va_end(ap);
}

/* Reports a fault that makes the document invalid. */
PRINTF_LIKE(3, 4)
void reader_refuse(struct reader *r, const struct path *at, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    report(r, at, fmt, ap);
    va_end(ap);
    r->invalid = true;
}

static const char *type_name(const struct value *v)
{
    switch (v->type) {
    case VALUE_MAPPING:
        return "a mapping";
    case VALUE_LIST:
        return "a list";
    case VALUE_TEXT:
        return "a string";
    case VALUE_INTEGER:
    case VALUE_REAL:
        return "a number";
    case VALUE_BOOL:
        return "a boolean";
    case VALUE_TIME:
        return "a time";
    case VALUE_NULL:
        return "null";
    }
    return "something unknown";
}

/* The text of a number or boolean. The digits of a fraction are not kept. */
static const char *scalar_text(char ret[24], const struct value *v)
{
    if (v->type == VALUE_INTEGER)
        (void)snprintf(ret, 24, "%" PRId64, v->integer); /* fits */
    else
        (void)snprintf(ret, 24, "%s",
                       v->type == VALUE_BOOL && v->is_true ? "true"
                       : v->type == VALUE_BOOL             ? "false"
                                                           : "a fraction");
    return ret;
}

/* Would the text be of the expected type without its quotes? */
static bool would_be(const struct value *got, const char *expected)
{
    const char *s = value_chars(got);

    if (str_eq(expected, "a number"))
        return *s != '\0' && strspn(s, "0123456789") == strlen(s);
    return str_eq(expected, "true or false") && (str_eq(s, "true") || str_eq(s, "false"));
}

static void refuse_type(struct reader *r, const struct path *at, const char *expected,
                        const struct value *got)
{
    const char *advice = "";

    if (would_be(got, expected))
        advice = "; write it without quotes";
    else if (str_eq(expected, "a list") && (got->type == VALUE_TEXT || got->type == VALUE_MAPPING))
        advice = "; put \"- \" before it";
    reader_refuse(r, at, "expected %s, got %s%s", expected, type_name(got), advice);
}

static bool is_about_password(const char *key)
{
    return key != NULL && strncmp(key, "password", strlen("password")) == 0;
}

bool reader_hide_password_piece(struct reader *r, const struct path *at,
                                const struct value *mapping, const struct value *member)
{
    const bool is_bare =
        member->type == VALUE_NULL || strncmp(member->key, "password:", strlen("password:")) == 0;
    bool hides;

    if (at == NULL)
        return false;
    hides = is_bare && is_about_password(at->name);
    VALUE_EACH (mapping, v)
        hides = hides || (is_about_password(v->key) && (is_bare || v->type == VALUE_NULL));
    if (hides)
        reader_fault(r, at,
                     "an unknown key may be part of the password; write that as password: \"...\"");
    return hides;
}

bool reader_expect_mapping(struct reader *r, const struct path *at, const struct value *v)
{
    if (v->type != VALUE_MAPPING)
        refuse_type(r, at, "a mapping", v);
    return v->type == VALUE_MAPPING;
}

static bool expect_list(struct reader *r, const struct path *at, const struct value *v)
{
    if (v->type != VALUE_LIST)
        refuse_type(r, at, "a list", v);
    return v->type == VALUE_LIST;
}

/* Converts a number or boolean to a string and reports that. The original spelling is lost: YAML
 * reads 0100 as 64. */
static const char *take_as_text(struct reader *r, const struct path *at, const struct value *v)
{
    struct reader notes = {.object = r->object, .faults = r->as_text};
    const char *text = v->type == VALUE_INTEGER ? arena_printf(r->arena, "%" PRId64, v->integer)
                       : v->is_true             ? "true"
                                                : "false";

    reader_fault(&notes, at, "taken as %s; put it in quotes if it was written otherwise",
                 str_eq(at->name, "password") ? "text"
                                              : arena_printf(r->arena, "the text \"%s\"", text));
    return text;
}

/* `as_text` is set for the ConfigMap of MetalLB 0.12. */
static bool may_read_a_peer(const struct reader *r)
{
    return r->as_text != NULL || (r->object != NULL && r->object->kind == OBJ_BGP_PEER);
}

/* YAML appends a line that is indented too far, or that follows an open quote, to the value before
 * it. Later messages quote that value. No other field of a peer can contain a blank. */
static bool has_swallowed_password(const struct reader *r, const struct path *at, const char *s)
{
    return may_read_a_peer(r) && !at->is_key && !str_eq(at->name, "password") &&
           strstr(s, " password") != NULL;
}

/* Returns the characters of a string, borrowed, or NULL after a fault. */
static const char *expect_string(struct reader *r, const struct path *at, const struct value *v)
{
    if (r->as_text != NULL && (v->type == VALUE_INTEGER || v->type == VALUE_BOOL))
        return take_as_text(r, at, v);
    if (v->type == VALUE_INTEGER || v->type == VALUE_REAL || v->type == VALUE_BOOL) {
        reader_refuse(r, at, "expected a string, got %s; put it in quotes", type_name(v));
        return NULL;
    }
    if (v->type != VALUE_TEXT) {
        refuse_type(r, at, "a string", v);
        return NULL;
    }
    if (strlen(v->text.chars) != v->text.len) {
        reader_refuse(r, at, "holds a NUL character");
        return NULL;
    }
    if (has_swallowed_password(r, at, v->text.chars)) {
        reader_refuse(r, at,
                      "runs into the password; write that on a line of its own, as password: "
                      "\"...\", and check the indentation and the quotes");
        return NULL;
    }
    return v->text.chars;
}

/* --- memory --- */

/* Zeroed memory of the arena; `size` is not 0, `align` is a power of two. */
static void *carve(struct reader *r, size_t size, size_t align)
{
    size_t skip = -(uintptr_t)r->room & (align - 1);
    void *piece;

    if (size > CHUNK_PIECE_MAX || IS_SANITIZED)
        return arena_alloc(r->arena, size);
    if (skip + size > r->room_left) {
        r->room = arena_alloc(r->arena, CHUNK_SIZE);
        r->room_left = CHUNK_SIZE;
        skip = 0;
    }
    piece = r->room + skip;
    r->room += skip + size;
    r->room_left -= skip + size;
    return piece;
}

void *reader_alloc(struct reader *r, size_t count, size_t size)
{
    size_t bytes;

    if (count == 0)
        return NULL;
    bytes = pack_size(count, size);
    if (r->pack != NULL && r->pack->block != NULL)
        return pack_take(r->pack, count, size);
    if (r->pack != NULL)
        r->pack->struct_bytes += bytes;
    return bytes <= SHARED_ARRAY_MAX ? carve(r, bytes, alignof(void *))
                                     : arena_calloc(r->arena, count, size);
}

const char *reader_keep(struct reader *r, const char *s)
{
    size_t size = strlen(s) + 1;

    if (size == 1)
        return "";
    for (size_t i = 0; i < ARRAY_SIZE(common_strings); i++) {
        if (common_strings[i].size == size && memcmp(common_strings[i].s, s, size) == 0)
            return common_strings[i].s;
    }
    if (r->pack != NULL && r->pack->block != NULL)
        return pack_next_string(r->pack);
    if (r->pack != NULL)
        pack_note_string(r->pack, s);
    return memcpy(carve(r, size, 1), s, size);
}

/* --- fields --- */

static void fault_not_allowed(struct reader *r, const struct path *at, const char *const *allowed,
                              const char *s)
{
    CLEANUP(text_done) struct text t = {0};

    text_quote(&t, s);
    text_add(&t, " is not one of ");
    for (size_t i = 0; allowed[i] != NULL; i++)
        text_printf(&t, "%s%s", i > 0 ? ", " : "", allowed[i]);
    reader_fault(r, at, "%s", text_str(&t));
}

/* Returns the string to store; for an enumeration that is the constant itself, which needs no
 * memory. */
static const char *accept_string(struct reader *r, const struct path *at, const struct field *f,
                                 const char *s)
{
    if (f->allowed == NULL)
        return reader_keep(r, s);
    for (size_t i = 0; f->allowed[i] != NULL; i++) {
        if (strcmp(f->allowed[i], s) == 0)
            return f->allowed[i];
    }
    fault_not_allowed(r, at, f->allowed, s);
    return reader_keep(r, s);
}

/* Refuses a number or boolean where it would be wrong in quotes, too. */
static bool refuse_scalar(struct reader *r, const struct path *at, const struct field *f,
                          const struct value *v)
{
    char text[24];

    if (r->as_text != NULL ||
        (v->type != VALUE_INTEGER && v->type != VALUE_REAL && v->type != VALUE_BOOL))
        return false;
    if (f->allowed != NULL)
        fault_not_allowed(r, at, f->allowed, scalar_text(text, v));
    else if (f->like != NULL)
        reader_fault(r, at, "%s is not %s", scalar_text(text, v), f->like);
    else
        return false;
    r->invalid = true;
    return true;
}

static void read_string(struct reader *r, const struct path *at, const struct field *f,
                        const struct value *v, void *to)
{
    const char *s = refuse_scalar(r, at, f, v) ? NULL : expect_string(r, at, v);

    if (s != NULL)
        *(const char **)to = accept_string(r, at, f, s);
}

static void read_strings(struct reader *r, const struct path *at, const struct field *f,
                         const struct value *v, void *to)
{
    struct string_list list = {0};

    if (!expect_list(r, at, v) || value_count(v) == 0)
        return;
    list.items = reader_alloc(r, value_count(v), sizeof(*list.items));
    VALUE_EACH (v, i) {
        struct path item = {.up = at, .index = list.count};
        const char *s = refuse_scalar(r, &item, f, i) ? NULL : expect_string(r, &item, i);

        list.items[list.count++] = s != NULL ? accept_string(r, &item, f, s) : "";
    }
    *(struct string_list *)to = list;
}

static int by_key(const void *x, const void *y)
{
    const struct label *a = x, *b = y;

    return strcmp(a->key, b->key);
}

static const char *label_value(struct reader *r, const struct path *at, const struct field *f,
                               const struct value *v)
{
    /* The password was indented too far. The selector matches no node with any value, and messages
     * show it. A fault would stop a stored configuration that otherwise works. */
    if (may_read_a_peer(r) && str_eq(at->name, "password") && str_eq(at->up->name, "matchLabels"))
        return "redacted";
    return f->null_is_empty && v->type == VALUE_NULL ? "" : expect_string(r, at, v);
}

static void read_labels(struct reader *r, const struct path *at, const struct field *f,
                        const struct value *v, void *to)
{
    struct label_set set = {0};

    if (!reader_expect_mapping(r, at, v))
        return;
    set.items = reader_alloc(r, value_count(v), sizeof(*set.items));
    VALUE_EACH (v, i) {
        struct path item = {.up = at, .name = i->key, .is_key = true};
        const char *s = label_value(r, &item, f, i);

        if (strlen(i->key) != i->key_len)
            reader_refuse(r, &item, "the key holds a NUL character");
        if (s != NULL)
            set.items[set.count++] =
                (struct label){.key = reader_keep(r, i->key), .value = reader_keep(r, s)};
    }
    if (set.count > 1)
        qsort(set.items, set.count, sizeof(*set.items), by_key);
    *(struct label_set *)to = set;
}

static void read_bool(struct reader *r, const struct path *at, const struct field *f,
                      const struct value *v, void *to)
{
    if (v->type != VALUE_BOOL)
        refuse_type(r, at, "true or false", v);
    else if (f->kind == FIELD_TRI)
        *(enum tri *)to = v->is_true ? TRI_TRUE : TRI_FALSE;
    else
        *(bool *)to = v->is_true;
}

static int64_t clamp(int64_t v, int64_t low, int64_t high)
{
    if (v < low)
        return low;
    return v > high ? high : v;
}

static void store_int(enum field_kind kind, int64_t v, void *to)
{
    switch (kind) {
    case FIELD_INT:
        *(int64_t *)to = v;
        return;
    case FIELD_OPT_INT:
        *(struct opt_int *)to = (struct opt_int){.set = true, .v = v};
        return;
    case FIELD_U8:
        *(uint8_t *)to = (uint8_t)clamp(v, 0, UINT8_MAX);
        return;
    case FIELD_U16:
        *(uint16_t *)to = (uint16_t)clamp(v, 0, UINT16_MAX);
        return;
    case FIELD_U32:
        *(uint32_t *)to = (uint32_t)clamp(v, 0, UINT32_MAX);
        return;
    case FIELD_ASN:
        *(uint32_t *)to = (uint32_t)(v < 0 ? 1 : clamp(v, 0, UINT32_MAX));
        return;
    case FIELD_STRING:
    case FIELD_STRING_OR_NULL:
    case FIELD_STRINGS:
    case FIELD_LABELS:
    case FIELD_BOOL:
    case FIELD_TRI:
    case FIELD_DURATION:
    case FIELD_TIME:
    case FIELD_PRESENT:
    case FIELD_MAPPING:
    case FIELD_LIST:
        return; /* no integers */
    }
}

static void read_int(struct reader *r, const struct path *at, const struct field *f,
                     const struct value *v, void *to)
{
    int64_t i = v->integer;

    if (v->type == VALUE_TEXT && f->or_name)
        return;
    if (v->type == VALUE_REAL) {
        reader_refuse(r, at,
                      "expected a whole number, got a number with a fraction or an exponent");
        return;
    }
    if (v->type != VALUE_INTEGER) {
        refuse_type(r, at, "a number", v);
        return;
    }
    if (f->min != 0 || f->max != 0) {
        if (i < f->min)
            reader_fault(r, at, "%" PRId64 " is below %" PRId64, i, f->min);
        else if (i > f->max)
            reader_fault(r, at, "%" PRId64 " is above %" PRId64, i, f->max);
    }
    store_int(f->kind, i, to);
}

static const struct field like_duration = {.like = "a duration such as 90s or 1m30s"};
static const struct field like_time = {.like = "a time such as 2006-01-02T15:04:05Z (RFC 3339)"};

/* True when `v` was a duration. After a fault the member stays unset. */
static bool read_duration(struct reader *r, const struct path *at, const struct value *v, void *to)
{
    CLEANUP(text_done) struct text t = {0};
    const char *s = refuse_scalar(r, at, &like_duration, v) ? NULL : expect_string(r, at, v);
    struct opt_duration d = {.set = true};

    if (s == NULL)
        return false;
    if (!duration_parse(&d.ns, s)) {
        text_quote(&t, s);
        reader_fault(r, at, "%s is not %s", text_str(&t), like_duration.like);
        return false;
    }
    *(struct opt_duration *)to = d;
    return true;
}

static void read_time(struct reader *r, const struct path *at, const struct value *v, void *to)
{
    CLEANUP(text_done) struct text t = {0};
    const char *s;
    int64_t ns;

    if (v->type == VALUE_TIME) {
        *(int64_t *)to = v->integer;
        return;
    }
    s = refuse_scalar(r, at, &like_time, v) ? NULL : expect_string(r, at, v);
    if (s == NULL)
        return;
    if (!timestamp_parse(&ns, s)) {
        text_quote(&t, s);
        reader_fault(r, at, "%s is not %s", text_str(&t), like_time.like);
        return;
    }
    *(int64_t *)to = ns;
}

static void read_list(struct reader *r, const struct path *at, const struct field *f,
                      const struct value *v, char *base)
{
    size_t count = 0;
    char *items;

    if (!expect_list(r, at, v))
        return;
    items = reader_alloc(r, value_count(v), f->table->item_size);
    VALUE_EACH (v, mapping) {
        struct path item = {.up = at, .index = count};

        table_read(r, &item, mapping, f->table, items + count * f->table->item_size);
        count++;
    }
    /* The member is a pointer to another type: a plain assignment would violate strict aliasing. */
    memcpy(base + f->offset, &items, sizeof(items));
    *(size_t *)(void *)(base + f->count_offset) = count;
}

static void read_present(struct reader *r, const struct path *at, const struct field *f,
                         const struct value *v, char *base)
{
    void *to = base + f->offset;

    switch (f->kind) {
    case FIELD_STRING:
    case FIELD_STRING_OR_NULL:
        read_string(r, at, f, v, to);
        return;
    case FIELD_STRINGS:
        read_strings(r, at, f, v, to);
        return;
    case FIELD_LABELS:
        read_labels(r, at, f, v, to);
        return;
    case FIELD_BOOL:
    case FIELD_TRI:
        read_bool(r, at, f, v, to);
        return;
    case FIELD_INT:
    case FIELD_OPT_INT:
    case FIELD_U8:
    case FIELD_U16:
    case FIELD_U32:
    case FIELD_ASN:
        read_int(r, at, f, v, to);
        return;
    case FIELD_DURATION:
        if (read_duration(r, at, v, to) && f->check != NULL)
            f->check(r, at, to);
        return;
    case FIELD_TIME:
        read_time(r, at, v, to);
        return;
    case FIELD_PRESENT:
        *(bool *)to = true;
        return;
    case FIELD_MAPPING:
        table_read(r, at, v, f->table, to);
        return;
    case FIELD_LIST:
        read_list(r, at, f, v, base);
        return;
    }
}

/* Other types are zero when absent, as the struct already is. */
static void read_absent(struct reader *r, const struct path *at, const struct field *f, char *base)
{
    if (f->kind == FIELD_STRING)
        *(const char **)(void *)(base + f->offset) = f->initial != NULL ? f->initial : "";
    if (f->kind == FIELD_MAPPING)
        table_read(r, at, NULL, f->table, base + f->offset);
}

bool field_is_in_version(const struct field *f, unsigned version)
{
    return version >= f->since && (f->until == 0 || version <= f->until);
}

/* NULL when absent. An empty string selects the default, as in Kubernetes. */
static const struct value *find_value(const struct reader *r, const struct field *f,
                                      const struct value *mapping)
{
    const struct value *v = field_is_in_version(f, r->version) ? value_get(mapping, f->name) : NULL;
    bool has_default = f->allowed != NULL || f->initial != NULL;

    if (v == NULL || v->type == VALUE_NULL)
        return NULL;
    return has_default && v->type == VALUE_TEXT && v->text.len == 0 ? NULL : v;
}

bool table_read(struct reader *r, const struct path *up, const struct value *mapping,
                const struct table *table, void *base)
{
    bool good = mapping == NULL || reader_expect_mapping(r, up, mapping);

    if (!good)
        mapping = NULL;
    for (size_t i = 0; i < table->count; i++) {
        const struct field *f = &table->fields[i];
        struct path at = {.up = up, .name = f->name};
        const struct value *v = find_value(r, f, mapping);

        if (v != NULL) {
            read_present(r, &at, f, v, base);
            continue;
        }
        if (f->required && mapping != NULL)
            reader_fault(r, &at, "required");
        read_absent(r, &at, f, base);
    }
    return good;
}
