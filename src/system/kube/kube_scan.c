/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An object that lies within one piece of the body is returned in place; only one that spans
 * several pieces is copied together. In a watch, JSON and length-prefixed protobuf are
 * distinguished by the first byte: the big-endian length of a frame is always below 144 MiB and so
 * begins with a byte that JSON does not have. Of a JSON list everything but the items is kept,
 * since it is small: the scanner follows it byte by byte to find the key "items" at the first
 * level.
 *
 * A protobuf list is field 2 of a runtime.Unknown, after four bytes of magic. Field 1 of the list
 * is its metadata, field 2 its items.
 */
#include "kube/kube_scan.h"

#include "base/mem.h"
#include "kube/kube_proto.h"
#include "model/json_skip.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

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
    if ((uint8_t)*s->pos >= '\t')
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

/* --- protobuf lists --- */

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

/* --- JSON lists --- */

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
