/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each event records what it has brought, and then calls settle, which derives the state from all
 * that is known. Statements may be lost, so every question is repeated until it has an answer.
 */
#include "announce/handover_fsm.h"

#include "base/search.h"

#include <string.h>

#define ASK_NS (25 * NS_PER_MS)         /* between questions to all speakers */
#define POLL_NS (50 * NS_PER_MS)        /* between questions to one speaker, in the first second */
#define SLOW_POLL_NS (1 * NS_PER_SEC)   /* after that second */
#define PROXY_POLL_NS (200 * NS_PER_MS) /* the same, while this node waits only for its proxy */
/* Between questions to speakers that have not replied, while this node announces. */
#define VERIFY_NS (400 * NS_PER_MS)
#define SLOW_VERIFY_NS (10 * NS_PER_SEC) /* the same after a minute */
#define WATCH_NS (2 * NS_PER_SEC)        /* time for the elected node to learn of the election */
#define CONTEST_NS (10 * NS_PER_MS) /* time for the statement that follows a gratuitous frame */
enum {
    ASKS_FEW = 8,
    ASKS_MANY = 40,
    QUICK_POLLS = 20,
    QUICK_VERIFIES = 150,
    STALE_POLLS = 3,
    CONTEST_POLLS = 10,
    /* The elected node is not asked in these first polls, so that only the rival replies. */
    CONTEST_QUIET_POLLS = 2,
};

/* --- queries --- */

static int node_cmp(const void *key, const void *item)
{
    uint32_t a = *(const uint32_t *)key, b = *(const uint32_t *)item;

    return (a > b) - (a < b);
}

int handover_find_peer(const struct handover_context *c, uint32_t node)
{
    size_t at = lower_bound(&node, c->peers, c->peer_count, sizeof(*c->peers), node_cmp);

    return at < c->peer_count && c->peers[at] == node ? (int)at : -1;
}

static bool has_missed(const struct handover_view *v, const struct handover_view *other)
{
    for (size_t i = 0; i < VIEW_KINDS; i++) {
        if (v->current[i] != 0 && v->current[i] < other->changed[i])
            return true;
    }
    return false;
}

enum handover_age handover_age_of(const struct handover_view *theirs,
                                  const struct handover_view *ours)
{
    bool is_older = has_missed(theirs, ours), is_newer = has_missed(ours, theirs);

    return is_older == is_newer ? VIEW_SAME : is_older ? VIEW_OLDER : VIEW_NEWER;
}

const char *handover_state_name(enum handover_state state)
{
    static const char *const names[] = {
        [HANDOVER_IDLE] = "idle",       [HANDOVER_WATCHING] = "watching",
        [HANDOVER_ASKING] = "asking",   [HANDOVER_STANDBY] = "standby",
        [HANDOVER_WAITING] = "waiting", [HANDOVER_READY] = "ready",
        [HANDOVER_ACTIVE] = "active",   [HANDOVER_OFFERING] = "offering",
    };

    return names[state];
}

bool handover_fsm_announces(const struct handover_fsm *f)
{
    return f->state == HANDOVER_ACTIVE || f->state == HANDOVER_OFFERING;
}

static bool is_elected(const struct handover_fsm *f)
{
    return f->wish.role >= ROLE_ELECTED_PARTLY;
}

bool handover_fsm_may_follow(const struct handover_fsm *f)
{
    if (!f->is_exclusive)
        return is_elected(f);
    return f->wish.is_new && f->state != HANDOVER_STANDBY && !f->has_lost &&
           f->wish.obstacle != OBSTACLE_IN_USE;
}

static bool is_backup(const struct handover_fsm *f)
{
    return f->wish.role == ROLE_RUNNER_UP || (f->wish.role >= ROLE_ABLE && f->wish.backup_rank > 0);
}

bool handover_fsm_is_kept_by_stale(const struct handover_fsm *f)
{
    return f->state == HANDOVER_STANDBY && f->tries >= STALE_POLLS;
}

bool handover_fsm_is_orphan(const struct handover_fsm *f)
{
    return f->others == OTHERS_NONE && f->was_announced;
}

bool handover_fsm_is_at_rest(const struct handover_fsm *f)
{
    return f->state == HANDOVER_IDLE ||
           (f->state == HANDOVER_ACTIVE && f->wish.role == ROLE_ELECTED && f->instead_of == 0 &&
            !mono_is_set(f->due));
}

