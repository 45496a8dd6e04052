/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A file is loaded completely or not at all: its objects are kept in a `struct load` until the last
 * document was read. For the same reason a text can be tried as JSON first, and then read as YAML.
 */
#include "manifest/manifest.h"

#include "base/mem.h"
#include "base/system.h"
#include "base/text.h"
#include "manifest/manifest_documents.h"
#include "manifest/manifest_hint.h"
#include "manifest/manifest_load.h"
#include "model/decode.h"
#include "model/lint.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { RECENT_S = 2 }; /* resolution of the coarsest file systems' times */

struct file {
    char *path; /* owned */
    struct stat as;
    bool wanted; /* requested since the last sweep */
    struct object **objects;
    size_t count;
};

struct manifest_cache {
    struct map files; /* path -> struct file */
    char *path;       /* requested last, if its objects may be kept; owned */
    struct stat as;   /* state before reading, to detect a concurrent change */
};

struct manifest_cache *manifest_cache_new(void)
{
    return xcalloc(1, sizeof(struct manifest_cache));
}

/* --- the cache --- */

static void file_free(struct file *f)
{
    if (f == NULL)
        return;
    for (size_t i = 0; i < f->count; i++)
        object_free(f->objects[i]);
    free(f->objects);
    free(f->path);
    free(f);
}

struct manifest_cache *manifest_cache_free(struct manifest_cache *c)
{
    if (c == NULL)
        return NULL;
    MAP_EACH (&c->files, e)
        file_free(e->value);
    map_done(&c->files);
    free(c->path);
    free(c);
    return NULL;
}

static bool same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

static bool same_file(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           same_time(system_modified(a), system_modified(b)) &&
           same_time(system_changed(a), system_changed(b));
}

/* Finds the objects of an unchanged file, borrowed until the next call. False: it must be read. */
static bool manifest_cache_find(struct manifest_cache *c, const char *path,
                                struct object *const **ret, size_t *ret_count)
{
    struct file *f = map_find_str(&c->files, path);

    free(c->path);
    c->path = NULL;
    if (stat(path, &c->as) < 0)
        return false;
    if (f != NULL && same_file(&f->as, &c->as)) {
        f->wanted = true;
        *ret = f->objects;
        *ret_count = f->count;
        return true;
    }
    if (system_changed(&c->as).tv_sec + RECENT_S < time(NULL))
        c->path = xstrdup(path);
    return false;
}

/* Stores the objects of the file that was requested last. */
static void manifest_cache_keep(struct manifest_cache *c, struct object *const *objects,
                                size_t count)
{
    struct file *f;

    if (c->path == NULL)
        return;
    f = xcalloc(1, sizeof(*f));
    *f = (struct file){.path = TAKE(c->path), .as = c->as, .wanted = true, .count = count};
    f->objects = xcalloc(count, sizeof(struct object *));
    for (size_t i = 0; i < count; i++)
        f->objects[i] = object_share(objects[i]);
    file_free(map_put_str(&c->files, f->path, f));
}

void manifest_cache_sweep(struct manifest_cache *c)
{
    MAP_EACH (&c->files, e) {
        struct file *f = e->value;

        if (!f->wanted)
            file_free(map_del_str(&c->files, f->path));
        else
            f->wanted = false;
    }
}

/* --- from documents to objects --- */

void load_done(struct load *l)
{
    for (size_t i = 0; i < l->object_count; i++)
        object_free(l->objects[i]);
    free(l->objects);
    for (size_t i = 0; i < l->ignored_count; i++)
        free(l->ignored[i]);
    free(l->ignored);
    for (size_t i = 0; i < l->document_count; i++)
        json_decref(l->documents[i].json);
    free(l->documents);
    fault_list_done(&l->faults);
    fault_list_done(&l->secret_faults);
    fault_list_done(&l->warnings);
}

bool manifest_is_config(const json_t *doc)
{
    if (strncmp(json_member_text(doc, "apiVersion"), "metallb.io/", strlen("metallb.io/")) != 0)
        return false;
    for (enum object_kind k = 0; object_kind_is_config(k); k++) {
        if (str_eq(json_member_text(doc, "kind"), object_kind_name(k)))
            return true;
    }
    return false;
}

bool manifest_is_settled(const json_t *doc)
{
    const char *kind = json_member_text(doc, "kind");

    return (str_eq(kind, object_kind_name(OBJ_SECRET)) ||
            str_eq(kind, object_kind_name(OBJ_CONFIG_MAP))) &&
           str_eq(json_member_text(doc, "apiVersion"), "v1");
}

