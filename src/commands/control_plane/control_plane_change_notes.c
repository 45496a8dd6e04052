/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of --from, and the verdicts on what both programs have: addresses, ports, refreshes. */
#include "control_plane/control_plane_change.h"

#include "base/mem.h"

#include <string.h>

void change_note(struct change *ch, const char *setting, enum change_verdict verdict,
                 const char *fmt, ...)
{
    static const char *const words[] = {[CHANGE_CARRIED] = "carried over",
                                        [CHANGE_NOT_NEEDED] = "not needed",
                                        [CHANGE_LOST] = "lost"};
    CLEANUP(xfreep) char *reason = NULL, *raw = NULL;
    CLEANUP(text_done) struct text line = {0};
    va_list ap;

    va_start(ap, fmt);
    reason = xvasprintf(fmt, ap);
    va_end(ap);
    raw = xasprintf("  %-28s  %s: %s", setting, words[verdict], reason);
    text_add_printable(&line, raw);
    if (map_find_str(&ch->notes[verdict], text_str(&line)) == NULL) {
        char *kept = arena_strdup(ch->words, text_str(&line));

        (void)map_put_str(&ch->notes[verdict], kept, kept); /* it is new */
    }
}

void change_done(struct change *ch)
{
    for (size_t i = 0; i < CHANGE_VERDICTS; i++)
        map_done(&ch->notes[i]);
}

bool change_lists(const char *names, const char *name)
{
    for (const char *at = names; *at != '\0'; at += *at == ' ') {
        size_t len = strcspn(at, " ");

        if (strncmp(at, name, len) == 0 && name[len] == '\0')
            return true;
        at += len;
    }
    return false;
}

const struct change_rule *change_rule_of(const struct change_rule *rules, const char *name)
{
    for (const struct change_rule *rule = rules; rule->names != NULL; rule++) {
        if (change_lists(rule->names, name))
            return rule;
    }
    return NULL;
}

bool change_note_address(struct change *ch, const struct control_plane *c, const char *setting,
                         struct ip ip)
{
    bool is_kept = control_plane_has_ip(&c->ips, ip);

    if (is_kept)
        change_note(ch, setting, CHANGE_CARRIED, "%s", ip_format(ip).s);
    else
        change_note(ch, setting, CHANGE_LOST,
                    "%s will no longer answer; first move it to a Service of type LoadBalancer",
                    ip_format(ip).s);
    return is_kept;
}

void change_take_port(struct change *ch, struct control_plane *c, const char *setting,
                      struct control_plane_port port)
{
    size_t i = 0;

    while (i < c->port_count && c->ports[i].port != port.port)
        i++;
    if (i == c->port_count && !c->has_port_option && i < CONTROL_PLANE_PORTS_MAX)
        c->ports[c->port_count++] = port;
    if (i < c->port_count)
        change_note(ch, setting, CHANGE_CARRIED, "port %d, to port %d of the nodes", port.port,
                    c->ports[i].target);
    else
        change_note(ch, setting, CHANGE_LOST,
                    "port %d will no longer answer; --port takes up to %d ports", port.port,
                    CONTROL_PLANE_PORTS_MAX);
}

void change_take_refresh(struct change *ch, struct control_plane *c, const char *setting,
                         uint32_t seconds)
{
    if (c->refresh_s == 0 || seconds < c->refresh_s)
        c->refresh_s = seconds;
    c->needs_from = true;
    change_note(ch, setting, CHANGE_CARRIED, "--gratuitous-arp-interval of `steellb run`");
}
