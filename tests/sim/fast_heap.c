/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes the place of the C library's allocator, except in builds with sanitizers. A history is
 * short and has one thread, so blocks are never merged or returned, and lie in huge pages.
 */
#include <stdckdint.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#define EXPORTED __attribute__((visibility("default"))) /* libraries call them too */
#define HEAP_SIZE ((size_t)4 << 30)
#define IN_USE ((struct block *)1)

enum { GRAIN = 16, SMALL_MAX = 1024, CLASSES = SMALL_MAX / GRAIN + 64 };

/* Precedes the bytes of the caller. */
struct block {
    size_t size;
    struct block *next; /* in the free list of its size, or IN_USE */
};

static struct {
    char *start;
    size_t used;
    struct block *unused[CLASSES];
} heap;

/* Small sizes are rounded up to a multiple of GRAIN, others to a power of two. */
static size_t round_up(size_t size)
{
    return size <= SMALL_MAX ? (size + GRAIN - 1) / GRAIN * GRAIN
                             : (size_t)2 << (63 - __builtin_clzl(size - 1));
}

static struct block **list_of(size_t size)
{
    if (size <= SMALL_MAX)
        return &heap.unused[size / GRAIN];
    return &heap.unused[SMALL_MAX / GRAIN + __builtin_ctzl(size)];
}

/* Its bytes are zero. */
static struct block *new_block(size_t size)
{
    struct block *b;

    if (heap.start == NULL) {
        heap.start = mmap(NULL, HEAP_SIZE, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        (void)madvise(heap.start, HEAP_SIZE, MADV_HUGEPAGE); /* only for speed */
    }
    if (heap.start == MAP_FAILED || sizeof(*b) + size > HEAP_SIZE - heap.used)
        abort();
    b = (void *)(heap.start + heap.used);
    heap.used += sizeof(*b) + size;
    b->size = size;
    return b;
}

static inline void *allocate(size_t size, bool zeroes)
{
    struct block **list, *b;

    if (size > HEAP_SIZE)
        return NULL;
    list = list_of(round_up(size));
    b = *list;
    if (b == NULL) {
        b = new_block(round_up(size));
    } else {
        *list = b->next;
        if (zeroes)
            memset(b + 1, 0, size);
    }
    b->next = IN_USE;
    return b + 1;
}

/* Aborts on a second free, and after an overflow of the block before. */
static struct block *block_of(void *p)
{
    struct block *b = (struct block *)p - 1;

    if (b->next != IN_USE || b->size != round_up(b->size))
        abort();
    return b;
}

EXPORTED void *malloc(size_t size)
{
    return allocate(size, false);
}

EXPORTED void *calloc(size_t count, size_t size)
{
    return ckd_mul(&size, count, size) ? NULL : allocate(size, true);
}

/* OpenSSL calls it since 3.4. `align` is a power of two, at most the size of a page. */
EXPORTED int posix_memalign(void **ret, size_t align, size_t size)
{
    struct block *b;

    heap.used += -(heap.used + sizeof(*b)) & (align - 1);
    b = new_block(round_up(size));
    b->next = IN_USE;
    *ret = b + 1;
    return 0;
}

EXPORTED void free(void *p)
{
    if (p != NULL) {
        struct block *b = block_of(p), **list = list_of(b->size);

        b->next = *list;
        *list = b;
    }
}

EXPORTED void *realloc(void *p, size_t size)
{
    void *larger;

    if (p != NULL && size <= block_of(p)->size)
        return p;
    larger = allocate(size, false);
    if (p != NULL && larger != NULL) {
        memcpy(larger, p, block_of(p)->size);
        free(p);
    }
    return larger;
}