static json_t *with_namespace(json_t *doc, const char *namespace)
{
    json_t *copy = json_copy(doc); /* the document may be shared */
    json_t *metadata = json_copy(json_object_get(doc, "metadata"));

    (void)json_object_set_new(metadata, "namespace", json_string(namespace));
    (void)json_object_set_new(copy, "metadata", metadata);
    return copy;
}

static void warn_missing_namespace(struct load *l, const json_t *doc)
{
    if (l->m->apply_namespace != NULL && !str_eq(l->m->apply_namespace, l->m->namespace))
        fault_add_named(&l->warnings, json_member_text(doc, "kind"), "",
                        json_member_text(json_object_get(doc, "metadata"), "name"),
                        "it names no namespace: apply it with -n %s, or it has no effect",
                        l->m->namespace);
}

static json_t *place_other(const struct load *l, json_t *doc, bool is_given)
{
    const char *namespace = l->m->apply_namespace;

    return is_given || namespace == NULL ? json_incref(doc) : with_namespace(doc, namespace);
}

/*
 * Sets the namespace of a document without one. That of MetalLB's objects, Secrets and ConfigMaps
 * is MetalLB's namespace. Returns a new reference, or NULL for a document of another namespace,
 * which is ignored.
 */
static json_t *place(struct load *l, json_t *doc)
{
    bool is_config = manifest_is_config(doc);
    const json_t *metadata = json_object_get(doc, "metadata");
    const json_t *given = json_object_get(metadata, "namespace");
    const char *namespace = json_member_text(metadata, "namespace");
    bool is_given = given != NULL && !json_is_null(given) && !str_eq(json_string_value(given), "");

    if (!json_is_object(metadata) || str_eq(namespace, l->m->namespace))
        return json_incref(doc);
    if (!is_config && !manifest_is_settled(doc))
        return place_other(l, doc, is_given);
    if (!is_given) {
        if (is_config)
            warn_missing_namespace(l, doc);
        return with_namespace(doc, l->m->namespace);
    }
    if (!json_is_string(given))
        return json_incref(doc); /* the decoder reports that */
    if (is_config)
        fault_add_named(&l->warnings, json_member_text(doc, "kind"), namespace,
                        json_member_text(metadata, "name"),
                        "ignored: MetalLB objects are read from namespace \"%s\" only%s",
                        l->m->namespace,
                        l->m->repository != NULL ? "; --metallb-namespace names another" : "");
    return NULL;
}

static void load_ignore(struct load *l, const json_t *doc)
{
    l->ignored = array_grow(l->ignored, &l->ignored_cap, l->ignored_count + 1, sizeof(*l->ignored));
    l->ignored[l->ignored_count++] = xstrdup(json_member_text(doc, "kind"));
}

static void load_add_take(struct load *l, struct object *o)
{
    l->objects = array_grow(l->objects, &l->object_cap, l->object_count + 1, sizeof(*l->objects));
    l->objects[l->object_count++] = o;
}

static bool is_frr_configuration(const json_t *doc)
{
    return str_eq(json_member_text(doc, "kind"), object_kind_name(OBJ_FRR_CONFIGURATION));
}

/*
 * Faults of ConfigMaps are ignored, and those of Secrets count only if a BGPPeer refers to the
 * Secret, which is known after all files were read. An FRRConfiguration has no effect, so its
 * faults become warnings.
 */
static void take_faults(struct load *l, const json_t *doc, struct fault_list *found)
{
    const struct fault *first = found->items;

    if (is_frr_configuration(doc))
        fault_add_named(&l->warnings, first->kind, first->namespace, first->name,
                        "it could not be read, and ends with frr-k8s: %s", first->message);
    else if (!manifest_is_settled(doc))
        fault_move_all(&l->faults, found);
    else if (manifest_is_core(doc, OBJ_SECRET))
        fault_move_all(&l->secret_faults, found);
}

