/* SPDX-License-Identifier: Apache-2.0 */
/* The meaning of keepalived.conf(5). */
#include "control_plane/control_plane_change.h"

#include "base/mem.h"
#include "control_plane/control_plane_keepalived_file.h"

#include <errno.h>
#include <string.h>

#define EACH(s, first) for (const struct keepalived_statement *s = (first); s != NULL; s = s->next)

/* --- rules --- */

#define BY_GOSSIP "the nodes agree by gossip"
#define BY_PROBE "each API server is asked whether it is ready; see --probe"
#define BURST "a new owner sends its own series of gratuitous packets"
#define NO_SCRIPT "no script is run and no mail is sent; `steellb status history` shows each change"
#define OF_PROCESS "it concerns the process of keepalived"
#define NO_ROUTES                                                                                  \
    "nothing sets these addresses, routes or rules; put them into the network configuration"

static const struct change_rule top_rules[] = {
    {"garp_group", CHANGE_NOT_NEEDED, BURST},
    {"linkbeat_interfaces linkbeat_use_polling interface_up_down_delays", CHANGE_NOT_NEEDED,
     "a node whose link is down misses its heartbeats"},
    {"instance use_pid_dir child_wait_time namespace_with_ipsets", CHANGE_NOT_NEEDED, OF_PROCESS},
    {"track_file vrrp_track_file track_group bfd_instance SSL", CHANGE_NOT_NEEDED,
     "it has no effect but through the settings that name it"},
    {"static_ipaddress static_routes static_rules", CHANGE_LOST, NO_ROUTES},
    {"virtual_server_group", CHANGE_LOST, "groups are not read; add their ports with --port"},
    {"net_namespace net_namespace_ipvs", CHANGE_LOST, "SteelLB runs in the network of the host"},
    {0},
};

static const struct change_rule global_rules[] = {
    {"router_id lvs_id vrrp_version vrrp_mcast_group4 vrrp_mcast_group6 vrrp_check_unicast_src "
     "vrrp_skip_check_adv_addr vrrp_strict vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert "
     "vrrp_down_timer_adverts vrrp_startup_delay log_unknown_vrids disable_local_igmp",
     CHANGE_NOT_NEEDED, BY_GOSSIP},
    {"vrrp_garp_master_delay vrrp_garp_master_repeat vrrp_garp_lower_prio_delay "
     "vrrp_garp_lower_prio_repeat vrrp_garp_master_refresh_repeat vrrp_garp_interval "
     "vrrp_gna_interval vrrp_min_garp vrrp_garp_extra_if",
     CHANGE_NOT_NEEDED, BURST},
    {"notification_email notification_email_from smtp_server smtp_helo_name smtp_connect_timeout "
     "no_email_faults no_checker_emails",
     CHANGE_NOT_NEEDED, "it has no effect but through smtp_alert"},
    {"script_user enable_script_security max_auto_priority min_auto_priority_delay vrrp_priority "
     "checker_priority bfd_priority vrrp_no_swap checker_no_swap bfd_no_swap vrrp_rt_priority "
     "checker_rt_priority bfd_rt_priority vrrp_cpu_affinity checker_cpu_affinity bfd_cpu_affinity "
     "vrrp_rlimit_rttime checker_rlimit_rttime bfd_rlimit_rttime process_names process_name "
     "vrrp_process_name checker_process_name bfd_process_name umask random_seed include_check "
     "reload_check_config reload_time_file reload_repeat reload_file tmp_config_directory "
     "data_use_instance use_symlink_paths dynamic_interfaces vrrp_rx_bufs_policy "
     "vrrp_rx_bufs_multiplier vrrp_netlink_cmd_rcv_bufs vrrp_netlink_monitor_rcv_bufs vmac_prefix "
     "vmac_addr_prefix linkbeat_use_polling",
     CHANGE_NOT_NEEDED, OF_PROCESS},
    {"vrrp_iptables vrrp_ipsets nftables nftables_priority nftables_counters nftables_ifindex "
     "nftables_ipvs lvs_flush lvs_flush_on_stop lvs_flush_onstop lvs_timeouts",
     CHANGE_NOT_NEEDED, "SteelLB has its own table of nftables"},
    {"default_interface", CHANGE_NOT_NEEDED, CHANGE_ANY_INTERFACE},
    {"smtp_alert smtp_alert_vrrp smtp_alert_checker notify_fifo notify_fifo_script vrrp_notify_fifo "
     "vrrp_notify_fifo_script lvs_notify_fifo lvs_notify_fifo_script startup_script shutdown_script",
     CHANGE_LOST, NO_SCRIPT},
    {"snmp_socket enable_snmp_vrrp enable_snmp_checker enable_snmp_rfc enable_snmp_rfcv2 "
     "enable_snmp_rfcv3 enable_traps enable_dbus",
     CHANGE_LOST, "there is no SNMP or D-Bus; `steellb run` has --metrics-listen"},
    {"lvs_sync_daemon", CHANGE_LOST, "open connections end when their host fails"},
    {0},
};

