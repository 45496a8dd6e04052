/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb version`. */
#include "base/build.h"
#include "base/system.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/edition.h"

#include <stdio.h>

#define METALLB_VERSION "0.16.2"

static const char version_help[] =
    "Usage: steellb version [--json]\n"
    "Show the version, the release of MetalLB that it matches, and the libraries in use.\n"
    "\n"
    "      --json\n"
    "  -h, --help\n";

static void print_text(void)
{
    struct edition_library libraries[EDITION_LIBRARIES_MAX];
    struct system_library libc = system_libc();
    size_t count = edition_libraries(libraries);

    printf("steellb %s\nmatches MetalLB " METALLB_VERSION "\ncommit %s\n", build_version(),
           build_commit());
    printf("uses %s %s", libc.name, libc.version);
    for (size_t i = 0; i < count; i++)
        printf(", %s %s", libraries[i].name, libraries[i].version);
    fputc('\n', stdout);
}

static void print_json(void)
{
    struct edition_library libraries[EDITION_LIBRARIES_MAX];
    struct system_library libc = system_libc();
    size_t count = edition_libraries(libraries);

    printf(
        "{\"kind\": \"Version\", \"version\": 1,\n\"steellb\": \"%s\", \"metallb\": \"%s\", \"commit\": \"%s\",\n"
        "\"libraries\": {\"%s\": \"%s\"",
        build_version(), METALLB_VERSION, build_commit(), libc.name, libc.version);
    for (size_t i = 0; i < count; i++)
        printf(", \"%s\": \"%s\"", libraries[i].name, libraries[i].version);
    fputs("}}\n", stdout);
}

int cli_version(int argc, char **argv)
{
    if (argc > 1 && (str_eq(argv[1], "--help") || str_eq(argv[1], "-h"))) {
        fputs(version_help, stdout);
        return CLI_OK;
    }
    if (argc > 2 || (argc == 2 && !str_eq(argv[1], "--json")))
        return flags_usage_error("version", "unexpected argument '%s'", argv[argc - 1]);
    if (argc == 2)
        print_json();
    else
        print_text();
    return CLI_OK;
}
