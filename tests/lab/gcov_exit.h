/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Included before every file of a coverage build. gcov writes its counters in a handler of exit(),
 * which a child process that ends with _exit() does not run.
 */
#pragma once

#include <gcov.h>
#include <unistd.h>

#define _exit(status) (__gcov_dump(), _exit(status))
