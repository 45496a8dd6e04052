/* SPDX-License-Identifier: Apache-2.0 */
/* A growing array of IP addresses. Start with zeros. */
#pragma once

#include "base/ip.h"

struct ip_list {
    struct ip *items;
    size_t count, cap;
};

void ip_list_add(struct ip_list *l, struct ip ip);
void ip_list_sort(struct ip_list *l);                    /* also removes duplicates */
bool ip_list_has(const struct ip_list *l, struct ip ip); /* the list must be sorted */
bool ip_list_eq(const struct ip_list *a, const struct ip_list *b);
void ip_list_done(struct ip_list *l); /* leaves an empty list */
