/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces net/privileges.c and net/syscall_filter.c: a test keeps its privileges, if it has any.
 */
#include "net/privileges.h"
#include "net/syscall_filter.h"

int caps_drop(uint64_t keep, const struct caps_user *user, struct err *err)
{
    (void)keep;
    (void)user;
    (void)err;
    return 0;
}

bool caps_has(unsigned cap)
{
    (void)cap;
    return false;
}

void realtime_begin(void)
{
}

int syscall_filter_install(const struct syscall_filter_options *options, struct err *err)
{
    (void)options;
    (void)err;
    return 0;
}

void syscall_filter_install_or_warn(const struct syscall_filter_options *options)
{
    (void)options;
}
