/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/status_speaker.h"

#include "base/duration.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/mono.h"
#include "cli/cli.h"
#include "cli/edition.h"
#include "cli/print.h"
#include "cli/speaker_socket.h"
#include "cli/status_history.h"
#include "cli/status_nodes.h"
#include "diagnose/feature_text.h"
#include "diagnose/slow_peers.h"
#include "model/json_text.h"
#include "status/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- members of an answer --- */

/* 0 when the member is missing */
enum { PATIENCE_S = 10 };

static long long value_number(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* Adds an array of strings as "eth0,eth1". */
static void value_add_names(struct text *out, const json_t *array, const char *when_empty)
{
    const json_t *name;
    size_t i;

    if (json_array_size(array) == 0)
        text_add(out, when_empty);
    json_array_foreach(array, i, name)
        text_printf(out, "%s%s", i > 0 ? "," : "", json_string_value(name));
}

/* --- the control socket --- */

/* An answer with 2,000 addresses has about 600 KiB. */
#define ANSWER_MAX ((size_t)64 << 20)

/* Appends to `t`. Returns 0 at the end. */
static ssize_t read_some(int fd, struct text *t)
{
    char chunk[4096];
    ssize_t n;

    do
        n = read(fd, chunk, sizeof(chunk));
    while (n < 0 && errno == EINTR);
    if (n < 0 && errno == ECONNRESET)
        return 0; /* also an end: it closed before it had read the request */
    if (n < 0)
        return errno == EAGAIN ? -ETIMEDOUT : -errno;
    text_add_n(t, chunk, (size_t)n);
    return n;
}

static int refusal_of(const json_t *answer, struct err *err)
{
    const char *why = json_string_value(json_object_get(answer, "error"));

    return why != NULL ? err_set(err, -EINVAL, "the speaker says: %s", why) : 0;
}

/* --- the control socket: answers that are one document --- */

int status_ask(json_t **ret, const char *path, const char *request, struct err *err)
{
    return status_ask_within(ret, path, request, PATIENCE_S, err);
}

int status_ask_within(json_t **ret, const char *path, const char *request, int seconds,
                      struct err *err)
{
    CLEANUP(text_done) struct text answer = {0};
    CLEANUP(fd_closep) int fd = -1;
    ssize_t n = 1;
    json_t *document;
    int r = speaker_socket_request(&fd, path, request, seconds, err);

    if (r < 0)
        return r;
    while (n > 0 && answer.len <= ANSWER_MAX)
        n = read_some(fd, &answer);
    if (n != 0)
        return err_set(err, n < 0 ? (int)n : -EMSGSIZE, "the answer: %s",
                       strerror(n < 0 ? (int)-n : EMSGSIZE));
    document = json_loadb(text_str(&answer), answer.len, 0, NULL);
    if (document == NULL)
        return err_set(err, -EBADMSG, "the answer was cut short");
    r = refusal_of(document, err);
    if (r < 0) {
        json_decref(document);
        return r;
    }
    *ret = document;
    return 0;
}

/* --- the control socket: lists --- */

struct lines {
    FILE *stream;
    char *line; /* owned */
    size_t cap;
};

static void lines_done(struct lines *l)
{
    if (l->stream != NULL)
        fclose(l->stream);
    free(l->line);
}

/* The next line without its line break; NULL at the end or after an error. */
static char *lines_next(struct lines *l)
{
    ssize_t n = getline(&l->line, &l->cap, l->stream);

    if (n < 0) /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): lines_done frees the line */
        return NULL;
    if (n > 0 && l->line[n - 1] == '\n')
        l->line[n - 1] = '\0';
    return l->line;
}

/* Reads the document, usually an error, that came instead of a list. It begins with `line`. */
static int no_list(struct lines *l, const char *line, struct err *err)
{
    CLEANUP(text_done) struct text answer = {0};
    json_t *document;
    int r;

    for (; line != NULL && answer.len < ANSWER_MAX; line = lines_next(l))
        text_add(&answer, line);
    document = json_loadb(text_str(&answer), answer.len, 0, NULL);
    r = refusal_of(document, err);
    json_decref(document);
    return r < 0 ? r : err_set(err, -EBADMSG, "the answer was cut short");
}

/* Calls `fn` for each line of the answer to a `routes` request: "[", routes with commas, "]". `fn`
 * may change the line. */
