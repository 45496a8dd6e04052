/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each call runs in a process of its own, since a filter cannot be removed. A filter that kills
 * tells its refusals from those of the kernel, so the tests need no privileges. Most calls have an
 * invalid argument, so that they do nothing if they are allowed.
 */
#include "net/syscall_filter.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cannot_run.h"

#ifdef SYS_mmap2
#    define MMAP SYS_mmap2
#else
#    define MMAP SYS_mmap
#endif

enum {
    CONTROLLER = 1 << 0,
    SPEAKER = 1 << 1,
    RUN = 1 << 2,
    PIN = 1 << 3,
    RULES = 1 << 4,
    DYNAMIC = 1 << 5, /* any role, if the program is linked dynamically */
    TOOLS = 1 << 6,   /* any role, if a sanitizer or gcov is linked */

    NOBODY = 0,
    NODES = SPEAKER | RUN | PIN,
    DAEMONS = CONTROLLER | NODES,
    ALL = DAEMONS | RULES,
};

static const struct role {
    const char *name;
    unsigned bit;
    struct syscall_filter_options options;
} roles[] = {
    {"controller", CONTROLLER, {.role = SYSCALL_ROLE_CONTROLLER}},
    {"speaker", SPEAKER, {.role = SYSCALL_ROLE_SPEAKER}},
    {"run", RUN, {.role = SYSCALL_ROLE_RUN}},
    {"run --pin", PIN, {.role = SYSCALL_ROLE_RUN, .writes_files = true}},
    {"rules", RULES, {.role = SYSCALL_ROLE_RULES}},
};