bool handover_fsm_is_pending(const struct handover_fsm *f, size_t peer)
{
    return peer < HANDOVER_ASK_ALL_MAX && (f->pending[peer / 64] >> peer % 64 & 1) != 0;
}

enum handover_stance handover_fsm_stance(const struct handover_fsm *f, uint32_t towards)
{
    switch (f->state) {
    case HANDOVER_IDLE:
    case HANDOVER_WATCHING:
        return STANCE_NONE;
    case HANDOVER_ASKING:
    case HANDOVER_STANDBY:
    case HANDOVER_WAITING:
    case HANDOVER_READY:
        return STANCE_WANTS;
    case HANDOVER_ACTIVE:
        if (f->wish.role == ROLE_ELECTED)
            return f->is_taking ? STANCE_TAKES : STANCE_OWNS;
        return is_elected(f) ? STANCE_SHARES : STANCE_KEEPS;
    case HANDOVER_OFFERING:
        if (f->wish.role == ROLE_ENDING || f->wish.role == ROLE_RETURNING)
            return STANCE_ENDS;
        return !f->is_exclusive || towards == f->wish.elected ? STANCE_OFFERS : STANCE_KEEPS;
    }
    return STANCE_NONE;
}

/* --- changes of state --- */

/* The machine, the input and the resulting actions of one event. */
struct step {
    struct handover_fsm *f;
    const struct handover_context *c;
    struct handover_actions actions;
};

/* Enters a state. Its first message is due after `delay_ns`, or never if that is -1. */
static void enter(struct step *s, enum handover_state state, int64_t delay_ns)
{
    s->f->state = state;
    s->f->tries = 0;
    s->f->due =
        delay_ns >= 0 && s->c->has_messages ? mono_add(s->c->now, delay_ns) : (struct mono){0};
}

/* Returns how long this backup waits for its turn. Each backup has enough time to ask all speakers
 * before the next one starts. */
static int64_t turn_delay_ns(const struct handover_fsm *f)
{
    return ASK_NS * (ASKS_FEW + 1) * f->wish.backup_rank;
}

static void watch(struct step *s)
{
    enter(s, HANDOVER_WATCHING, WATCH_NS + turn_delay_ns(s->f));
}

/* True if a message is due; schedules the next one. */
static bool take_turn(struct step *s, int64_t interval_ns)
{
    if (!mono_is_due(s->f->due, s->c->now))
        return false;
    s->f->tries++;
    s->f->due = mono_add(s->c->now, interval_ns);
    return true;
}

static bool awaits_proxy(const struct handover_fsm *f)
{
    return f->wish.obstacle != OBSTACLE_NONE && f->wish.obstacle != OBSTACLE_IN_USE;
}

/* Like take_turn, with the interval for questions to one speaker. Waiting nodes must poll, because
 * a node that stops does not know all of them. */
static bool take_poll(struct step *s)
{
    if (s->f->tries < QUICK_POLLS)
        return take_turn(s, POLL_NS);
    return take_turn(s, s->f->state == HANDOVER_WAITING && awaits_proxy(s->f) ? PROXY_POLL_NS
                                                                              : SLOW_POLL_NS);
}

static bool is_alive(const struct step *s, uint32_t node)
{
    return handover_find_peer(s->c, node) >= 0;
}

static void forget_peer(struct handover_fsm *f)
{
    f->peer = 0;
    f->peer_stance = STANCE_NONE;
    f->is_taking = false;
}

/* --- before it announces --- */

static bool any_is_pending(const struct handover_fsm *f)
{
    for (size_t i = 0; i < ARRAY_SIZE(f->pending); i++) {
        if (f->pending[i] != 0)
            return true;
    }
    return false;
}

static void await_all(struct step *s)
{
    memset(s->f->pending, 0, sizeof(s->f->pending));
    for (size_t i = 0; s->c->peer_count <= HANDOVER_ASK_ALL_MAX && i < s->c->peer_count; i++)
        s->f->pending[i / 64] |= UINT64_C(1) << i % 64;
}

