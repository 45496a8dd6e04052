/* SPDX-License-Identifier: Apache-2.0 */
/* The rule D7 of judge_diagnosis.h, which compares the answers with the sessions of the router. */
#pragma once

#include "ask.h"

void sessions_look(void); /* periodically */
void sessions_check(const struct answers *a);
