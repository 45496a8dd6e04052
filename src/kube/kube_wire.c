/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds and reads the objects in a response.
 *
 * An object that lies within one piece of the body is returned in place; only one that spans
 * several pieces is copied together. In a watch, JSON and length-prefixed protobuf are
 * distinguished by the first byte: the big-endian length of a frame is always below 16 MiB and so
 * begins with a zero byte. Of a JSON list everything but the items is kept, since it is small: the
 * scanner follows it byte by byte to find the key "items" at the first level.
 *
 * A protobuf list is field 2 of a runtime.Unknown, after four bytes of magic. Field 1 of the list
 * is its metadata, field 2 its items.
 */
#include "kube/kube_wire.h"

#include "base/mem.h"
#include "kube/kube_api.h"
#include "kube/kube_proto.h"
#include "model/foreign.h"
#include "model/json_skip.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* --- finding the objects --- */

enum { FRAME_LEN_BYTES = 4 };
enum { VARINT_BITS = 7, VARINT_BYTES = 5, TYPE_BITS = 3, TYPE_LEN = 2 };
enum { VARINT_LAST_MAX = 0x0f }; /* of the fifth byte: a number has up to 32 bits */

/* A larger buffer is freed after use. */
#define HELD_KEEP ((size_t)64 << 10)

enum place {
    PLACE_BETWEEN,     /* before the first byte, or between two events of a watch */
    PLACE_MEMBERS,     /* of a list, in the outer object */
    PLACE_ITEM_FIRST,  /* after the opening bracket of "items" */
    PLACE_ITEM_WANTED, /* after a comma */
    PLACE_ITEM_DONE,   /* after an item */
    PLACE_VALUE,       /* in an object to be returned */
    PLACE_FRAME_LEN,   /* in the length prefix of a frame */
    PLACE_FRAME,       /* in a frame, or in a protobuf item */
    PLACE_MAGIC,       /* in the magic of a protobuf list */
    PLACE_FIELD_TAG,   /* between two fields of a protobuf list */
    PLACE_FIELD_LEN,
    PLACE_FIELD, /* in a field that is not an item */
    PLACE_OVER,  /* after the list object */
    PLACE_BROKEN,
};

struct kube_scan {
    enum kube_scan_kind kind;
    size_t max;
    enum place place;
    const char *start, *pos, *end; /* the current piece */
    uint64_t before;               /* total length of the previous pieces */
    struct json_nesting nesting;
    size_t frame_left;     /* remaining bytes of the frame, or the value of a partly read number */
    unsigned frame_digits; /* bytes of that number read so far */
    size_t field;          /* protobuf field number */
    uint64_t field_at;     /* offset of the field in the body */
    uint64_t list_end;     /* offset of the end of the list; 0: not reached yet */
    struct text held;      /* the start of an object that continues in the next piece */
    bool is_held_out;      /* `held` was returned: clear it at the next call */
    struct text rest;
    size_t key_at;  /* offset in `rest` of the current key */
    bool wants_key; /* the next string at the first level is a key */
    bool in_key;
    bool is_items;    /* the last key at the first level was "items" */
    bool wants_items; /* and was followed by a colon */
};

struct kube_scan *kube_scan_new(enum kube_scan_kind kind, size_t max)
{
    struct kube_scan *s = xcalloc(1, sizeof(*s));

    s->kind = kind;
    s->max = max;
    s->place = PLACE_BETWEEN;
    return s;
}

struct kube_scan *kube_scan_free(struct kube_scan *s)
{
    if (s == NULL)
        return NULL;
    text_done(&s->held);
    text_done(&s->rest);
    free(s);
    return NULL;
}

void kube_scan_feed(struct kube_scan *s, const char *bytes, size_t len)
{
    s->before += (uint64_t)(s->end - s->start);
    s->start = bytes;
    s->pos = bytes;
    s->end = bytes + len;
}

static uint64_t position(const struct kube_scan *s)
{
    return s->before + (uint64_t)(s->pos - s->start);
}

