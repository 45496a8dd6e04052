/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that work on a node. On macOS and in WebAssembly they only say so. */
#include "base/crash.h"
#include "cli/cli.h"
#include "cli/edition.h"
#include "controller/controller_main.h"
#include "run/run.h"
#include "speaker/speaker.h"

#include <stdio.h>

static int needs_linux(const char *command, int, char **)
{
    fprintf(stderr,
            "steellb %s: this command needs Linux; run it on a node, with the program for Linux\n",
            command);
    return CLI_UNREADABLE;
}

int run_main(int argc, char **argv)
{
    return needs_linux("run", argc, argv);
}

int controller_main(int argc, char **argv)
{
    return needs_linux("controller", argc, argv);
}

int speaker_main(int argc, char **argv)
{
    return needs_linux("speaker", argc, argv);
}

int pin_main(int argc, char **argv)
{
    return needs_linux("pin", argc, argv);
}

int cli_probe(int argc, char **argv)
{
    return needs_linux("probe", argc, argv);
}

int edition_check_speaker(const char *command)
{
    fprintf(
        stderr,
        "steellb %s: asking a speaker on this machine needs Linux; to ask those of a cluster, use `kubectl steellb %s`\n",
        command, command);
    return CLI_UNREADABLE;
}

/* macOS and WebAssembly runtimes write their own crash reports. */
void crash_install(void)
{
}
