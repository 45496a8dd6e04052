/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Logs a fatal signal to stderr, with the version and a backtrace for addr2line. The process then
 * dies of that signal. PID 1 cannot, and exits with 128 plus its number instead.
 */
#pragma once

/* Forked children inherit the handlers. Those of a sanitizer stay in place. */
void crash_install(void);

/* Runs the job of a new thread, so that a crash is logged even if its stack has overflowed. */
void *crash_guard(void *(*job)(void *arg), void *arg);