static void choose_asked(struct step *s)
{
    struct handover_fsm *f = s->f;
    uint32_t likely = f->is_exclusive ? f->wish.predecessor : f->wish.elected;

    forget_peer(f);
    memset(f->pending, 0, sizeof(f->pending));
    if (!s->c->has_messages || (!f->is_exclusive && f->wish.others == OTHERS_NONE))
        return;
    if (s->c->peer_count > HANDOVER_ASK_ALL_MAX)
        f->peer = is_alive(s, likely) ? likely : 0;
    await_all(s);
}

/* Enters ASKING. For BGP the first question is delayed, because the proxy usually answers sooner
 * and makes it needless. */
static void ask_all(struct step *s)
{
    enter(s, HANDOVER_ASKING, s->f->is_exclusive ? 0 : POLL_NS);
    s->f->others = s->f->wish.others;
    choose_asked(s);
}

static void start_wanting(struct step *s)
{
    struct handover_fsm *f = s->f;

    f->since = s->c->now;
    f->was_announced = f->wish.was_announced;
    f->is_failover = f->wish.predecessor != 0 && !is_alive(s, f->wish.predecessor);
    f->has_lost = f->has_lost || f->wish.is_start;
    ask_all(s);
}

/*
 * Returns how many times to ask a speaker that does not reply. That speaker has probably failed
 * too. If it does have the address, the two nodes resolve the conflict later. With steady placement
 * that is a needless move, so the limit is higher.
 */
static unsigned ask_limit(const struct handover_fsm *f)
{
    bool may_be_announced = f->wish.is_start || (f->wish.predecessor != 0 && f->wish.unfit == 0);

    if (f->wish.is_steady)
        return may_be_announced && !f->is_failover && !f->wish.is_new ? ASKS_MANY : ASKS_FEW;
    return f->is_failover && f->is_exclusive ? 1 : ASKS_FEW;
}

static void settle_asking(struct step *s)
{
    struct handover_fsm *f = s->f;
    bool is_over = f->tries >= ask_limit(f) && mono_is_due(f->due, s->c->now);

    if ((any_is_pending(f) || f->peer != 0) && !is_over) {
        s->actions.asks_pending = take_turn(s, ASK_NS);
        s->actions.ask[0] = s->actions.asks_pending ? f->peer : 0;
        return;
    }
    forget_peer(f);
    f->others = OTHERS_NONE;
    enter(s, HANDOVER_WAITING, -1);
}

/* Whether this node takes the address without the peer's consent. It does so if the peer cannot
 * serve the address, and does not know that yet. */
static bool overrules(const struct handover_fsm *f)
{
    return f->wish.role == ROLE_ELECTED && f->wish.unfit == f->peer &&
           f->peer_stance >= STANCE_SHARES &&
           (f->peer_age == VIEW_OLDER || (f->peer_age == VIEW_SAME && !f->has_lost));
}

static bool is_released(const struct handover_fsm *f)
{
    if (!f->is_exclusive)
        return is_elected(f);
    return f->peer_stance == STANCE_ENDS || f->peer_stance == STANCE_OFFERS ||
           (f->peer_stance == STANCE_SHARES && f->wish.role == ROLE_ELECTED);
}

/* Whether to wait for more replies, although the peer offers the address or cannot serve it. With
 * steady placement, a third node may keep it. */
static bool awaits_others(const struct step *s)
{
    const struct handover_fsm *f = s->f;

    return f->state == HANDOVER_ASKING && f->is_exclusive && f->wish.is_steady &&
           (is_released(f) || overrules(f)) && any_is_pending(f) &&
           (f->tries < ASKS_FEW || !mono_is_due(f->due, s->c->now));
}

/* Chooses between STANDBY and WAITING, by what the peer has said. */
static void follow_peer(struct step *s)
{
    struct handover_fsm *f = s->f;
    bool is_waiting = f->state == HANDOVER_WAITING || f->state == HANDOVER_READY;

    f->is_taking = !is_released(f) && overrules(f);
    f->others = f->peer_stance == STANCE_ENDS || f->is_taking ? OTHERS_ENDING : OTHERS_SERVE;
    if (!is_released(f) && !f->is_taking) {
        if (!is_elected(f) && (f->peer == f->wish.elected || !f->is_exclusive))
            enter(s, HANDOVER_IDLE, -1);
        else if (f->state != HANDOVER_STANDBY)
            enter(s, HANDOVER_STANDBY, 4 * POLL_NS);
    } else if (!is_waiting) {
        if (f->state == HANDOVER_STANDBY)
            f->since = s->c->now;
        enter(s, HANDOVER_WAITING, POLL_NS);
    }
    /* In STANDBY, `tries` counts only the polls of a peer with an older view. */
    if (f->state == HANDOVER_STANDBY && f->peer_age != VIEW_OLDER)
        f->tries = 0;
    if (f->state == HANDOVER_STANDBY ? take_turn(s, SLOW_POLL_NS) : take_poll(s))
        s->actions.ask[0] = f->peer;
}