NODISCARD static int status_list(const char *path, const char *request,
                                 void (*fn)(void *arg, char *line), void *arg, struct err *err)
{
    CLEANUP(lines_done) struct lines l = {0};
    char *line;
    int fd, r = speaker_socket_request(&fd, path, request, PATIENCE_S, err);

    if (r < 0)
        return r;
    l.stream = fdopen(fd, "r");
    if (l.stream == NULL) {
        close(fd);
        return err_set(err, -ENOMEM, "%s", strerror(ENOMEM));
    }
    line = lines_next(&l);
    if (!str_eq(line, "["))
        return no_list(&l, line, err);
    while (line != NULL) {
        bool is_last = str_eq(line, "]");

        fn(arg, line);
        if (is_last)
            return 0;
        line = lines_next(&l);
    }
    return err_set(err, -EBADMSG, "the answer was cut short");
}

static struct duration_text seconds(const json_t *object, const char *key)
{
    return duration_format(value_number(object, key) * NS_PER_SEC);
}

/* --- BGP peers --- */

static void add_place(struct text *out, const json_t *p)
{
    text_printf(out, "%s: ", json_member_text(p, "name"));
    text_add(out, json_object_get(p, "address") != NULL ? json_member_text(p, "address")
                                                        : "no address yet");
    if (value_number(p, "port") != 179)
        text_printf(out, " port %lld", value_number(p, "port"));
    if (json_object_get(p, "interface") != NULL)
        text_printf(out, " on %s", json_member_text(p, "interface"));
    if (json_object_get(p, "vrf") != NULL)
        text_printf(out, " in VRF %s", json_member_text(p, "vrf"));
    if (json_object_get(p, "peerASN") != NULL)
        text_printf(out, ", AS %lld", value_number(p, "peerASN"));
    text_printf(out, ", %s for %s", json_member_text(p, "state"), seconds(p, "sinceSeconds").s);
    if (json_object_get(p, "nextDialSeconds") != NULL)
        text_printf(out, ", next attempt in %s", seconds(p, "nextDialSeconds").s);
    text_add(out, "\n");
}

static void add_resolved(struct text *out, const json_t *p)
{
    if (json_object_get(p, "peerFrom") != NULL)
        text_add(out, "    the peer is the node's default gateway\n");
    if (json_object_get(p, "sourceFrom") != NULL && json_object_get(p, "sourceAddress") != NULL)
        text_printf(out, "    source address %s, selected from %s\n",
                    json_member_text(p, "sourceAddress"), json_member_text(p, "sourceFrom"));
    if (json_object_get(p, "asnFromNode") != NULL)
        text_printf(out, "    local AS %lld; the Node has the annotation " ANNOTATION_ASN "\n",
                    value_number(p, "localASN"));
}

static void add_session(struct text *out, const json_t *p)
{
    if (json_object_get(p, "families") == NULL)
        return;
    text_printf(out, "    %s from %s, families ", json_member_text(p, "class"),
                json_member_text(p, "localAddress"));
    value_add_names(out, json_object_get(p, "families"), "none");
    if (value_number(p, "holdSeconds") > 0)
        text_printf(out, ", hold time %s, keepalive %s", seconds(p, "holdSeconds").s,
                    seconds(p, "keepaliveSeconds").s);
    else
        text_add(out, ", no hold time");
    text_printf(out, "\n    %lld of %lld prefixes sent, %lld received\n",
                value_number(p, "prefixesSent"), value_number(p, "prefixesWanted"),
                value_number(p, "prefixesReceived"));
}

static void add_bfd(struct text *out, const json_t *bfd)
{
    if (bfd == NULL)
        return;
    text_printf(out, "    BFD %s for %s", json_member_text(bfd, "state"),
                seconds(bfd, "sinceSeconds").s);
    if (value_number(bfd, "detectMicroseconds") > 0)
        text_printf(out, ", detects in %s",
                    duration_format(value_number(bfd, "detectMicroseconds") * NS_PER_US).s);
    if (json_object_get(bfd, "diagnostic") != NULL)
        text_printf(out, ", last went down: %s", json_member_text(bfd, "diagnostic"));
    if (json_object_get(bfd, "refusedTtl") != NULL)
        text_printf(
            out, "; the peer's packets have a TTL of %lld, so lower minimumTtl in the BFDProfile",
            value_number(bfd, "refusedTtl"));
    text_add(out, "\n");
}

