/* SPDX-License-Identifier: Apache-2.0 */
/* SHA256_*() instead of EVP: a tag takes less than a microsecond, without allocating memory.
 * OpenSSL 3 marks these functions as deprecated, but has them in all releases. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "heartbeat/heartbeat_wire.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <string.h>

#define MAGIC UINT32_C(0x534c4250) /* "SLBP" */

enum { FLAG_NO_SECRET = 1, HMAC_BLOCK = 64 };
enum { ENTRY_JUDGES = 1, ENTRY_MISSED = HEARTBEAT_ENTRY_MISSED, ENTRY_ALONE = 4 };
enum { ENTRY_LEVEL_SHIFT = 4, ENTRY_KNOWN = 0x77 };

uint64_t heartbeat_id(const char *name)
{
    uint8_t digest[SHA256_DIGEST_LENGTH] = {0};
    struct rd r = rd_from(digest, sizeof(digest));

    SHA256((const uint8_t *)name, strlen(name), digest);
    return rd_u64(&r);
}

static void hash_pad(SHA256_CTX *ctx, const uint8_t key[SHA256_DIGEST_LENGTH], uint8_t fill)
{
    uint8_t pad[HMAC_BLOCK];

    memset(pad, fill, sizeof(pad));
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++)
        pad[i] ^= key[i];
    SHA256_Init(ctx);
    SHA256_Update(ctx, pad, sizeof(pad));
    OPENSSL_cleanse(pad, sizeof(pad));
}

static void hmac_set_key(struct heartbeat_key *key, const uint8_t bytes[SHA256_DIGEST_LENGTH])
{
    hash_pad(&key->inner, bytes, 0x36);
    hash_pad(&key->outer, bytes, 0x5c);
}

/* RFC 2104. A finished context holds only its digest, so it needs no cleansing. */
static void hmac(uint8_t ret[SHA256_DIGEST_LENGTH], const struct heartbeat_key *key,
                 const void *bytes, size_t len)
{
    SHA256_CTX inner = key->inner, outer = key->outer;

    SHA256_Update(&inner, bytes, len);
    SHA256_Final(ret, &inner);
    SHA256_Update(&outer, ret, SHA256_DIGEST_LENGTH);
    SHA256_Final(ret, &outer);
}

/* Gossip uses SHA-256(secret) as its key. The label makes this key independent of that one. */
struct heartbeat_key heartbeat_key_from_secret(const uint8_t *secret, size_t len)
{
    static const char label[] = "steellb heartbeat 1";
    struct heartbeat_key key = {.secret = len > 0};
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256(secret != NULL ? secret : (const uint8_t *)"", len, digest);
    hmac_set_key(&key, digest);
    hmac(digest, &key, label, sizeof(label) - 1);
    hmac_set_key(&key, digest);
    OPENSSL_cleanse(digest, sizeof(digest));
    return key;
}

/* --- common to all kinds --- */

void heartbeat_head_write(struct wr *w, enum heartbeat_kind kind, const struct heartbeat_head *h,
                          size_t count, const struct heartbeat_key *key)
{
    wr_u32(w, MAGIC);
    wr_u8(w, (uint8_t)kind);
    wr_u8(w, key->secret ? 0 : FLAG_NO_SECRET);
    wr_u16(w, (uint16_t)count);
    wr_u64(w, h->from);
    wr_u64(w, h->to);
    wr_u64(w, h->boot);
    wr_u64(w, h->seq);
    wr_u64(w, h->to_boot);
    wr_u64(w, h->echo);
    wr_u32(w, h->interval_us);
}

void heartbeat_seal(struct wr *w, const struct heartbeat_key *key)
{
    uint8_t tag[SHA256_DIGEST_LENGTH];

    hmac(tag, key, w->start, w->len);
    wr_bytes(w, tag, HEARTBEAT_TAG_LEN);
}

bool heartbeat_is(enum heartbeat_kind kind, const uint8_t *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len);

    return rd_u32(&r) == MAGIC && rd_u8(&r) == kind;
}

