/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces net/addr_filter.c: without sockets for frames there is nothing to filter. */
#include "net/addr_filter.h"

struct addr_filter *addr_filter_new(enum filter_kind kind)
{
    (void)kind;
    return NULL;
}

struct addr_filter *addr_filter_free(struct addr_filter *f)
{
    (void)f;
    return NULL;
}

void addr_filter_detach(struct addr_filter *f, int fd)
{
    (void)f, (void)fd;
}

bool addr_filter_accepts(const struct addr_filter *f, const uint8_t *frame, size_t len)
{
    (void)f, (void)frame, (void)len;
    return true;
}

void addr_filter_add(struct addr_filter *f, struct ip ip)
{
    (void)f;
    (void)ip;
}

void addr_filter_del(struct addr_filter *f, struct ip ip)
{
    (void)f;
    (void)ip;
}
