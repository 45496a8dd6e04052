/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Linked only into the static program. glibc and OpenSSL load shared modules that the host's
 * configuration names. Those are built for the host's C library, and would crash in this process.
 */
#include "base/macro.h"

#include <nss.h>
#include <openssl/crypto.h>

__attribute__((constructor)) static void ignore_host_modules(void)
{
    /* What the program and libevent can ask for. Names of hosts go to libevent's own resolver. */
    static const char *const databases[] = {"passwd", "hosts", "protocols", "services"};

    /* These fail only without memory. */
    for (size_t i = 0; i < ARRAY_SIZE(databases); i++)
        (void)__nss_configure_lookup(databases[i], "files");
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}
