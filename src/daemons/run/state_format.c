/* SPDX-License-Identifier: Apache-2.0 */
#include "run/state_format.h"

#include "model/json_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { VERSION = 1 };

static int by_service(const void *x, const void *y)
{
    return strcmp(((const struct label *)x)->key, ((const struct label *)y)->key);
}

void state_sort_requests(struct label_set *requests)
{
    if (requests->count > 1)
        qsort(requests->items, requests->count, sizeof(*requests->items), by_service);
}

/* --- writing --- */

static int add_bytes(const char *bytes, size_t len, void *out)
{
    text_add_n(out, bytes, len);
    return 0;
}

static void add_string(struct text *out, const char *before, const char *s)
{
    CLEANUP(json_decrefp) json_t *string = json_text(s);

    text_add(out, before);
    (void)json_dump_callback(string, add_bytes, out, JSON_ENCODE_ANY); /* add_bytes cannot fail */
}

static void add_services(struct text *out, const struct holdings *all, const struct saved_state *s)
{
    for (const struct holding *h = all->items; h < all->items + all->count; h++) {
        add_string(out, h > all->items ? ",\n    " : "\n    ", h->service);
        for (size_t k = 0; k < h->count; k++) {
            text_add(out, k == 0 ? ": [{\"ip\": \"" : ", {\"ip\": \"");
            text_add(out, ip_format(h->addrs[k]).s);
            text_add(out, "\"");
            if (ip_list_has(&s->new_ips, h->addrs[k]))
                text_add(out, ip_list_has(&s->held_ips, h->addrs[k])
                                  ? ", \"new\": true, \"held\": true"
                                  : ", \"new\": true");
            text_add(out, "}");
        }
        text_add(out, "]");
    }
}

/* A tree of JSON values would take longer to build and print than a plan takes. */
void state_format(struct text *out, const struct saved_state *s)
{
    const struct remembered *r = &s->remembered;

    text_printf(out, "{\n  \"version\": %d", VERSION);
    add_string(out, ",\n  \"manifests\": ", s->manifests);
    add_string(out, ",\n  \"lbClass\": ", s->lb_class);
    text_printf(out, ",\n  \"revision\": %" PRIu32 ",\n  \"services\": {", r->revision);
    add_services(out, &r->assigned, s);
    if (s->absent.count > 0)
        text_add(out, "\n  },\n  \"absent\": {");
    add_services(out, &s->absent, s);
    text_add(out, "\n  },\n  \"requests\": {");
    for (size_t i = 0; i < r->requests.count; i++) {
        add_string(out, i > 0 ? ",\n    " : "\n    ", r->requests.items[i].key);
        add_string(out, ": ", r->requests.items[i].value);
    }
    text_add(out, "\n  }\n}\n");
}

/* --- reading --- */

static bool read_ips(struct holding *h, const json_t *ips)
{
    h->count = json_array_size(ips);
    if (h->count == 0 || h->count > HOLDING_ADDRS_MAX)
        return false;
    for (size_t i = 0; i < h->count; i++) {
        if (!ip_parse(&h->addrs[i], json_member_text(json_array_get(ips, i), "ip")))
            return false;
    }
    return true;
}

static bool read_services(struct holdings *ret, json_t *services, uint32_t revision,
                          struct arena *a)
{
    struct holding *items = arena_calloc(a, json_object_size(services), sizeof(*items));
    size_t count = 0;
    const char *name;
    json_t *ips;

    json_object_foreach(services, name, ips)
    {
        items[count].stamp = revision;
        items[count].service = arena_strdup(a, name);
        if (!read_ips(&items[count++], ips))
            return false;
    }
    *ret = holdings_sorted(items, count);
    return json_is_object(services);
}

/* Call it after read_services has accepted them. */
static void add_marked_ips(struct ip_list *all, json_t *services, const char *mark)
{
    const char *name;
    json_t *ips;
    struct ip ip;

    json_object_foreach(services, name, ips)
    {
        for (size_t i = 0; i < json_array_size(ips); i++) {
            const json_t *entry = json_array_get(ips, i);

            if (json_is_true(json_object_get(entry, mark)) &&
                ip_parse(&ip, json_member_text(entry, "ip")))
                ip_list_add(all, ip);
        }
    }
}

static struct ip_list read_marked_ips(const json_t *root, const char *mark, struct arena *a)
{
    CLEANUP(ip_list_done) struct ip_list all = {0};

    add_marked_ips(&all, json_object_get(root, "services"), mark);
    add_marked_ips(&all, json_object_get(root, "absent"), mark);
    ip_list_sort(&all);
    return (struct ip_list){
        .items = all.count > 0 ? arena_memdup(a, all.items, all.count * sizeof(*all.items)) : NULL,
        .count = all.count};
}

static bool read_requests(struct label_set *ret, json_t *requests, struct arena *a)
{
    struct label *items = arena_calloc(a, json_object_size(requests), sizeof(*items));
    size_t count = 0;
    const char *name;
    json_t *request;

    json_object_foreach(requests, name, request)
    {
        if (!json_is_string(request))
            return false;
        items[count++] =
            (struct label){arena_strdup(a, name), arena_strdup(a, json_string_value(request))};
    }
    *ret = (struct label_set){items, count};
    state_sort_requests(ret);
    return json_is_object(requests);
}

int state_parse(struct saved_state *ret, const struct text *bytes, struct arena *a, struct err *err)
{
    CLEANUP(json_decrefp) json_t *root = json_loadb(text_str(bytes), bytes->len, 0, NULL);
    const unsigned version = json_member_number(root, "version", UINT32_MAX);
    const uint32_t revision = json_member_number(root, "revision", UINT32_MAX);
    json_t *absent = json_object_get(root, "absent");
    struct saved_state s = {.manifests = arena_strdup(a, json_member_text(root, "manifests")),
                            .lb_class = arena_strdup(a, json_member_text(root, "lbClass"))};

    if (version > VERSION)
        return err_set(err, -EBADMSG, "its format has version %u, and this release reads only %d",
                       version, VERSION);
    if (version == 0 ||
        !read_services(&s.remembered.assigned, json_object_get(root, "services"), revision, a) ||
        (absent != NULL && !read_services(&s.absent, absent, revision, a)) ||
        !read_requests(&s.remembered.requests, json_object_get(root, "requests"), a))
        return err_set(err, -EBADMSG, "the file is damaged");
    s.remembered.revision = revision;
    s.new_ips = read_marked_ips(root, "new", a);
    s.held_ips = read_marked_ips(root, "held", a);
    *ret = s;
    return 0;
}
