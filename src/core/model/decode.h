/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes documents into typed objects. Tables say which field belongs to which member; unknown
 * fields are ignored, missing ones take the default of the schema.
 *
 * No API server has validated a file, so the decoder applies the rules of the CRD schemas and of
 * the core API: types, enums, ranges, patterns, CEL rules. Rules that config/ checks with messages
 * of its own are left to config/, so that each mistake is reported once.
 *
 * Namespaces: "" for Node and Namespace, whatever the document says. When a document has none, a
 * configuration object of metallb.io gets "", which the caller replaces by MetalLB's namespace;
 * other objects get "default". A v1beta1 BGPPeer is converted as the API server converts it to
 * v1beta2: absent timers become an explicit 0 s, an absent or zero port becomes 179.
 *
 * Integer fields need a JSON integer; a number with a fraction or an exponent (80.0) is of the
 * wrong type. A value out of range is kept if the member can hold it, else replaced by the nearest
 * value that fits. A duration, time or base64 text that cannot be parsed counts as absent.
 */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "base/macro.h"
#include "base/mem.h"
#include "model/fault.h"
#include "model/object.h"
#include "model/value.h"

enum decode_result {
    DECODE_OK,         /* *ret is set; `faults` may have values out of the schema's range */
    DECODE_IGNORED,    /* a Kubernetes object of a kind that is not needed */
    DECODE_INVALID,    /* a wrong type or a missing name, as `faults` says; *ret is not set */
    DECODE_NOT_OBJECT, /* not a mapping, or without apiVersion or kind, as `err` says */
};

/* Decodes a document. The object and everything that it points to are one allocation. Faults name
 * the object and the field: `spec.peerPort: 70000 is above 16384`. `origin.file` is copied. */
enum decode_result object_decode(struct object **ret, const json_t *json, struct origin origin,
                                 struct fault_list *faults, struct err *err);

bool object_kind_is_read(const char *kind); /* in any API group or version */

/* Like object_decode, but the object lives in the arena and must not be freed. */
enum decode_result object_decode_view(struct object **ret, const struct value *doc, struct arena *a,
                                      struct fault_list *faults, struct err *err);

/* Like object_decode, for an object without origin. Temporary memory comes from `scratch`. */
enum decode_result object_decode_value(struct object **ret, const struct value *doc,
                                       struct arena *scratch, struct fault_list *faults,
                                       struct err *err);

/* --- the pack --- */

/*
 * One allocation for an object and everything that it points to. A document is read twice: first to
 * collect its strings and the size of its arrays, then into a block of the right size. Both passes
 * must request the same memory and strings in the same order.
 *
 * Layout of the block: the object, its arrays, "namespace\0name", the other strings, each once.
 */
struct pack {
    struct arena *arena; /* memory of the first pass */
    char *chars;
    size_t len, cap;
    size_t *offsets; /* of each string in `chars`, in the order of reading */
    size_t offset_count, offset_cap;
    size_t struct_bytes; /* total size of the arrays */

    char *block;     /* NULL while measuring */
    size_t taken;    /* bytes of the block in use by the object and its arrays */
    size_t chars_at; /* offset of the strings in the block */
    size_t next;     /* index of the next string */
};

/* --- tables of fields --- */

/*
 * A row says which field of a document fills which member of a struct, and what the schema allows.
 *
 * For every row: null counts as absent, names are case-sensitive, and every mistake is reported
 * with its full path. A wrong type makes the document invalid; a value that the schema forbids is a
 * fault only.
 */

/* One step of a path such as metadata.labels["app"] or spec.addresses[0]; lives on the stack. */
struct path {
    const struct path *up; /* NULL at the top */
    const char *name;      /* NULL for an item of a list */
    size_t index;
    bool is_key; /* a key that the user chose: printed in brackets and quotes */
};

struct pack;

struct reader {
    struct arena *arena;         /* memory for the result, unless a pack is being filled */
    struct pack *pack;           /* NULL: the object lives in the arena */
    const struct object *object; /* named in faults; its meta strings are never NULL */
    struct fault_list *faults;
    unsigned version; /* API version of the document, for fields that only some versions have */
    bool invalid;     /* a field had the wrong type */
    char *room;       /* rest of the chunk of the arena for short strings */
    size_t room_left;