static void add_obstacles(struct text *out, const json_t *p)
{
    json_t *no_next_hop = json_object_get(p, "noNextHop"), *why;
    long long too_long = value_number(p, "prefixesTooLong");
    const uint32_t keeps_s = (uint32_t)value_number(p, "keepsDeadNodeSeconds");
    const char *name = json_member_text(p, "name"), *family;
    const struct string_list suited = {&name, json_is_true(json_object_get(p, "suitsShortHold"))};
    CLEANUP(arena_freep) struct arena *a = arena_new();

    json_object_foreach(no_next_hop, family, why)
        text_printf(out, "    no %s routes: %s\n", family, json_string_value(why));
    if (too_long > 0)
        text_printf(out, "    %lld route%s not fit into a message\n", too_long,
                    too_long == 1 ? " does" : "s do");
    if (json_object_get(p, "lastError") != NULL)
        text_printf(out, "    last error: %s\n", json_member_text(p, "lastError"));
    if (json_object_get(p, "hint") != NULL)
        text_printf(out, "    hint: %s\n", json_member_text(p, "hint"));
    if (keeps_s > 0)
        text_printf(out, "    note: %s\n",
                    slow_peers_text((struct string_list){&name, 1}, suited, keeps_s, a));
}

static void add_return(struct text *out, const json_t *p)
{
    if (json_object_get(p, "returnObstacle") != NULL)
        text_printf(out, "    replies may not leave the way their requests came: %s\n",
                    json_member_text(p, "returnObstacle"));
    else if (json_object_get(p, "return") != NULL && json_object_get(p, "families") != NULL)
        text_add(out, "    replies leave the way their requests came\n");
}

static void status_bgp_peers(struct text *out, const json_t *bgp)
{
    const json_t *p;
    size_t i;

    json_array_foreach(json_object_get(bgp, "peers"), i, p)
    {
        text_add(out, "  ");
        add_place(out, p);
        add_resolved(out, p);
        add_session(out, p);
        add_bfd(out, json_object_get(p, "bfd"));
        add_return(out, p);
        add_obstacles(out, p);
    }
}

/* --- BGP routes --- */

static const struct {
    const char *word, *text;
} states[] = {
    {"sent", "sent"},
    {"pending", "about to be sent"},
    {"no-session", "not sent: the session is not up"},
    {"no-family", "not sent: the session does not carry the family"},
    {"no-next-hop", "not sent: there is no next hop"},
    {"too-long", "not sent: it does not fit into a message"},
    {"absent", "not for this peer"},
};

static const char *state_text(const char *word)
{
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        if (str_eq(states[i].word, word))
            return states[i].text;
    }
    return word;
}

void status_bgp_route(struct text *out, const json_t *r)
{
    const json_t *communities = json_object_get(r, "communities");

    text_printf(out, "%s to %s: %s", json_member_text(r, "prefix"), json_member_text(r, "peer"),
                state_text(json_member_text(r, "state")));
    if (json_object_get(r, "localPref") != NULL)
        text_printf(out, ", localPref %lld", value_number(r, "localPref"));
    if (value_number(r, "med") > 0)
        text_printf(out, ", MED %lld", value_number(r, "med"));
    if (value_number(r, "asPathPrepend") > 0)
        text_printf(out, ", asPathPrepend %lld", value_number(r, "asPathPrepend"));
    if (json_array_size(communities) > 0) {
        text_add(out, ", communities ");
        value_add_names(out, communities, "");
    }
    if (value_number(r, "weight") > 0)
        text_printf(out, ", weight %lld", value_number(r, "weight"));
}

/* --- the command line --- */

