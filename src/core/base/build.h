/* SPDX-License-Identifier: Apache-2.0 */
/* What tools/version says about the source of this program. */
#pragma once

/* "0.2.0" for a release; "0.2.0-dev.20261226153000.g1a2b3c4" between releases. */
const char *build_version(void);

/* "steellb:VERSION", the name that the image of this build has when it is imported. */
const char *build_image(void);

/* With "-dirty" when the source was modified; "unknown" without git. */
const char *build_commit(void);
