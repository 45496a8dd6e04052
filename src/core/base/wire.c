/* SPDX-License-Identifier: Apache-2.0 */
#include "base/wire.h"

#include "base/byte_order.h"
#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Replaces a NULL that a library returned for "no bytes": `pos` is NULL only in a cursor that is
 * bad. */
static const uint8_t nothing[1];

struct rd rd_from(const void *bytes, size_t len)
{
    return (struct rd){.pos = bytes != NULL ? bytes : nothing, .left = bytes != NULL ? len : 0};
}

bool rd_done(const struct rd *r)
{
    return !r->bad && r->left == 0;
}

static const uint8_t *rd_take(struct rd *r, size_t n)
{
    const uint8_t *p = r->pos;

    if (r->bad || n > r->left) {
        r->bad = true;
        r->left = 0;
        return NULL;
    }
    r->pos += n;
    r->left -= n;
    return p;
}

static inline uint64_t rd_uint(struct rd *r, size_t n)
{
    const uint8_t *p = rd_take(r, n);
    uint64_t v = 0;

    if (p != NULL)
        memcpy(&v, p, n);
    return big_endian64(v) >> (64 - 8 * n);
}

uint8_t rd_u8(struct rd *r)
{
    return (uint8_t)rd_uint(r, 1);
}

uint16_t rd_u16(struct rd *r)
{
    return (uint16_t)rd_uint(r, 2);
}

uint32_t rd_u32(struct rd *r)
{
    return (uint32_t)rd_uint(r, 4);
}

uint64_t rd_u64(struct rd *r)
{
    return rd_uint(r, 8);
}

void rd_copy(struct rd *r, void *to, size_t n)
{
    const uint8_t *p = rd_take(r, n);

    if (p == NULL)
        memset(to, 0, n);
    else
        memcpy(to, p, n);
}

void rd_skip(struct rd *r, size_t n)
{
    (void)rd_take(r, n); /* a failure sets r->bad */
}

struct rd rd_sub(struct rd *r, size_t n)
{
    const uint8_t *p = rd_take(r, n);

    return p == NULL ? (struct rd){.bad = true} : rd_from(p, n);
}

uint32_t rd_sum(struct rd r)
{
    uint32_t sum = 0;

    while (r.left >= 2)
        sum += rd_u16(&r);
    return r.left == 1 ? sum + ((uint32_t)rd_u8(&r) << 8) : sum;
}

uint16_t sum_to_checksum(uint32_t sum)
{
    while (sum > 0xffff)
        sum = (sum & 0xffff) + (sum >> 16);
    return (uint16_t)~sum;
}

struct wr wr_to(void *bytes, size_t cap)
{
    return (struct wr){.start = bytes, .cap = cap};
}

struct wr wr_growing(void)
{
    return (struct wr){.grows = true};
}

void wr_done(struct wr *w)
{
    if (w->grows)
        free(w->start);
    *w = wr_growing();
}

static uint8_t *wr_take(struct wr *w, size_t n)
{
    uint8_t *p;

    if (n >= w->cap - w->len && w->grows && !w->bad && n < SIZE_MAX - w->len)
        w->start = array_grow(w->start, &w->cap, w->len + n + 1, 1);
    if (w->bad || n > w->cap - w->len) {
        w->bad = true;
        return NULL;
    }
    p = w->start + w->len;
    w->len += n;
    return p;
}

static inline void wr_uint(struct wr *w, uint64_t v, size_t n)
{
    uint8_t *p = wr_take(w, n);

    v = big_endian64(v << (64 - 8 * n));
    if (p != NULL)
        memcpy(p, &v, n);
}

void wr_u8(struct wr *w, uint8_t v)
{
    wr_uint(w, v, 1);
}

void wr_u16(struct wr *w, uint16_t v)
{
    wr_uint(w, v, 2);
}

void wr_u32(struct wr *w, uint32_t v)
{
    wr_uint(w, v, 4);
}

void wr_u64(struct wr *w, uint64_t v)
{
    wr_uint(w, v, 8);
}

void wr_bytes(struct wr *w, const void *bytes, size_t n)
{
    uint8_t *p = wr_take(w, n);

    if (p != NULL && n > 0)
        memcpy(p, bytes, n);
}

void wr_zeros(struct wr *w, size_t n)
{
    uint8_t *p = wr_take(w, n);

    if (p != NULL)
        memset(p, 0, n);
}

size_t wr_hole16(struct wr *w)
{
    size_t at = w->len;

    wr_u16(w, 0);
    return at;
}

void wr_fill16(struct wr *w, size_t at, uint16_t v)
{
    wr_replace(w, at, (const uint8_t[]){(uint8_t)(v >> 8), (uint8_t)v}, sizeof(v));
}

void wr_replace(struct wr *w, size_t at, const void *bytes, size_t n)
{
    w->bad = w->bad || at > w->len || n > w->len - at;
    if (!w->bad)
        memcpy(w->start + at, bytes, n);
}