const char status_help[] =
    "Usage: steellb status [bgp | routes [PREFIX] | history [SERVICE] | waiting] [OPTION]...\n"
    "Show the state of the speaker on this machine. With --cluster, or as `kubectl steellb status`, show\n"
    "all nodes and the cluster's current problems.\n"
    "\n"
    "  bgp                       Show the BGP sessions.\n"
    "  routes                    Show one speaker's BGP routes. Add a prefix or an IP to filter them.\n"
    "  history                   Show when and why IPs moved. Add [NAMESPACE/]NAME for one Service.\n"
    "  waiting                   Show the Services for which one speaker is waiting for kube-proxy.\n"
    "\n"
    "      --cluster             Read the cluster. Both --kubeconfig and --context imply this option.\n" HELP_ACCESS
    "  -n, --namespace=NS        Look for the Service given to 'history' in this namespace.\n" HELP_NAMESPACE
    "      --node=NODE           Query this node's speaker through `kubectl exec`.\n"
    "      --peer=NAME           Show only the routes to this BGPPeer.\n"
    "      --control-socket=PATH Query the local process at this socket. The default is\n"
    "                            " DEFAULT_CONTROL_SOCKET ", or otherwise " SPEAKER_CONTROL_SOCKET
    ".\n"
    "  -v, --verbose             For a cluster, also show the evidence, and shorten nothing.\n"
    "  -o, --output=FORMAT       Print text (the default) or json.\n"
    "  -h, --help                Show the help.\n"
    "\n"
    "Examples:\n"
    "  kubectl steellb status\n"
    "  kubectl steellb status history shop/web\n"
    "  kubectl steellb status routes --node oak\n"
    "\n"
    "Exit status:\n"
    "    0  The speaker responded, or the cluster has no problems.\n"
    "    1  The speaker did not respond, or the cluster has a problem. For 'bgp' on a cluster, a session\n"
    "       is down or unknown.\n"
    "    2  The command line is invalid, or reading the input or writing the output failed.\n";

static const char *take_service(struct status_options *o, const char *service)
{
    const char *slash = strchr(service, '/'), *name = slash != NULL ? slash + 1 : service;
    const char *namespace = slash != NULL ? service : "default";
    size_t len = slash != NULL ? (size_t)(slash - service) : strlen(namespace);

    if (len > DNS_LABEL_MAX || !dns_is_subdomain(namespace, len) ||
        !dns_is_subdomain(name, strlen(name)))
        return "a Service is named as NAMESPACE/NAME";
    (void)snprintf(o->service, sizeof(o->service), "%.*s/%s", (int)len, namespace, name); /* fits */
    return NULL;
}

/* Reads the words after the options. Returns NULL or the error. */
static const char *take_words(struct status_options *o, char **words, int count)
{
    struct prefix p;

    if (count == 0)
        return NULL;
    if (str_eq(words[0], "bgp"))
        o->part = STATUS_BGP;
    else if (str_eq(words[0], "routes"))
        o->part = STATUS_ROUTES;
    else if (str_eq(words[0], "history"))
        o->part = STATUS_HISTORY;
    else if (str_eq(words[0], "waiting"))
        o->part = STATUS_WAITING;
    else
        return "the parts are bgp, routes, history and waiting";
    if (count == 1)
        return NULL;
    if (o->part == STATUS_HISTORY && count == 2)
        return take_service(o, words[1]);
    if (o->part != STATUS_ROUTES || count > 2)
        return "one part at a time";
    if (!prefix_parse_or_address(&p, words[1]))
        return "routes are chosen by an address or a prefix";
    o->within = words[1];
    return NULL;
}

static bool take_peer(void *ret, const char *name)
{
    *(const char **)ret = name;
    return dns_is_subdomain(name, strlen(name));
}

int status_options_parse(struct status_options *ret, int argc, char **argv, int *ret_exit)
{
    struct status_options o = {0};
    const struct flag flags[] = {
        {"control-socket", FLAG_STRING, .value = &o.control_socket},
        {"output,o", FLAG_CALL, FLAG_TAKE(cli_take_output, &o.json),
         .help = "-o must be text or json"},
        {"json", FLAG_BOOL, .value = &o.json},
        {"peer", FLAG_CALL, FLAG_TAKE(take_peer, &o.peer),
         .help = "--peer must be the name of a BGPPeer"},
        {"help,h", FLAG_HELP, .help = status_help},
    };
    int first = flags_getopt("status", flags, ARRAY_SIZE(flags), argc, argv, ret_exit);
    const char *problem;

    if (first < 0)
        return -1;
    problem = take_words(&o, argv + first, argc - first);
    if (problem == NULL && o.peer != NULL && o.part != STATUS_ROUTES)
        problem = "--peer requires routes";
    if (problem != NULL) {
        *ret_exit = flags_usage_error("status", "%s", problem);
        return -1;
    }
    *ret = o;
    return 0;
}

/* --- the output --- */

