/* SPDX-License-Identifier: Apache-2.0 */
/* An edit of manifests that exists only in memory: its objects replace those of the same name, or
 * are added. Its files must have `contents`. */
#pragma once

#include "cli/input.h"

/* Call it after repository_init. The repository is then read as if its files had the edit, which
 * therefore also reaches charts and workloads. `a` must outlive manifest_finish or manifest_done,
 * whichever comes first. */
void input_edit_sources(struct manifest *m, const struct path_list *edit, struct arena *a);

/* Call it after the reading, and before there is a plan. The objects of the edit count as rendered,
 * so no patch changes them. -errno with `err` if the edit cannot be read. */
NODISCARD int input_edit_objects(struct input *in, const struct path_list *edit,
                                 const char *lb_class, struct err *err);