/* Also for vrrp_sync_group. */
static const struct change_rule instance_rules[] = {
    {"state priority virtual_router_id version preempt native_ipv6 mcast_dst_ip check_unicast_src "
     "unicast_ttl unicast_fault_no_peer old_unicast_checksum skip_check_adv_addr strict_mode "
     "lower_prio_no_advert higher_prio_send_advert track_src_ip global_tracking "
     "sync_group_tracking_weight",
     CHANGE_NOT_NEEDED, BY_GOSSIP},
    {"group", CHANGE_NOT_NEEDED, "the addresses of both families move together"},
    {"advert_int down_timer_adverts dont_track_primary linkbeat_use_polling", CHANGE_NOT_NEEDED,
     "--fast-detect says after how many missed heartbeats a node has failed"},
    {"authentication", CHANGE_NOT_NEEDED, "a secret encrypts gossip and heartbeats"},
    {"interface", CHANGE_NOT_NEEDED, CHANGE_ANY_INTERFACE},
    {"track_script track_process", CHANGE_NOT_NEEDED, BY_PROBE},
    {"garp_master_delay garp_master_repeat garp_lower_prio_delay garp_lower_prio_repeat "
     "garp_master_refresh_repeat garp_extra_if",
     CHANGE_NOT_NEEDED, BURST},
    {"accept no_accept promote_secondaries vmac_xmit_base", CHANGE_NOT_NEEDED,
     "the address is on no interface"},
    {"debug kernel_rx_buf_size", CHANGE_NOT_NEEDED, OF_PROCESS},
    {"nopreempt preempt_delay", CHANGE_LOST,
     "a node that recovers can get the address back as soon as its API server is ready"},
    {"notify notify_master notify_backup notify_fault notify_stop notify_deleted "
     "notify_master_rx_lower_pri notify_priority_changes smtp_alert",
     CHANGE_LOST, NO_SCRIPT},
    {"track_file track_bfd", CHANGE_LOST, "only the API server and the heartbeats are watched"},
    {"virtual_routes virtual_rules", CHANGE_LOST, NO_ROUTES},
    {"use_vmac use_vmac_addr use_ipvlan", CHANGE_LOST,
     "the address gets the MAC address of its node; clients wait until they ask for it again"},
    {"vrf", CHANGE_LOST, "the API servers are reached in the default VRF"},
    {0},
};

/* Also for real_server. */
static const struct change_rule server_rules[] = {
    {"lb_algo lvs_sched persistence_timeout persistence_granularity ip_family", CHANGE_NOT_NEEDED,
     "the address of the client selects the API server"},
    {"lb_kind lvs_method nat_mask", CHANGE_NOT_NEEDED, "connections are forwarded by nftables"},
    {"TCP_CHECK HTTP_GET SSL_GET PING_CHECK delay_loop connect_timeout retry delay_before_retry "
     "warmup alpha omega inhibit_on_failure virtualhost ha_suspend",
     CHANGE_NOT_NEEDED, BY_PROBE},
    {"MISC_CHECK notify_up notify_down quorum_up quorum_down smtp_alert", CHANGE_LOST, NO_SCRIPT},
    {"sorry_server quorum hysteresis uthreshold lthreshold", CHANGE_LOST,
     "every ready API server gets connections, and no other server"},
    {0},
};

struct reader {
    struct change *ch;
    struct control_plane *c;
    const struct keepalived_statement *first;
    size_t address_count;
    bool has_parts; /* addresses of one family */
    struct control_plane_ips found;
    const struct keepalived_statement *unread; /* the first include that was not followed */
};