static int fail_scan(struct kube_scan *s, int code, const char *why, struct err *err)
{
    s->place = PLACE_BROKEN;
    return err_set(err, code, "%s", why);
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

/* False at the end of the piece. */
static bool scan_skip_blanks(struct kube_scan *s)
{
    while (s->pos < s->end && is_blank(*s->pos))
        s->pos++;
    return s->pos < s->end;
}

static int begin_value(struct kube_scan *s, struct err *err)
{
    if (*s->pos != '{')
        return fail_scan(s, -EBADMSG, "expected an object", err);
    s->nesting = (struct json_nesting){0};
    s->place = PLACE_VALUE;
    return 0;
}

static void begin_number(struct kube_scan *s, enum place place)
{
    s->frame_left = 0;
    s->frame_digits = 0;
    s->place = place;
}

static int begin_event(struct kube_scan *s, struct err *err)
{
    if (*s->pos != '\0')
        return begin_value(s, err);
    begin_number(s, PLACE_FRAME_LEN);
    return 0;
}

/* Returns the object that ends at the current position; `start` is where it begins in this
 * piece. */
static void return_value(struct kube_scan *s, const char *start, const char **ret, size_t *ret_len)
{
    size_t len = (size_t)(s->pos - start);

    if (s->held.len == 0) {
        *ret = start;
        *ret_len = len;
        return;
    }
    text_add_n(&s->held, start, len);
    s->is_held_out = true;
    *ret = text_str(&s->held);
    *ret_len = s->held.len;
}

static int scan_take_value(struct kube_scan *s, const char **ret, size_t *ret_len, struct err *err)
{
    const char *start = s->pos;

    s->pos = json_skip_brackets(&s->nesting, s->pos, s->end);
    if ((size_t)(s->pos - start) > s->max - s->held.len)
        return fail_scan(s, -EMSGSIZE, "an object is too large", err);
    if (s->nesting.depth > 0) {
        text_add_n(&s->held, start, (size_t)(s->pos - start));
        return 0;
    }
    s->place = s->kind == KUBE_SCAN_WATCH ? PLACE_BETWEEN : PLACE_ITEM_DONE;
    return_value(s, start, ret, ret_len);
    return 1;
}

/* Reads one byte of the big-endian length. */
static int pass_frame_len(struct kube_scan *s, struct err *err)
{
    s->frame_left = s->frame_left << 8 | (uint8_t)*s->pos++;
    if (++s->frame_digits < FRAME_LEN_BYTES)
        return 0;
    if (s->frame_left == 0)
        return fail_scan(s, -EBADMSG, "an empty frame", err);
    if (s->frame_left > s->max)
        return fail_scan(s, -EMSGSIZE, "an object is too large", err);
    s->place = PLACE_FRAME;
    return 0;
}

static int take_frame(struct kube_scan *s, const char **ret, size_t *ret_len)
{
    const char *start = s->pos;
    size_t here = (size_t)(s->end - s->pos);

    if (here < s->frame_left) {
        text_add_n(&s->held, start, here);
        s->frame_left -= here;
        s->pos = s->end;
        return 0;
    }
    s->pos += s->frame_left;
    begin_number(s, s->kind == KUBE_SCAN_WATCH ? PLACE_BETWEEN : PLACE_FIELD_TAG);
    return_value(s, start, ret, ret_len);
    return 1;
}

/* --- finding the objects: protobuf lists --- */

static int pass_magic(struct kube_scan *s, struct err *err)
{
    if (*s->pos++ != KUBE_PROTO_MAGIC[s->frame_digits++])
        return fail_scan(s, -EBADMSG, "an object is expected", err);
    if (s->frame_digits == sizeof(KUBE_PROTO_MAGIC))
        begin_number(s, PLACE_FIELD_TAG);
    return 0;
}

/* Reads one byte of a varint. Returns 1 after the last one. */
static int pass_varint(struct kube_scan *s, struct err *err)
{
    uint8_t byte = (uint8_t)*s->pos++;

    if (s->frame_digits == VARINT_BYTES - 1 && byte > VARINT_LAST_MAX)
        return fail_scan(s, -EBADMSG, "a number is too large", err);
    s->frame_left |= (size_t)(byte & 0x7f) << (s->frame_digits++ * VARINT_BITS);
    return (byte & 0x80) == 0;
}

static int pass_field_tag(struct kube_scan *s, struct err *err)
{
    int r;

    if (s->frame_digits == 0)
        s->field_at = position(s);
    r = pass_varint(s, err);
    if (r <= 0)
        return r;
    if ((s->frame_left & ((1 << TYPE_BITS) - 1)) != TYPE_LEN)
        return fail_scan(s, -EBADMSG, "unexpected field type in a list", err);
    s->field = s->frame_left >> TYPE_BITS;
    begin_number(s, PLACE_FIELD_LEN);
    return 0;
}

/* The field number has another meaning inside the list than around it. */
static int begin_field(struct kube_scan *s, struct err *err)
{
    enum { LIST = 2, ITEM = 2 };
    size_t len = s->frame_left;

    if (s->list_end == 0 && s->field == LIST) {
        s->list_end = position(s) + len;
        begin_number(s, PLACE_FIELD_TAG);
        return 0;
    }
    if (s->field_at < s->list_end && position(s) + len > s->list_end)
        return fail_scan(s, -EBADMSG, "a field is longer than its list", err);
    if (len > s->max)
        return fail_scan(s, -EMSGSIZE, "an object is too large", err);
    if (len == 0)
        begin_number(s, PLACE_FIELD_TAG);
    else
        s->place = s->field_at < s->list_end && s->field == ITEM ? PLACE_FRAME : PLACE_FIELD;
    return 0;
}

static int pass_field_len(struct kube_scan *s, struct err *err)
{
    int r = pass_varint(s, err);

    return r <= 0 ? r : begin_field(s, err);
}

/* Skips the field; keeps the metadata. */
static void pass_field(struct kube_scan *s)
{
    enum { METADATA = 1 };
    size_t here = (size_t)(s->end - s->pos);

    if (here > s->frame_left)
        here = s->frame_left;
    if (s->field_at < s->list_end && s->field == METADATA)
        text_add_n(&s->rest, s->pos, here);
    s->pos += here;
    s->frame_left -= here;
    if (s->frame_left == 0)
        begin_number(s, PLACE_FIELD_TAG);
}

/* --- finding the objects: JSON lists --- */

/* Handles a byte of the list object outside strings. */
static void pass_member_byte(struct kube_scan *s, char c)
{
    bool is_first_level = s->nesting.depth == 1;

    switch (c) {
    case '"':
        s->nesting.in_string = true;
        s->in_key = is_first_level && s->wants_key;
        s->key_at = s->rest.len + 1;
        break;
    case '{':
    case '[':
        s->nesting.depth++;
        break;
    case '}':
    case ']':
        if (--s->nesting.depth == 0)
            s->place = PLACE_OVER;
        break;
    case ',':
        s->wants_key = s->wants_key || is_first_level;
        break;
    case ':':
        s->wants_items = is_first_level && s->is_items;
        break;
    }
}

/* Handles the rest of a string of the list object. */
static void pass_member_string(struct kube_scan *s)
{
    const char *start = s->pos;

    s->pos = json_skip_string(&s->nesting, s->pos, s->end);
    text_add_n(&s->rest, start, (size_t)(s->pos - start));
    if (s->nesting.in_string || !s->in_key)
        return;
    s->in_key = false;
    s->wants_key = false;
    s->is_items = strcmp(text_str(&s->rest) + s->key_at, "items\"") == 0;
}

static int pass_members(struct kube_scan *s, struct err *err)
{
    while (s->pos < s->end && s->place == PLACE_MEMBERS) {
        char c = *s->pos;

        if (s->rest.len >= s->max)
            return fail_scan(s, -EMSGSIZE, "the list without its items is too large", err);
        if (s->nesting.in_string) {
            pass_member_string(s);
            continue;
        }
        s->pos++;
        if (s->wants_items && !is_blank(c)) {
            s->wants_items = false;
            s->is_items = false;
            if (c == '[') { /* anything else, usually null, has no items */
                text_add(&s->rest, "[]");
                s->place = PLACE_ITEM_FIRST;
                return 0;
            }
        }
        pass_member_byte(s, c);
        text_add_n(&s->rest, &c, 1);
    }
    return 0;
}

static int begin_list(struct kube_scan *s, struct err *err)
{
    if (*s->pos == KUBE_PROTO_MAGIC[0]) {
        begin_number(s, PLACE_MAGIC);
        return 0;
    }
    if (*s->pos != '{')
        return fail_scan(s, -EBADMSG, "an object is expected", err);
    s->nesting = (struct json_nesting){0};
    s->wants_key = true;
    s->place = PLACE_MEMBERS;
    return 0;
}

/* Handles one byte between two items. */
static int pass_between_items(struct kube_scan *s, struct err *err)
{
    char c = *s->pos;

    if (c == ']' && s->place != PLACE_ITEM_WANTED) {
        s->pos++;
        s->nesting = (struct json_nesting){.depth = 1};
        s->place = PLACE_MEMBERS;
        return 0;
    }
    if (s->place != PLACE_ITEM_DONE)
        return begin_value(s, err);
    if (c != ',')
        return fail_scan(s, -EBADMSG, "expected \",\" or \"]\" after an item", err);
    s->pos++;
    s->place = PLACE_ITEM_WANTED;
    return 0;
}

/* Handles the next byte or bytes outside an object. The piece must not be empty. */
static int step(struct kube_scan *s, struct err *err)
{
    switch (s->place) {
    case PLACE_MEMBERS:
        return pass_members(s, err);
    case PLACE_BETWEEN:
        if (!scan_skip_blanks(s))
            return 0;
        return s->kind == KUBE_SCAN_WATCH ? begin_event(s, err) : begin_list(s, err);
    case PLACE_ITEM_FIRST:
    case PLACE_ITEM_WANTED:
    case PLACE_ITEM_DONE:
        return scan_skip_blanks(s) ? pass_between_items(s, err) : 0;
    case PLACE_OVER:
        if (!scan_skip_blanks(s))
            return 0;
        return fail_scan(s, -EBADMSG, "unexpected data after the list", err);
    case PLACE_FRAME_LEN:
        return pass_frame_len(s, err);
    case PLACE_MAGIC:
        return pass_magic(s, err);
    case PLACE_FIELD_TAG:
        return pass_field_tag(s, err);
    case PLACE_FIELD_LEN:
        return pass_field_len(s, err);
    case PLACE_FIELD:
        pass_field(s);
        return 0;
    case PLACE_VALUE:
    case PLACE_FRAME:
        return 0;
    case PLACE_BROKEN:
        return err_set(err, -EBADMSG, "the body was invalid before");
    }
    return 0;
}

static void forget_held(struct kube_scan *s)
{
    if (!s->is_held_out)
        return;
    s->is_held_out = false;
    s->held.len = 0;
    if (s->held.cap > HELD_KEEP)
        text_done(&s->held);
}

int kube_scan_next(struct kube_scan *s, const char **ret, size_t *ret_len, struct err *err)
{
    forget_held(s);
    while (s->pos < s->end) {
        int r;

        if (s->place == PLACE_VALUE)
            r = scan_take_value(s, ret, ret_len, err);
        else if (s->place == PLACE_FRAME)
            r = take_frame(s, ret, ret_len);
        else
            r = step(s, err);
        if (r != 0)
            return r;
    }
    return 0;
}

int kube_scan_finish(struct kube_scan *s, struct err *err)
{
    enum place whole = s->kind == KUBE_SCAN_WATCH ? PLACE_BETWEEN : PLACE_OVER;
    bool is_whole_proto = s->place == PLACE_FIELD_TAG && s->frame_digits == 0 && s->list_end > 0 &&
                          position(s) >= s->list_end;

    if (s->place == whole || is_whole_proto)
        return 0;
    return err_set(err, -EBADMSG, "the body is truncated");
}

const char *kube_scan_rest(const struct kube_scan *s, size_t *ret_len)
{
    *ret_len = s->rest.len;
    return text_str(&s->rest);
}

/* --- reading objects --- */

#define INITIAL_EVENTS_END "k8s.io/initial-events-end"

NODISCARD static int parse(struct value **ret, struct arena *a, const char *bytes, size_t len,
                           struct err *err)
{
    json_error_t error;
    struct value *doc = value_parse_json(a, bytes, len, JSON_ALLOW_NUL, &error);

    if (doc == NULL)
        return err_set(err, -EBADMSG, "invalid JSON: %s", error.text);
    if (doc->type != VALUE_MAPPING)
        return err_set(err, -EBADMSG, "not a JSON object");
    *ret = doc;
    return 0;
}

/* --- reading objects: managedFields --- */

/* Within a string the quotes would be escaped, so this is always a key and its value. */
static const char managed_fields[] = "\"managedFields\":[";

size_t kube_cut_managed_fields(char *json, size_t len)
{
    const size_t name_len = sizeof(managed_fields) - 1;
    char *found = memmem(json, len, managed_fields, name_len);
    size_t start, end;

    if (found == NULL)
        return len;
    start = (size_t)(found - json);
    end = (size_t)(json_skip_brackets(&(struct json_nesting){0}, found + name_len - 1, json + len) -
                   json);
    if (end < len && json[end] == ',')
        end++;
    else if (start > 0 && json[start - 1] == ',')
        start--;
    memmove(json + start, json + end, len - end);
    return len - (end - start);
}

/* --- reading objects: one object --- */

static void identify(struct kube_item *o)
{
    const struct value *meta = value_get(o->doc, "metadata");

    o->namespace = value_get_chars(meta, "namespace");
    o->name = value_get_chars(meta, "name");
    o->resource_version = value_get_chars(meta, "resourceVersion");
}

int kube_item_read(struct kube_item *ret, struct arena *a, const char *bytes, size_t len,
                   struct err *err)
{
    char *copy = arena_strndup(a, bytes, len);
    struct kube_item o = {.bytes = copy, .len = kube_cut_managed_fields(copy, len)};
    int r;

    copy[o.len] = '\0';
    r = parse(&o.doc, a, copy, o.len, err);
    if (r < 0)
        return r;
    identify(&o);
    *ret = o;
    return 0;
}

int kube_listed_read(struct kube_item *ret, struct arena *a, enum object_kind kind,
                     const char *bytes, size_t len, struct err *err)
{
    struct kube_item o = {0};
    int r;

    if (len > 0 && *bytes == '{')
        return kube_item_read(ret, a, bytes, len, err);
    r = kube_proto_read_item(&o.doc, a, object_kind_name(kind), bytes, len, err);
    if (r < 0)
        return r;
    identify(&o);
    *ret = o;
    return 0;
}

/* --- watch events --- */

struct span {
    const char *at;
    size_t len;
};

struct cursor {
    const char *pos, *end;
};

static void cursor_skip_blanks(struct cursor *c)
{
    while (c->pos < c->end && is_blank(*c->pos))
        c->pos++;
}

static bool take(struct cursor *c, char wanted)
{
    cursor_skip_blanks(c);
    if (c->pos == c->end || *c->pos != wanted)
        return false;
    c->pos++;
    return true;
}

/* Returns the next string, object, list or literal, without validating it. */
static struct span cursor_take_value(struct cursor *c)
{
    const char *start;

    cursor_skip_blanks(c);
    start = c->pos;
    if (start < c->end && *start == '"') {
        c->pos = json_skip_string(&(struct json_nesting){0}, start + 1, c->end);
    } else if (start < c->end && (*start == '{' || *start == '[')) {
        c->pos = json_skip_brackets(&(struct json_nesting){0}, start, c->end);
    } else {
        while (c->pos < c->end && memchr(",:]} \t\r\n", *c->pos, 8) == NULL)
            c->pos++;
    }
    return (struct span){start, (size_t)(c->pos - start)};
}

static bool span_is(struct span s, const char *text)
{
    return s.len == strlen(text) && memcmp(s.at, text, s.len) == 0;
}

struct members {
    struct span type, object;
};

/* Finds the members of an event without parsing them: the object is then parsed on its own. */
static bool find_members(struct members *ret, const char *line, size_t len)
{
    struct cursor c = {line, line + len};
    struct members m = {{NULL, 0}, {NULL, 0}};

    if (!take(&c, '{'))
        return false;
    do {
        struct span key = cursor_take_value(&c), value;

        if (!take(&c, ':'))
            return false;
        value = cursor_take_value(&c);
        if (span_is(key, "\"type\""))
            m.type = value;
        else if (span_is(key, "\"object\""))
            m.object = value;
    } while (take(&c, ','));
    if (!take(&c, '}') || m.type.at == NULL || m.object.at == NULL)
        return false;
    *ret = m;
    return true;
}

/* The value of a member of a JSON object; `key` is in quotes. Empty when there is none. */
static struct span find_member(struct span object, const char *key)
{
    struct cursor c = {object.at, object.at + object.len};
    bool has_more = take(&c, '{');

    while (has_more) {
        struct span name = cursor_take_value(&c), value;

        if (!take(&c, ':'))
            break;
        value = cursor_take_value(&c);
        if (span_is(name, key))
            return value;
        has_more = take(&c, ',');
    }
    return (struct span){"", 0};
}

static enum kube_watch_type type_of(struct span s)
{
    static const char *const names[] = {
        [KUBE_WATCH_ADDED] = "ADDED",     [KUBE_WATCH_MODIFIED] = "MODIFIED",
        [KUBE_WATCH_DELETED] = "DELETED", [KUBE_WATCH_BOOKMARK] = "BOOKMARK",
        [KUBE_WATCH_ERROR] = "ERROR",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (span_is(s, names[i]))
            return (enum kube_watch_type)i;
    }
    return KUBE_WATCH_UNKNOWN;
}

static bool ends_initial_events(const struct value *doc)
{
    const struct value *annotations = value_get(value_get(doc, "metadata"), "annotations");

    return strcmp(value_get_chars(annotations, INITIAL_EVENTS_END), "true") == 0;
}

/* Removes the quotes of a string. */
static struct span unquoted(struct span s)
{
    return s.len >= 2 && *s.at == '"' ? (struct span){s.at + 1, s.len - 2} : s;
}

char *kube_version_of(const char *json, size_t len)
{
    struct span meta = find_member((struct span){json, len}, "\"metadata\"");
    struct span version = unquoted(find_member(meta, "\"resourceVersion\""));

    return version.len > 0 ? xstrndup(version.at, version.len) : NULL;
}

static int read_json_event(struct kube_watch_event *e, struct arena *a, const char *line,
                           size_t len, struct err *err)
{
    struct members m;

    if (!find_members(&m, line, len))
        return err_set(err, -EBADMSG, "not a watch event");
    e->type = type_of(unquoted(m.type));
    return kube_item_read(&e->object, a, m.object.at, m.object.len, err);
}

static int read_proto_event(struct kube_watch_event *e, struct arena *a, const char *frame,
                            size_t len, struct err *err)
{
    struct kube_proto_event p;
    int r = kube_proto_event_read(&p, frame, len, err);

    if (r == 0)
        r = kube_proto_read(&e->object.doc, a, p.object, p.object_len, err);
    if (r < 0)
        return r;
    e->type = type_of((struct span){p.type, p.type_len});
    identify(&e->object);
    return 0;
}

int kube_watch_event_read(struct kube_watch_event *ret, struct arena *a, const char *event,
                          size_t len, struct err *err)
{
    struct kube_watch_event e = {0};
    int r = len > 0 && *event == '{' ? read_json_event(&e, a, event, len, err)
                                     : read_proto_event(&e, a, event, len, err);

    if (r < 0)
        return r;
    e.ends_initial_events = e.type == KUBE_WATCH_BOOKMARK && ends_initial_events(e.object.doc);
    *ret = e;
    return 0;
}

int kube_scan_event(struct kube_scan *s, struct kube_bytes *bytes, struct arena *a,
                    enum object_kind kind, struct kube_watch_event *ret, struct err *err)
{
    struct kube_watch_event e = {.type = KUBE_WATCH_LISTED};
    const char *end = bytes->at + bytes->left, *found;
    size_t len;
    int r;

    kube_scan_feed(s, bytes->at, bytes->left);
    r = kube_scan_next(s, &found, &len, err);
    if (r <= 0) {
        bytes->left = 0;
        return r;
    }
    r = s->kind == KUBE_SCAN_WATCH ? kube_watch_event_read(&e, a, found, len, err)
                                   : kube_listed_read(&e.object, a, kind, found, len, err);
    forget_held(s); /* the event has a copy */
    if (s->place == PLACE_BETWEEN)
        (void)scan_skip_blanks(s); /* the end of the line */
    s->end = s->pos;
    *bytes = (struct kube_bytes){s->pos, (size_t)(end - s->pos)};
    if (r < 0)
        return r;
    *ret = e;
    return 1;
}

int kube_list_meta_read(struct kube_list_meta *ret, struct arena *a, const char *bytes, size_t len,
                        struct err *err)
{
    bool is_json = len > 0 && *bytes == '{';
    struct value *doc;
    const struct value *meta;
    int r = is_json ? parse(&doc, a, bytes, len, err)
                    : kube_proto_read_list_meta(&doc, a, bytes, len, err);

    if (r < 0)
        return r;
    meta = is_json ? value_get(doc, "metadata") : doc;
    ret->resource_version = value_get_chars(meta, "resourceVersion");
    ret->continue_token = value_get_chars(meta, "continue");
    return 0;
}

/* --- typed objects --- */

static void set_type(struct arena *a, struct value *doc, enum object_kind kind)
{
    const char *is = value_get_chars(doc, "kind");

    if (*is != '\0' && strcmp(is, "PartialObjectMetadata") != 0)
        return;
    value_set(doc, "apiVersion", value_new_constant(a, kube_api_version(kind)));
    value_set(doc, "kind", value_new_constant(a, object_kind_name(kind)));
}

static bool is_annotation_kept(const char *key)
{
    static const char *const prefixes[] = {"metallb.io/", "metallb.universe.tf/", "steellb.io/"};

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    }
    return foreign_is_key(key);
}