static bool read_head(struct heartbeat_head *h, struct rd *r)
{
    h->from = rd_u64(r);
    h->to = rd_u64(r);
    h->boot = rd_u64(r);
    h->seq = rd_u64(r);
    h->to_boot = rd_u64(r);
    h->echo = rd_u64(r);
    h->interval_us = rd_u32(r);
    return h->boot != 0 && h->interval_us >= HEARTBEAT_INTERVAL_MIN_US &&
           h->interval_us <= HEARTBEAT_INTERVAL_MAX_US;
}

enum heartbeat_reading heartbeat_open(struct rd *ret_entries, struct heartbeat_head *ret,
                                      size_t *ret_count, enum heartbeat_kind kind,
                                      const uint8_t *bytes, size_t len,
                                      const struct heartbeat_key *key)
{
    uint8_t tag[SHA256_DIGEST_LENGTH];
    size_t tagged;
    struct rd r;

    if (len < HEARTBEAT_HEAD_LEN + HEARTBEAT_TAG_LEN || len > HEARTBEAT_PACKET_MAX ||
        !heartbeat_is(kind, bytes, len))
        return HEARTBEAT_BAD_FORM;
    tagged = len - HEARTBEAT_TAG_LEN;
    r = rd_from(bytes, tagged);
    rd_skip(&r, 5); /* magic and kind */
    if (rd_u8(&r) != (key->secret ? 0 : FLAG_NO_SECRET))
        return HEARTBEAT_BAD_TAG;
    hmac(tag, key, bytes, tagged);
    if (CRYPTO_memcmp(tag, bytes + tagged, HEARTBEAT_TAG_LEN) != 0)
        return HEARTBEAT_BAD_TAG;
    *ret_count = rd_u16(&r);
    if (!read_head(ret, &r))
        return HEARTBEAT_BAD_FORM;
    *ret_entries = r;
    return HEARTBEAT_READ;
}

/* --- kind 1 --- */

static void write_entry(struct wr *w, const struct heartbeat_entry *e)
{
    assert(e->level <= HEARTBEAT_LEVEL_MAX);
    wr_u64(w, e->id);
    wr_u32(w, e->epoch);
    wr_u8(w, (uint8_t)((e->judges ? ENTRY_JUDGES : 0) | (e->missed ? ENTRY_MISSED : 0) |
                       (e->was_alone ? ENTRY_ALONE : 0) | e->level << ENTRY_LEVEL_SHIFT));
}

size_t heartbeat_write(uint8_t *ret, const struct heartbeat_packet *p,
                       const struct heartbeat_key *key)
{
    struct wr w = wr_to(ret, HEARTBEAT_PACKET_MAX);

    assert(p->count <= HEARTBEAT_NODES_MAX);
    heartbeat_head_write(&w, HEARTBEAT_OF_MESH, &p->head, p->count, key);
    for (size_t i = 0; i < p->count; i++)
        write_entry(&w, &p->entries[i]);
    heartbeat_seal(&w, key);
    assert(!w.bad);
    return w.len;
}

static bool read_entry(struct heartbeat_entry *ret, struct rd *r)
{
    uint8_t flags;

    ret->id = rd_u64(r);
    ret->epoch = rd_u32(r);
    flags = rd_u8(r);
    ret->judges = (flags & ENTRY_JUDGES) != 0;
    ret->missed = (flags & ENTRY_MISSED) != 0;
    ret->was_alone = (flags & ENTRY_ALONE) != 0;
    ret->level = (uint8_t)(flags >> ENTRY_LEVEL_SHIFT);
    return (flags & ~ENTRY_KNOWN) == 0;
}

enum heartbeat_reading heartbeat_read(struct heartbeat_packet *ret, const uint8_t *bytes,
                                      size_t len, const struct heartbeat_key *key)
{
    struct heartbeat_packet p;
    struct rd r;
    enum heartbeat_reading result =
        heartbeat_open(&r, &p.head, &p.count, HEARTBEAT_OF_MESH, bytes, len, key);
    bool ok;

    if (result != HEARTBEAT_READ)
        return result;
    ok = p.count <= HEARTBEAT_NODES_MAX;
    for (size_t i = 0; ok && i < p.count; i++)
        ok = read_entry(&p.entries[i], &r);
    if (!ok || !rd_done(&r))
        return HEARTBEAT_BAD_FORM;
    *ret = p;
    return HEARTBEAT_READ;
}
