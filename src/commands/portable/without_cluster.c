/* SPDX-License-Identifier: Apache-2.0 */
/* WebAssembly has check, plan and explain on files. Everything else only says so. */
#include "adopt/adopt.h"
#include "cli/cli.h"
#include "cli/complete.h"
#include "cli/edition.h"
#include "cli/explain_ask.h"
#include "cli/input.h"
#include "cli/input_live.h"
#include "cli/patience.h"
#include "cli/status_history.h"
#include "cli/status_speaker.h"
#include "control_plane/control_plane.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <yaml.h>

const char *edition_note(void)
{
    return "WebAssembly has only plan, check and explain, on files.\n";
}

size_t edition_libraries(struct edition_library ret[EDITION_LIBRARIES_MAX])
{
    ret[0] = (struct edition_library){"jansson", jansson_version_str()};
    ret[1] = (struct edition_library){"libyaml", yaml_get_version_string()};
    return 2;
}

/* --- commands --- */

static int needs_native(const char *command, int, char **)
{
    fprintf(stderr,
            "steellb %s: WebAssembly lacks this command; use the program for Linux or macOS\n",
            command);
    return CLI_UNREADABLE;
}

int cli_reserve(int argc, char **argv)
{
    return needs_native("reserve", argc, argv);
}

int cli_rebalance(int argc, char **argv)
{
    return needs_native("rebalance", argc, argv);
}

int control_plane_main(int argc, char **argv)
{
    return needs_native("control-plane", argc, argv);
}

int cli_status(int argc, char **argv)
{
    return needs_native("status", argc, argv);
}

int cli_drain(int argc, char **argv)
{
    return needs_native("drain", argc, argv);
}

int adopt_main(int argc, char **argv)
{
    return needs_native("adopt", argc, argv);
}

int configmaptocrs_main(int argc, char **argv)
{
    return needs_native("configmaptocrs", argc, argv);
}

int cli_completion(int argc, char **argv)
{
    return needs_native("completion", argc, argv);
}

int cli_complete(command_fn, int argc, char **argv)
{
    return needs_native("completion", argc, argv);
}

/* --- a cluster --- */

NODISCARD static int only_files(struct err *err)
{
    return err_set(
        err, -ENOTSUP,
        "WebAssembly reads only files (-f); for a cluster, use the program for Linux or macOS");
}

int input_read_cluster(struct input *, const struct cluster_access *, const struct plan_options *,
                       struct err *err)
{
    return only_files(err);
}

int input_live_read(void *, const json_t *, json_t **, struct err *err)
{
    return only_files(err);
}

int input_live_read_pods(void *, const struct object *, struct store *, struct err *err)
{
    return only_files(err);
}

void input_live_done(struct input_live *)
{
}

/* --- speakers: not reached without a cluster or a control socket --- */

int explain_sent(struct plan_steps *, const struct decide_service *, const char *, struct err *err)
{
    return only_files(err);
}

json_t *explain_status(const char *)
{
    return NULL;
}

int explain_find_run(struct cli_options *, struct arena *, struct err *)
{
    return 0;
}

int explain_asked_here(struct plan_steps *, const struct plan *, const char *, struct err *err)
{
    return only_files(err);
}

bool patience_pause(struct patience *)
{
    return false;
}

void explain_asked(struct plan_steps *, const struct plan *, struct explain_exec *)
{
}

json_t *status_history_here(const char *, const char *, struct err *err)
{
    (void)only_files(err); /* the code is in `err` */
    return NULL;
}

json_t *status_history_ask(struct store *, const struct cluster_access *, const char *)
{
    return NULL;
}

void status_history_print(const json_t *, bool)
{
}