static void add_addresses(struct text *out, const json_t *announcing)
{
    const json_t *a;
    size_t i, count = json_array_size(announcing);

    text_printf(out, "announcing %zu address%s\n", count, count == 1 ? "" : "es");
    json_array_foreach(announcing, i, a)
    {
        text_printf(out, "  %s on ", json_member_text(a, "address"));
        value_add_names(out, json_object_get(a, "interfaces"), "all interfaces");
        text_add(out, " for ");
        value_add_names(out, json_object_get(a, "services"), "-");
        text_printf(out,
                    ", since %lld s: %lld gratuitous frames sent, %lld requests, %lld answers\n",
                    value_number(a, "sinceSeconds"), value_number(a, "gratuitousSent"),
                    value_number(a, "requestsReceived"), value_number(a, "responsesSent"));
    }
}

/* Prints the probe counts, and lists only the addresses that do not answer. */
static void add_asked(struct text *out, const json_t *asked)
{
    CLEANUP(text_done) struct text lines = {0};
    const json_t *a;
    size_t i, count = json_array_size(asked), lost = 0;

    if (count == 0)
        return;
    json_array_foreach(asked, i, a)
    {
        bool is_untold = str_eq(json_member_text(a, "result"), "undecided");
        bool has_text = json_object_get(a, "text") != NULL;

        if (json_is_true(json_object_get(a, "answers")) || (is_untold && !has_text))
            continue;
        lost += !is_untold;
        text_printf(&lines, "  %s for %s: %s%s\n", json_member_text(a, "address"),
                    json_member_text(a, "service"), is_untold ? "inconclusive: " : "",
                    json_member_text(a, has_text ? "text" : "result"));
    }
    text_printf(out, "asking %zu address%s of other nodes, %zu do%s not answer\n%s", count,
                count == 1 ? "" : "es", lost, lost == 1 ? "es" : "", text_str(&lines));
}

static void add_waiting(struct text *out, const json_t *waiting)
{
    const json_t *service;
    size_t i;

    json_array_foreach(waiting, i, service)
        text_printf(out, "%s waits for the proxy of this node\n", json_string_value(service));
}

static void add_taken(struct text *out, const json_t *taken)
{
    const json_t *t;
    size_t i;

    json_array_foreach(taken, i, t)
        text_printf(out, "%s is left to %s, which answers for it but cannot be reached by gossip\n",
                    json_member_text(t, "address"),
                    json_member_text(t, json_object_get(t, "node") != NULL ? "node" : "mac"));
}

static void add_announcers(struct text *out, const json_t *service)
{
    const char *l2_node = json_string_value(json_object_get(service, "node"));
    const json_t *bgp_nodes = json_object_get(service, "bgpNodes");

    if (l2_node != NULL && json_is_true(json_object_get(service, "isWaiting")))
        text_printf(out, " waits until node %s finds no other host with the IP", l2_node);
    else if (l2_node != NULL)
        text_printf(out, " from node %s", l2_node);
    if (json_array_size(bgp_nodes) > 0) {
        text_add(out, l2_node != NULL ? ", by BGP from " : " by BGP from ");
        value_add_names(out, bgp_nodes, "");
    }
    if (l2_node == NULL && json_array_size(bgp_nodes) == 0)
        text_add(out, " not announced");
}

static void add_services(struct text *out, const json_t *services)
{
    const json_t *s;
    size_t i;

    json_array_foreach(services, i, s)
    {
        const json_t *answers = json_object_get(s, "endpointHereIsReady");

        text_printf(out, "  %s/%s ", json_member_text(s, "namespace"), json_member_text(s, "name"));
        value_add_names(out, json_object_get(s, "addresses"), "no address");
        if (json_object_get(s, "pending") != NULL)
            text_printf(out, ": %s", json_member_text(s, "pending"));
        else if (json_object_get(s, "answeredBy") != NULL)
            text_printf(out, " from %s", json_member_text(s, "answeredBy"));
        else
            add_announcers(out, s);
        if (json_object_get(s, "failedRequest") != NULL)
            text_printf(out, "; %s", json_member_text(s, "failedRequest"));
        if (answers != NULL)
            text_printf(out, "; the endpoint on this node is %sready",
                        json_is_true(answers) ? "" : "not ");
        text_add(out, "\n");
    }
}

static void add_steps(struct text *out, const json_t *links)
{
    const json_t *l;
    size_t i;

    json_array_foreach(links, i, l)
    {
        bool arp = json_is_true(json_object_get(l, "arp")),
             ndp = json_is_true(json_object_get(l, "ndp"));

        text_printf(out, "  %s: %s%s%s%s%s\n", json_member_text(l, "name"), arp ? "ARP" : "",
                    arp && ndp ? " and " : "", ndp ? "NDP" : "",
                    (arp || ndp) && json_object_get(l, "reason") != NULL ? ", " : "",
                    json_member_text(l, "reason"));
    }
}

