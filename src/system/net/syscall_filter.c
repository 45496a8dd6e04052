/* SPDX-License-Identifier: Apache-2.0 */
#include "net/syscall_filter.h"

#include "base/log.h"
#include "base/text.h"
#include "net/privileges.h"
#include "net/syscall_list.h"

#include <assert.h>
#include <errno.h>
#include <link.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* --- what this process needs --- */

/* It has an address only if the runtime of gcov is linked. */
extern const char gcov_runtime __asm__("__gcov_master") __attribute__((weak));

/* The first object is the program. */
static int find_interpreter(struct dl_phdr_info *program, size_t, void *ret_found)
{
    for (size_t i = 0; i < program->dlpi_phnum; i++)
        *(bool *)ret_found |= program->dlpi_phdr[i].p_type == PT_INTERP;
    return 1;
}

static unsigned user_of_role(enum syscall_role role)
{
    switch (role) {
    case SYSCALL_ROLE_CONTROLLER:
        return FOR_CONTROLLER;
    case SYSCALL_ROLE_SPEAKER:
        return FOR_SPEAKER;
    case SYSCALL_ROLE_RUN:
        return FOR_RUN;
    case SYSCALL_ROLE_RULES:
        return FOR_RULES;
    }
    return 0;
}

static unsigned users_of(const struct syscall_filter_options *o)
{
    bool is_dynamic = false;

    (void)dl_iterate_phdr(find_interpreter, &is_dynamic);
    return user_of_role(o->role) | (o->writes_files ? FOR_WRITER : 0) |
           (is_dynamic ? FOR_DYNAMIC : 0) |
           (has_sanitizer() || &gcov_runtime != NULL ? FOR_TOOLS : 0);
}

/* --- the BPF program --- */

enum { PROGRAM_MAX = 896 };

/* Between two rows of the list, the accumulator holds the number of the call. */
struct program {
    struct sock_filter steps[PROGRAM_MAX];
    unsigned short count;
};

static void add(struct program *p, uint16_t code, uint32_t operand, size_t skip_if_false)
{
    assert(p->count < PROGRAM_MAX);
    p->steps[p->count++] =
        (struct sock_filter){.code = code, .jf = (uint8_t)skip_if_false, .k = operand};
}

static void add_load(struct program *p, size_t offset)
{
    add(p, BPF_LD | BPF_W | BPF_ABS, (uint32_t)offset, 0);
}

static void add_return_if(struct program *p, int number, uint32_t action)
{
    if (number == SYSCALL_ABSENT)
        return;
    add(p, BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)number, 1);
    add(p, BPF_RET | BPF_K, action, 0);
}

/* All listed architectures are little-endian, so the low half of an argument comes first. */
static void add_checked(struct program *p, const struct syscall_checked *row)
{
    enum { STEPS_PER_ARGUMENT = 3 };
    size_t left = 0; /* steps up to the one that allows the call */

    for (size_t i = 0; i < SYSCALL_CHECKED_ARGUMENTS; i++)
        left += row->arguments[i].mask != 0 ? STEPS_PER_ARGUMENT : 0;
    add(p, BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)row->number, left + 2);
    for (size_t i = 0; i < SYSCALL_CHECKED_ARGUMENTS; i++) {
        if (row->arguments[i].mask == 0)
            continue;
        left -= STEPS_PER_ARGUMENT;
        add_load(p, offsetof(struct seccomp_data, args) + i * sizeof(uint64_t));
        add(p, BPF_ALU | BPF_AND | BPF_K, row->arguments[i].mask, 0);
        add(p, BPF_JMP | BPF_JEQ | BPF_K, row->arguments[i].value, left + 1);
    }
    add(p, BPF_RET | BPF_K, SECCOMP_RET_ALLOW, 0);
    add_load(p, offsetof(struct seccomp_data, nr));
}

static void program_build(struct program *p, const struct syscall_list *list, unsigned users)
{
    bool kills = str_eq(getenv("STEELLB_SECCOMP_KILL"), "true");
    uint32_t refuse = kills ? SECCOMP_RET_KILL_PROCESS : SECCOMP_RET_ERRNO | ENOSYS;

    /* Another ABI has other numbers. Those of x32 have a high bit set, so they match no row. */
    add_load(p, offsetof(struct seccomp_data, arch));
    add(p, BPF_JMP | BPF_JEQ | BPF_K, list->architecture, 1);
    add(p, BPF_JMP | BPF_JA, 1, 0);
    add(p, BPF_RET | BPF_K, refuse, 0);
    add_load(p, offsetof(struct seccomp_data, nr));
    for (size_t i = 0; i < list->plain_count; i++) {
        if ((list->plain[i].users & users) != 0)
            add_return_if(p, list->plain[i].number, SECCOMP_RET_ALLOW);
    }
    for (size_t i = 0; i < list->checked_count; i++) {
        if ((list->checked[i].users & users) != 0 && list->checked[i].number != SYSCALL_ABSENT)
            add_checked(p, &list->checked[i]);
    }
    for (size_t i = 0; i < list->refusal_count && !kills; i++)
        add_return_if(p, list->refusals[i].number, SECCOMP_RET_ERRNO | list->refusals[i].error);
    /* A filter cannot read the flags of clone3(). After ENOSYS, glibc calls clone(). */
    add_return_if(p, SYS_clone3, SECCOMP_RET_ERRNO | ENOSYS);
    add(p, BPF_RET | BPF_K, refuse, 0);
}

/* --- installation --- */

static int load(const struct sock_fprog *program, unsigned long flags)
{
    long r = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, program);

    if (r > 0)
        return -EBUSY; /* the thread with this ID has a different filter */
    return r < 0 ? -errno : 0;
}

static bool has_one_thread(void)
{
    enum { LINKS_WITH_ONE_THREAD = 3 };
    struct stat tasks;

    return stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink == LINKS_WITH_ONE_THREAD;
}

static int load_on_all_threads(const struct sock_fprog *program)
{
    /* Without SPEC_ALLOW, Linux 4.17 to 5.15 turn on slow mitigations for the process. */
    int r = load(program, SECCOMP_FILTER_FLAG_TSYNC | SECCOMP_FILTER_FLAG_SPEC_ALLOW);

    if (r == -EINVAL)
        r = load(program, SECCOMP_FILTER_FLAG_TSYNC);
    /* A container's profile may allow only prctl(), which applies to the calling thread. */
    if ((r == -ENOSYS || r == -EPERM) && has_one_thread())
        r = prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0) < 0 ? -errno : 0;
    return r;
}

int syscall_filter_install(const struct syscall_filter_options *options, struct err *err)
{
    const struct syscall_list list = syscall_list();
    struct program p = {0};
    int r;

    if (list.architecture == 0)
        return err_set(err, -ENOTSUP, "there is no list of system calls for this architecture");
    program_build(&p, &list, users_of(options));
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_set(err, -errno, "no_new_privs: %s", strerror(errno));
    r = load_on_all_threads(&(struct sock_fprog){.len = p.count, .filter = p.steps});
    return r < 0 ? err_set(err, r, "seccomp: %s", strerror(-r)) : 0;
}

void syscall_filter_install_or_warn(const struct syscall_filter_options *options)
{
    CLEANUP(err_done) struct err err = {0};

    if (syscall_filter_install(options, &err) < 0)
        log_warn("cannot install the seccomp filter, so the process continues without it",
                 F_S("op", "startup"), F_S("error", err_text(&err)));
}
