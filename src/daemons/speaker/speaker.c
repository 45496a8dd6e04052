/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/speaker.h"

#include "base/log.h"
#include "base/text.h"
#include "http/http_server.h"
#include "http/metrics_server.h"
#include "membership/membership_options.h"
#include "net/log_output.h"
#include "net/loop.h"
#include "net/privileges.h"
#include "net/syscall_filter.h"
#include "rules/rules_process.h"
#include "speaker/drain_flows.h"
#include "speaker/drain_report.h"
#include "speaker/orphan_flows.h"
#include "speaker/speaker_int.h"
#include "status/announce_metrics.h"
#include "status/announce_status.h"
#include "status/control.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

/* The role `steellb speaker`: metrics, `steellb status`, start and end. */

static void read_config_facts(const void *arg, struct config_facts *ret)
{
    const struct speaker *sp = arg;

    ret->updates = cluster_updates(&sp->cluster);
    ret->errors = cluster_undecodable(&sp->cluster) + sp->config.refusals;
    ret->is_loaded = sp->config.cfg != NULL && sp->config.skipped.count == 0;
    ret->is_stale = sp->config.is_stale;
}

NODISCARD static int speaker_metrics_open(struct speaker *sp, struct err *err)
{
    struct metric_group all[6 + ANNOUNCER_METRICS_MAX] = {
        build_metrics_group(),
        process_metrics_group(),
        loop_metrics_group(),
        config_metrics_group(&sp->config_metrics),
        cluster_metrics_group(&sp->cluster),
        speaker_metrics_group(sp),
    };
    const struct metrics_server_options how = {
        .base = sp->base,
        .address = "",
        .port = (uint16_t)sp->options->port,
        .sources = all,
        .source_count = 6 + announcer_metrics(sp->announcer, &all[6]),
        .tls = &sp->options->tls,
        .client = sp->cluster.client,
    };

    sp->config_metrics = (struct config_metrics){.read = read_config_facts, .arg = sp};
    return metrics_server_new(&sp->metrics, &how, err);
}

/* The reply to `steellb status` about a speaker of a cluster, and the socket that gives it. */

static json_t *on_question(void *arg)
{
    const struct speaker *sp = arg;
    json_t *status = announcer_status(sp->announcer, sp->started);

    if (sp->drain_flows != NULL && announcer_is_draining(sp->announcer))
        drain_report_add(status, sp);
    return status;
}

static void on_prepared(void *arg)
{
    const struct speaker *sp = arg;

    control_hold(sp->control, false);
}

static struct control_reply *on_request(void *arg, const char *request)
{
    struct speaker *sp = arg;
    struct control_reply *reply = announcer_reply(sp->announcer, request);

    if (reply == NULL && sp->drain_flows != NULL && drain_flows_count(sp->drain_flows))
        control_hold(sp->control, true);
    return reply;
}

/* The folder of the default path may not exist yet. */
static bool make_folder(void)
{
    CLEANUP(xfreep) char *folder = xstrdup(SPEAKER_CONTROL_SOCKET);

    *strrchr(folder, '/') = '\0';
    return mkdir(folder, 0755) == 0 || errno == EEXIST;
}

static int tell_without(const struct speaker *sp, const struct err *why)
{
    if (sp->control == NULL)
        log_warn("`steellb status` cannot ask this speaker", F_S("op", "startup"),
                 F_S("error", err_text(why)));
    return 0;
}

NODISCARD static int speaker_control_open(struct speaker *sp, struct err *err)
{
    CLEANUP(err_done) struct err why = {0};
    CLEANUP(xfreep) char *name = control_address_of_container();
    struct control_options how = {
        .base = sp->base,
        .path = sp->options->control_socket,
        .ask = on_request,
        .reply = on_question,
        .arg = sp,
    };

    if (how.path != NULL)
        return str_empty(how.path) ? 0 : control_open(&sp->control, &how, err);
    how.path = SPEAKER_CONTROL_SOCKET;
    if (make_folder() && (control_open(&sp->control, &how, &why) == 0 || why.code == -EADDRINUSE))
        return tell_without(sp, &why);
    how.path = name; /* as in a Pod of MetalLB's DaemonSet */
    if (control_open(&sp->control, &how, &why) == 0)
        return 0;
    return tell_without(sp, &why);
}

