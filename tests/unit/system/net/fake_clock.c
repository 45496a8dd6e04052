/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_clock.h"

#include <time.h>

#define NS INT64_C(1000000000)

struct fake_clock fake_clock = {.ns = 1000 * NS, .up_s = 1000};

/* Overrides the libc function for shared libraries, too, like epoll_wait in net/loop.c. */
__attribute__((visibility("default"))) int clock_gettime(clockid_t id, struct timespec *ret)
{
    if (id == CLOCK_BOOTTIME) {
        *ret = (struct timespec){.tv_sec = (time_t)fake_clock.up_s};
        return fake_clock.no_boots ? -1 : 0;
    }
    fake_clock.ns += fake_clock.look;
    *ret = (struct timespec){.tv_sec = (time_t)(fake_clock.ns / NS),
                             .tv_nsec = (long)(fake_clock.ns % NS)};
    return 0;
}
