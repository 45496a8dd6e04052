/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services with several addresses (steellb.io/addresses), each announced by a different node.
 *
 * Everywhere else a Service has one address, or one of each family. So such a Service is split:
 * each part is an object like the Service, but with one of its addresses. The first part has the
 * name of the Service, the others are called "web#2" and "web#3"; no Kubernetes object can have
 * such a name. Addresses are announced and explained for each part.
 *
 * The parts follow from the order of the addresses alone: each has the next addresses up to one of
 * a family that it has already. They are not stable when an address is removed, so `ipam` decides
 * about the whole Service.
 */
#pragma once

#include "model/object.h"

enum { SERVICE_PARTS_MAX = 3 };

/* Data shared by the parts of a Service. */
struct service_parts {
    const char *service; /* its name */
    struct part_addresses {
        const struct ip *ips;
        size_t count;
    } of[SERVICE_PARTS_MAX];
    size_t count;
};

/*
 * Returns the number of parts; 0 if the Service is not split. Returns 1 after the annotation was
 * removed: the Service then keeps its first address.
 */
size_t service_parts_count(const struct object *service);
/* The same for a speaker, with parts that the controller has yet to remove: any of their addresses
 * may be among those that stay. */
size_t service_parts_announced(const struct object *service);
/* Parses the annotation. Returns false, with *ret_why, if it is invalid or does not apply. */
bool service_parts_read(size_t *ret, const struct object *service, const char **ret_why);

/* How many addresses of the list belong to its first part; and the number of its parts. */
size_t service_parts_first_len(const struct ip *ips, size_t count);
size_t service_parts_in(const struct ip *ips, size_t count);

/* Splits the Service and the addresses in its status into parts. `count`: from service_parts_count.
 */
struct object **service_parts_split(const struct object *service, size_t count, struct arena *a);

/* The name of the Service of which the object is a part; else its own. */
const char *part_service(const struct object *o);
/* The name of a part other than the first: "web#2". */
const char *part_name(const char *service, size_t part, struct arena *a);
bool part_is_of(const char *name, const char *service); /* the same, or that of a part of it */
/* Parse a part's name or "namespace/name": the length without "#2", and the index of the part. */
size_t part_service_len(const char *name);
size_t part_index(const char *name);