static bool is(const struct keepalived_statement *s, const char *names)
{
    return change_lists(names, s->words[0]);
}

static const char *argument(const struct keepalived_statement *s, size_t i)
{
    return i < s->count ? s->words[i] : "";
}

static void note_unknown(struct reader *r, const struct keepalived_statement *s)
{
    const char *word = s->words[0];
    /* A single word may be a password on a line of its own. */
    bool is_keyword = word[strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0' &&
                      (s->count > 1 || s->block != NULL || strchr(word, '_') != NULL);

    if (keepalived_is_include(s))
        change_note(r->ch, "include", CHANGE_LOST,
                    "%s:%u: %s cannot be read; run this on the host of keepalived", s->file,
                    s->line, argument(s, 1));
    else if (word[0] == '$' || word[0] == '~')
        change_note(r->ch, "parameter", CHANGE_LOST, "%s:%u: it is not expanded; write it out",
                    s->file, s->line);
    else
        change_note(r->ch, is_keyword ? word : "statement", CHANGE_LOST, "%s:%u: " CHANGE_UNKNOWN,
                    s->file, s->line);
}

static void note_by(struct reader *r, const struct change_rule *rules,
                    const struct keepalived_statement *s)
{
    const struct change_rule *rule = change_rule_of(rules, s->words[0]);

    if (rule == NULL)
        note_unknown(r, s);
    else if (rule->verdict == CHANGE_LOST &&
             (s->count == 2 && change_lists("off false no 0", s->words[1])))
        change_note(r->ch, s->words[0], CHANGE_NOT_NEEDED, "it is off");
    else
        change_note(r->ch, s->words[0], rule->verdict, "%s", rule->reason);
}

/* --- addresses --- */

#define ADDRESS_BLOCKS "virtual_ipaddress virtual_ipaddress_excluded"

/* Is word `i` an address, and not the value of an option such as "brd"? */
static bool address_at(struct ip *ret, const struct keepalived_statement *s, size_t i)
{
    CLEANUP(xfreep) char *text = xstrndup(s->words[i], strcspn(s->words[i], "/"));

    return (i == 0 || !change_lists("brd broadcast peer", s->words[i - 1])) && ip_parse(ret, text);
}

static void find_in_block(struct reader *r, const struct keepalived_statement *block)
{
    EACH(s, block->block)
    {
        for (size_t i = 0; i < s->count; i++) {
            struct ip ip;

            if (!address_at(&ip, s, i) || !control_plane_is_usable(ip))
                continue;
            r->address_count++;
            if (control_plane_find_family(&r->found, ip.family) == r->found.count)
                r->found.items[r->found.count++] = ip;
            r->has_parts |= !control_plane_has_ip(&r->found, ip);
        }
    }
}

static void find_addresses(struct reader *r, const struct keepalived_statement *first)
{
    EACH(s, first)
    {
        if (keepalived_is_include(s) && r->unread == NULL)
            r->unread = s;
        if (is(s, ADDRESS_BLOCKS))
            find_in_block(r, s);
        if (is(s, "vrrp_instance " ADDRESS_BLOCKS))
            find_addresses(r, s->block);
    }
}

NODISCARD static int choose_addresses(struct reader *r, const char *file, struct err *err)
{
    find_addresses(r, r->first);
    if (r->address_count == 0 && r->unread != NULL)
        return err_set(err, -ENOENT,
                       "%s has no virtual_ipaddress, and the include in line %u of %s cannot be "
                       "read; run this on the host of keepalived",
                       file, r->unread->line, r->unread->file);
    if (r->c->ips.count > 0)
        return 0;
    if (r->address_count == 0)
        return err_set(err, -ENOENT,
                       "%s has no virtual_ipaddress with an IP address; name that of the API "
                       "servers: `steellb control-plane ADDRESS --from=%s`",
                       file, r->c->from);
    if (r->has_parts)
        return err_set(err, -EINVAL,
                       "%s has several addresses of one family; say which is that of the API "
                       "servers: `steellb control-plane ADDRESS --from=%s`",
                       file, r->c->from);
    r->c->ips = r->found;
    return 0;
}

/* Returns true if the block has an address of the API servers. */
static bool note_addresses(struct reader *r, const struct keepalived_statement *block)
{
    bool has_ours = false;

    EACH(s, block->block)
    {
        struct ip ip;

        if (keepalived_is_include(s))
            note_unknown(r, s);
        else if (!address_at(&ip, s, 0))
            change_note(r->ch, block->words[0], CHANGE_LOST, "%s:%u: this is not an IP address",
                        s->file, s->line);
        for (size_t i = 0; i < s->count; i++) {
            if (address_at(&ip, s, i))
                has_ours |= change_note_address(r->ch, r->c, block->words[0], ip);
            else if (str_eq(s->words[i], "use_vmac"))
                note_by(r, instance_rules,
                        &(struct keepalived_statement){.words = &s->words[i], .count = 1});
            else if (str_eq(s->words[i], "dev"))
                change_note(r->ch, "dev", CHANGE_NOT_NEEDED, CHANGE_ANY_INTERFACE);
        }
    }
    return has_ours;
}

/* --- VRRP instances --- */

/* `text` is the address of a host that runs keepalived. */
static void note_host(struct reader *r, const char *setting, const char *text)
{
    const struct control_plane *c = r->c;
    const char *option = c->server_count > 0 ? "--hosts" : "--nodes";
    struct ip ip;

    if (!ip_parse(&ip, text) || c->node_count == 0)
        change_note(r->ch, setting, CHANGE_NOT_NEEDED, "%s must name the same hosts", option);
    else if (control_plane_node_with(c, ip) != NULL)
        change_note(r->ch, setting, CHANGE_CARRIED, "%s is among %s", ip_format(ip).s, option);
    else
        change_note(r->ch, setting, CHANGE_LOST, "keepalived runs on %s, which is not among %s%s",
                    ip_format(ip).s, option,
                    c->server_count > 0
                        ? ""
                        : "; on hosts of its own, --hosts=NAME=ADDRESS,... replaces "
                          "it by `steellb run --forward=all`");
}

static void note_hosts(struct reader *r, const struct keepalived_statement *setting)
{
    struct ip ip;

    if (setting->count > 1)
        note_host(r, setting->words[0], setting->words[1]);
    EACH(s, setting->block)
    {
        if (keepalived_is_include(s))
            note_unknown(r, s);
        for (size_t i = 0; i < s->count; i++) {
            if (i == 0 || ip_parse(&ip, s->words[i]))
                note_host(r, setting->words[0], s->words[i]);
        }
    }
}

static void note_tracked(struct reader *r, const struct keepalived_statement *tracked,
                         const char *own)
{
    EACH(s, tracked->block)
    {
        if (str_eq(s->words[0], own))
            change_note(r->ch, "track_interface", CHANGE_NOT_NEEDED,
                        "a node whose link is down misses its heartbeats");
        else
            change_note(r->ch, "track_interface", CHANGE_LOST,
                        "%s:%u: only the link of the heartbeats is watched", s->file, s->line);
    }
}

static void take_refresh(struct reader *r, const struct keepalived_statement *s)
{
    uint32_t seconds;

    if (control_plane_parse_number(&seconds, argument(s, 1), CONTROL_PLANE_REFRESH_MAX_S))
        change_take_refresh(r->ch, r->c, s->words[0], seconds);
    else if (str_eq(argument(s, 1), "0"))
        change_note(r->ch, s->words[0], CHANGE_NOT_NEEDED, "it is off");
    else
        change_note(r->ch, s->words[0], CHANGE_LOST, "%s:%u: this is not 1 to %d seconds", s->file,
                    s->line, CONTROL_PLANE_REFRESH_MAX_S);
}

/* Returns true if it has an address of the API servers. */
static bool take_instance(struct reader *r, const struct keepalived_statement *instance)
{
    const char *interface = NULL;
    bool is_ours = false;

    EACH(s, instance->block)
    {
        if (is(s, "interface"))
            interface = argument(s, 1);
        else if (is(s, ADDRESS_BLOCKS))
            is_ours |= note_addresses(r, s);
    }
    EACH(s, instance->block)
    {
        if (is(s, "unicast_src_ip mcast_src_ip unicast_peer"))
            note_hosts(r, s);
        else if (is(s, "track_interface"))
            note_tracked(r, s, interface);
        else if (is(s, "garp_master_refresh"))
            take_refresh(r, s);
        else if (!is(s, ADDRESS_BLOCKS))
            note_by(r, instance_rules, s);
    }
    return is_ours;
}

static const char *proxy_in(const struct keepalived_statement *s)
{
    static const char *const proxies[] = {"haproxy", "nginx", "envoy"};

    for (size_t i = 1; i < s->count; i++) {
        for (size_t k = 0; k < ARRAY_SIZE(proxies); k++) {
            if (strcasestr(s->words[i], proxies[k]) != NULL)
                return proxies[k];
        }
    }
    return NULL;
}

/* The port of a URL or of this host that begins at `text`, or 0. Other numbers may be passwords. */
static uint32_t port_at(const char *text)
{
    static const char *const hosts[] = {"localhost:", "localhost ", "tcp/localhost/",
                                        "127.0.0.1:", "127.0.0.1 ", "tcp/127.0.0.1/"};
    static const char ends[] = " /?;'\"";
    const char *before = NULL;
    char digits[sizeof("65535")] = "";
    uint32_t port;

    if (strncmp(text, "://", 3) == 0)
        before = str_find_last(text + 3, ':', strcspn(text + 3, ends));
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        if (strncmp(text, hosts[i], strlen(hosts[i])) == 0)
            before = text + strlen(hosts[i]) - 1;
    }
    for (size_t i = 0; before != NULL && strchr(ends, before[i + 1]) == NULL; i++) {
        if (i + 1 == sizeof(digits))
            return 0;
        digits[i] = before[i + 1];
    }
    return control_plane_parse_number(&port, digits, UINT16_MAX) ? port : 0;
}

