/* SPDX-License-Identifier: Apache-2.0 */
/* With a random key for the hash tables, an input would take other branches in each run. */
#include <string.h>

int __wrap_getentropy(void *bytes, size_t len);

int __wrap_getentropy(void *bytes, size_t len)
{
    memset(bytes, 1, len);
    return 0;
}