/*
 * Whether to wait for the proxy before announcing. That is worthwhile while another node announces
 * the address. Otherwise, waiting is no better than a proxy that drops the connections, and worse
 * than one that does forward them. Only an address that was not in service waits even then. A
 * silent proxy either has no health port or has yet to open that of a new Service, so only a new
 * address waits for it.
 */
static bool is_worth_waiting(const struct handover_fsm *f)
{
    if (f->others != OTHERS_NONE)
        return true;
    return !f->was_announced && f->wish.obstacle != OBSTACLE_PROXY_STARTS &&
           (f->wish.obstacle != OBSTACLE_PROXY_SILENT || f->wish.is_new);
}

/* Returns the end of the wait for the proxy. It is unset if the wait lasts as long as the
 * obstacle. */
static struct mono proxy_deadline(const struct handover_fsm *f, const struct handover_context *c)
{
    if (!awaits_proxy(f) ||
        (f->others == OTHERS_SERVE && f->wish.obstacle == OBSTACLE_PROXY_STARTS))
        return (struct mono){0};
    if (!is_worth_waiting(f))
        return c->now;
    if (f->others == OTHERS_SERVE && f->wish.obstacle == OBSTACLE_PROXY_REFUSES)
        return mono_add(f->since, HANDOVER_PROXY_MAX_NS);
    return mono_add(f->since, c->proxy_wait_ns);
}

bool handover_fsm_is_overdue(const struct handover_fsm *f)
{
    return f->state == HANDOVER_READY && awaits_proxy(f) && is_worth_waiting(f);
}

static void settle_waiting(struct step *s)
{
    struct handover_fsm *f = s->f;
    bool is_over;

    if (!s->c->has_messages)
        f->others = f->wish.others;
    is_over = mono_is_due(proxy_deadline(f, s->c), s->c->now);
    f->state = f->wish.obstacle == OBSTACLE_NONE || is_over ? HANDOVER_READY : HANDOVER_WAITING;
}

static void settle_wanting(struct step *s)
{
    struct handover_fsm *f = s->f;

    if (f->peer != 0 && !is_alive(s, f->peer)) {
        f->was_announced = f->is_failover = true;
        ask_all(s);
    } else if (!s->c->has_messages && (f->state == HANDOVER_ASKING || f->peer != 0)) {
        ask_all(s); /* without messages, this asks nobody */
    }
    if (f->state == HANDOVER_STANDBY && f->wish.is_steady && is_released(f)) {
        f->since = s->c->now;
        ask_all(s);
    }
    if (awaits_others(s))
        s->actions.asks_pending = take_turn(s, ASK_NS);
    else if (f->peer_stance != STANCE_NONE)
        follow_peer(s);
    else if (f->state == HANDOVER_ASKING && !f->is_exclusive && is_elected(f) &&
             f->wish.obstacle == OBSTACLE_NONE)
        enter(s, HANDOVER_WAITING, -1);
    else if (f->state == HANDOVER_ASKING)
        settle_asking(s);
    if (f->state == HANDOVER_WAITING || f->state == HANDOVER_READY)
        settle_waiting(s);
}

static void settle_silent(struct step *s)
{
    struct handover_fsm *f = s->f;

    if (!is_elected(f) && (!is_backup(f) || !s->c->has_messages))
        enter(s, HANDOVER_IDLE, -1);
    else if (is_elected(f) && (f->state == HANDOVER_IDLE || f->state == HANDOVER_WATCHING))
        start_wanting(s);
    if (f->state == HANDOVER_WATCHING && take_turn(s, WATCH_NS))
        s->actions.ask[0] = f->wish.elected;
    else if (f->state != HANDOVER_IDLE && f->state != HANDOVER_WATCHING)
        settle_wanting(s);
}