static bool has_port(const struct control_plane *c, uint32_t port)
{
    for (size_t i = 0; i < c->port_count; i++) {
        if (c->ports[i].port == port || c->ports[i].target == port)
            return true;
    }
    return false;
}

/* The first port in the command of a script that is not among the ports, or 0. */
static uint32_t other_port_in(const struct control_plane *c,
                              const struct keepalived_statement *check)
{
    EACH(s, check->block)
    {
        for (const char *at = is(s, "script") ? argument(s, 1) : ""; *at != '\0'; at++) {
            uint32_t port = port_at(at);

            if (port != 0 && !has_port(c, port))
                return port;
        }
    }
    return 0;
}

/* A check of a proxy means that clients connect to ports which this file does not have. */
static void note_check(struct reader *r, const struct keepalived_statement *check)
{
    const char *proxy = proxy_in(check);
    uint32_t port = other_port_in(r->c, check);

    for (const struct keepalived_statement *s = check->block; s != NULL && proxy == NULL;
         s = s->next)
        proxy = proxy_in(s);
    if (port != 0)
        change_note(
            r->ch, check->words[0], CHANGE_LOST,
            "it asks port %u, at which the address would not answer; if clients use it, name it, such as --port=%u:6443",
            port, port);
    else if (proxy != NULL && !r->c->has_port_option)
        change_note(r->ch, check->words[0], CHANGE_LOST,
                    "it watches %s, whose ports are not in this file; name them, such as "
                    "--port=8443:6443 or --port=6443",
                    proxy);
    else
        change_note(r->ch, check->words[0], CHANGE_NOT_NEEDED, BY_PROBE);
}