/* clang-format off */
static const struct call {
    const char *name;
    unsigned allowed;
    int error; /* of a refusal */
    long number, arguments[6];
} calls[] = {
#define CALL(name_, allowed_, error_, number_, ...) \
    {.name = (name_), .allowed = (allowed_), .error = (error_), .number = (number_), .arguments = {__VA_ARGS__}}
    CALL("read", ALL, 0, SYS_read, -1),
    CALL("sendmsg", ALL, 0, SYS_sendmsg, -1),
    CALL("getrandom", ALL, 0, SYS_getrandom, 0),
    CALL("listen", DAEMONS, ENOSYS, SYS_listen, -1),

    /* New code */
    CALL("execve", TOOLS, ENOSYS, SYS_execve, 0),
    CALL("execveat", NOBODY, ENOSYS, SYS_execveat, -1),
    CALL("memfd_create", NOBODY, ENOSYS, SYS_memfd_create, 0),
    CALL("map data", ALL, 0, MMAP, 0, 0, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1),
    CALL("map anonymous code", TOOLS, EACCES, MMAP, 0, 0, PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1),
    CALL("map a library", DYNAMIC | TOOLS, EACCES, MMAP, 0, 0, PROT_READ | PROT_EXEC, MAP_PRIVATE, -1),
    CALL("map a writable library", TOOLS, EACCES, MMAP, 0, 0, PROT_WRITE | PROT_EXEC, MAP_PRIVATE, -1),
    CALL("make memory writable", ALL, 0, SYS_mprotect, 0, 0, PROT_READ | PROT_WRITE),
    CALL("make memory executable", TOOLS, EACCES, SYS_mprotect, 0, 0, PROT_READ | PROT_EXEC),

    /* Files */
    CALL("open to read", ALL, 0, SYS_openat, -1, 0, O_RDONLY | O_CLOEXEC),
    CALL("open to write", PIN | TOOLS, EACCES, SYS_openat, -1, 0, O_WRONLY | O_CREAT | O_TRUNC),
    CALL("open to read and write", TOOLS, EACCES, SYS_openat, -1, 0, O_RDWR),
    CALL("open to create", TOOLS, EACCES, SYS_openat, -1, 0, O_RDONLY | O_CREAT),
    CALL("open to truncate", TOOLS, EACCES, SYS_openat, -1, 0, O_RDONLY | O_TRUNC),
#ifdef SYS_open
    CALL("the old open, to write", TOOLS, EACCES, SYS_open, 0, O_WRONLY),
    CALL("creat", NOBODY, ENOSYS, SYS_creat, 0),
#endif
    CALL("openat2", NOBODY, ENOSYS, SYS_openat2, -1),
    CALL("renameat2", PIN, ENOSYS, SYS_renameat2, -1, 0, -1),
    CALL("fsync", PIN, ENOSYS, SYS_fsync, -1),
    CALL("unlinkat", NODES, ENOSYS, SYS_unlinkat, -1),
    CALL("mkdirat", TOOLS, ENOSYS, SYS_mkdirat, -1),
    CALL("fchmodat", NOBODY, ENOSYS, SYS_fchmodat, -1),
    CALL("mount", NOBODY, ENOSYS, SYS_mount, 0),

    /* Processes. CLONE_SIGHAND and CLONE_THREAD are invalid without CLONE_VM. */
    CALL("start a thread", ALL, 0, SYS_clone, CLONE_SIGHAND | CLONE_THREAD),
    CALL("start a process", DAEMONS | TOOLS, EPERM, SYS_clone, CLONE_SIGHAND),
    CALL("new user namespace", TOOLS, EPERM, SYS_clone, CLONE_SIGHAND | CLONE_NEWUSER),
    CALL("thread in a new namespace", TOOLS, EPERM, SYS_clone, CLONE_SIGHAND | CLONE_THREAD | CLONE_NEWNET),
    CALL("unshare", NOBODY, ENOSYS, SYS_unshare, 0),
    CALL("setns", NOBODY, ENOSYS, SYS_setns, -1),
    CALL("kill", DAEMONS, ENOSYS, SYS_kill, INT32_MAX, 0),
    CALL("ptrace", TOOLS, ENOSYS, SYS_ptrace, PTRACE_PEEKDATA, 0),
    CALL("process_vm_writev", NOBODY, ENOSYS, SYS_process_vm_writev, 0),
    CALL("own limits", ALL, 0, SYS_prlimit64, 0),
    CALL("limits of another process", TOOLS, EPERM, SYS_prlimit64, INT32_MAX),
    CALL("setuid", NOBODY, ENOSYS, SYS_setuid, -1),
    CALL("capset", NOBODY, ENOSYS, SYS_capset, 0),
    CALL("name a thread", ALL, 0, SYS_prctl, PR_SET_NAME),
    CALL("ambient capabilities", TOOLS, EINVAL, SYS_prctl, PR_CAP_AMBIENT),

    /* Sockets */
    CALL("UNIX socket", ALL, 0, SYS_socket, AF_UNIX, SOCK_STREAM),
    CALL("UDP", ALL, 0, SYS_socket, AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC),
    CALL("TCP", DAEMONS, EAFNOSUPPORT, SYS_socket, AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK),
    CALL("TCP by number", DAEMONS, EAFNOSUPPORT, SYS_socket, AF_INET6, SOCK_STREAM, IPPROTO_TCP),
    CALL("SCTP", NOBODY, EAFNOSUPPORT, SYS_socket, AF_INET, SOCK_STREAM, IPPROTO_SCTP),
    CALL("raw socket", NODES, EAFNOSUPPORT, SYS_socket, AF_INET6, SOCK_RAW, IPPROTO_ICMPV6),
    CALL("packet socket", NODES, EAFNOSUPPORT, SYS_socket, AF_PACKET, SOCK_RAW),
    CALL("AF_ALG", NOBODY, EAFNOSUPPORT, SYS_socket, AF_ALG, SOCK_SEQPACKET),
    CALL("NETLINK_ROUTE", ALL, 0, SYS_socket, AF_NETLINK, SOCK_RAW, NETLINK_ROUTE),
    CALL("NETLINK_SOCK_DIAG", NODES, EAFNOSUPPORT, SYS_socket, AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG),
    CALL("NETLINK_XFRM", NOBODY, EAFNOSUPPORT, SYS_socket, AF_NETLINK, SOCK_RAW, NETLINK_XFRM),
    CALL("NETLINK_NETFILTER", RULES, EAFNOSUPPORT, SYS_socket, AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER),

    /* Other parts of the kernel */
    CALL("load a socket filter", NODES, EPERM, SYS_bpf, BPF_PROG_LOAD),
    CALL("attach a BPF program", NOBODY, EPERM, SYS_bpf, BPF_PROG_ATTACH),
    CALL("find an interface", ALL, 0, SYS_ioctl, -1, SIOCGIFINDEX),
    CALL("change an interface", TOOLS, ENOTTY, SYS_ioctl, -1, SIOCSIFFLAGS),
    CALL("type into a terminal", TOOLS, ENOTTY, SYS_ioctl, -1, TIOCSTI),
    CALL("io_uring_setup", NOBODY, ENOSYS, SYS_io_uring_setup, 0),
    CALL("perf_event_open", NOBODY, ENOSYS, SYS_perf_event_open, 0),
    CALL("keyctl", NOBODY, ENOSYS, SYS_keyctl, -1),
    CALL("finit_module", NOBODY, ENOSYS, SYS_finit_module, -1),
#ifdef __x86_64__
    CALL("getpid of x32", NOBODY, ENOSYS, SYS_getpid | __X32_SYSCALL_BIT, 0),
#endif
};
/* clang-format on */

