/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb version`. */
#include "base/build.h"
#include "base/text.h"
#include "cli/cli.h"

#include <event2/event.h>
#include <gnu/libc-version.h>
#include <jansson.h>
#include <nghttp2/nghttp2.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <yaml.h>
#include <zlib.h>

#define METALLB_VERSION "0.16.2"

static const char version_help[] =
    "Usage: steellb version [--json]\n"
    "Show the version, the release of MetalLB that it matches, and the libraries in use.\n"
    "\n"
    "      --json\n"
    "  -h, --help\n";

static const char *openssl_version(void)
{
    return OpenSSL_version(OPENSSL_VERSION_STRING);
}

static const char *nghttp2_text(void)
{
    return nghttp2_version(0)->version_str;
}

/* Versions are read at run time, because the libraries are linked dynamically. libmnl has no
 * function for it. */
static const struct {
    const char *name;
    const char *(*version)(void);
} libraries[] = {
    {"glibc", gnu_get_libc_version}, {"jansson", jansson_version_str},
    {"libevent", event_get_version}, {"libyaml", yaml_get_version_string},
    {"nghttp2", nghttp2_text},       {"openssl", openssl_version},
    {"zlib", zlibVersion},
};

static void print_text(void)
{
    printf("steellb %s\nmatches MetalLB " METALLB_VERSION "\ncommit %s\n", build_version(),
           build_commit());
    fputs("uses", stdout);
    for (size_t i = 0; i < ARRAY_SIZE(libraries); i++)
        printf("%s %s %s", i > 0 ? "," : "", libraries[i].name, libraries[i].version());
    fputc('\n', stdout);
}

static void print_json(void)
{
    printf(
        "{\"kind\": \"Version\", \"version\": 1,\n\"steellb\": \"%s\", \"metallb\": \"%s\", \"commit\": \"%s\",\n"
        "\"libraries\": {",
        build_version(), METALLB_VERSION, build_commit());
    for (size_t i = 0; i < ARRAY_SIZE(libraries); i++)
        printf("%s\"%s\": \"%s\"", i > 0 ? ", " : "", libraries[i].name, libraries[i].version());
    fputs("}}\n", stdout);
}

int cli_version(int argc, char **argv)
{
    if (argc > 1 && (str_eq(argv[1], "--help") || str_eq(argv[1], "-h"))) {
        fputs(version_help, stdout);
        return CLI_OK;
    }
    if (argc > 2 || (argc == 2 && !str_eq(argv[1], "--json")))
        return cli_usage_error("version", "unexpected argument '%s'", argv[argc - 1]);
    if (argc == 2)
        print_json();
    else
        print_text();
    return CLI_OK;
}