/* --- virtual servers --- */

static bool endpoint_of(struct ip *ip, uint16_t *port, const struct keepalived_statement *s)
{
    uint32_t number;

    if (!ip_parse(ip, argument(s, 1)) ||
        !control_plane_parse_number(&number, argument(s, 2), UINT16_MAX))
        return false;
    *port = (uint16_t)number;
    return true;
}

static bool is_api_server(const struct control_plane *c, struct ip ip)
{
    for (size_t i = 0; i < c->server_count; i++) {
        if (control_plane_has_ip(&c->servers[i].ips, ip))
            return true;
    }
    return c->server_count == 0 && (c->node_count == 0 || control_plane_node_with(c, ip) != NULL);
}

/* Finds the ports of a virtual server that --port can replace. Returns the obstacle, or NULL. */
static const char *port_of(struct control_plane_port *ret, const struct control_plane *c,
                           const struct keepalived_statement *server)
{
    struct control_plane_port found = {0};
    struct ip ip;

    if (!endpoint_of(&ip, &found.port, server) || !control_plane_has_ip(&c->ips, ip))
        return "it is not for one port of the API servers' address";
    EACH(s, server->block)
    {
        uint16_t target = found.port;

        if (is(s, "protocol") && strcasecmp(argument(s, 1), "TCP") != 0)
            return "only TCP is forwarded";
        if (!is(s, "real_server"))
            continue;
        if (!(s->count == 2 ? ip_parse(&ip, s->words[1]) : endpoint_of(&ip, &target, s)) ||
            !is_api_server(c, ip))
            return "a real_server is not among --nodes";
        if (found.target != 0 && found.target != target)
            return "its real servers have different ports";
        found.target = target;
    }
    if (found.target == 0)
        return "it has no real_server";
    *ret = found;
    return NULL;
}

