/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `steellb control-plane --from`: reads a kube-vip or keepalived configuration, and prints the
 * equivalent command, notes on the remaining settings, and the migration steps.
 */
#pragma once

#include "cli/control_plane.h"
#include "manifest/manifest_documents.h"

/* How a setting was converted, or why it has no equivalent option. */
struct change_note {
    char *setting, *text; /* owned */
};

/* A setting without an equivalent option, and the reason. A trailing '*' in `name` is a
 * wildcard. */
struct change_reason {
    const char *name, *text;
};

struct change {
    struct change_note *notes;
    size_t count, cap;
    const char *settings;  /* the program's term for its settings: "Variables" */
    const char *hint;      /* printed after the notes; may be NULL */
    const char *program;   /* the program being replaced */
    const char *ends_all;  /* command to stop it on all nodes; NULL: none */
    const char *ends_here; /* command to stop it on one node, if `ends_all` is NULL */
};

PRINTF_LIKE(3, 4)
void change_add_note(struct change *ch, const char *setting, const char *fmt, ...);
void change_done(struct change *ch);
/* Returns the text of the first entry that matches `name`, or NULL. */
const char *change_reason_of(const struct change_reason *all, size_t count, const char *name);

/* Both functions import the settings that the command line does not give. Strings of `ret` other
 * than the notes are borrowed from `c->words` or constants. -errno with `err` when the file belongs
 * to another program, or serves another purpose. */
NODISCARD int control_plane_read_kube_vip(struct control_plane *c, struct input_bytes *file,
                                          struct change *ret, struct fault_list *faults,
                                          struct err *err);
NODISCARD int control_plane_read_keepalived(struct control_plane *c, const struct input_bytes *file,
                                            struct change *ret, struct fault_list *faults,
                                            struct err *err);
/* Is it keepalived.conf, and not YAML? */
bool control_plane_is_keepalived(const struct input_bytes *file);

void control_plane_print_change(const struct control_plane *c, const struct change *ch);