static const int ends[] = {SIGINT, SIGQUIT, SIGTERM};

/* --- the ports --- */

#define PORTS_PATIENCE_NS (5 * NS_PER_SEC)
static const struct timeval ports_retry = {.tv_usec = 50000};

/* Returns a port that this speaker needs and another process listens on, or 0. */
static int64_t taken_port(const struct speaker_options *o)
{
    const struct ip_text gossip = ip_format(o->bind.ip);
    const struct {
        const char *address;
        int64_t port; /* 0: not used */
    } ports[] = {
        {gossip.s, speaker_options_has_membership(o) ? o->bind.port : 0},
        {"127.0.0.1", o->health_port},
        {"", o->port},
    };

    for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
        if (ports[i].port != 0 && http_port_is_taken(ports[i].address, (uint16_t)ports[i].port))
            return ports[i].port;
    }
    return 0;
}

/*
 * Waits until the speaker that this one replaces has exited. MetalLB's chart sets a termination
 * grace period of 0, with which Kubernetes starts the new Pod while the old one still runs, for up
 * to two seconds. Both use the ports of the node.
 */
static void wait_for_ports(const struct speaker *sp)
{
    struct mono end = mono_add(mono_now(), PORTS_PATIENCE_NS);
    int64_t port = taken_port(sp->options);

    if (port != 0)
        log_info("the port is in use, waiting until the other process exits", F_S("op", "startup"),
                 F_I("port", port));
    while (port != 0 && !sp->is_leaving && mono_before(mono_now(), end)) {
        (void)event_base_loopexit(sp->base, &ports_retry); /* fails only without memory */
        (void)event_base_dispatch(sp->base);
        port = taken_port(sp->options);
    }
}

/* --- the rules process --- */

static unsigned address_features(const struct speaker_options *o)
{
    return (o->answers_ping ? ADDRESS_PING | ADDRESS_REFUSE : 0u) |
           (o->avoids_dead_nodes ? ADDRESS_DIVERT : 0u);
}

/* Whatever needs a rules process also enables steellb.io/gateway. */
static bool has_rules(const struct speaker_options *o)
{
    return o->return_path || address_features(o) != 0 ||
           (o->forwards_connections && speaker_options_has_membership(o));
}

/* A second call of speaker_leave would cut the handover short. */
static void on_rules_died(void *arg)
{
    const struct speaker *sp = arg;

    if (!sp->is_leaving)
        speaker_leave(arg, true);
}

static int start_rules_process(struct speaker *sp, struct err *err)
{
    const struct speaker_options *o = sp->options;
    const struct rules_options how = {
        .owner = o->lb_class,
        .address_features = address_features(o),
        .masquerade_mark = o->masquerade_mark,
        .forwards_connections = o->forwards_connections && speaker_options_has_membership(o),
        .return_path = has_rules(o),
        .keeps_return_path = true,
        .seccomp = o->seccomp,
    };

    return rules_process_start(&how, sp->base, on_rules_died, sp, err);
}

/* --- the announcing core --- */

/* A secret that cannot be read is an error even when there is no membership, as in MetalLB.
 * *ret_on: whether membership is enabled. */
