/* SPDX-License-Identifier: Apache-2.0 */
#include "base/thread.h"

#include "base/crash.h"
#include "base/sanitizer.h"

#include <signal.h>
#include <sys/stat.h>

static void *run(void *arg)
{
    const struct thread *t = arg;

    return crash_guard(t->job, t->arg);
}

void thread_start(struct thread *t, void *(*job)(void *arg), void *arg)
{
    sigset_t all, before;

    t->job = job;
    t->arg = arg;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    t->exists = pthread_create(&t->id, NULL, run, t) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!t->exists)
        (void)job(arg);
}

/*
 * The thread is not joined: on a busy machine it may have to wait for a processor before it can
 * exit, and the loop would wait with it.
 *
 * AddressSanitizer is the exception. An exiting thread holds locks of its allocator, which, unlike
 * glibc's, are not taken around fork(). A child that is forked at that moment blocks for good.
 */
void thread_done(struct thread *t)
{
    if (!t->exists)
        return;
    t->exists = false;
#ifdef HAS_ADDRESS_SANITIZER
    pthread_join(t->id, NULL);
#else
    pthread_detach(t->id);
#endif
}

bool thread_prevents_fork(void)
{
#ifdef HAS_ADDRESS_SANITIZER
    enum { LINKS_WITH_ONE_THREAD = 3 };
    struct stat tasks;

    return stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink > LINKS_WITH_ONE_THREAD;
#else
    return false;
#endif
}
