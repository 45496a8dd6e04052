/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/response_set.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/random.h"
#include "base/search.h"
#include "base/text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_DIGITS = 16 };
#define SERVICE_MASK UINT64_C(0xffffffff00000000)

uint64_t response_service_key(const char *uid)
{
    uint64_t hash = hash_text(HASH_START, uid);

    return random_next(&hash) & SERVICE_MASK;
}

uint64_t response_key(const char *uid, struct ip ip, uint16_t port, struct ip via,
                      bool keeps_source)
{
    uint64_t hash = hash_text(hash_text(HASH_START, ip_format(ip).s), ip_format(via).s);

    hash ^= (uint64_t)port << 1 | (keeps_source ? 1u : 0u);
    return response_service_key(uid) | (random_next(&hash) & ~SERVICE_MASK);
}

void response_set_done(struct response_set *s)
{
    free(s->keys);
    *s = (struct response_set){0};
}

static int key_cmp(const void *x, const void *y)
{
    const uint64_t *a = x, *b = y;

    return (*a > *b) - (*a < *b);
}

static size_t position(const struct response_set *s, uint64_t key)
{
    return lower_bound(&key, s->keys, s->count, sizeof(key), key_cmp);
}

bool response_set_has(const struct response_set *s, uint64_t key)
{
    size_t at = position(s, key);

    return at < s->count && s->keys[at] == key;
}

size_t response_set_count(const struct response_set *s, uint64_t key)
{
    const uint64_t last = key | ~SERVICE_MASK;

    return position(s, last) + response_set_has(s, last) - position(s, key & SERVICE_MASK);
}

bool response_set_add(struct response_set *s, uint64_t key)
{
    size_t at = position(s, key);

    if (s->count == RESPONSE_SET_MAX || (at < s->count && s->keys[at] == key))
        return false;
    s->keys = array_grow(s->keys, &s->cap, s->count + 1, sizeof(key));
    memmove(&s->keys[at + 1], &s->keys[at], (s->count - at) * sizeof(key));
    s->keys[at] = key;
    s->count++;
    return true;
}

void response_set_retain(struct response_set *s, const struct response_set *services)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->count; i++) {
        if (response_set_has(services, s->keys[i] & SERVICE_MASK))
            s->keys[kept++] = s->keys[i];
    }
    s->count = kept;
}

bool response_set_remove_service(struct response_set *s, uint64_t service_key)
{
    size_t begin = position(s, service_key), end = begin;

    while (end < s->count && (s->keys[end] & SERVICE_MASK) == service_key)
        end++;
    if (end == begin)
        return false;
    memmove(&s->keys[begin], &s->keys[end], (s->count - end) * sizeof(*s->keys));
    s->count -= end - begin;
    return true;
}

struct response_set response_set_parse(const char *text)
{
    struct response_set s = {0};

    while (text != NULL && *text != '\0') {
        size_t len = strcspn(text, "\n");

        if (len == KEY_DIGITS && strspn(text, "0123456789abcdef") == len)
            (void)response_set_add(&s, strtoull(text, NULL, 16));
        text += len + (text[len] != '\0');
    }
    return s;
}

char *response_set_format(const struct response_set *s)
{
    struct text t = {0};

    for (size_t i = 0; i < s->count; i++)
        text_printf(&t, "%016" PRIx64 "\n", s->keys[i]);
    return text_take(&t);
}