/* --- while it announces --- */

/* Stops announcing, and tells the elected node and the peer. A node that knows of no successor
 * tells all speakers, because one of them may stand by. A backup checks later that the address has
 * found an owner. */
static void end(struct step *s)
{
    struct handover_fsm *f = s->f;

    /* Tell the elected node that the address was in service, because it may not know that. */
    if (!f->is_exclusive && f->wish.role == ROLE_BARRED)
        s->actions.concede = f->wish.elected;
    s->actions.tell[0] = f->wish.elected;
    s->actions.tell[1] = f->peer != f->wish.elected ? f->peer : 0;
    s->actions.tells_all = f->is_exclusive && f->wish.role == ROLE_BARRED && f->wish.elected == 0 &&
                           s->c->peer_count <= HANDOVER_ASK_ALL_MAX;
    f->instead_of = 0;
    f->is_contested = false;
    memset(f->pending, 0, sizeof(f->pending));
    forget_peer(f);
    if (is_backup(f))
        watch(s);
    else
        enter(s, HANDOVER_IDLE, -1);
}

/* Whether this node goes on announcing. With steady placement it also does when another node is
 * elected, unless that node became the home after this one began. */
static bool stays(const struct step *s)
{
    const struct handover_fsm *f = s->f;

    if (is_elected(f))
        return true;
    if (f->wish.is_start && (f->wish.home == 0 || f->wish.home == f->wish.elected))
        return false; /* else the first node to start would keep all addresses */
    return s->c->has_messages && f->wish.is_steady && f->wish.role >= ROLE_ELIGIBLE &&
           (f->wish.home != f->wish.elected || f->wish.home == f->instead_of);
}

static bool lingers(const struct handover_fsm *f, const struct handover_context *c)
{
    return f->state == HANDOVER_OFFERING &&
           (!c->has_messages || f->wish.role == ROLE_ENDING ||
            (f->wish.role == ROLE_RETURNING && !f->has_heard_elected));
}

static void settle_offering(struct step *s)
{
    struct handover_fsm *f = s->f;

    if (f->state != HANDOVER_OFFERING) {
        f->since = s->c->now;
        f->has_heard_elected = false;
        enter(s, HANDOVER_OFFERING, 0);
    }
    if (lingers(f, s->c) && mono_sub(s->c->now, f->since) >= f->wish.linger_ns) {
        end(s);
        return;
    }
    if (!take_poll(s))
        return;
    if (!f->is_exclusive)
        await_all(s);
    s->actions.asks_pending = !f->is_exclusive && any_is_pending(f);
    s->actions.ask[0] = s->actions.asks_pending ? 0 : f->wish.elected;
    s->actions.ask[1] = f->peer != f->wish.elected ? f->peer : 0;
}

/*
 * Finds the unknown sender of a gratuitous frame: this node tells all speakers its stance, and the
 * sender replies. If statements do not get through, a node that is not elected gives way, so that
 * one owner remains. A node that has just resumed does not, because the frame may be old and its
 * sender dead.
 */
static void settle_contest(struct step *s)
{
    struct handover_fsm *f = s->f;
    bool is_unsure = !is_elected(f) && !f->has_heard_elected;

    if (!take_turn(s, POLL_NS))
        return;
    s->actions.tells_all = f->tries == 1;
    if (f->tries <= CONTEST_POLLS) {
        s->actions.ask[0] = is_unsure && f->tries > CONTEST_QUIET_POLLS ? f->wish.elected : 0;
    } else if (is_unsure && !s->c->has_resumed) {
        end(s);
    } else {
        f->is_contested = false;
        await_all(s);
        enter(s, HANDOVER_ACTIVE, POLL_NS);
    }
}

/* Updates the home for which this node stands in. A home takes the address from this node only if
 * it was set by an edit, and can serve at that time. */
static void note_home(struct step *s)
{
    struct handover_fsm *f = s->f;

    if (f->wish.home == 0 || f->wish.home == f->instead_of)
        return;
    if (f->wish.home != s->c->self && (f->wish.is_home_first || f->wish.home != f->wish.elected))
        f->instead_of = f->wish.home;
    else
        f->instead_of = 0;
}