static int read_membership(struct membership_options *ret, struct membership_secret *secret,
                           const struct speaker_options *o, bool *ret_on, struct err *err)
{
    CLEANUP(xfreep) char *file = xasprintf("%s/memberlist/config.json", o->config_dir);
    bool is_on = speaker_options_has_membership(o);
    const struct membership_files files = {
        .secret_folder = o->ml_secret_dir,
        .profile = is_on ? file : NULL,
        .is_wan = o->ml_wan,
    };
    int r;

    *ret = (struct membership_options){.bind = o->bind,
                                       .fast = o->fast,
                                       .min_timeout_ns = o->min_timeout_ns,
                                       .outlives_speaker = true};
    r = membership_files_read(ret, secret, &files, err);
    if (r < 0)
        return err_wrap(err, "failed to read memberlist %s",
                        secret->bytes == NULL && !str_empty(o->ml_secret_dir) ? "secret key"
                                                                              : "configuration");
    if (!is_on)
        log_info("not starting fast dead node detection (memberlist), need ml-bindaddr and "
                 "ml-labels; the speakers must run on all nodes",
                 F_S("op", "startup"));
    *ret_on = is_on;
    return 0;
}

static int open_announcer(struct speaker *sp, struct err *err)
{
    CLEANUP(membership_secret_done) struct membership_secret secret = {0};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct speaker_options *o = sp->options;
    struct membership_options membership;
    struct announcer_options how = {
        .base = sp->base,
        .node = o->node,
        .gratuitous_interval_ns = o->gratuitous_interval_ns,
        .gratuitous_rate = o->gratuitous_rate,
        .bgp_listen_port = o->bgp_listen_port,
        .return_path = o->return_path,
        .uses_gateways = has_rules(o),
        .bgp_role = PEERING_SESSION_OWNER,
        .drain_delay_ns = o->drain_delay_ns,
        .drains_on_cordon = o->drains_on_cordon,
        .probe_interval_ns = o->probe_interval_ns,
        .shares_path_mtu = o->shares_path_mtu,
        .address_features = address_features(o),
        .forwards_connections = o->forwards_connections,
        .forwards_udp = o->forwards_udp,
        .protects_connections = o->protects_connections,
        .skips_host_addresses = true,
        .proxy_wait_ns = o->proxy_wait_ns,
        .probe_memory = speaker_responses(sp),
        .feed = &sp->feed,
    };
    bool has_members = false;
    int r = read_membership(&membership, &secret, o, &has_members, err);

    if (r < 0)
        return r;
    how.membership = has_members ? &membership : NULL;
    if (speaker_read_exclude(&how.exclude, o, a, err) < 0)
        return err_wrap(err, "failed to parse announcedInterfacesToExclude from configMap");
    r = announcer_new(&sp->announcer, &how, err);
    sp->services.announcer = sp->announcer;
    if (r == 0 && announcer_relay(sp->announcer) != NULL) {
        sp->drain_flows = drain_flows_new(sp, on_prepared, sp);
        sp->orphans = orphan_flows_new(sp);
    }
    return r;
}

/* The startup steps that need no API server, in MetalLB's order of startup errors. */
static int open_node(struct speaker *sp, struct err *err)
{
    int r = start_rules_process(sp, err);

    if (r == 0)
        r = open_announcer(sp, err);
    if (r == 0)
        r = speaker_control_open(sp, err);
    if (fast_detect_is_fixed(&sp->options->fast) || sp->options->realtime)
        realtime_begin();
    if (r < 0)
        return r;
    return caps_drop(announcer_privileges(sp->announcer), NULL, err);
}

static const char *api_server_fault(void *)
{
    return "the speaker has not read its Pod from the API server yet";
}

static void confine(void)
{
    syscall_filter_install_or_warn(&(struct syscall_filter_options){.role = SYSCALL_ROLE_SPEAKER});
}

/* The probes start first, so that the kubelet does not restart a speaker that is retrying.
 * Logs the error when it fails. */
