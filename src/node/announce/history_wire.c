/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/history_wire.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC UINT32_C(0x534c4243) /* "SLBC" */

enum { LENGTH = 2, HEAD = 18, WORDS = 6, NUMBER = sizeof("4294967295") };

static void write_change(struct wr *w, const struct history_change *c)
{
    const char *const words[WORDS] = {c->service, c->addresses, c->node,
                                      c->other,   c->reason,    c->edited};
    size_t length = wr_hole16(w);
    size_t start = w->len;

    wr_u8(w, (uint8_t)c->kind);
    wr_u8(w, (uint8_t)c->protocol);
    wr_u64(w, (uint64_t)c->at_ms);
    wr_u64(w, (uint64_t)c->silent_ms);
    for (size_t i = 0; i < WORDS; i++)
        wr_bytes(w, words[i], strlen(words[i]) + 1);
    if (c->number > 0) {
        char number[NUMBER];

        wr_bytes(w, number, (size_t)snprintf(number, sizeof(number), "%" PRIu32, c->number) + 1);
    }
    wr_fill16(w, length, (uint16_t)(w->len - start));
}

size_t history_write(struct wr *w, const struct history *h)
{
    size_t count = 0;

    wr_u32(w, MAGIC);
    for (size_t i = history_count(h); i > 0; i--) {
        const struct history_change c = history_at(h, i - 1);

        if (w->cap - w->len < LENGTH + HEAD + HISTORY_WORDS_MAX + NUMBER)
            break;
        write_change(w, &c);
        count++;
    }
    return count;
}

/* Returns the next string in place; NULL if it is unterminated or not printable ASCII. */
static const char *read_word(struct rd *r)
{
    const char *word = (const char *)r->pos;

    for (uint8_t c = rd_u8(r); c != '\0'; c = rd_u8(r)) {
        if (c < ' ' || c > '~')
            return NULL;
    }
    return r->bad ? NULL : word;
}

/* 0 if the text is missing or no number. */
static uint32_t read_number(struct rd *r)
{
    const char *text = r->left > 0 ? read_word(r) : NULL;
    const unsigned long long number = text != NULL ? strtoull(text, NULL, 10) : 0;

    return number <= UINT32_MAX ? (uint32_t)number : 0;
}

static int read_change(struct history_change *ret, struct rd *r)
{
    struct history_change c = {.kind = (enum history_kind)rd_u8(r)};
    const char **const words[WORDS] = {&c.service, &c.addresses, &c.node,
                                       &c.other,   &c.reason,    &c.edited};

    c.protocol = (enum history_protocol)rd_u8(r);
    c.at_ms = (int64_t)rd_u64(r);
    c.silent_ms = (int64_t)rd_u64(r);
    for (size_t i = 0; i < WORDS; i++) {
        *words[i] = read_word(r);
        if (*words[i] == NULL)
            return -EBADMSG;
    }
    if (c.at_ms < 0 || c.silent_ms < -1)
        return -EBADMSG;
    c.number = read_number(r);
    *ret = c;
    return 0;
}

int history_read(struct history *h, struct rd *r, int64_t now_ms)
{
    if (rd_u32(r) != MAGIC)
        return -EBADMSG;
    while (r->left > 0) {
        struct rd change = rd_sub(r, rd_u16(r));
        struct history_change c;

        if (read_change(&c, &change) < 0)
            return -EBADMSG;
        if ((int)c.kind < HISTORY_KINDS && (int)c.protocol < HISTORY_PROTOCOLS && c.at_ms <= now_ms)
            history_add_heard(h, &c);
    }
    return r->bad ? -EBADMSG : 0;
}
