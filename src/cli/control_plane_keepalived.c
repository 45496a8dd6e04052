/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads keepalived.conf(5): one statement per line, some with a block in braces. In this order:
 * settings without an option, the file, the options.
 *
 * Not supported: `include`, and variables, which are not expanded.
 */
#include "cli/control_plane_change.h"

#include "base/map.h"
#include "base/mem.h"

#include <errno.h>
#include <string.h>

enum { WORDS_MAX = 32, DEPTH_MAX = 8, ADDRESSES_MAX = 64 };

/* --- settings without an option --- */

#define BY_GOSSIP "not needed: the nodes agree by gossip"
#define SEE_NODES "not needed: --nodes has the addresses"
#define SEE_PROBE "not needed: each node asks its own API server; see --probe"

/* Settings that are not listed here get no note. */
static const struct change_reason others[] = {
    {"state", BY_GOSSIP},
    {"priority", BY_GOSSIP},
    {"virtual_router_id", BY_GOSSIP},
    {"advert_int", "see --fast-detect, after how many missed heartbeats a node is dead"},
    {"authentication", "not needed: a secret encrypts gossip and heartbeats"},
    {"unicast_*", SEE_NODES},
    {"mcast_src_ip", SEE_NODES},
    {"nopreempt", "no equivalent: a node that recovers gets the address back"},
    {"preempt_delay", "no equivalent; a node that fails again and again waits longer"},
    {"vrrp_script", SEE_PROBE},
    {"track_script", SEE_PROBE},
    {"track_*", "not needed: a node whose link is down gives the address away"},
    {"notify*", "no equivalent; `steellb status history` shows each change"},
    {"smtp_alert", "no equivalent; `steellb status history` shows each change"},
    {"virtual_server", "see --all, to share the connections among all API servers"},
    {"virtual_routes", "nothing does this"},
    {"virtual_rules", "nothing does this"},
    {"include", "this file was not read"},
};

/* --- the file --- */

struct statement {
    const char *words[WORDS_MAX];
    size_t count;
};

struct virtual_ip {
    const char *ip, *interface; /* interface NULL: use the vrrp_instance's */
    size_t instance;
};

struct reader {
    struct control_plane *c;
    struct change *change;
    const char *blocks[DEPTH_MAX]; /* keywords of the enclosing blocks */
    size_t depth;
    struct statement now;
    size_t instance;                      /* the number of the vrrp_instance, from 1 */
    const char *interface[ADDRESSES_MAX]; /* by instance */
    struct virtual_ip ips[ADDRESSES_MAX];
    size_t ip_count;
    struct map noted; /* the settings that have a note */
};

/* Adds one note per setting, even if several instances have it. */
static void note_setting(struct reader *r, const char *name)
{
    const char *text = change_reason_of(others, ARRAY_SIZE(others), name);

    if (text != NULL && map_put_str(&r->noted, name, r) == NULL)
        change_add_note(r->change, name, "%s", text);
}

static bool is_in(const struct reader *r, const char *block)
{
    return r->depth > 0 && r->depth <= DEPTH_MAX && str_eq(r->blocks[r->depth - 1], block);
}

static void take_address(struct reader *r)
{
    const struct statement *s = &r->now;
    struct virtual_ip *v = &r->ips[r->ip_count];

    if (r->ip_count == ADDRESSES_MAX)
        return;
    *v = (struct virtual_ip){.ip =
                                 arena_strndup(r->c->words, s->words[0], strcspn(s->words[0], "/")),
                             .instance = r->instance};
    for (size_t i = 1; i + 1 < s->count; i++) {
        if (str_eq(s->words[i], "dev"))
            v->interface = s->words[i + 1];
    }
    r->ip_count++;
}

static void take_statement(struct reader *r)
{
    const struct statement *s = &r->now;

    if (s->count == 0)
        return;
    if (is_in(r, "virtual_ipaddress") || is_in(r, "virtual_ipaddress_excluded"))
        take_address(r);
    else if (is_in(r, "vrrp_instance") && str_eq(s->words[0], "interface") && s->count > 1)
        r->interface[r->instance % ADDRESSES_MAX] = s->words[1];
    else if (r->depth == 0 || is_in(r, "vrrp_instance"))
        note_setting(r, s->words[0]);
    r->now.count = 0;
}