static void add_link_warnings(struct text *out, const json_t *warnings)
{
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));

        if (text != NULL)
            text_printf(out, "warning: %s\n", text);
    }
}

static const char *member_state(const json_t *member)
{
    if (json_is_true(json_object_get(member, "keptOut")))
        return "kept out after a failure";
    return json_is_true(json_object_get(member, "alive")) ? "alive" : "not alive";
}

/* JSON lists all of them. Here, only those that another speaker turns off are of interest. */
static void add_features(struct text *out, const json_t *features)
{
    const char *heading = "features\n";

    for (size_t i = 0; i < json_array_size(features); i++) {
        const json_t *f = json_array_get(features, i);

        if (*json_member_text(f, "blockedBy") == '\0')
            continue;
        text_printf(out, "%s  %s: inactive, blocked by %s\n", heading,
                    feature_title_of_name(json_member_text(f, "name")),
                    json_member_text(f, "blockedBy"));
        heading = "";
    }
}

static void add_members(struct text *out, const json_t *status)
{
    const json_t *members = json_object_get(status, "members"), *m;
    size_t i;

    if (json_object_get(status, "nodeState") != NULL)
        text_printf(out, "state of this node: %s\n", json_member_text(status, "nodeState"));
    text_printf(out, "members; fast detection: %s\n", json_member_text(status, "fastDetection"));
    json_array_foreach(members, i, m)
    {
        text_printf(out, "  %s at %s port %lld: %s", json_member_text(m, "node"),
                    json_member_text(m, "address"), value_number(m, "port"), member_state(m));
        if (json_object_get(m, "fastObstacle") != NULL)
            text_printf(out, ", %s", json_member_text(m, "fastObstacle"));
        if (json_is_true(json_object_get(m, "fast")))
            text_printf(out, ", heard %lld ms ago", value_number(m, "heartbeatAgeMs"));
        if (json_object_get(m, "timeoutMs") != NULL)
            text_printf(out, ", timeout %lld ms", value_number(m, "timeoutMs"));
        if (json_object_get(m, "state") != NULL)
            text_printf(out, ", state %s", json_member_text(m, "state"));
        if (json_is_true(json_object_get(m, "waitsForProxy")))
            text_add(out, ", waits for kube-proxy");
        if (json_is_true(json_object_get(m, "alive")) &&
            json_is_false(json_object_get(m, "witness")))
            text_add(
                out,
                "; it takes no part in probes of nodes, so addresses stay on unreachable ones");
        text_add(out, "\n");
    }
    members = json_object_get(status, "unreachable");
    for (i = 0; i < json_array_size(members); i++)
        text_printf(out, "  %s\n", json_member_text(json_array_get(members, i), "text"));
}

static const char *draining_text(const json_t *status)
{
    return json_is_true(json_object_get(status, "draining")) ? ", drained" : "";
}

static void add_run(struct text *out, const json_t *status)
{
    const json_t *faults = json_object_get(status, "hostFaults");

    text_printf(out, "node %s, folder %s, up %lld s, %lld readings%s\n",
                json_member_text(status, "node"), json_member_text(status, "folder"),
                value_number(status, "upSeconds"), value_number(status, "readings"),
                draining_text(status));
    if (json_object_get(status, "refused") != NULL)
        text_printf(out, "NOT IN FORCE: the newest reading of the folder was refused: %s\n",
                    json_member_text(status, "refused"));
    for (size_t i = 0; i < json_array_size(faults); i++) {
        const char *fault = json_string_value(json_array_get(faults, i));

        text_printf(out, "FAULT OF THIS HOST: %s\n", fault != NULL ? fault : "");
    }
}

static void add_peers(struct text *out, const json_t *bgp)
{
    size_t count = json_array_size(json_object_get(bgp, "peers"));
    long long prefixes = value_number(bgp, "prefixes");

    text_printf(out, "%zu BGP peer%s, routes of %lld prefix%s\n", count, count == 1 ? "" : "s",
                prefixes, prefixes == 1 ? "" : "es");
    status_bgp_peers(out, bgp);
}