int load_object(struct load *l, json_t *doc, unsigned line, struct err *err)
{
    CLEANUP(json_decrefp) json_t *placed = NULL;
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    struct origin origin = {.file = l->file, .line = line};
    enum decode_result result;
    CLEANUP(object_freep) struct object *o = NULL;

    hint_at_old_config(doc, l->file, &l->warnings);
    placed = place(l, doc);
    if (placed == NULL)
        return 0;
    if (manifest_is_config(placed))
        lint_fields(placed, &l->warnings);
    else if (manifest_is_core(placed, OBJ_SERVICE))
        lint_source_ranges(placed, &l->warnings);
    if (l->m->read_live != NULL)
        l->m->hooks->merge_live(l, &placed);
    result = object_decode(&o, placed, origin, &faults, err);
    if (faults.count > 0 && l->may_skip && l->m->hooks->skip_invalid(l->m->repository, doc, origin))
        return 0;
    if (faults.count > 0)
        take_faults(l, doc, &faults);
    switch (result) {
    case DECODE_OK:
        load_add_take(l, TAKE(o));
        return 0;
    case DECODE_IGNORED:
        if (!lint_kind(doc, origin, &l->warnings))
            load_ignore(l, doc);
        return 0;
    case DECODE_INVALID:
        return 0;
    case DECODE_NOT_OBJECT:
        (void)err_wrap(err, "%s:%u", l->file, line);
        return -EINVAL; /* -EBADMSG would have the text tried as YAML */
    }
    return 0;
}

/* A document_fn that decodes into `arg`, a struct load. */
static int load_document(void *arg, json_t *doc, unsigned line, struct err *err)
{
    struct load *l = arg;

    l->has_document = true;
    if (l->m->hooks != NULL && l->m->hooks->take(l, doc, line))
        return 0;
    return load_object(l, doc, line, err);
}

/* --- adding objects to the manifest --- */

static void duplicate_fault(struct fault_list *faults, const struct object *first,
                            const struct object *o, const char *what)
{
    CLEANUP(text_done) struct text name = {0};

    if (o->kind != OBJ_IP_ADDRESS_POOL && *o->meta.namespace != '\0')
        text_printf(&name, "%s/", o->meta.namespace);
    text_add(&name, o->meta.name);
    fault_add(faults, o, "duplicate definition of %s \"%s\": %s:%u and %s:%u; remove one of them",
              what, text_str(&name), first->origin.file, first->origin.line, o->origin.file,
              o->origin.line);
}

static bool is_pin(const struct object *o)
{
    return o->kind == OBJ_SERVICE &&
           str_eq(label_find(&o->meta.annotations, ANNOTATION_PINNED), "true");
}

static void add_pin_take(struct manifest *m, struct object *o)
{
    size_t len;
    const char *key = object_id(o, &len);
    const struct object *first = map_find(&m->pins, key, len);

    if (first != NULL) {
        duplicate_fault(&m->faults, first, o, "pinned Service");
        object_free(o);
        return;
    }
    (void)map_put(&m->pins, key, len, o); /* returns NULL: the key is new */
}

/* Joins two sets of labels; values of `y` take precedence. */
static struct label_set join_labels(struct arena *a, const struct label_set *x,
                                    const struct label_set *y)
{
    struct label_set all = {.items = arena_calloc(a, x->count + y->count, sizeof(*all.items))};
    size_t i = 0, k = 0;

    while (i < x->count || k < y->count) {
        int c = i == x->count ? 1 : k == y->count ? -1 : strcmp(x->items[i].key, y->items[k].key);
        const struct label *from = c < 0 ? &x->items[i] : &y->items[k];

        all.items[all.count++] =
            (struct label){arena_strdup(a, from->key), arena_strdup(a, from->value)};
        i += c <= 0;
        k += c >= 0;
    }
    return all;
}

static bool same_secret(const struct secret *x, const struct secret *y)
{
    return str_eq(x->type, y->type) && x->has_password == y->has_password &&
           str_eq(x->password, y->password);
}

/*
 * Replaces an object by a later one of the same name. Objects that do not concern load balancing
 * may be defined several times, for instance a Namespace in several manifests. As with `kubectl
 * apply`, the last definition counts, and labels are merged. Returns false for other kinds, where a
 * duplicate is a fault.
 */
static bool replace_take(struct manifest *m, const struct object *first, struct object **o)
{
    switch ((*o)->kind) {
    case OBJ_NAMESPACE:
        *o = object_over(*o);
        (*o)->meta.labels = join_labels(object_arena(*o), &first->meta.labels, &(*o)->meta.labels);
        break;
    case OBJ_SECRET:
        if (!same_secret(&first->secret, &(*o)->secret))
            duplicate_fault(&m->secret_faults, first, *o, object_kind_name(OBJ_SECRET));
        break;
    case OBJ_FRR_CONFIGURATION:
        fault_add(&m->warnings, *o,
                  "the definition in %s:%u ends with frr-k8s, too, but only that in %s:%u is "
                  "examined; give them different names",
                  first->origin.file, first->origin.line, (*o)->origin.file, (*o)->origin.line);
        break;
    case OBJ_POD:
    case OBJ_CONFIG_MAP:
    case OBJ_GATEWAY:
    case OBJ_SERVICE_L2_STATUS:
    case OBJ_SERVICE_BGP_STATUS:
    case OBJ_CONFIGURATION_STATE:
        break;
    case OBJ_IP_ADDRESS_POOL:
    case OBJ_L2_ADVERTISEMENT:
    case OBJ_BGP_ADVERTISEMENT:
    case OBJ_BGP_PEER:
    case OBJ_BFD_PROFILE:
    case OBJ_COMMUNITY:
    case OBJ_SERVICE:
    case OBJ_ENDPOINT_SLICE:
    case OBJ_NODE:
        return false;
    }
    store_put_take(m->store, TAKE(*o));
    return true;
}

