/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the instructions of classic BPF that heartbeat/news_filter.h uses, as the kernel would. */
#pragma once

#include <linux/filter.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

static inline uint32_t classic_bpf_run(const struct sock_filter *f, const uint8_t *bytes,
                                       size_t len)
{
    uint32_t a = 0, x = 0;

    for (; f->code != (BPF_RET | BPF_K); f++) {
        const size_t size = BPF_SIZE(f->code) == BPF_B ? 1 : BPF_SIZE(f->code) == BPF_H ? 2 : 4;
        const uint64_t at = f->k + (BPF_MODE(f->code) == BPF_IND ? (uint64_t)x : 0);

        if (f->code == (BPF_LD | BPF_W | BPF_LEN)) {
            a = (uint32_t)len;
        } else if (BPF_CLASS(f->code) == BPF_LD) {
            if (at + size > len)
                return 0;
            a = 0;
            for (size_t i = 0; i < size; i++)
                a = a << 8 | bytes[at + i];
        } else if (f->code == (BPF_ALU | BPF_SUB | BPF_K)) {
            a -= f->k;
        } else if (f->code == (BPF_MISC | BPF_TAX)) {
            x = a;
        } else if (f->code == (BPF_JMP | BPF_JEQ | BPF_K)) {
            f += a == f->k ? f->jt : f->jf;
        } else if (f->code == (BPF_JMP | BPF_JSET | BPF_K)) {
            f += (a & f->k) != 0 ? f->jt : f->jf;
        } else {
            abort();
        }
    }
    return f->k;
}
