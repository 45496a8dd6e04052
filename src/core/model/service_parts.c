/* SPDX-License-Identifier: Apache-2.0 */
#include "model/service_parts.h"

#include "base/text.h"

#include <string.h>

/* --- names --- */

size_t part_service_len(const char *name)
{
    return strcspn(name, "#");
}

size_t part_index(const char *name)
{
    const char *number = name + part_service_len(name);

    return *number == '#' ? (size_t)(number[1] - '1') : 0;
}

const char *part_name(const char *service, size_t part, struct arena *a)
{
    return arena_printf(a, "%s#%zu", service, part + 1);
}

const char *part_service(const struct object *o)
{
    return o->service.parts != NULL ? o->service.parts->service : o->meta.name;
}

/* --- number of parts --- */

bool service_parts_read(size_t *ret, const struct object *o, const char **ret_why)
{
    const char *value = label_find(&o->meta.annotations, ANNOTATION_ADDRESSES);

    *ret = 1;
    if (value == NULL)
        return true;
    *ret_why = "use 1, 2 or 3";
    if (value[0] < '1' || value[0] > '0' + SERVICE_PARTS_MAX || value[1] != '\0')
        return false;
    *ret_why = "Services that share an address have one";
    if (annotation_find(&o->meta, ANNOTATION_SHARING) != NULL)
        return false;
    *ret = (size_t)(value[0] - '0');
    return true;
}

/* Each part has at most one address of each family. */
struct sorter {
    size_t part;
    unsigned families; /* those already in the current part */
};

static size_t part_of_next(struct sorter *s, enum ip_family family)
{
    if ((s->families & 1u << family) != 0) {
        s->part++;
        s->families = 0;
    }
    s->families |= 1u << family;
    return s->part;
}

size_t service_parts_first_len(const struct ip *ips, size_t count)
{
    struct sorter sorter = {0};
    size_t len = 0;

    while (len < count && part_of_next(&sorter, ips[len].family) == 0)
        len++;
    return len;
}

size_t service_parts_in(const struct ip *ips, size_t count)
{
    struct sorter sorter = {0};

    for (size_t i = 0; i < count; i++)
        (void)part_of_next(&sorter, ips[i].family);
    return count > 0 ? sorter.part + 1 : 0;
}

static size_t parts_in_status(const struct object *o)
{
    struct sorter sorter = {0};
    struct ip ip;

    for (size_t i = 0; i < o->service.ingress_count; i++) {
        if (ip_parse(&ip, o->service.ingress[i].ip))
            (void)part_of_next(&sorter, ip.family);
    }
    return sorter.part + 1;
}

/* True if SteelLB assigned it several addresses of one family, which MetalLB never does. */
static bool has_parts(const struct object *o)
{
    return o->service.ingress_count > 1 &&
           (o->service.is_pinned || annotation_find(&o->meta, ANNOTATION_FROM_POOL) != NULL) &&
           parts_in_status(o) > 1;
}

size_t service_parts_count(const struct object *o)
{
    const char *why;
    size_t count;

    if (!str_eq(o->service.type, "LoadBalancer"))
        return 0;
    (void)service_parts_read(&count, o, &why);
    return count > 1 || has_parts(o) ? count : 0;
}

size_t service_parts_announced(const struct object *o)
{
    size_t wanted = service_parts_count(o), present = wanted > 0 ? parts_in_status(o) : 0;

    return present > wanted && present <= SERVICE_PARTS_MAX ? present : wanted;
}

/* --- the parts --- */

static void share_ingress(struct object **parts, size_t count, const struct service *s,
                          struct arena *a)
{
    struct sorter sorter = {0};

    for (size_t i = 0; i < count; i++) {
        parts[i]->service.ingress = arena_calloc(a, s->ingress_count, sizeof(*s->ingress));
        parts[i]->service.ingress_count = 0;
    }
    for (size_t i = 0; i < s->ingress_count; i++) {
        struct service *to;
        struct ip ip;
        size_t part = ip_parse(&ip, s->ingress[i].ip) ? part_of_next(&sorter, ip.family) : 0;

        if (part >= count)
            return;
        to = &parts[part]->service;
        to->ingress[to->ingress_count++] = s->ingress[i];
    }
}

static struct part_addresses addresses_of(const struct service *s, struct arena *a)
{
    struct ip *ips = arena_calloc(a, s->ingress_count, sizeof(*ips));
    size_t n = 0;

    for (size_t i = 0; i < s->ingress_count; i++) {
        if (ip_parse(&ips[n], s->ingress[i].ip))
            n++;
    }
    return (struct part_addresses){ips, n};
}

struct object **service_parts_split(const struct object *o, size_t count, struct arena *a)
{
    struct object **parts = arena_calloc(a, count, sizeof(*parts));
    struct service_parts *shared = arena_alloc(a, sizeof(*shared));

    *shared = (struct service_parts){.service = o->meta.name, .count = count};
    for (size_t i = 0; i < count; i++) {
        parts[i] = arena_memdup(a, o, object_size(OBJ_SERVICE));
        parts[i]->service.parts = shared;
        parts[i]->service.part = (uint8_t)i;
        if (i > 0)
            parts[i]->meta.name = part_name(o->meta.name, i, a);
    }
    share_ingress(parts, count, &o->service, a);
    for (size_t i = 0; i < count; i++)
        shared->of[i] = addresses_of(&parts[i]->service, a);
    return parts;
}

bool part_is_of(const char *name, const char *service)
{
    size_t len = strlen(service);

    return strncmp(name, service, len) == 0 && (name[len] == '\0' || part_service_len(name) == len);
}
