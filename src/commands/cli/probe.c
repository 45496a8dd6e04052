/* SPDX-License-Identifier: Apache-2.0 */
/* `steellb probe`: tests addresses as a client on this network would. */
#include "probe/probe.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/print.h"
#include "cli/probe_modes.h"
#include "net/loop.h"
#include "probe/diagnosis.h"
#include "probe/own_station.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

enum { TARGETS_MAX = TCP_CONNECT_MAX };

static const char help[] =
    "Usage: steellb probe ADDRESS[:PORT]... [OPTION]...\n"
    "Resolve each IP with ARP or NDP, and then test whether its TCP port accepts connections. Without a\n"
    "port, the IP is only resolved. Write an IPv6 address with a port as [2001:db8::1]:443.\n"
    "\n"
    "The probe bypasses this machine's kube-proxy, and resets the connection before the application sees\n"
    "it. It requires root or CAP_NET_RAW.\n"
    "\n"
    "      --hops                Have the speaker on this machine test each hop of a Service IP.\n"
    "      --control-socket=PATH Reach that speaker at this socket.\n"
    "      --connect             Open a normal connection through this machine's routes, for example to a\n"
    "                            Pod.\n" HELP_OUTPUT "  -h, --help                Show the help.\n"
    "\n"
    "Exit status:\n"
    "    0  All IPs respond.\n"
    "    1  An IP does not respond, or the test was inconclusive.\n"
    "    2  The command line is invalid, CAP_NET_RAW is missing, or no interface leads to an IP.\n";

struct target {
    struct ip ip;
    uint16_t port;
    struct probe_path path;
    struct probe_fsm result;
    struct probing *probing;
};

struct probing {
    struct event_base *base;
    struct target targets[TARGETS_MAX];
    size_t count, open; /* open: probes still pending */
    bool json, tests_hops, connects;
    const char *control_socket;
};

/* --- the command line --- */

/* "192.0.2.1", "192.0.2.1:443", "2001:db8::1", "[2001:db8::1]:443" */
static bool parse_target(struct target *ret, const char *text)
{
    const char *colon = strrchr(text, ':');
    bool in_brackets = text[0] == '[';
    CLEANUP(xfreep) char *address = NULL;
    uint64_t port;
    size_t len;

    if (ip_parse(&ret->ip, text))
        return true;
    if (colon == NULL || colon == text || in_brackets != (colon[-1] == ']'))
        return false;
    len = (size_t)(colon - text) - (in_brackets ? 2 : 0);
    address = xstrndup(text + (in_brackets ? 1 : 0), len);
    if (!parse_uint(&port, colon + 1, 1, UINT16_MAX))
        return false;
    ret->port = (uint16_t)port;
    return ip_parse(&ret->ip, address) && in_brackets == (ret->ip.family == IP_V6);
}

/* Returns the exit status, or -1 to go on. */
static int parse(struct probing *p, int argc, char **argv)
{
    const struct flag flags[] = {
        {"output,o", FLAG_CALL, FLAG_TAKE(cli_take_output, &p->json),
         .help = "-o must be text or json"},
        {"hops", FLAG_BOOL, .value = &p->tests_hops},
        {"control-socket", FLAG_STRING, .value = &p->control_socket},
        {"connect", FLAG_BOOL, .value = &p->connects},
        {"help,h", FLAG_HELP, .help = help},
    };
    int status = CLI_OK,
        first = flags_getopt("probe", flags, ARRAY_SIZE(flags), argc, argv, &status);

    if (first < 0)
        return status;
    if (first == argc || argc - first > TARGETS_MAX)
        return flags_usage_error("probe", "name 1 to %d addresses", TARGETS_MAX);
    for (int i = first; i < argc; i++) {
        if (!parse_target(&p->targets[p->count++], argv[i]))
            return flags_usage_error("probe", "'%s' is not an ADDRESS or ADDRESS:PORT", argv[i]);
    }
    return -1;
}

/* --- probing --- */

static void on_end(void *arg, const struct probe_fsm *f)
{
    struct target *t = arg;

    t->result = *f;
    if (--t->probing->open == 0)
        event_base_loopbreak(t->probing->base);
}

static int ask(struct probing *p, struct prober *prober, const struct interfaces *interfaces,
               struct routes *routes, struct err *err)
{
    for (size_t i = 0; i < p->count; i++) {
        struct target *t = &p->targets[i];
        struct probe_question q = {.ip = t->ip, .port = t->port};
        int r;

        t->probing = p;
        if (!probe_path_find(&t->path, interfaces, routes, t->ip))
            return err_set(err, -EHOSTUNREACH,
                           "%s: this machine has no interface towards it, or the address itself",
                           ip_format(t->ip).s);
        q.via = t->path.via;
        r = prober_ask(prober, &t->path, &q, on_end, t);
        if (r < 0)
            return err_set(err, r, "packet socket on %s: %s", t->path.interface, strerror(-r));
        p->open++;
    }
    return 0;
}

