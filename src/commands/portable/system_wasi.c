/* SPDX-License-Identifier: Apache-2.0 */
/* base/system.h for WebAssembly with WASI 0.1, which has no processes, sockets or mappings. */
#include "base/system.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <unistd.h>

/* WASI has no working directory: relative paths begin at "/", unless the host passes PWD. */
__attribute__((constructor)) static void enter_working_directory(void)
{
    const char *folder = getenv("PWD");

    if (folder != NULL)
        (void)chdir(folder); /* fails if the host shares the folder as "." */
}

struct system_library system_libc(void)
{
    return (struct system_library){.name = "wasi", .version = "0.1"};
}

struct timespec system_modified(const struct stat *st)
{
    return st->st_mtim;
}

struct timespec system_changed(const struct stat *st)
{
    return st->st_ctim;
}

bool system_parse_address(void *ret, int family, const char *text)
{
    return inet_pton(family, text, ret) == 1;
}

void *system_pages_new(size_t len)
{
    return malloc(len);
}

void *system_pages_grow(void *pages, size_t, size_t new_len)
{
    return realloc(pages, new_len);
}

void system_pages_discard(void *pages, size_t)
{
    (void)pages; /* the memory of a module never shrinks */
}

void system_pages_free(void *pages, size_t)
{
    free(pages);
}
