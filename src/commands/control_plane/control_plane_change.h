/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `steellb control-plane --from`: reads the configuration of kube-vip or keepalived. Each setting
 * is carried over, not needed, or lost; one that is not known is lost.
 *
 * Notes never quote a value of the file unless it was parsed as an address, a number or the name
 * of an interface or object: any other text may be a password.
 */
#pragma once

#include <stdio.h>

#include "base/map.h"
#include "control_plane/control_plane.h"
#include "manifest/manifest_documents.h"

enum change_verdict { CHANGE_CARRIED, CHANGE_NOT_NEEDED, CHANGE_LOST, CHANGE_VERDICTS };

/* The verdict on settings whose value does not matter. `names` are separated by blanks. */
struct change_rule {
    const char *names;
    enum change_verdict verdict;
    const char *reason;
};

/* What starts the old program on a node. */
enum change_source { CHANGE_KEEPALIVED, CHANGE_STATIC_POD, CHANGE_DAEMON_SET };

/* Strings are borrowed from constants or from the `words` of struct control_plane. */
struct change {
    struct arena *words;               /* borrowed */
    struct map notes[CHANGE_VERDICTS]; /* the lines to print, each once */
    enum change_source source;
    const char *manifest;         /* of a static Pod: its path on the nodes; NULL: not known */
    const char *namespace, *name; /* of a DaemonSet */
    const char *selector;         /* of its Pods; NULL: not known */
    const char *distribution;     /* "k3s", "rke2" or NULL */
};

/* --- control_plane_change.c --- */

/* Completes `c` with the settings of c->from that the command line does not give. -errno with `err`
 * when the file cannot be read, or does not say enough. */
NODISCARD int change_read(struct change *ret, struct control_plane *c, struct input_bytes *file,
                          struct err *err);

/* --- control_plane_change_notes.c --- */

PRINTF_LIKE(4, 5)
void change_note(struct change *ch, const char *setting, enum change_verdict verdict,
                 const char *fmt, ...);
void change_done(struct change *ch);
/* Is `name` one of the words of `names`? */
bool change_lists(const char *names, const char *name);
/* Returns the rule that lists `name`, or NULL. The last rule has no names. */
const struct change_rule *change_rule_of(const struct change_rule *rules, const char *name);
/* Notes whether an address of the old program is among c->ips, and returns that. */
bool change_note_address(struct change *ch, const struct control_plane *c, const char *setting,
                         struct ip ip);
/* Adds a port of the old program to `c`, unless the command line gave the ports, and notes it. */
void change_take_port(struct change *ch, struct control_plane *c, const char *setting,
                      struct control_plane_port port);
/* The same for the seconds between gratuitous ARP frames. */
void change_take_refresh(struct change *ch, struct control_plane *c, const char *setting,
                         uint32_t seconds);

#define CHANGE_UNKNOWN "this setting is not known"
#define CHANGE_ANY_INTERFACE                                                                       \
    "other nodes may have other names, so each answers on all its interfaces; --interface limits that"

/* --- control_plane_keepalived.c and control_plane_kube_vip.c: the parts of change_read --- */

NODISCARD int change_read_keepalived(struct change *ch, struct control_plane *c,
                                     const struct input_bytes *file, struct err *err);
NODISCARD int change_read_kube_vip(struct change *ch, struct control_plane *c,
                                   struct input_bytes *file, struct err *err);

/* --- control_plane_change_steps.c --- */

/* Prints the command that replaces the old program, and the notes. */
void change_print_report(FILE *out, const struct change *ch, const struct control_plane *c);
void change_print_steps(FILE *out, const struct change *ch, const struct control_plane *c);