static void settle_announcing(struct step *s)
{
    struct handover_fsm *f = s->f;

    note_home(s);
    if (f->peer != 0 && (!is_alive(s, f->peer) || !s->c->has_messages))
        forget_peer(f);
    if (f->wish.role == ROLE_BARRED) {
        end(s);
        return;
    }
    if (!stays(s)) {
        settle_offering(s);
        return;
    }
    if (f->state != HANDOVER_ACTIVE)
        enter(s, HANDOVER_ACTIVE, 0);
    if (f->peer != 0)
        s->actions.ask[0] = take_poll(s) ? f->peer : 0;
    else if (f->is_contested)
        settle_contest(s);
    else if (f->is_exclusive && s->c->has_messages && any_is_pending(f))
        s->actions.asks_pending =
            take_turn(s, f->tries < QUICK_VERIFIES ? VERIFY_NS : SLOW_VERIFY_NS);
    else
        f->due = (struct mono){0};
}

static struct handover_actions settle(struct step *s)
{
    if (!s->c->has_messages) {
        s->f->due = (struct mono){0};
        s->f->is_contested = false;
    }
    if (handover_fsm_announces(s->f))
        settle_announcing(s);
    if (!handover_fsm_announces(s->f))
        settle_silent(s);
    if (!s->c->has_messages)
        return (struct handover_actions){0};
    return s->actions;
}

/* --- statements --- */

static int tier_of(enum handover_stance stance)
{
    return stance < STANCE_KEEPS ? (int)stance : STANCE_KEEPS;
}

/* Whether the newer view wins a conflict. A node on the smaller side of a partition may merely have
 * caught up with the objects sooner. Its newer view counts only if it has concluded from them that
 * the other node cannot serve, and so says TAKES. */
static bool view_decides(const struct handover_heard *h, enum handover_stance ours)
{
    if (h->age == VIEW_OLDER)
        return h->own_partition_size >= h->partition_size || ours == STANCE_TAKES;
    return h->age == VIEW_NEWER &&
           (h->partition_size >= h->own_partition_size || h->stance == STANCE_TAKES);
}

/*
 * Whether this node wins when two nodes announce the address. Both evaluate this with the same
 * values, so exactly one wins. The first of these that differs decides: it wants to keep the
 * address, it has the newer view, it has just taken the address over, it was on the larger side of
 * a partition, it is elected, or it has the lower number.
 */
static bool comes_first(const struct step *s, const struct handover_heard *h)
{
    enum handover_stance ours = handover_fsm_stance(s->f, h->from);

    if (tier_of(ours) != tier_of(h->stance))
        return tier_of(ours) > tier_of(h->stance);
    if (view_decides(h, ours))
        return h->age == VIEW_OLDER;
    if ((ours == STANCE_TAKES) != (h->stance == STANCE_TAKES))
        return ours == STANCE_TAKES;
    if (h->own_partition_size != h->partition_size)
        return h->own_partition_size > h->partition_size;
    return ours != h->stance ? ours > h->stance : s->c->self < h->from;
}

static void note_peer(struct handover_fsm *f, const struct handover_heard *h)
{
    f->peer = h->from;
    f->peer_stance = h->stance;
    f->peer_age = h->age;
}

/* Whether to ask again before giving way to a node with an older view. A node that has just resumed
 * speaks before it reads the changes that it has missed, and may stop because of them. So an older
 * view wins only if it lasts until the second question. */
static bool may_be_outdated(const struct handover_fsm *f, const struct handover_heard *h)
{
    return f->state == HANDOVER_ACTIVE && h->age == VIEW_OLDER &&
           (f->peer != h->from || f->tries < 2);
}

static void hear_of_conflict(struct step *s, const struct handover_heard *h)
{
    struct handover_fsm *f = s->f;

    if (comes_first(s, h) || may_be_outdated(f, h)) {
        if (f->peer != h->from)
            enter(s, f->state, 0);
        f->peer = h->from;
        f->is_contested = true;
        return;
    }
    /* Tell the winner that hosts may have learned this node's MAC address. It knows that already if
     * it has begun upon our offer. */
    if (f->state != HANDOVER_OFFERING || h->from != f->wish.elected || !f->has_heard_elected)
        s->actions.concede = h->from;
    f->peer = h->from;
    end(s);
    f->has_lost = true;
    if (!is_elected(f))
        return;
    f->was_announced = true;
    note_peer(f, h);
    enter(s, HANDOVER_STANDBY, POLL_NS);
}

