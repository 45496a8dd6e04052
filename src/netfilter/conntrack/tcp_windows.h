/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns conntrack's window checks off for a connection that is given back, and later on again.
 *
 * An entry that has missed packets rejects all later ones, and never catches up. A liberal entry
 * passes them, but does not catch up either. Only a new entry learns the windows again, from its
 * first packets. That can fail while data is in flight, so its checks are turned on only after two
 * periods in which it has accepted packets of both directions by their windows.
 *
 * The stage (tcp_entry_wire.h) is stored in the entry, so the next speaker continues the work.
 */
#pragma once

#include "conntrack/tcp_entry.h"

/* The entries that one request replaces. Set the first three members, and leave the rest zero. */
struct tcp_windows {
    struct mnl_socket *nl;
    const char *owner;
    uint32_t established_s;

    struct tcp_entry *restarts;
    size_t count, cap;
    bool has_frozen; /* tcp_windows_thaw must follow, at any time after this request */
};

/* Makes the entry liberal, and renews its timeout. Returns 0 or -errno. */
int tcp_windows_loosen(const struct tcp_windows *w, struct tcp_entry e);
/* Call it when packets of both directions pass the loosened entry again. */
void tcp_windows_resume(struct tcp_windows *w, struct tcp_entry e, bool has_missed_packets);
/* Call it every few seconds afterwards. It ignores other entries. */
void tcp_windows_advance(struct tcp_windows *w, struct tcp_entry e);
/* Replaces the entries that the two functions above have found outdated, and frees the list. */
void tcp_windows_finish(struct tcp_windows *w);

/* Prepares a copy of an entry for tcp_entry_write_create. */
void tcp_windows_begin(const struct tcp_windows *w, struct tcp_entry *e);
/* Freezes both directions of the entries, so that they can be replaced. Returns 0 or -errno. */
int tcp_windows_freeze(struct tcp_windows *w, const struct tcp_entry *entries, size_t count);
void tcp_windows_thaw(const struct tcp_windows *w);
