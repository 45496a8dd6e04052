/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb configmaptocrs`, also MetalLB's converter of that name. */
#include "adopt/configmaptocrs.h"

#include "adopt/adopt.h"
#include "base/duration.h"
#include "base/fd.h"
#include "base/flags.h"
#include "base/mono.h"
#include "cli/cli.h"
#include "cli/print.h"
#include "config/config.h"
#include "manifest/manifest.h"
#include "manifest/manifest_documents.h"
#include "model/yaml_print.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- conversion --- */

/* Like MetalLB's converter, omits zero and empty fields except those that it always writes. */

#define HOLD_TIME_DEFAULT (90 * NS_PER_SEC)
enum { NAME_MAX_LEN = 63 };

/* --- conversion: fields --- */

static void put_text(json_t *o, const char *key, const char *s)
{
    if (!str_empty(s))
        json_object_set_new(o, key, json_string(s));
}

static void put_number(json_t *o, const char *key, json_int_t v)
{
    if (v != 0)
        json_object_set_new(o, key, json_integer(v));
}

static void put_optional(json_t *o, const char *key, struct opt_int v)
{
    if (v.set)
        json_object_set_new(o, key, json_integer(v.v));
}

static void put_seconds(json_t *o, const char *key, int64_t ns)
{
    json_object_set_new(o, key, json_string(duration_format(ns - ns % NS_PER_SEC).s));
}

static void put_list_take(json_t *o, const char *key, json_t *list)
{
    if (json_array_size(list) > 0)
        json_object_set(o, key, list);
    json_decref(list);
}

static json_t *texts(const struct string_list *list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list->count; i++)
        json_array_append_new(array, json_string(list->items[i]));
    return array;
}

/* MetalLB's converter sorts the values of selectors when it validates them. */
static json_t *sorted_texts(const struct string_list *list)
{
    CLEANUP(xfreep) const char **items = xcalloc(list->count + 1, sizeof(*items));
    const struct string_list sorted = {.items = items, .count = list->count};

    for (size_t i = 0; i < list->count; i++)
        items[i] = list->items[i];
    qsort(items, list->count, sizeof(*items), str_cmp_ptr);
    return texts(&sorted);
}

static json_t *selector(const struct selector *s)
{
    json_t *o = json_object(), *labels = json_object(), *exprs = json_array();

    for (size_t i = 0; i < s->labels.count; i++)
        json_object_set_new(labels, s->labels.items[i].key, json_string(s->labels.items[i].value));
    if (s->labels.count > 0)
        json_object_set(o, "matchLabels", labels);
    json_decref(labels);
    for (size_t i = 0; i < s->expr_count; i++) {
        json_t *e = json_pack("{s:s, s:s}", "key", s->exprs[i].key, "operator", s->exprs[i].op);

        put_list_take(e, "values", sorted_texts(&s->exprs[i].values));
        json_array_append_new(exprs, e);
    }
    put_list_take(o, "matchExpressions", exprs);
    return o;
}

/* --- conversion: resources --- */

/* Data that all resources of a configuration share. */
struct maker {
    struct new_resources *made;
    const char *namespace;
    struct fault_list *faults, *warnings;
};

/* Takes over `spec` and `from`. */
static void add_take(struct maker *m, const char *kind, const char *name, json_t *spec, char *from)
{
    struct new_resources *r = m->made;
    const char *version = str_eq(kind, "BGPPeer") ? "metallb.io/v1beta2" : "metallb.io/v1beta1";
    json_t *status = str_eq(kind, "IPAddressPool")
                         ? json_pack("{s:i, s:i, s:i, s:i}", "assignedIPv4", 0, "assignedIPv6", 0,
                                     "availableIPv4", 0, "availableIPv6", 0)
                         : json_object();

    r->items = array_grow(r->items, &r->cap, r->count + 1, sizeof(*r->items));
    r->items[r->count++] = (struct new_resource){
        .doc = json_pack("{s:s, s:s, s:{s:s, s:s}, s:o, s:o}", "apiVersion", version, "kind", kind,
                         "metadata", "name", name, "namespace", m->namespace, "spec", spec,
                         "status", status),
        .from = from,
    };
}

static bool is_good_name(const char *s)
{
    size_t len = strlen(s);

    return len >= 2 && len <= NAME_MAX_LEN && islower((unsigned char)s[0]) && s[len - 1] != '-' &&
           strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == len;
}

/* Converts a name to one that Kubernetes accepts, which the caller frees: 01_Edge becomes edge.
 * `key` names the source in messages. */
static char *name_for(struct maker *m, const char *key, const char *old)
{
    char *name = xstrndup(old, NAME_MAX_LEN), *to = name;
    size_t skip, len;

    if (is_good_name(old))
        return name;
    for (const char *c = name; *c != '\0'; c++) {
        if ((*c & 0xc0) != 0x80) /* not a UTF-8 continuation byte */
            *to++ = *c == '_' || (*c & 0x80) != 0 ? '-' : (char)tolower((unsigned char)*c);
    }
    *to = '\0';
    skip = strcspn(name, "abcdefghijklmnopqrstuvwxyz");
    memmove(name, name + skip, strlen(name + skip) + 1);
    for (len = strlen(name); len > 0 && name[len - 1] == '-'; len--)
        name[len - 1] = '\0';
    if (*name == '\0')
        fault_add(m->faults, NULL, "%s: \"%s\" has no letter, as the name of a resource must", key,
                  old);
    else if (!str_eq(name, old))
        fault_add(m->warnings, NULL, "%s: \"%s\" is renamed to \"%s\"", key, old, name);
    return name;
}

static void make_peer(struct maker *m, const struct bgp_peer *p, size_t i)
{
    CLEANUP(xfreep) char *name = xasprintf("peer%zu", i + 1);
    CLEANUP(xfreep) char *profile_key = xasprintf("peers[%zu].bfd-profile", i);
    CLEANUP(xfreep)
    char *profile = *p->bfd_profile == '\0' ? NULL : name_for(m, profile_key, p->bfd_profile);
    json_t *spec = json_object(), *selectors = json_array();

    for (size_t k = 0; k < p->node_selectors.count; k++)
        json_array_append_new(selectors, selector(&p->node_selectors.items[k]));
    json_object_set_new(spec, "myASN", json_integer(p->my_asn));
    put_number(spec, "peerASN", p->peer_asn);
    put_text(spec, "peerAddress", p->address);
    put_text(spec, "sourceAddress", p->source_address);
    put_number(spec, "peerPort", p->port);
    put_seconds(spec, "holdTime", p->hold_time.set ? p->hold_time.ns : HOLD_TIME_DEFAULT);
    if (p->keepalive_time.set)
        put_seconds(spec, "keepaliveTime", p->keepalive_time.ns);
    put_text(spec, "routerID", p->router_id);
    put_list_take(spec, "nodeSelectors", selectors);
    put_text(spec, "password", p->password);
    json_object_set_new(spec, "passwordSecret", json_object());
    put_text(spec, "bfdProfile", profile);
    if (p->ebgp_multi_hop)
        json_object_set_new(spec, "ebgpMultiHop", json_true());
    add_take(m, "BGPPeer", name, spec, xasprintf("peers[%zu]", i));
}

static void make_pool(struct maker *m, const struct old_pool *p, const char *name, size_t i)
{
    json_t *spec = json_object();

    json_object_set_new(spec, "addresses", texts(&p->spec.addresses));
    if (p->spec.auto_assign != TRI_ABSENT)
        json_object_set_new(spec, "autoAssign", json_boolean(p->spec.auto_assign == TRI_TRUE));
    if (p->spec.avoid_buggy_ips)
        json_object_set_new(spec, "avoidBuggyIPs", json_true());
    add_take(m, "IPAddressPool", name, spec, xasprintf("address-pools[%zu]", i));
}

/* Advertisements are numbered across all pools. */
static void add_adv_take(struct maker *m, const char *kind, size_t number, json_t *spec, char *from)
{
    CLEANUP(xfreep) char *name = xasprintf("%s%zu", kind, number);

    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    add_take(m, kind, name, spec, from);
}

static void make_bgp_advs(struct maker *m, const struct old_config *c, char *const *names)
{
    size_t number = 0;

    for (size_t i = 0; i < c->pool_count; i++) {
        const struct old_pool *p = &c->pools[i];

        for (size_t k = 0; k < p->adv_count; k++) {
            const struct bgp_advertisement *a = &p->advs[k];
            json_t *spec = json_pack("{s:[s]}", "ipAddressPools", names[i]);

            put_optional(spec, "aggregationLength", a->aggregation_length);
            put_optional(spec, "aggregationLengthV6", a->aggregation_length_v6);
            put_number(spec, "localPref", a->local_pref);
            put_list_take(spec, "communities", texts(&a->communities));
            add_adv_take(m, "BGPAdvertisement", ++number, spec,
                         xasprintf("address-pools[%zu].bgp-advertisements[%zu]", i, k));
        }
        if (p->adv_count == 0 && str_eq(p->protocol, "bgp"))
            add_adv_take(m, "BGPAdvertisement", ++number,
                         json_pack("{s:[s]}", "ipAddressPools", names[i]),
                         xasprintf("address-pools[%zu]", i));
    }
}

static void make_l2_advs(struct maker *m, const struct old_config *c, char *const *names)
{
    size_t number = 0;

    for (size_t i = 0; i < c->pool_count; i++) {
        if (str_eq(c->pools[i].protocol, "layer2"))
            add_adv_take(m, "L2Advertisement", ++number,
                         json_pack("{s:[s]}", "ipAddressPools", names[i]),
                         xasprintf("address-pools[%zu]", i));
    }
}

static void make_pools(struct maker *m, const struct old_config *c)
{
    char **names = xcalloc(c->pool_count + 1, sizeof(*names));

    for (size_t i = 0; i < c->pool_count; i++) {
        CLEANUP(xfreep) char *key = xasprintf("address-pools[%zu].name", i);

        names[i] = name_for(m, key, c->pools[i].name);
        make_pool(m, &c->pools[i], names[i], i);
    }
    make_bgp_advs(m, c, names);
    make_l2_advs(m, c, names);
    for (size_t i = 0; i < c->pool_count; i++)
        free(names[i]);
    free(names);
}

static void make_profile(struct maker *m, const struct old_profile *p, size_t i)
{
    CLEANUP(xfreep) char *key = xasprintf("bfd-profiles[%zu].name", i);
    CLEANUP(xfreep) char *name = name_for(m, key, p->name);
    json_t *spec =
        json_pack("{s:b, s:b}", "echoMode", p->spec.echo_mode, "passiveMode", p->spec.passive_mode);

    put_optional(spec, "receiveInterval", p->spec.receive_interval);
    put_optional(spec, "transmitInterval", p->spec.transmit_interval);
    put_optional(spec, "detectMultiplier", p->spec.detect_multiplier);
    put_optional(spec, "echoInterval", p->spec.echo_interval);
    put_optional(spec, "minimumTtl", p->spec.minimum_ttl);
    add_take(m, "BFDProfile", name, spec, xasprintf("bfd-profiles[%zu]", i));
}

static void make_communities(struct maker *m, const struct label_set *aliases)
{
    json_t *list = json_array();

    for (size_t i = 0; i < aliases->count; i++) {
        json_t *alias = json_object();

        put_text(alias, "name", aliases->items[i].key);
        put_text(alias, "value", aliases->items[i].value);
        json_array_append_new(list, alias);
    }
    if (aliases->count > 0)
        add_take(m, "Community", "communities", json_pack("{s:O}", "communities", list),
                 xstrdup("bgp-communities"));
    json_decref(list);
}

void new_resources_make(struct new_resources *ret, const struct old_config *c,
                        struct fault_list *faults, struct fault_list *warnings)
{
    struct new_resources made = {0};
    struct maker m = {
        .made = &made,
        .namespace = c->namespace,
        .faults = faults,
        .warnings = warnings,
    };

    for (size_t i = 0; i < c->peer_count; i++)
        make_peer(&m, &c->peers[i], i);
    make_pools(&m, c);
    for (size_t i = 0; i < c->profile_count; i++)
        make_profile(&m, &c->profiles[i], i);
    make_communities(&m, &c->communities);
    *ret = made;
}

void new_resources_done(struct new_resources *r)
{
    for (size_t i = 0; i < r->count; i++) {
        json_decref(r->items[i].doc);
        free(r->items[i].from);
    }
    free(r->items);
    *r = (struct new_resources){0};
}

/* --- files --- */

#define CONTAINER_FOLDER "/var/input" /* input and output folder of MetalLB's image */

static const char head[] = "# This was autogenerated by MetalLB's custom resource generator.\n";

struct options {
    const char *input_bytes, *input, *output;
    bool only_data, to_stdout;
};

/* Does a relative path lead out of its folder? */
static bool is_outside(const char *path)
{
    int depth = 0;

    for (const char *p = path; *p != '\0' && depth >= 0; p += strspn(p, "/")) {
        size_t len = strcspn(p, "/");

        if (len == 2 && memcmp(p, "..", 2) == 0)
            depth--;
        else if (len > 0 && !(len == 1 && *p == '.'))
            depth++;
        p += len;
    }
    return depth < 0;
}

static const char *output_of(const struct options *o)
{
    if (*o->output != '\0')
        return o->output;
    return o->to_stdout || *o->input != '\0' ? "-" : CONTAINER_FOLDER "/resources.yaml";
}

NODISCARD static int write_file(const char *path, const struct text *t, struct err *err)
{
    CLEANUP(fd_closep) int fd = -1;
    int r;

    if (str_eq(path, "-")) {
        fputs(text_str(t), stdout); /* term_finish reports a failed write */
        return 0;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    r = fd < 0 ? -errno : fd_write_all(fd, t->chars, t->len);
    return r < 0 ? err_set(err, r, "%s: %s", path, strerror(-r)) : 0;
}

/* --- the check of the result --- */

static const struct new_resource *resource_of(const struct new_resources *r, const struct fault *f)
{
    for (size_t i = 0; i < r->count; i++) {
        const json_t *doc = r->items[i].doc;
        const json_t *name = json_object_get(json_object_get(doc, "metadata"), "name");

        if (str_eq(json_string_value(json_object_get(doc, "kind")), f->kind) &&
            str_eq(json_string_value(name), f->name))
            return &r->items[i];
    }
    return NULL;
}

/* Reports faults of the resources with the keys from which they were made. */
static void report_keys(const struct new_resources *r, const struct fault_list *found,
                        struct fault_list *faults)
{
    for (size_t i = 0; i < found->count; i++) {
        const struct fault *f = &found->items[i];
        const struct new_resource *of = resource_of(r, f);

        if (of != NULL)
            fault_add(faults, NULL, "%s, as %s %s: %s", of->from, f->kind, f->name, f->message);
        else
            fault_add(faults, NULL, "%s", f->message);
    }
}

/* Validates the output like the controller. */
static void check_result(const struct new_resources *r, const char *namespace,
                         const struct text *output, struct fault_list *faults)
{
    CLEANUP(manifest_done) struct manifest m = {0};
    CLEANUP(fault_list_done)
    struct fault_list warnings = {0}; /* not relevant */
    CLEANUP(err_done) struct err err = {0};
    struct snapshot *snapshot = NULL;
    struct config_input in;

    manifest_init(&m, namespace);
    if (manifest_load_bytes(&m, "result", output->chars, output->len, &err) < 0) {
        fault_add(faults, NULL, "%s", err_text(&err));
        return;
    }
    manifest_finish(&m);
    in = config_input_from(m.store, namespace);
    if (config_build(&snapshot, &in, &m.faults, &warnings) == 0)
        snapshot_unref(snapshot);
    report_keys(r, &m.faults, faults);
}

/* --- the command --- */

static void print_all(struct text *t, const struct new_resources *r)
{
    text_add(t, head);
    for (size_t i = 0; i < r->count; i++) {
        yaml_print(t, r->items[i].doc);
        text_add(t, "---\n");
    }
}

/* Converts the input to the text of all resources, which is invalid after a fault. */
static void convert(struct text *ret, const struct input_bytes *s, const struct options *o,
                    struct fault_list *faults, struct fault_list *warnings)
{
    CLEANUP(old_config_done) struct old_config old = {0};
    CLEANUP(new_resources_done) struct new_resources made = {0};

    if (!old_config_read(&old, s->name, s->bytes, s->len, o->only_data, faults, warnings))
        return;
    new_resources_make(&made, &old, faults, warnings);
    if (faults->count > 0)
        return;
    print_all(ret, &made);
    check_result(&made, old.namespace, ret, faults);
}

static int run(const struct options *o, const char *path)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(input_bytes_done) struct input_bytes input_bytes = {0};
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(fault_list_done) struct fault_list warnings = {0};
    CLEANUP(text_done) struct text output = {0};
    struct term t = term_for(stderr);

    if (input_bytes_open(&input_bytes, path, INPUT_BYTES_ANY, &err) == 0) {
        convert(&output, &input_bytes, o, &faults, &warnings);
        if (faults.count == 0 && write_file(output_of(o), &output, &err) == 0) {
            report_warnings(&t, &warnings);
            return CLI_OK;
        }
    }
    if (err.code < 0)
        fault_add(&faults, NULL, "%s", err_text(&err));
    report_warnings(&t, &warnings);
    report_faults(&t, &faults);
    return CLI_FAULTS;
}

int configmaptocrs_main(int argc, char **argv)
{
    struct options o = {.input_bytes = "./config.yaml", .input = "", .output = ""};
    const struct flag flags[] = {
        {"source", FLAG_STRING, &o.input_bytes,
         .help = "Without --input, read this file in " CONTAINER_FOLDER "."},
        {"only-data", FLAG_BOOL, &o.only_data,
         .help = "Treat the input as the contents of data.config instead of a manifest."},
        {"stdout", FLAG_BOOL, &o.to_stdout,
         .help = "Print the result instead of saving it as " CONTAINER_FOLDER "/resources.yaml."},
        {"input", FLAG_STRING, &o.input,
         .help = "Read this `file`, and print the result. Use '-' for standard input."},
        {"output", FLAG_STRING, &o.output,
         .help = "Write to this `file`. Use '-' for standard output."},
    };
    CLEANUP(xfreep) char *path = NULL;
    int status = CLI_OK;

    if (flags_parse("configmaptocrs", flags, ARRAY_SIZE(flags), argc, argv, &status) < 0)
        return status;
    if (*o.input != '\0')
        return run(&o, o.input);
    if (is_outside(o.input_bytes)) {
        fprintf(stderr, "unsafe path %s\n", o.input_bytes);
        return CLI_FAULTS;
    }
    path = xasprintf(CONTAINER_FOLDER "/%s", o.input_bytes);
    return run(&o, path);
}