/* A repository may contain two versions of an installation, each with the Service of its webhooks.
 * Such duplicates do not matter, because neither gets an address. */
static bool has_no_address(const struct manifest *m, const struct object *x, const struct object *y)
{
    return m->repository != NULL && x->kind == OBJ_SERVICE &&
           !str_eq(x->service.type, "LoadBalancer") && !str_eq(y->service.type, "LoadBalancer");
}

static void add_object_take(struct manifest *m, struct object *o)
{
    const struct object *first = store_find(m->store, o->kind, o->meta.namespace, o->meta.name);

    if (first != NULL) {
        if (replace_take(m, first, &o))
            return;
        if (!has_no_address(m, first, o))
            duplicate_fault(&m->faults, first, o,
                            o->kind == OBJ_IP_ADDRESS_POOL ? "pool" : object_kind_name(o->kind));
        object_free(o);
        return;
    }
    if (o->kind == OBJ_SERVICE) {
        size_t len;
        const char *key = object_id(o, &len);

        (void)map_put(&m->services, key, len, o); /* returns NULL: the key is new */
    }
    store_put_take(m->store, o);
}

static void note_kind(struct manifest *m, const char *kind)
{
    m->ignored++;
    for (size_t i = 0; i < m->ignored_kind_count; i++) {
        if (str_eq(m->ignored_kinds[i], kind))
            return;
    }
    if (m->ignored_kind_count < ARRAY_SIZE(m->ignored_kinds))
        m->ignored_kinds[m->ignored_kind_count++] = xstrdup(kind);
}

/* Adds an object, or reports a duplicate. */
static void manifest_add_take(struct manifest *m, struct object *o)
{
    if (is_pin(o))
        add_pin_take(m, o);
    else
        add_object_take(m, o);
}

void load_commit(struct load *l, struct manifest *m)
{
    fault_move_all(&m->faults, &l->faults);
    fault_move_all(&m->secret_faults, &l->secret_faults);
    fault_move_all(&m->warnings, &l->warnings);
    for (size_t i = 0; i < l->ignored_count; i++)
        note_kind(m, l->ignored[i]);
    for (size_t i = 0; i < l->object_count; i++)
        manifest_add_take(m, TAKE(l->objects[i]));
}

/* Does the input have a Service, an object of MetalLB or a fault? */
static bool load_is_for_us(const struct load *l)
{
    bool is = l->faults.count > 0;

    for (size_t i = 0; i < l->document_count && !is; i++)
        is = manifest_is_config(l->documents[i].json) ||
             str_eq(json_member_text(l->documents[i].json, "kind"), object_kind_name(OBJ_SERVICE));
    for (size_t i = 0; i < l->object_count && !is; i++)
        is = l->objects[i]->kind == OBJ_SERVICE || object_kind_is_config(l->objects[i]->kind);
    return is;
}

static bool load_is_plain(const struct load *l)
{
    return l->faults.count + l->secret_faults.count + l->warnings.count + l->ignored_count == 0;
}

bool manifest_is_file_name(const char *name)
{
    static const char *const endings[] = {".yaml", ".yml", ".json"};
    size_t len = strlen(name);

    if (*name == '.')
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        size_t n = strlen(endings[i]);

        if (len > n && str_eq(name + len - n, endings[i]))
            return true;
    }
    return false;
}

/* --- files and folders --- */

typedef int (*documents_fn)(struct input_bytes *s, document_fn fn, void *arg, struct err *err);

