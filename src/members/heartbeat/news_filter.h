/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A program of classic BPF that tells routine heartbeats from news, with --fast-detect=auto. News
 * are votes against a node, and verdicts that one is out. The program gets the payload of a
 * datagram. It does not authenticate it, so it may only decide how soon the datagram is read. Pure.
 */
#pragma once

#include <linux/filter.h>
#include <stddef.h>

enum { NEWS_FILTER_MAX = 64 };

/* Returns the number of instructions. The program returns 1 for news, and otherwise 0. */
size_t news_filter_write(struct sock_filter ret[NEWS_FILTER_MAX]);