static bool is_not_uid(const char *key)
{
    return strcmp(key, "uid") != 0;
}

static void trim(struct value *doc, enum object_kind kind)
{
    struct value *meta = value_get(doc, "metadata");

    value_keep(value_get(meta, "annotations"), is_annotation_kept);
    if (kind == OBJ_ENDPOINT_SLICE)
        value_keep(meta, is_not_uid);
}

typedef enum decode_result decode_fn(struct object **ret, const struct value *doc, struct arena *a,
                                     struct fault_list *faults, struct err *err);

NODISCARD static int decode(struct object **ret, struct arena *a, struct kube_item *o,
                            enum object_kind kind, decode_fn *fn, struct err *err)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0};

    set_type(a, o->doc, kind);
    trim(o->doc, kind);
    switch (fn(ret, o->doc, a, &faults, err)) {
    case DECODE_OK:
        if ((*ret)->kind == kind)
            return 0;
        break;
    case DECODE_INVALID:
        return err_set(err, -EINVAL, "%s",
                       faults.count > 0 ? faults.items[0].message : "a field has the wrong type");
    case DECODE_IGNORED:
    case DECODE_NOT_OBJECT:
        break;
    }
    return err_set(err, -EINVAL, "not a %s", object_kind_name(kind));
}

int kube_item_decode(struct object **ret, struct arena *a, struct kube_item *o,
                     enum object_kind kind, struct err *err)
{
    CLEANUP(object_freep) struct object *object = NULL;
    int r = decode(&object, a, o, kind, object_decode_value, err);

    if (r == 0)
        *ret = TAKE(object);
    return r;
}

int kube_item_view(const struct object **ret, struct arena *a, struct kube_item *o,
                   enum object_kind kind, struct err *err)
{
    struct object *object = NULL;
    int r = decode(&object, a, o, kind, object_decode_view, err);

    if (r == 0)
        *ret = object;
    return r;
}

uint64_t kube_version_number(const char *version)
{
    char *end;
    uint64_t number = version != NULL ? strtoull(version, &end, 10) : 0;

    return version != NULL && *end == '\0' ? number : 0;
}

bool kube_version_is_older(const char *version, const char *than)
{
    return kube_version_number(version) < kube_version_number(than);
}