static int open_cluster(struct speaker *sp)
{
    CLEANUP(err_done) struct err err = {0};
    const struct cluster_options how = {
        .kubeconfig = sp->options->kubeconfig,
        .namespace = sp->options->namespace,
        .pod_name = sp->options->pod_name,
        .component = "metallb-speaker",
        .host = "",
        .user_agent = "steellb-speaker",
        .pod_labels = speaker_options_has_membership(sp->options) ? sp->options->ml_labels : NULL,
        .confine = sp->options->seccomp ? confine : NULL,
    };
    int r =
        health_new(&sp->health, sp->base, "127.0.0.1", (uint16_t)sp->options->health_port, &err);

    if (r < 0) {
        log_error("cannot start the health probes", F_S("op", "startup"),
                  F_S("error", err_text(&err)));
        return r;
    }
    health_require(sp->health,
                   &(struct health_check){.name = "api-server", .fault = api_server_fault});
    r = cluster_open(&sp->cluster, sp->base, &how);
    if (r < 0)
        return r;
    sp->cluster_open = true;
    r = speaker_metrics_open(sp, &err);
    if (r < 0) {
        log_error("cannot serve the metrics", F_S("op", "startup"), F_S("error", err_text(&err)));
        return r;
    }
    speaker_feed_start(sp);
    if (sp->health != NULL)
        sp->readiness = speaker_readiness_new(sp);
    return 0;
}

static void on_signal(evutil_socket_t signal_number, short, void *arg)
{
    log_info("starting shutdown", F_S("op", "shutdown"), F_I("signal", signal_number));
    speaker_leave(arg, false);
}

static void speaker_close(struct speaker *sp)
{
    metrics_server_free(sp->metrics);
    control_close(sp->control);
    drain_flows_free(sp->drain_flows);
    sp->orphans = orphan_flows_free(sp->orphans);
    if (sp->announcer != NULL)
        announcer_stop(sp->announcer); /* stop answering when the leave message is sent */
    discovery_free(sp->discovery);
    speaker_leave_done(sp);
    speaker_responses_done(sp);
    config_state_free(sp->config_state);
    health_free(sp->health);
    speaker_readiness_free(sp->readiness);
    if (sp->cluster_open)
        cluster_close(&sp->cluster);
    statuses_done(sp);
    advice_done(sp);
    service_events_done(sp);
    service_table_done(&sp->services);
    speaker_feed_done(sp);
    announcer_free(sp->announcer);
    findings_done(sp);
}

static int speaker_run(struct speaker *sp)
{
    CLEANUP(err_done) struct err err = {0};

    wait_for_ports(sp);
    if (sp->is_leaving)
        return 0;
    if (open_node(sp, &err) < 0) {
        log_error("cannot start", F_S("op", "startup"), F_S("error", err_text(&err)));
        return 1;
    }
    if (open_cluster(sp) < 0)
        return sp->is_leaving ? 0 : 1; /* 0 after a signal during the start */
    return event_base_dispatch(sp->base) < 0 ? 1 : 0;
}

int speaker_main(int argc, char **argv)
{
    struct speaker_options options;
    struct event signals[ARRAY_SIZE(ends)];
    struct speaker sp = {.options = &options, .started = mono_now()};
    struct log_output *log;
    int status;

    signal(SIGPIPE, SIG_IGN);
    if (speaker_options_parse(&options, argc, argv, &status) < 0)
        return status;
    sp.base = loop_new();
    if (sp.base == NULL)
        return 1;
    log = log_output_new(sp.base);
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        (void)event_assign(&signals[i], sp.base, ends[i], EV_SIGNAL | EV_PERSIST, on_signal, &sp);
        (void)event_add(&signals[i], NULL);
    }
    speaker_feed_init(&sp);
    service_events_init(&sp);
    findings_init(&sp);
    advice_init(&sp);
    statuses_init(&sp);
    status = speaker_run(&sp);
    speaker_close(&sp);
    if (!rules_process_stop())
        status = 1;
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
        loop_mute_signal(&signals[i]);
    log_output_free(log);
    loop_free(sp.base);
    return status;
}
