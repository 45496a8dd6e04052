/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/moves.h"

#include "announce/history_wire.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "decide/decide_asker.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

/* A decision within this time after this node became a member is attributed to the join. */
#define JOINED_NS (3 * NS_PER_SEC)
#define AHEAD_MS 60000 /* how far the clocks of other nodes may be ahead */

#define CUT_OFF "cut-off"

#define DEFERRED_NS (15 * NS_PER_SEC) /* a later move has another cause */

struct deferred_edit {
    struct mono at;
    char *edited; /* owned */
    char service[];
};

static void deferred_edit_free(struct deferred_edit *d)
{
    if (d != NULL)
        free(d->edited);
    free(d);
}

void moves_init(struct moves *m, const char *node)
{
    *m = (struct moves){.node = node, .history = history_new()};
}

void moves_done(struct moves *m)
{
    for (size_t i = 0; i < MOVES_GONE; i++)
        free(m->gone[i]);
    m->history = history_free(m->history);
    for (size_t i = 0; i < m->count_count; i++)
        free(m->counts[i].reason);
    free(m->counts);
    MAP_EACH (&m->deferred, e)
        deferred_edit_free(e->value);
    map_done(&m->deferred);
}

/* --- the previous owner --- */

static uint32_t fold(struct ip ip)
{
    uint64_t address = ip.hi ^ ip.lo;

    return (uint32_t)(address ^ address >> 32);
}

uint32_t moves_node_id(const char *node, struct ip first)
{
    return node != NULL ? decide_announcer_hash(node) ^ fold(first) : 0;
}

uint32_t moves_node_hash(uint32_t last_node, struct ip first)
{
    return last_node != 0 ? last_node ^ fold(first) : 0;
}

/* The node that the decision elects, or NULL. */
static const char *elected(const struct moves *m)
{
    const struct l2_verdict *v = m->verdict != NULL ? &m->verdict->l2 : NULL;

    if (v == NULL || m->cfg == NULL || (v->eligible_count == 0 && !v->awaits_interface))
        return NULL;
    return m->cfg->nodes.items[v->candidates[0].node];
}

uint32_t moves_next_node_id(const struct moves *m)
{
    const char *node = elected(m);

    return node != NULL ? moves_node_id(node, m->verdict->ips[0]) : 0;
}

/* "" when it is not known, as after a change of the address. */
static const char *name_of_last_node(const struct moves *m, const struct move *v)
{
    if (v->last_node == 0 || v->ip_count == 0)
        return "";
    for (size_t i = 0; m->cfg != NULL && i < m->cfg->nodes.count; i++) {
        if (moves_node_id(m->cfg->nodes.items[i], v->ips[0]) == v->last_node)
            return m->cfg->nodes.items[i];
    }
    for (size_t i = 0; i < MOVES_GONE; i++) {
        if (moves_node_id(m->gone[i], v->ips[0]) == v->last_node)
            return m->gone[i];
    }
    return "";
}

static void remember_gone(struct moves *m, const char *node)
{
    char **at = &m->gone[m->gone_count++ % MOVES_GONE];

    free(*at);
    *at = xstrdup(node);
}

void moves_configure(struct moves *m, const struct snapshot *cfg)
{
    bool is_member = m->membership == NULL || membership_is_alive(m->membership, m->node);

    for (size_t i = 0; m->cfg != NULL && m->cfg != cfg && i < m->cfg->nodes.count; i++) {
        if (snapshot_node_index(cfg, m->cfg->nodes.items[i]) < 0)
            remember_gone(m, m->cfg->nodes.items[i]);
    }
    m->cfg = cfg;
    if (!is_member)
        m->joined = (struct mono){0};
    else if (!mono_is_set(m->joined))
        m->joined = mono_now();
}

/* --- reasons --- */

/* L2_OK for a node without an object, which no advertisement selects. */
static enum l2_reason reason_of(const struct moves *m, const char *node)
{
    const struct node_verdict *verdict = m->verdict;
    int index = snapshot_node_index(m->cfg, node);

    return index >= 0
               ? decide_l2_reason(verdict->world, &verdict->service, &verdict->l2, (size_t)index)
               : L2_OK;
}

static bool has_just_joined(const struct moves *m, const struct move *v)
{
    return *v->edited == '\0' && mono_is_set(m->joined) &&
           mono_sub(mono_now(), m->joined) < JOINED_NS;
}