static int load_as(struct manifest *m, struct input_bytes *s, documents_fn read, struct err *err)
{
    CLEANUP(load_done) struct load l = {.m = m, .file = s->name};
    int r = read(s, load_document, &l, err);

    if (r < 0)
        return r;
    if (read == documents_read_yaml && load_is_for_us(&l))
        hint_at_blanks(s, &l.warnings);
    if (m->hooks != NULL && !l.has_document && !m->hooks->is_in_folder(m->repository))
        fault_add(&l.warnings, NULL, "%s: there is no Kubernetes object in it", s->name);
    if (m->cache != NULL && load_is_plain(&l))
        manifest_cache_keep(m->cache, l.objects, l.object_count);
    if (m->hooks != NULL)
        m->hooks->commit(m->repository, &l);
    load_commit(&l, m);
    return 0;
}

static const char *first_byte(const char *p, const char *end)
{
    while (p < end && strchr(" \t\r\n", *p) != NULL && *p != '\0')
        p++;
    return p;
}

/* `{"` and `{}` are also valid YAML, but probably meant as JSON, so the error of the JSON parser is
 * reported. */
static bool looks_like_json(const struct input_bytes *s)
{
    const char *end = s->bytes + s->len, *p = first_byte(s->bytes, end);

    if (p < end)
        p = first_byte(p + 1, end);
    return p < end && (*p == '"' || *p == '}');
}

static int load_text(struct manifest *m, struct input_bytes *s, struct err *err)
{
    const char *end = s->bytes + s->len, *start = first_byte(s->bytes, end);
    CLEANUP(err_done) struct err json_err = {0};
    bool report_json;
    int json_r, r;

    if (start == end || *start != '{')
        return load_as(m, s, documents_read_yaml, err);
    report_json = looks_like_json(s); /* reading may release the bytes */
    json_r = load_as(m, s, documents_read_json, &json_err);
    if (json_r == 0)
        return 0;
    if (json_r == -EBADMSG || json_r == -ENOMSG) {
        r = input_bytes_rewind(s, err);
        if (r < 0)
            return r;
        r = load_as(m, s, documents_read_yaml, err);
        if (r != -EBADMSG || json_r == -ENOMSG || !report_json)
            return r;
    }
    return err_set(err, json_r, "%s", err_text(&json_err));
}

static int load_source(struct manifest *m, struct input_bytes *s, struct err *err)
{
    int r;

    s->may_be_values = m->hooks != NULL && m->hooks->may_be_values(m->repository, s->name);
    if (m->hooks != NULL)
        m->hooks->note_bytes(m->repository, s);
    r = load_text(m, s, err);
    if (r == -EBADMSG || r == -EINVAL)
        hint_at_cause(s, err);
    return r;
}

int manifest_load_bytes(struct manifest *m, const char *name, const char *bytes, size_t len,
                        struct err *err)
{
    CLEANUP(input_bytes_done) struct input_bytes s = input_bytes_borrow(name, bytes, len);

    if (len > INPUT_BYTES_MAX)
        return err_set(err, -EFBIG, "%s: larger than 1 GiB", name);
    return load_source(m, &s, err);
}

int manifest_load_path(struct manifest *m, const char *path, enum input_bytes_kind kind,
                       struct err *err)
{
    CLEANUP(input_bytes_done) struct input_bytes s = {0};
    int r = input_bytes_open(&s, path, kind, err);

    return r < 0 ? r : load_source(m, &s, err);
}

/* Was the file removed since the folder was listed? A dangling link still exists, and is an
 * error. */
static bool is_gone(const char *path)
{
    struct stat st;

    return lstat(path, &st) < 0 && errno == ENOENT;
}

static bool load_known(struct manifest *m, const char *path)
{
    struct object *const *objects;
    size_t count;

    if (m->cache == NULL || !manifest_cache_find(m->cache, path, &objects, &count))
        return false;
    for (size_t i = 0; i < count; i++)
        manifest_add_take(m, object_share(objects[i]));
    return true;
}

int manifest_load_entry(struct manifest *m, const char *path, struct err *err)
{
    int r;

    if (load_known(m, path))
        return 1;
    r = manifest_load_path(m, path, INPUT_BYTES_FILE_ONLY, err);
    if (r == -ENOTSUP || (r == -ENOENT && is_gone(path))) {
        err_done(err);
        return 0;
    }
    return r < 0 ? r : 1;
}

/* --- pins and warnings --- */

bool manifest_is_core(const json_t *doc, enum object_kind kind)
{
    return str_eq(json_member_text(doc, "kind"), object_kind_name(kind)) &&
           str_eq(json_member_text(doc, "apiVersion"), "v1");
}

bool manifest_is_endpoints(const json_t *doc)
{
    return str_eq(json_member_text(doc, "kind"), "Endpoints") &&
           str_eq(json_member_text(doc, "apiVersion"), "v1");
}
