/* SPDX-License-Identifier: Apache-2.0 */
/* The step `owners`, with which a saved history demands more than the judge does. */
#pragma once

#include "step.h"

bool owners_apply(const struct step *s); /* false: it is another step */