extern const char sanitizer_runtime __asm__("__sanitizer_set_report_path") __attribute__((weak));
extern const char gcov_runtime __asm__("__gcov_master") __attribute__((weak));

static bool is_allowed(const struct call *call, const struct role *role)
{
    unsigned bits = role->bit | (getauxval(AT_BASE) != 0 ? DYNAMIC : 0) |
                    (&sanitizer_runtime != NULL || &gcov_runtime != NULL ? TOOLS : 0);

    return (call->allowed & bits) != 0;
}

/* --- child processes --- */

enum { NO_FILTER = 255, KILLED = -SIGSYS };
enum mode { RETURNS_ERRORS, KILLS };

static void confine(const struct role *role)
{
    struct err err = {0};

    if (syscall_filter_install(&role->options, &err) < 0)
        _exit(NO_FILTER);
}

/* Returns the exit status, or the negative number of the signal. */
static int wait_for(pid_t pid)
{
    int status = 0;

    if (pid < 0 || waitpid(pid, &status, 0) != pid)
        abort();
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

typedef int (*body_fn)(const struct role *role, const struct call *call);

static int in_child(enum mode mode, body_fn body, const struct role *role, const struct call *call)
{
    pid_t pid = fork();

    if (pid == 0) {
        (void)signal(SIGSEGV, SIG_DFL); /* instead of cmocka's handler */
        (void)prctl(PR_SET_DUMPABLE, 0);
        (void)setenv("STEELLB_SECCOMP_KILL", mode == KILLS ? "true" : "false", 1);
        _exit(body(role, call));
    }
    return wait_for(pid);
}

/* qemu-user has no seccomp. */
static void skip_without_seccomp(void)
{
    if (prctl(PR_GET_SECCOMP) < 0)
        CANNOT_RUN("the kernel lacks seccomp");
}

/* --- the calls --- */

static int make_call(const struct role *role, const struct call *call)
{
    const long *a = call->arguments;

    confine(role);
    return syscall(call->number, a[0], a[1], a[2], a[3], a[4], a[5]) < 0 ? errno : 0;
}

static bool is_as_listed(const struct role *role, const struct call *call)
{
    int r = in_child(KILLS, make_call, role, call);

    if (is_allowed(call, role))
        return r >= 0 && r != NO_FILTER;
    return r == KILLED && in_child(RETURNS_ERRORS, make_call, role, call) == call->error;
}

static void each_role_has_its_calls(void **state)
{
    size_t wrong = 0;

    (void)state;
    skip_without_seccomp();
    for (const struct role *role = roles; role < roles + ARRAY_SIZE(roles); role++) {
        for (const struct call *call = calls; call < calls + ARRAY_SIZE(calls); call++) {
            if (is_as_listed(role, call))
                continue;
            print_error("%s: \"%s\" must %s\n", role->name, call->name,
                        is_allowed(call, role) ? "be allowed" : "be refused with its error");
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

#ifdef __x86_64__
/* 20 is getpid on i386, and writev on amd64. `role` NULL: without a filter. */
static int call_as_i386(const struct role *role, const struct call *unused)
{
    int r = 20;

    (void)unused;
    if (role != NULL)
        confine(role);
    __asm__ volatile("int $0x80" : "+a"(r) : : "r8", "r9", "r10", "r11", "memory");
    return r < 0 ? -r : 0;
}

static void another_abi_is_refused(void **state)
{
    (void)state;
    skip_without_seccomp();
    if (in_child(KILLS, call_as_i386, NULL, NULL) != 0)
        skip();
    assert_int_equal(in_child(KILLS, call_as_i386, roles, NULL), KILLED);
    assert_int_equal(in_child(RETURNS_ERRORS, call_as_i386, roles, NULL), ENOSYS);
}
#endif

/* --- threads and processes --- */

static int refused_call(void)
{
    return unshare(0) < 0 ? errno : 0;
}

struct thread {
    pthread_t id;
    pthread_mutex_t start;
    int error;
};

static void *thread_main(void *arg)
{
    struct thread *t = arg;

    pthread_mutex_lock(&t->start);
    t->error = refused_call();
    pthread_mutex_unlock(&t->start);
    return NULL;
}

static int call_in_earlier_thread(const struct role *role, const struct call *unused)
{
    struct thread t = {.start = PTHREAD_MUTEX_INITIALIZER};

    (void)unused;
    pthread_mutex_lock(&t.start);
    if (pthread_create(&t.id, NULL, thread_main, &t) != 0)
        return EAGAIN;
    confine(role);
    pthread_mutex_unlock(&t.start);
    pthread_join(t.id, NULL);
    return t.error;
}

static int call_in_later_thread(const struct role *role, const struct call *unused)
{
    struct thread t = {.start = PTHREAD_MUTEX_INITIALIZER};

    (void)unused;
    confine(role);
    if (pthread_create(&t.id, NULL, thread_main, &t) != 0)
        return EAGAIN;
    pthread_join(t.id, NULL);
    return t.error;
}

static int call_in_later_process(const struct role *role, const struct call *unused)
{
    pid_t pid;

    (void)unused;
    confine(role);
    pid = fork();
    if (pid == 0)
        _exit(refused_call());
    return wait_for(pid);
}

static void all_threads_and_children_have_the_filter(void **state)
{
    (void)state;
    skip_without_seccomp();
    for (const struct role *role = roles; role < roles + ARRAY_SIZE(roles); role++) {
        assert_int_equal(in_child(RETURNS_ERRORS, call_in_earlier_thread, role, NULL), ENOSYS);
        assert_int_equal(in_child(RETURNS_ERRORS, call_in_later_thread, role, NULL), ENOSYS);
        if ((role->bit & DAEMONS) != 0)
            assert_int_equal(in_child(RETURNS_ERRORS, call_in_later_process, role, NULL), ENOSYS);
    }
}

/* glibc tries clone3() first, so even a filter that kills must answer it. */
static void clone3_is_absent(void **state)
{
    const struct call clone3 = {.number = SYS_clone3};

    (void)state;
    skip_without_seccomp();
    for (const struct role *role = roles; role < roles + ARRAY_SIZE(roles); role++)
        assert_int_equal(in_child(KILLS, make_call, role, &clone3), ENOSYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_role_has_its_calls),
#ifdef __x86_64__
        cmocka_unit_test(another_abi_is_refused),
#endif
        cmocka_unit_test(all_threads_and_children_have_the_filter),
        cmocka_unit_test(clone3_is_absent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
