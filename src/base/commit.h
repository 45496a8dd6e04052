/* SPDX-License-Identifier: Apache-2.0 */
/* In a library of its own, so that a new commit links only the programs that show it. */
#pragma once

/* With "-dirty" when the source was modified; empty without git. */
const char *commit_of_build(void);