/* Why the previous owner lost the address. Stores the ms since it was last heard, if known. */
static const char *why_lost(const struct moves *m, const struct move *v, const char *node,
                            int64_t *ret_silent_ms)
{
    int64_t silent_ns = -1;
    bool has_left = false;
    enum l2_reason reason;

    if (snapshot_node_index(m->cfg, node) < 0)
        return "node-deleted";
    reason = reason_of(m, node);
    if (reason == L2_OK &&
        m->verdict->world->nodes[snapshot_node_index(m->cfg, node)].drain != NODE_DRAIN_NO)
        return "draining";
    if (reason == L2_OK)
        return has_just_joined(m, v) ? "joined" : "elected";
    if (reason != L2_NO_SPEAKER || m->membership == NULL)
        return l2_reason_name(reason);
    if (membership_loss(m->membership, node, &has_left, &silent_ns) && has_left)
        return "left";
    if (membership_self(m->membership).state == SELF_ISOLATED)
        return CUT_OFF;
    /* The last of two nodes cannot tell whether the other one has gone on answering. */
    if (silent_ns >= 0 && !membership_self(m->membership).is_alone)
        *ret_silent_ms = silent_ns / NS_PER_MS;
    return "silent";
}

/* True if the reason fully explains the move, so that a simultaneous edit is irrelevant. */
static bool is_enough(const char *reason)
{
    static const char *const reasons[] = {
        "silent", "left",        "joined",   "node-deleted",   "link-down",         "unreachable",
        CUT_OFF,  "no-endpoint", "draining", "serviceDeleted", "no-local-endpoint",
    };

    for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
        if (str_eq(reasons[i], reason))
            return true;
    }
    return false;
}

/* --- history entries --- */

static int64_t wall_ms(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_REALTIME, &now); /* cannot fail */
    return now.tv_sec * 1000 + now.tv_nsec / NS_PER_MS;
}

static void add(struct moves *m, const struct move *v, struct history_change c)
{
    CLEANUP(text_done) struct text ips = {0};

    for (size_t i = 0; i < v->ip_count; i++) {
        if (!ip_list_has(&v->held, v->ips[i]))
            text_printf(&ips, "%s%s", ips.len > 0 ? "," : "", ip_format(v->ips[i]).s);
    }
    c.at_ms = wall_ms();
    c.service = v->service;
    c.addresses = text_str(&ips);
    c.node = m->node;
    c.edited = is_enough(c.reason) ? "" : v->edited;
    history_add(m->history, &c);
}

static const char *note_begin(struct moves *m, const struct move *v, struct history_change c)
{
    if (c.protocol == HISTORY_LAYER2)
        c.other = name_of_last_node(m, v);
    if (str_eq(c.other, m->node))
        c.other = "";
    if (*c.other != '\0')
        c.reason = why_lost(m, v, c.other, &c.silent_ms);
    else
        c.reason = has_just_joined(m, v) ? "joined" : "";
    if (str_eq(c.reason, "silent"))
        c.number = v->last_node_since_s;
    m->was_cut_off = m->was_cut_off || str_eq(c.reason, CUT_OFF);
    add(m, v, c);
    return c.reason;
}

/* True if the decision is about the same addresses. Otherwise the Service itself lost them. */
static bool is_election(const struct moves *m, const struct move *v)
{
    return m->verdict != NULL &&
           announce_same_ips(v->ips, v->ip_count, m->verdict->ips, m->verdict->ip_count);
}

/* The node that had the address all the time is then not known here: this node meets the others
 * one by one, and elects among those. */
static bool began_cut_off(const struct moves *m, const struct move *v)
{
    for (size_t i = m->was_cut_off ? history_count(m->history) : 0; i > 0; i--) {
        const struct history_change c = history_at(m->history, i - 1);

        if (c.kind == HISTORY_BEGAN && c.protocol == HISTORY_LAYER2 &&
            str_eq(c.service, v->service) && str_eq(c.node, m->node))
            return str_eq(c.reason, CUT_OFF);
    }
    return false;
}

/* Why this node lost an election. Unless it has left, it has no live speaker in its own view only
 * because the others had lost it: they elected another node then, not now. */
static const char *why_not_elected(const struct moves *m)
{
    enum l2_reason reason = reason_of(m, m->node);
    int64_t silent_ns;
    bool has_left;

    if (reason != L2_NO_SPEAKER || m->membership == NULL ||
        (membership_loss(m->membership, m->node, &has_left, &silent_ns) && has_left))
        return l2_reason_name(reason);
    return CUT_OFF;
}

static const char *note_end(struct moves *m, const struct move *v, struct history_change c)
{
    if (c.protocol == HISTORY_LAYER2 && str_eq(c.reason, "notOwner") && began_cut_off(m, v)) {
        c.reason = CUT_OFF;
    } else if (c.protocol == HISTORY_LAYER2 && is_election(m, v)) {
        if (elected(m) != NULL && !str_eq(elected(m), m->node))
            c.other = elected(m);
        /* The log says "notOwner" for every lost election; record the specific reason. */
        if (str_eq(c.reason, "notOwner") && reason_of(m, m->node) != L2_OK)
            c.reason = why_not_elected(m);
    }
    add(m, v, c);
    return c.reason;
}

