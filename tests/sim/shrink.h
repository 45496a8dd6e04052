/* SPDX-License-Identifier: Apache-2.0 */
/* Reduces a history to a few steps that violate the same rule. */
#pragma once

#include "script.h"

/* `failure` is the verdict of `h`. Returns that of the result. */
struct verdict script_shrink(struct script *h, struct verdict failure, const char *checks);
