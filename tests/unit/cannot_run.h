/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Skips a test because this machine lacks something. tools/run-tests lists the reason, and counts
 * it as a failure in CI. Use cmocka's skip() for a test that does not apply to this build. */
#define CANNOT_RUN(format, ...)                                                                    \
    do {                                                                                           \
        print_message("# cannot run: " format "\n", ##__VA_ARGS__);                                \
        skip();                                                                                    \
    } while (0)
