/* SPDX-License-Identifier: Apache-2.0 */
/* YAML files of deploy/, embedded by the build. */
#pragma once

extern const char adopt_objects[]; /* types for speakers' reports, and roles */
