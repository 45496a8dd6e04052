/* SPDX-License-Identifier: Apache-2.0 */
#include "process.h"

#include "base/mem.h"

#include <assert.h>
#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>

#if defined(__has_feature)
#    if __has_feature(address_sanitizer)
#        include <sanitizer/common_interface_defs.h>
#        define HAS_FIBERS
#    endif
#endif

enum { STACK_SIZE = 256 * 1024 };

static struct {
    struct process *current, *first, *last;
    bool is_on_own_stack; /* of the current process */
    ucontext_t context;
    jmp_buf exited;
    const void *stack; /* of the scheduler, for the sanitizer */
    size_t stack_size;
} scheduler;

/* --- changing stacks --- */

#ifdef HAS_FIBERS
#    define FIBER_LEAVE(...) __sanitizer_start_switch_fiber(__VA_ARGS__)
#    define FIBER_ARRIVE(...) __sanitizer_finish_switch_fiber(__VA_ARGS__)
#else
#    define FIBER_LEAVE(fake, ...) (void)(fake)
#    define FIBER_ARRIVE(fake, ...) (void)(fake)
#endif

/* swapcontext, about which AddressSanitizer prints a warning. */
static void change_context(ucontext_t *from, const ucontext_t *to)
{
    volatile bool is_back = false;

    (void)getcontext(from); /* cannot fail */
    if (is_back)
        return;
    is_back = true;
    (void)setcontext(to);
}

static void enter(struct process *p)
{
    void *fake = NULL;

    scheduler.is_on_own_stack = true;
    FIBER_LEAVE(&fake, p->stack, STACK_SIZE);
    change_context(&scheduler.context, &p->context);
    FIBER_ARRIVE(fake, NULL, NULL);
    scheduler.is_on_own_stack = false;
}

static void leave(struct process *p)
{
    FIBER_LEAVE(&p->fake_stack, scheduler.stack, scheduler.stack_size);
    change_context(&p->context, &scheduler.context);
    FIBER_ARRIVE(p->fake_stack, NULL, NULL);
}

static void run_main(void)
{
    struct process *p = scheduler.current;
    int argc = 0;

    FIBER_ARRIVE(p->fake_stack, &scheduler.stack, &scheduler.stack_size);
    while (p->options.argv[argc] != NULL)
        argc++;
    process_exit(p->options.main(argc, p->options.argv));
}

void process_exit(int status)
{
    struct process *p = scheduler.current;

    p->status = status;
    p->state = PROCESS_ENDED;
    if (!scheduler.is_on_own_stack)
        _longjmp(scheduler.exited, 1);
    leave(p);
    abort();
}

void process_wait(void)
{
    struct process *p = scheduler.current;

    assert(scheduler.is_on_own_stack);
    p->is_waiting = true;
    leave(p);
    p->is_waiting = false;
}

/* --- the scheduler --- */

struct process *process_current(void)
{
    return scheduler.current;
}

void process_wake(struct process *p)
{
    if (p->is_queued || p == scheduler.current)
        return;
    p->is_queued = true;
    p->next = NULL;
    if (scheduler.first == NULL)
        scheduler.first = p;
    else
        scheduler.last->next = p;
    scheduler.last = p;
}

static void end(struct process *p)
{
    p->state = PROCESS_ENDED;
    clock_forget(p);
    p->options.ended(p);
}

static void run_current(void)
{
    struct process *p = scheduler.current;

    while (p->state == PROCESS_RUNS && (!p->is_waiting || p->loop->run(p->loop)))
        enter(p);
}

void process_turn(struct process *p)
{
    assert(scheduler.current == NULL);
    if (p->state != PROCESS_RUNS)
        return;
    scheduler.current = p;
    p->callbacks = p->port = 0;
    if (_setjmp(scheduler.exited) == 0)
        run_current();
    scheduler.current = NULL;
    if (p->state == PROCESS_ENDED)
        end(p);
}

static void run_queued(void)
{
    while (scheduler.first != NULL) {
        struct process *p = scheduler.first;

        scheduler.first = p->next;
        process_turn(p);
        if (p->state == PROCESS_RUNS && p->options.ran != NULL)
            p->options.ran(p);
        p->is_queued = false;
    }
}

void processes_run_until(int64_t until)
{
    do
        run_queued();
    while (clock_step(until));
}

/* --- start and end --- */

static void make_context(struct process *p)
{
    (void)getcontext(&p->context); /* cannot fail */
    p->context.uc_stack = (stack_t){.ss_sp = p->stack, .ss_size = STACK_SIZE};
    makecontext(&p->context, run_main, 0);
}

struct process *process_start(const struct process_options *options)
{
    struct process *p = xcalloc(1, sizeof(*p));

    p->options = *options;
    p->started = clock_now();
    p->random = (uint64_t)chance_between(0, INT64_MAX - 1);
    p->stack = xmalloc(STACK_SIZE);
    make_context(p);
    process_wake(p);
    return p;
}

int process_run_command(const struct process_options *options)
{
    struct process p = {.options = *options, .is_command = true};
    int argc = 0, status;

    assert(scheduler.current == NULL);
    while (options->argv[argc] != NULL)
        argc++;
    scheduler.current = &p;
    status = options->main(argc, options->argv);
    scheduler.current = NULL;
    return status;
}

bool process_runs(const struct process *p)
{
    return p != NULL && p->state == PROCESS_RUNS;
}

void process_terminate(struct process *p)
{
    p->is_leaving = true;
    if (p->loop != NULL)
        p->loop->signal(p->loop, SIGTERM);
    else
        process_kill(p);
}

void process_kill(struct process *p)
{
    if (p->state == PROCESS_ENDED)
        return;
    p->was_killed = true;
    end(p);
}

void process_pause(struct process *p, bool is_paused)
{
    if (p->state == PROCESS_ENDED)
        return;
    p->state = is_paused ? PROCESS_PAUSED : PROCESS_RUNS;
    process_wake(p);
}