static void ignore(void *)
{
}

static int probe_all(struct probing *p, struct err *err)
{
    CLEANUP(prober_freep) struct prober *prober = prober_new(p->base);
    CLEANUP(routes_freep) struct routes *routes = NULL;
    struct interfaces *interfaces;
    int r = routes_new(&routes, p->base, NULL, NULL, err);

    if (r >= 0)
        r = interfaces_new(&interfaces, p->base, ignore, NULL, err);
    if (r < 0)
        return r;
    r = ask(p, prober, interfaces, routes, err);
    if (r >= 0 && event_base_dispatch(p->base) < 0)
        r = err_set(err, -EIO, "the event loop failed");
    for (size_t i = 0; r >= 0 && i < p->count; i++)
        own_station_add(&p->targets[i].result, &p->targets[i].path, interfaces);
    interfaces_free(interfaces);
    return r;
}

/* --- the output --- */

static bool is_good(const struct target *t)
{
    return t->result.result == PROBE_ANSWERS || t->result.result == PROBE_HAS_STATION;
}

/* This machine stands for a client, so silence needs no further evidence. */
static void add_text(struct text *text, const struct target *t)
{
    diagnosis_add_text(text, &(struct observation){.probe = &t->result, .has_answered = true});
}

static json_t *document(const struct target *t)
{
    CLEANUP(text_done) struct text text = {0};
    json_t *stations = json_array(), *object;

    add_text(&text, t);
    for (unsigned i = 0; i < t->result.station_count; i++)
        json_array_append_new(stations, json_string(mac_format(t->result.stations[i]).s));
    object = json_pack("{s:s, s:s, s:s, s:s, s:o}", "address", ip_format(t->ip).s, "result",
                       probe_result_name(t->result.result), "text", text_str(&text), "interface",
                       t->path.interface, "stations", stations);
    json_object_set_new(object, "via", json_string(ip_format(t->path.via).s));
    if (t->port != 0)
        json_object_set_new(object, "port", json_integer(t->port));
    if (t->result.result == PROBE_REJECTED)
        json_object_set_new(object, "rejection",
                            json_string(probe_rejection_name(t->result.rejection)));
    if (is_good(t))
        json_object_set_new(object, "milliseconds",
                            json_real((double)t->result.took_ns / (double)NS_PER_MS));
    return object;
}

static int print(const struct probing *p)
{
    json_t *all = json_array();
    int status = CLI_OK;

    for (size_t i = 0; i < p->count; i++) {
        const struct target *t = &p->targets[i];
        CLEANUP(text_done) struct text text = {0};

        add_text(&text, t);
        if (!p->json && is_good(t))
            printf("ok      %s, asked on %s\n", text_str(&text), t->path.interface);
        else if (!p->json)
            printf("%-7s %s\n", t->result.result == PROBE_RETURNED ? "unknown" : "broken",
                   text_str(&text));
        json_array_append_new(all, document(t));
        status = is_good(t) ? status : CLI_FAULTS;
    }
    if (p->json) {
        report_json_dump(stdout, all, JSON_INDENT(2) | JSON_REAL_PRECISION(4));
        fputs("\n", stdout);
    }
    json_decref(all);
    return status;
}

static int run_mode(const struct probing *p)
{
    struct tcp_attempt targets[TARGETS_MAX] = {0};

    if (p->tests_hops && p->connects)
        return flags_usage_error("probe", "give either --hops or --connect");
    for (size_t i = 0; i < p->count; i++) {
        targets[i] = (struct tcp_attempt){.ip = p->targets[i].ip, .port = p->targets[i].port};
        if (targets[i].port == 0)
            return flags_usage_error("probe", "--hops and --connect need ADDRESS:PORT");
    }
    return p->connects ? probe_connect(targets, p->count, p->json)
                       : probe_hops(targets, p->count, p->control_socket, p->json);
}

int cli_probe(int argc, char **argv)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) struct probing *p = xcalloc(1, sizeof(*p));
    int status = parse(p, argc, argv);

    if (status >= 0)
        return status;
    if (p->tests_hops || p->connects)
        return run_mode(p);
    p->base = loop_new();
    if (p->base == NULL) {
        fputs("steellb probe: no event loop\n", stderr);
        return CLI_UNREADABLE;
    }
    if (probe_all(p, &err) < 0) {
        fprintf(stderr, "steellb probe: %s\n", err_text(&err));
        status = CLI_UNREADABLE;
    } else {
        status = print(p);
    }
    event_base_free(p->base);
    return status;
}