static void open_block(struct reader *r)
{
    const char *first = r->now.count > 0 ? r->now.words[0] : "";

    if (str_eq(first, "vrrp_instance"))
        r->instance++;
    else if (r->depth == 0 || is_in(r, "vrrp_instance"))
        note_setting(r, first);
    if (r->depth < DEPTH_MAX)
        r->blocks[r->depth] = first;
    r->depth++;
    r->now.count = 0;
}

static void take_word(struct reader *r, const char *word)
{
    if (str_eq(word, "{")) {
        open_block(r);
    } else if (str_eq(word, "}")) {
        take_statement(r);
        r->depth -= r->depth > 0;
    } else if (r->now.count < WORDS_MAX && (r->now.count > 0 || word[0] != '@')) {
        r->now.words[r->now.count++] = word; /* a leading "@NODE" limits it to that node */
    }
}

/* Returns the start of the next word. A brace on a line of its own belongs to the statement before
 * it. */
static const char *end_line(struct reader *r, const char *at, const char *end)
{
    while (at < end && strchr(" \t\r\n", *at) != NULL)
        at++;
    if (at == end || *at != '{')
        take_statement(r);
    return at;
}

static void read_file(struct reader *r, const struct input_bytes *file)
{
    const char *at = file->bytes, *end = file->bytes + file->len;

    while (at < end) {
        size_t left = (size_t)(end - at), len = 0;

        if (*at == '\n') {
            at = end_line(r, at, end);
            continue;
        }
        if (*at == '#' || *at == '!') {
            const char *newline = memchr(at, '\n', left);

            at = newline != NULL ? newline : end;
            continue;
        }
        while (len < left && strchr(" \t\r\n#!{}\"", at[len]) == NULL)
            len++;
        if (len == 0 && (*at == '{' || *at == '}'))
            len = 1;
        if (len > 0)
            take_word(r, arena_strndup(r->c->words, at, len));
        at += len > 0 ? len : 1;
    }
    take_statement(r);
}

bool control_plane_is_keepalived(const struct input_bytes *file)
{
    static const char word[] = "vrrp_instance";

    return memmem(file->bytes, file->len, word, strlen(word)) != NULL;
}

/* --- the options --- */

static void take_interface(struct reader *r, const struct virtual_ip *v, struct fault_list *faults)
{
    const char *name =
        v->interface != NULL ? v->interface : r->interface[v->instance % ADDRESSES_MAX];

    for (size_t i = 0; name != NULL && i < r->c->interface_count; i++) {
        if (str_eq(r->c->interfaces[i], name))
            return;
    }
    if (name != NULL)
        control_plane_take_interface(r->c, name, faults);
}

static bool is_wanted(const struct control_plane *c, const struct virtual_ip *v)
{
    struct ip ip;
    size_t i;

    if (!ip_parse(&ip, v->ip))
        return false;
    i = control_plane_find_family(&c->ips, ip.family);
    return i < c->ips.count && ip_eq(c->ips.items[i], ip);
}

static void take_options(struct reader *r, struct fault_list *faults)
{
    bool has_ips = r->c->ips.count > 0, has_interfaces = r->c->interface_count > 0;

    for (size_t i = 0; i < r->ip_count && !has_ips; i++)
        control_plane_take_ips(r->c, r->ips[i].ip, faults);
    if (!has_ips && faults->count > 0)
        fault_add(faults, NULL,
                  "--from: say which address is that of the API servers: `steellb "
                  "control-plane ADDRESS --from=%s`",
                  r->c->from);
    for (size_t i = 0; i < r->ip_count && !has_interfaces; i++) {
        if (is_wanted(r->c, &r->ips[i]))
            take_interface(r, &r->ips[i], faults);
    }
}

int control_plane_read_keepalived(struct control_plane *c, const struct input_bytes *file,
                                  struct change *ret, struct fault_list *faults, struct err *err)
{
    struct reader r = {.c = c, .change = ret};

    read_file(&r, file);
    map_done(&r.noted);
    if (r.ip_count == 0)
        return err_set(err, -ENOENT, "--from: %s has no virtual_ipaddress", file->name);
    take_options(&r, faults);
    ret->settings = "Settings";
    ret->hint =
        "If clients connect to HAProxy, at another port such as 8443, add --port=8443:6443. End "
        "HAProxy after the change.";
    ret->program = "keepalived";
    ret->ends_here = "systemctl disable --now keepalived    # a static Pod: move its manifest away";
    return 0;
}
