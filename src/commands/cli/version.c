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
    "Usage: steellb version [OPTION]...\n"
    "Show the version, the commit, the compatible MetalLB release and the library versions.\n"
    "\n" HELP_OUTPUT "      --json                This is short for `-o json`.\n"
    "  -h, --help                Show the help.\n";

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
    struct cluster_access unused = {0}; /* global options are valid with this command, too */
    bool as_json = false;
    const struct flag flags[] = {
        {"json", FLAG_BOOL, .value = &as_json},
        {"output,o", FLAG_CALL, FLAG_TAKE(cli_take_output, &as_json),
         .help = "-o must be text or json"},
        CLUSTER_FLAGS(&unused, &unused.namespace),
        {"help,h", FLAG_HELP, .help = version_help},
    };
    int status = CLI_OK,
        first = flags_getopt("version", flags, ARRAY_SIZE(flags), argc, argv, &status);

    if (first < 0)
        return status;
    if (first < argc)
        return flags_usage_error("version", "unexpected argument '%s'", argv[first]);
    if (as_json)
        print_json();
    else
        print_text();
    return CLI_OK;
}