static void hear_announcing(struct step *s, const struct handover_heard *h)
{
    struct handover_fsm *f = s->f;
    bool is_rival = f->peer != 0 ? h->from == f->peer
                                 : h->from != f->wish.elected || f->tries <= CONTEST_QUIET_POLLS;

    if (!f->is_exclusive) {
        if (f->state == HANDOVER_OFFERING && h->stance >= STANCE_KEEPS && h->age != VIEW_OLDER)
            end(s);
        return;
    }
    if (h->stance >= STANCE_ENDS) {
        hear_of_conflict(s, h);
    } else if (is_rival) {
        s->actions.repeats = f->is_contested;
        f->is_contested = false;
        forget_peer(f);
    }
    f->has_heard_elected = f->has_heard_elected || h->from == f->wish.elected;
}

static void hear_watching(struct step *s, const struct handover_heard *h)
{
    if (h->from != s->f->wish.elected)
        return;
    if (h->stance != STANCE_NONE || (!s->f->is_exclusive && h->age != VIEW_OLDER)) {
        enter(s, HANDOVER_IDLE, -1);
    } else if (s->f->is_exclusive && s->f->tries == 0 && s->f->wish.backup_rank > 0) {
        /* This statement is no reply, so all backups have got it. They still take turns. */
        if (h->age == VIEW_OLDER)
            s->f->due = mono_earlier(s->f->due, mono_add(s->c->now, turn_delay_ns(s->f)));
    } else if (h->age == VIEW_OLDER || (h->age == VIEW_SAME && s->f->wish.role == ROLE_RUNNER_UP)) {
        start_wanting(s);
        s->f->was_announced = true;
    }
}

/* Whether the sender replaces `peer` as the node to follow. If both keep the address, the peer
 * stays, unless it cannot serve. */
static bool displaces_peer(const struct handover_fsm *f, const struct handover_heard *h)
{
    if (h->stance >= STANCE_KEEPS && f->peer_stance >= STANCE_KEEPS)
        return f->peer == f->wish.unfit;
    return h->stance > f->peer_stance;
}

/* Handles a statement while this node wants the address. A sender that only wants it too becomes
 * the peer only if its view is newer. */
static void hear_wanting(struct step *s, const struct handover_heard *h)
{
    struct handover_fsm *f = s->f;

    if (h->stance == STANCE_WANTS && f->is_exclusive && !is_elected(f) &&
        h->from == f->wish.elected) {
        forget_peer(f);
        watch(s); /* that node has learned that it is elected */
    } else if (h->stance >= STANCE_ENDS ||
               (h->stance == STANCE_WANTS && h->age == VIEW_NEWER && f->is_exclusive)) {
        f->was_announced = f->was_announced || h->stance >= STANCE_ENDS;
        if (h->from == f->peer || displaces_peer(f, h))
            note_peer(f, h);
    } else if (f->state != HANDOVER_ASKING) {
        if (h->from == f->peer)
            ask_all(s);
    } else if (h->from == f->peer) {
        forget_peer(f);
    }
}

/* --- events --- */

struct handover_fsm handover_fsm_new(bool is_exclusive, bool is_announced)
{
    return (struct handover_fsm){
        .wish.role = is_announced ? ROLE_ELECTED : ROLE_BARRED,
        .state = is_announced ? HANDOVER_ACTIVE : HANDOVER_IDLE,
        .is_exclusive = is_exclusive,
    };
}