static void add_rules(struct text *out, const json_t *rules)
{
    if (json_object_get(rules, "obstacle") != NULL) {
        text_printf(out, "%s: %s\n",
                    json_is_true(json_object_get(rules, "answersPing"))
                        ? "NO RULES IN NFTABLES"
                        : "dead-node avoidance is not active",
                    json_member_text(rules, "obstacle"));
        return;
    }
    if (json_is_true(json_object_get(rules, "answersPing")))
        text_add(out, "announced addresses answer ping\n");
    if (value_number(rules, "divertedPorts") > 0) {
        text_add(out, "new connections to ");
        text_add_count(out, (size_t)value_number(rules, "divertedPorts"), "port", "ports");
        text_add(out, " avoid dead nodes if kube-proxy forwards them\n");
    } else if (json_is_true(json_object_get(rules, "avoidsDeadNodes"))) {
        text_add(out, "no connections need to avoid a dead node\n");
    } else if (json_object_get(rules, "diversionObstacle") != NULL) {
        text_printf(out, "dead-node avoidance is not active: %s\n",
                    json_member_text(rules, "diversionObstacle"));
    }
}

static void add_protection(struct text *out, const json_t *protection)
{
    const json_t *reasons = json_object_get(protection, "reasons");

    if (json_is_true(json_object_get(protection, "active")))
        text_printf(out, "connections that would survive this node's death: %lld; others: %lld\n",
                    json_integer_value(json_object_get(protection, "protected")),
                    json_integer_value(json_object_get(protection, "unprotected")));
    else if (protection != NULL)
        text_printf(out, "no connection would survive this node's death: %s\n",
                    json_member_text(protection, "reason"));
    for (size_t i = 0; i < json_array_size(reasons); i++)
        text_printf(out, "  %lld: %s\n",
                    json_integer_value(json_object_get(json_array_get(reasons, i), "count")),
                    json_member_text(json_array_get(reasons, i), "reason"));
}

/* A node can be able to forward while the feature is inactive, because that takes all nodes. */
static void add_connection_forwarding(struct text *out, const json_t *status)
{
    const json_t *forwarding = json_object_get(status, "connectionForwarding");
    bool is_everywhere = status_is_active(status, FEATURE_FORWARDING) != TRI_FALSE;

    if (json_is_true(json_object_get(forwarding, "active")))
        text_add(
            out,
            is_everywhere
                ? "connection forwarding: active\n"
                : "this node can forward connections, but the feature is inactive in the cluster\n");
    else if (forwarding != NULL)
        text_printf(out, "connection forwarding is not active: %s\n",
                    json_member_text(forwarding, "reason"));
    add_protection(out, json_object_get(forwarding, "protection"));
}

static void add_med_failover(struct text *out, const json_t *bgp)
{
    const json_t *med = json_object_get(bgp, "medFailover");

    if (json_is_true(json_object_get(med, "ready")))
        text_add(out, "MED failover: ready\n");
    else if (med != NULL)
        text_printf(out, "MED failover cannot help with the next failure: %s\n",
                    json_member_text(med, "reason"));
}

static void add_all(struct text *out, const json_t *status)
{
    const json_t *bgp = json_object_get(status, "bgp");

    if (json_object_get(status, "folder") != NULL)
        add_run(out, status);
    else
        text_printf(out, "node %s, up %lld s%s\n", json_member_text(status, "node"),
                    value_number(status, "upSeconds"), draining_text(status));
    add_link_warnings(out, json_object_get(status, "linkWarnings"));
    add_addresses(out, json_object_get(status, "announcing"));
    add_waiting(out, json_object_get(status, "waiting"));
    add_taken(out, json_object_get(status, "answeredElsewhere"));
    add_asked(out, json_object_get(status, "asking"));
    add_rules(out, json_object_get(status, "rules"));
    add_connection_forwarding(out, status);
    add_med_failover(out, bgp);
    if (json_object_get(status, "services") != NULL) {
        text_add(out, "services\n");
        add_services(out, json_object_get(status, "services"));
    }
    if (json_array_size(json_object_get(bgp, "peers")) > 0)
        add_peers(out, bgp);
    if (json_object_get(status, "members") != NULL)
        add_members(out, status);
    if (json_object_get(status, "folder") == NULL) /* `steellb run` lacks those for clusters */
        add_features(out, json_object_get(status, "features"));
    text_add(out, "interfaces\n");
    add_steps(out, json_object_get(status, "interfaces"));
}

/* --- the output: printing --- */

