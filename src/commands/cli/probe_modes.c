/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/probe_modes.h"

#include "cli/cli.h"
#include "cli/print.h"
#include "cli/status_speaker.h"
#include "model/finding_json.h"
#include "probe/probe_fsm.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

enum { HOPS_TIMEOUT_S = 18 };

int probe_hops(const struct tcp_attempt *targets, size_t count, const char *control_socket,
               bool as_json)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text request = {0};
    struct finding f;
    json_t *reply;

    text_printf(&request, "path %s", ip_format(targets[0].ip).s);
    for (size_t i = 0; i < count; i++) {
        if (!ip_eq(targets[i].ip, targets[0].ip))
            return flags_usage_error("probe", "--hops tests the ports of one IP at a time");
        text_printf(&request, " %u", targets[i].port);
    }
    if (status_ask_within(&reply, control_socket, text_str(&request), HOPS_TIMEOUT_S, &err) < 0) {
        fprintf(stderr, "steellb probe: %s\n", err_text(&err));
        return CLI_UNREADABLE;
    }
    (void)finding_decode(&f, reply, a); /* an unknown cause counts as inconclusive */
    if (as_json)
        report_json_dump(stdout, reply, JSON_INDENT(2));
    json_decref(reply);
    term_print(&(struct term){.out = stdout}, TERM_PLAIN, "%s\n",
               as_json           ? ""
               : *f.text != '\0' ? f.text
                                 : "inconclusive: no probe and no client connection was captured");
    return f.cause == CAUSE_ACCEPTED ? CLI_OK : CLI_FAULTS;
}

/* The reset then takes the place of the last ACK, and the application sees no connection. */
static void delay_ack(int fd)
{
    const int off = 0;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof(off));
}

static enum probe_result result_of(int error)
{
    if (error == ECONNREFUSED)
        return PROBE_RESET;
    if (error == ETIMEDOUT)
        return PROBE_SILENT;
    return error == 0 ? PROBE_ANSWERS : PROBE_REJECTED;
}

int probe_connect(struct tcp_attempt *targets, size_t count, bool as_json)
{
    json_t *all = json_array();
    int status = CLI_OK;

    tcp_connect_all(targets, count, delay_ack);
    for (const struct tcp_attempt *t = targets; t < targets + count; t++) {
        /* A blackhole route gives EINVAL. */
        const char *text =
            t->error == 0 ? "Connected" : strerror(t->error == EINVAL ? EHOSTUNREACH : t->error);

        json_array_append_new(all, json_pack("{s:s, s:i, s:s, s:s}", "address", ip_format(t->ip).s,
                                             "port", t->port, "result",
                                             probe_result_name(result_of(t->error)), "text", text));
        if (!as_json)
            printf("%-7s %s port %u: %s\n", t->error == 0 ? "ok" : "broken", ip_format(t->ip).s,
                   t->port, text);
        status = t->error == 0 ? status : CLI_FAULTS;
    }
    if (as_json) {
        report_json_dump(stdout, all, JSON_INDENT(2));
        fputs("\n", stdout);
    }
    json_decref(all);
    return status;
}
