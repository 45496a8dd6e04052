/* SPDX-License-Identifier: Apache-2.0 */
/* What the commands for clusters would ask of this machine if it were a node. For macOS. */
#include "cli/cli.h"
#include "cli/edition.h"
#include "cli/speaker_socket.h"
#include "control_plane/control_plane.h"

#include <errno.h>
#include <stdio.h>

const char *edition_note(void)
{
    return "run, controller, speaker, pin and probe need the program for Linux.\n";
}

bool control_plane_is_here(struct ip)
{
    return false;
}

int control_plane_check(const struct control_plane *)
{
    fputs(
        "steellb control-plane: --check needs Linux; run it on each node, with the program for Linux\n",
        stderr);
    return CLI_UNREADABLE;
}

/* Not reached, since edition_check_speaker refuses first. */
int speaker_socket_request(int *, const char *, const char *, int, struct err *err)
{
    return err_set(err, -ENOTSUP, "a speaker needs Linux");
}
