/* SPDX-License-Identifier: Apache-2.0 */
/* Crashes in the way that its first argument names. With a second one, it does so in a thread. */
#include "base/build.h"
#include "base/crash.h"
#include "base/log.h"
#include "base/thread.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int *volatile no_data;
static void (*volatile no_code)(void);

const char *build_version(void)
{
    return "1.2.3";
}

int log_fd(void)
{
    return STDERR_FILENO;
}

static void culprit(const char *how)
{
    if (strcmp(how, "abort") == 0)
        abort();
    if (strcmp(how, "call") == 0)
        no_code();
    if (strcmp(how, "overflow") == 0)
        culprit(how);
    if (strcmp(how, "corrupt") == 0)
        memset(__builtin_frame_address(0), 0x41, 64);
    *no_data = 1;
}

static void *caller(void *how)
{
    culprit(how);
    return NULL;
}

int main(int argc, char **argv)
{
    struct thread t;

    crash_install();
    if (argc == 2)
        caller(argv[1]);
    thread_start(&t, caller, argv[1]);
    return pause();
}