/* A linear search suffices: there are about thirty reasons. */
static void count_move(struct moves *m, enum announce_protocol protocol, bool is_end,
                       const char *reason)
{
    for (size_t i = 0; i < m->count_count; i++) {
        struct move_count *c = &m->counts[i];

        if (c->protocol == protocol && c->is_end == is_end && str_eq(c->reason, reason)) {
            c->count++;
            return;
        }
    }
    m->counts = array_grow(m->counts, &m->count_cap, m->count_count + 1, sizeof(*m->counts));
    m->counts[m->count_count++] = (struct move_count){
        .reason = xstrdup(reason), .is_end = is_end, .protocol = protocol, .count = 1};
}

void moves_defer(struct moves *m, const char *service, const char *edited)
{
    size_t size = strlen(service) + 1;
    struct deferred_edit *d;

    if (edited != NULL && *edited == '\0')
        return;
    deferred_edit_free(map_del_str(&m->deferred, service));
    if (edited == NULL)
        return;
    d = xcalloc(1, sizeof(*d) + size);
    d->at = mono_now();
    d->edited = xstrdup(edited);
    memcpy(d->service, service, size);
    (void)map_put_str(&m->deferred, d->service, d); /* it is new */
}

void moves_note(struct moves *m, const struct move *move, enum announce_protocol protocol,
                const char *ended)
{
    const struct deferred_edit *d = map_find_str(&m->deferred, move->service);
    struct move v = *move;
    struct history_change c = {
        .kind = ended != NULL ? HISTORY_ENDED : HISTORY_BEGAN,
        .protocol = protocol == ANNOUNCE_BGP ? HISTORY_BGP : HISTORY_LAYER2,
        .silent_ms = -1,
        .other = "",
        .reason = ended,
    };

    if (*v.edited == '\0' && d != NULL && mono_sub(mono_now(), d->at) < DEFERRED_NS)
        v.edited = d->edited;
    count_move(m, protocol, ended != NULL,
               ended != NULL ? note_end(m, &v, c) : note_begin(m, &v, c));
}

bool moves_add_fault(struct text *t, const struct moves *m, const struct move *move)
{
    const char *last = name_of_last_node(m, move);
    struct l2_candidate c;

    if (*last == '\0' || str_eq(last, m->node))
        return false;
    c = (struct l2_candidate){.reason = reason_of(m, last)};
    if (c.reason != L2_UNREACHABLE && c.reason != L2_INTERFACE_DOWN)
        return false;
    c.node = (size_t)snapshot_node_index(m->cfg, last);
    l2_candidate_text(t, m->verdict->world, &m->verdict->service, &c);
    return true;
}

void moves_asked(struct moves *m, const char *service, uint32_t last_node,
                 const struct monitor_change *change)
{
    const struct move v = {
        .service = service,
        .ips = &change->ip,
        .ip_count = 1,
        .edited = "",
        .last_node = change->announcer != 0 ? change->announcer ^ fold(change->ip) : last_node};
    struct history_change c = {.kind = HISTORY_ASKED, .silent_ms = -1};

    switch (change->kind) {
    case MONITOR_LOST:
        c.reason = "addressSilent";
        break;
    case MONITOR_DEGRADED:
        c.reason = "addressDegraded";
        break;
    case MONITOR_CONTESTED:
        c.reason = "addressConflict";
        break;
    case MONITOR_IN_USE:
        c.reason = "addressInUse";
        break;
    case MONITOR_BACK:
        c.reason = "addressAnswers";
        break;
    case MONITOR_DIFFERS:
    case MONITOR_MOVED: /* moves_note has it */
        return;
    }
    c.other = name_of_last_node(m, &v);
    add(m, &v, c);
}

void moves_kept(struct moves *m, const char *service, struct ip ip, const char *node, size_t count)
{
    bool has_left = false;
    int64_t silent_ns;
    const bool has_failed = membership_loss(m->membership, node, &has_left, &silent_ns) &&
                            !has_left && membership_self(m->membership).state != SELF_ISOLATED;

    add(m, &(struct move){.service = service, .ips = &ip, .ip_count = 1, .edited = ""},
        (struct history_change){.kind = HISTORY_KEPT,
                                .silent_ms = -1,
                                .number = (uint32_t)count,
                                .other = node,
                                .reason = has_failed ? "silent" : ""});
}

void moves_heard(struct moves *m, const uint8_t *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len);

    if (history_read(m->history, &r, wall_ms() + AHEAD_MS) < 0)
        log_debug("received a malformed history from a member", F_U("length", len));
}