struct handover_actions handover_fsm_on_wish(struct handover_fsm *f,
                                             const struct handover_context *c,
                                             const struct handover_wish *wish)
{
    struct step s = {.f = f, .c = c};
    bool changes = wish->role != f->wish.role || wish->elected != f->wish.elected;

    /* Another node may have begun and ended while this one waited. */
    if (!f->is_exclusive && wish->others < f->wish.others)
        f->was_announced = true;
    if (f->state == HANDOVER_WAITING && f->wish.obstacle == OBSTACLE_PROXY_STARTS &&
        wish->obstacle != OBSTACLE_PROXY_STARTS)
        f->since = c->now; /* the wait for the rules of this Service starts only now */
    f->wish = *wish;
    f->has_lost = f->has_lost && !changes;
    if (changes && f->state == HANDOVER_OFFERING) {
        f->since = wish->role == ROLE_RETURNING ? c->now : f->since;
        f->has_heard_elected = false;
        enter(&s, HANDOVER_OFFERING, 0);
    } else if (changes && f->state == HANDOVER_ACTIVE && f->is_contested && f->peer == 0) {
        f->has_heard_elected = false;
        enter(&s, HANDOVER_ACTIVE, 0); /* the node that is elected now has yet to be asked */
    }
    if (!changes || handover_fsm_announces(f) || is_elected(f))
        return settle(&s);
    forget_peer(f);
    if (is_backup(f) && (wish->is_unwatched || f->state != HANDOVER_IDLE))
        watch(&s);
    else
        enter(&s, HANDOVER_IDLE, -1);
    return settle(&s);
}

struct handover_actions handover_fsm_on_heard(struct handover_fsm *f,
                                              const struct handover_context *c,
                                              const struct handover_heard *heard)
{
    struct step s = {.f = f, .c = c};
    int index = handover_find_peer(c, heard->from);

    if (!c->has_messages || f->state == HANDOVER_IDLE)
        return s.actions;
    if (index >= 0 && index < HANDOVER_ASK_ALL_MAX)
        f->pending[index / 64] &= ~(UINT64_C(1) << index % 64);
    if (handover_fsm_announces(f))
        hear_announcing(&s, heard);
    else if (f->state == HANDOVER_WATCHING)
        hear_watching(&s, heard);
    else
        hear_wanting(&s, heard);
    return settle(&s);
}

struct handover_actions handover_fsm_on_rival(struct handover_fsm *f,
                                              const struct handover_context *c)
{
    struct step s = {.f = f, .c = c};

    if (f->state == HANDOVER_OFFERING) {
        end(&s);
    } else if (f->state == HANDOVER_ACTIVE && !f->is_contested) {
        f->is_contested = true;
        f->has_heard_elected = false;
        enter(&s, HANDOVER_ACTIVE, CONTEST_NS);
    }
    return settle(&s);
}

struct handover_actions handover_fsm_on_other_owner(struct handover_fsm *f,
                                                    const struct handover_context *c)
{
    struct step s = {.f = f, .c = c};

    if (handover_fsm_announces(f)) {
        end(&s);
        f->has_lost = true;
    } else if (f->state == HANDOVER_READY && f->peer == 0) {
        f->since = c->now;
        f->is_failover = false;
        ask_all(&s);
    }
    return settle(&s);
}

struct handover_actions handover_fsm_on_peers(struct handover_fsm *f,
                                              const struct handover_context *c)
{
    struct step s = {.f = f, .c = c};

    if (f->state == HANDOVER_ASKING)
        choose_asked(&s); /* the indexes have changed */
    else if (any_is_pending(f))
        await_all(&s);
    if (f->state == HANDOVER_OFFERING)
        enter(&s, HANDOVER_OFFERING, 0);
    return settle(&s);
}

struct handover_actions handover_fsm_tick(struct handover_fsm *f, const struct handover_context *c)
{
    return settle(&(struct step){.f = f, .c = c});
}

struct mono handover_fsm_deadline(const struct handover_fsm *f, const struct handover_context *c)
{
    if (lingers(f, c))
        return mono_earlier(f->due, mono_add(f->since, f->wish.linger_ns));
    if (f->state == HANDOVER_WAITING)
        return mono_earlier(f->due, proxy_deadline(f, c));
    return f->due;
}

struct handover_actions handover_fsm_begin(struct handover_fsm *f, const struct handover_context *c)
{
    struct step s = {.f = f, .c = c};

    f->instead_of = f->wish.home != c->self ? f->wish.home : 0;
    f->has_lost = false;
    f->has_stepped_in = !is_elected(f);
    if (!f->is_exclusive) {
        s.actions.tell[0] = f->peer;
        forget_peer(f);
    }
    enter(&s, HANDOVER_ACTIVE, f->peer != 0 ? 0 : VERIFY_NS);
    return settle(&s);
}