static void note_server_settings(struct reader *r, const struct keepalived_statement *server)
{
    const char *weight = NULL;

    EACH(s, server->block)
    {
        if (!is(s, "real_server protocol"))
            note_by(r, server_rules, s);
        if (!is(s, "real_server"))
            continue;
        EACH(inner, s->block)
        {
            if (!is(inner, "weight"))
                note_by(r, server_rules, inner);
            else if (weight == NULL || str_eq(weight, argument(inner, 1)))
                weight = argument(inner, 1);
            else
                change_note(r->ch, "weight", CHANGE_LOST, "all API servers get equal shares");
        }
    }
}

static void take_server(struct reader *r, const struct keepalived_statement *s)
{
    struct control_plane_port port = {0};
    const char *obstacle = port_of(&port, r->c, s);
    struct ip ip;

    if (obstacle != NULL && endpoint_of(&ip, &port.port, s)) {
        change_note(r->ch, "virtual_server", CHANGE_LOST, "%s port %d: %s", ip_format(ip).s,
                    port.port, obstacle);
    } else if (obstacle != NULL) {
        change_note(r->ch, "virtual_server", CHANGE_LOST, "%s:%u: %s", s->file, s->line, obstacle);
    } else {
        r->c->shares = true;
        change_take_port(r->ch, r->c, "virtual_server", port);
        change_note(r->ch, "real_server", CHANGE_CARRIED, "--all, to the nodes of --nodes");
        note_server_settings(r, s);
    }
}

/* The first port is that of the API: a virtual server at or for 6443, or else 6443 itself. */
static void take_api_port(struct reader *r)
{
    struct control_plane_port api = {CONTROL_PLANE_PORT, CONTROL_PLANE_PORT}, port = {0};

    EACH(s, r->first)
    {
        if (is(s, "virtual_server") && port_of(&port, r->c, s) == NULL &&
            (port.port == CONTROL_PLANE_PORT || port.target == CONTROL_PLANE_PORT)) {
            api = port;
            break;
        }
    }
    r->c->ports[r->c->port_count++] = api;
}

/* --- the whole file --- */

#define CHECKS "vrrp_script vrrp_track_process"

static void take_globals(struct reader *r, const struct keepalived_statement *globals)
{
    EACH(s, globals->block)
    {
        if (is(s, "vrrp_garp_master_refresh"))
            take_refresh(r, s);
        else
            note_by(r, global_rules, s);
    }
}

int change_read_keepalived(struct change *ch, struct control_plane *c,
                           const struct input_bytes *file, struct err *err)
{
    struct keepalived_statement *first = NULL;
    struct reader r = {.ch = ch, .c = c};
    bool has_address = false;
    int result = keepalived_parse(&first, file, c->words, err);

    if (result < 0)
        return result;
    r.first = first;
    result = choose_addresses(&r, file->name, err);
    if (result < 0)
        return result;
    ch->source = CHANGE_KEEPALIVED;
    if (c->port_count == 0)
        take_api_port(&r);
    EACH(s, first)
    {
        if (is(s, "vrrp_instance vrrp_sync_group"))
            has_address |= take_instance(&r, s);
        else if (is(s, "global_defs"))
            take_globals(&r, s);
        else if (is(s, "virtual_server"))
            take_server(&r, s);
        else if (!is(s, CHECKS))
            note_by(&r, top_rules, s);
    }
    EACH(s, first) /* now that all ports are known */
    {
        if (is(s, CHECKS))
            note_check(&r, s);
    }
    if (!has_address)
        change_note(ch, "ADDRESS", CHANGE_LOST, "no virtual_ipaddress is %s",
                    ip_format(c->ips.items[0]).s);
    return 0;
}
