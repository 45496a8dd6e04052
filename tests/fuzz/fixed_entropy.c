/* SPDX-License-Identifier: Apache-2.0 */
/* With random keys of hash tables or names of files, an input would take other branches in each
 * run. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

int __wrap_getentropy(void *bytes, size_t len);
char *__wrap_mkdtemp(char *pattern);

int __wrap_getentropy(void *bytes, size_t len)
{
    memset(bytes, 1, len);
    return 0;
}

char *__wrap_mkdtemp(char *pattern)
{
    char *digits = pattern + strlen(pattern) - strlen("XXXXXX");

    for (unsigned i = 0; i < 1000000; i++) {
        snprintf(digits, sizeof("XXXXXX"), "%06u", i);
        if (mkdir(pattern, 0700) == 0)
            return pattern;
        if (errno != EEXIST)
            break;
    }
    return NULL;
}
