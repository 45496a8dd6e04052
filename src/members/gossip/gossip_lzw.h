/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LZW compression as in memberlist: Go's compress/lzw with 8-bit literals, least significant bit
 * first, codes of 9 to 12 bits, a clear code at the start and an end code.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/macro.h"

/* The longest stream for `len` bytes. */
size_t gossip_lzw_bound(size_t len);

/* Returns the length of the stream. `ret` has room for gossip_lzw_bound(len) bytes. */
size_t gossip_lzw_compress(uint8_t *ret, const uint8_t *bytes, size_t len);

/*
 * Expands to at most `max` bytes; the caller frees *ret. Returns 0; -EBADMSG for a malformed stream
 * or one without end code; -E2BIG if the result is longer. Bytes after the end code are ignored.
 */
NODISCARD int gossip_lzw_expand(uint8_t **ret, size_t *ret_len, const uint8_t *lzw, size_t lzw_len,
                                size_t max);
