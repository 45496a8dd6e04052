/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Completes the objects that a failed or running Helm upgrade has written only in part
 * (model/chart_upgrade.h). The daemons and the commands all use this, so that they agree.
 *
 * The existing objects stay in effect as long as they work, since the upgrade may have been stopped
 * on purpose. They do not work if they are invalid, or if they lack a pool for an assigned IP or an
 * advertisement that the upgrade's result has.
 */
#pragma once

#include "config/config.h"

#define CONFIG_UPGRADE_ALL_KINDS (~0u)
#define CONFIG_UPGRADE_WARNING                                                                     \
    "the config of an unfinished Helm upgrade is in use; repeat the upgrade, or roll it back"

/* The notice among the Communities, or NULL. */
const struct object *config_upgrade_notice(struct object_list communities);

/*
 * If there is a notice and the objects of `in` do not work, replaces its lists with the upgrade's
 * result and returns the notice. Otherwise returns NULL. `kinds` has 1u << kind for each kind that
 * the caller reads. `services` are all Services. The new lists and objects live in the arena.
 */
const struct object *config_upgrade_complete(struct config_input *in, unsigned kinds,
                                             struct object_list services, struct arena *a);
