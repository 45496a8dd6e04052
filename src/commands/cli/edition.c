/* SPDX-License-Identifier: Apache-2.0 */
/* The program for Linux has everything. */
#include "cli/edition.h"

const char *edition_note(void)
{
    return "";
}

int edition_check_speaker(const char *)
{
    return 0;
}