/* Replaces control characters, since names and messages come from files and peers. */
static void put_text(struct text *out)
{
    if (out->len == 0)
        return;
    str_replace_controls(out->chars);
    fputs(text_str(out), stdout);
}

static void put_json(const json_t *json)
{
    report_json_dump(stdout, json, JSON_INDENT(2));
    fputs("\n", stdout);
}

/* How to request and print one part of the speaker's status. */
struct answer_form {
    const char *request;
    const char *member; /* member of the answer to print as JSON; NULL: all */
    void (*add)(struct text *out, const json_t *answer);
};

static int show_answer(const struct status_options *o, const struct answer_form *form,
                       struct err *err)
{
    CLEANUP(text_done) struct text out = {0};
    json_t *answer;
    int r = status_ask(&answer, o->control_socket, form->request, err);

    if (r < 0)
        return r;
    if (o->json)
        put_json(form->member != NULL ? json_object_get(answer, form->member) : answer);
    else
        form->add(&out, answer);
    put_text(&out);
    json_decref(answer);
    return 0;
}

static void put_line(void *, char *line)
{
    puts(line);
}

/* Prints a route; ignores the lines with brackets. */
static void put_route(void *, char *line)
{
    CLEANUP(text_done) struct text out = {0};
    json_t *route = json_loads(line, JSON_DISABLE_EOF_CHECK, NULL); /* a comma may follow */

    if (json_is_object(route)) {
        status_bgp_route(&out, route);
        text_add(&out, "\n");
        put_text(&out);
    }
    json_decref(route);
}

static int show_routes(const struct status_options *o, struct err *err)
{
    CLEANUP(text_done) struct text request = {0};

    text_add(&request, "routes");
    if (o->within != NULL)
        text_printf(&request, " within %s", o->within);
    if (o->peer != NULL)
        text_printf(&request, " peer %s", o->peer);
    return status_list(o->control_socket, text_str(&request), o->json ? put_line : put_route, NULL,
                       err);
}

json_t *status_history_here(const char *control_socket, const char *service, struct err *err)
{
    CLEANUP(xfreep)
    char *request = xasprintf("history%s%s", *service != '\0' ? " " : "", service);
    json_t *changes;

    if (status_ask(&changes, control_socket, request, err) < 0)
        return NULL;
    return status_history_merge_take(changes);
}

static int show_history(const struct status_options *o, struct err *err)
{
    json_t *changes = status_history_here(o->control_socket, o->service, err);

    if (changes == NULL)
        return err->code;
    if (o->json)
        put_json(changes);
    else
        status_history_print(changes, *o->service != '\0');
    json_decref(changes);
    return 0;
}

static int show(const struct status_options *o, struct err *err)
{
    static const struct answer_form all = {"", NULL, add_all}, bgp = {"bgp", "peers", add_peers},
                                    waiting = {"waiting", NULL, add_waiting};

    switch (o->part) {
    case STATUS_ALL:
        return show_answer(o, &all, err);
    case STATUS_BGP:
        return show_answer(o, &bgp, err);
    case STATUS_ROUTES:
        return show_routes(o, err);
    case STATUS_HISTORY:
        return show_history(o, err);
    case STATUS_WAITING:
        return show_answer(o, &waiting, err);
    }
    return 0;
}

/* On a control-plane node, a separate process announces the control-plane address, with or without
 * a speaker next to it. */
static int show_both(const struct status_options *o, struct err *err)
{
    struct status_options second = *o;
    int r = show(o, err);
    bool is_for_both = o->part == STATUS_ALL && !o->json;

    if (o->control_socket != NULL || (!is_for_both && r != -ENOENT) ||
        access(CONTROL_PLANE_SOCKET, F_OK) < 0)
        return r;
    if (r == 0)
        puts("");
    if (is_for_both)
        puts("the address of the control plane:");
    second.control_socket = CONTROL_PLANE_SOCKET;
    return show(&second, err);
}

int status_here(int argc, char **argv)
{
    CLEANUP(err_done) struct err err = {0};
    struct status_options options;
    int exit_status = 0;

    if (status_options_parse(&options, argc, argv, &exit_status) < 0)
        return exit_status;
    exit_status = edition_check_speaker("status");
    if (exit_status != 0)
        return exit_status;
    if (show_both(&options, &err) < 0) {
        fprintf(stderr, "steellb status: %s\n", err_text(&err));
        return 1;
    }
    return 0;
}