    /* Not NULL: accept integers and booleans as strings, as Go's YAML decoders do, and report them
     * here. */
    struct fault_list *as_text;
};

enum field_kind {
    FIELD_STRING,         /* const char *; absent: `initial`, or "" */
    FIELD_STRING_OR_NULL, /* const char *; absent: NULL */
    FIELD_STRINGS,        /* struct string_list */
    FIELD_LABELS,         /* struct label_set */
    FIELD_BOOL,           /* bool */
    FIELD_TRI,            /* enum tri */
    FIELD_INT,            /* int64_t */
    FIELD_OPT_INT,        /* struct opt_int */
    FIELD_U8,             /* uint8_t */
    FIELD_U16,            /* uint16_t */
    FIELD_U32,            /* uint32_t */
    FIELD_ASN,            /* uint32_t; a negative value becomes 1, since 0 means "absent" */
    FIELD_DURATION,       /* struct opt_duration, from Go's text form */
    FIELD_TIME,           /* int64_t ns since 1970, from RFC 3339 */
    FIELD_PRESENT,        /* bool: true when the field is present, whatever its value */
    FIELD_MAPPING,        /* a mapping; its rows start at `offset`, 0 for the same struct */
    FIELD_LIST,           /* a list of mappings: array at `offset`, its length at `count_offset` */
};

/* Checks a member after it was read, for rules that a range cannot express. */
typedef void field_check_fn(struct reader *r, const struct path *at, const void *member);

struct field {
    const char *name;
    enum field_kind kind;
    size_t offset, count_offset;
    const struct table *table;  /* FIELD_MAPPING, FIELD_LIST */
    int64_t min, max;           /* of integers; both 0: no limits */
    const char *const *allowed; /* of strings: NULL-terminated; "" then counts as absent */
    const char *initial;        /* default of the schema */
    const char *like;           /* expected instead of a number: "an address such as 192.0.2.1" */
    bool required;
    bool or_name;          /* for integer fields: a string is ignored */
    bool null_is_empty;    /* FIELD_LABELS: null is read as "", as in Go's decoder */
    unsigned since, until; /* first and last API version that has the field; 0: no limit */
    field_check_fn *check; /* FIELD_DURATION */
};

struct table {
    const struct field *fields;
    size_t count;
    size_t item_size; /* of the struct, for FIELD_LIST */
};

#define AT(type_, member_) .offset = offsetof(struct type_, member_)
#define LIST_AT(type_, items_, count_)                                                             \
    .offset = offsetof(struct type_, items_), .count_offset = offsetof(struct type_, count_)
#define TABLE(fields_) {.fields = (fields_), .count = ARRAY_SIZE(fields_)}
#define ITEM_TABLE(fields_, type_)                                                                 \
    {.fields = (fields_), .count = ARRAY_SIZE(fields_), .item_size = sizeof(struct type_)}

/* Fills the zeroed struct at `base`. `mapping` may be NULL: all fields take their defaults. If it
 * is not a mapping, they do too, reader_expect_mapping reports a fault, and the result is false. */
bool table_read(struct reader *r, const struct path *up, const struct value *mapping,
                const struct table *table, void *base);

bool field_is_in_version(const struct field *f, unsigned version);

/* Between braces, YAML makes keys of the pieces of `password: a,b` and of
 * `password:a`. If the unknown `member` of the mapping at `at` may be one, this reports it without
 * its name, and returns true. */
bool reader_hide_password_piece(struct reader *r, const struct path *at,
                                const struct value *mapping, const struct value *member);

/* True when `v` is a mapping; otherwise reports a fault that makes the document invalid. */
bool reader_expect_mapping(struct reader *r, const struct path *at, const struct value *v);

/* Zeroed memory that lives as long as the object. */
void *reader_alloc(struct reader *r, size_t count, size_t size);
/* A copy that lives as long as the object; "" and common strings are constants. */
const char *reader_keep(struct reader *r, const char *s);

/* Reports a value that the schema forbids. The document stays usable. */
PRINTF_LIKE(3, 4) void reader_fault(struct reader *r, const struct path *at, const char *fmt, ...);
