/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Both machines of relay/shadows.h, each with a model of its conntrack table. The script opens and
 * closes connections, delays, repeats and forges messages, stalls the kernels, restarts the
 * speakers and declares the entry node dead.
 *
 * The models assert that no client gets the connection of another, and that none is given back to
 * an entry that would reset it. That holds while both nodes follow the protocol. After a forged
 * message, only the invariants of each single machine are checked.
 */
#include "relay/shadow_entry_fsm.h"
#include "relay/shadow_pod_fsm.h"

#include "base/mem.h"
#include "script.h"

#include <string.h>

enum { ENTRY = 1, POD = 2, PORTS = 3, CLIENTS = 4, MESSAGES_MAX = 32, TICKS_MAX = 1000 };

#define TICK_NS (100 * NS_PER_MS)
#define RECOVERY_NS (3 * SHADOW_PASS_NS)

/* What the two kernels know about one masqueraded source port. The client 0 is nobody. */
struct port {
    unsigned client;
    bool is_released; /* the entry node has deleted its entry */
    bool has_entry_tag, has_pod_tag, is_adopted, has_ended;
    bool is_liberal; /* the entry node's entry, since the last adoption */
};

struct kernel {
    struct shadow_work work;
    bool is_done; /* the results are on their way */
    bool stalls, fails;
};

struct message {
    unsigned to;
    struct handoff_flow flow;
};

/* What the hooks return. Zeroed: all is well. */
struct faults {
    enum shadow_health health;
    enum handoff_result placement, admission;
    bool lacks_keeper, lacks_bypass, holds_messages;
};

struct script {
    struct rd in;
    struct mono now;
    unsigned ticks;
    uint32_t starts;
    struct shadow_entry entry;
    struct shadow_pod pod;
    struct kernel kernels[POD + 1];
    struct port ports[PORTS];
    struct message messages[MESSAGES_MAX];
    size_t message_count;
    struct faults faults;
    bool may_forge, has_forged;
};

static struct handoff_flow flow_of(unsigned client)
{
    return handoff_flow_of((struct flow_end){ip_v4(0xcb007101), (uint16_t)client},
                           (struct flow_end){ip_v4(0xc0000201), 80});
}

static void translate(struct handoff_flow *f, size_t port)
{
    f->pod = (struct flow_end){ip_v4(0xc6336402), 8080};
    f->source = (struct flow_end){ip_v4(0xc6120001), (uint16_t)port};
}

static struct port *port_of(struct script *s, unsigned client)
{
    for (struct port *p = s->ports; p < s->ports + PORTS; p++) {
        if (p->client == client)
            return p;
    }
    return NULL;
}

static bool is_open(const struct port *p)
{
    return p->client != 0 && !p->has_ended && !p->is_released;
}

/* --- hooks --- */

static void on_send(void *arg, uint64_t peer, const struct handoff_flow *f)
{
    struct script *s = arg;

    assert(peer == ENTRY ||
           (peer == POD && (f->result == SHADOW_KEEP || f->result == SHADOW_CLAIM)));
    assert(peer == POD || f->result != HANDOFF_NO_BYPASS || s->has_forged);
    if (s->message_count < MESSAGES_MAX)
        s->messages[s->message_count++] = (struct message){(unsigned)peer, *f};
}

static enum handoff_result place(void *arg, struct handoff_flow *f, uint64_t *peer)
{
    const struct script *s = arg;

    (void)f;
    if (s->faults.placement == HANDOFF_OK || s->faults.placement == HANDOFF_NO_PEER)
        *peer = POD;
    return s->faults.placement;
}

static bool is_keeper(void *arg, uint64_t peer)
{
    const struct script *s = arg;

    return peer == POD && !s->faults.lacks_keeper;
}

static enum handoff_result admit(void *arg, uint64_t peer, const struct handoff_flow *f)
{
    const struct script *s = arg;

    (void)peer, (void)f;
    return s->faults.admission;
}

static enum shadow_health health(void *arg, uint64_t peer)
{
    const struct script *s = arg;

    assert(peer == ENTRY);
    return s->faults.health;
}

/* --- the kernels --- */

static enum handoff_result release(struct script *s, struct port *p, const struct handoff_flow *f)
{
    const struct mono deadline = s->kernels[ENTRY].work.deadline;

    assert(mono_is_set(deadline));
    if (p != &s->ports[f->source.port] || !p->has_entry_tag || mono_is_due(deadline, s->now))
        return HANDOFF_NO_ANSWER;
    assert(p->is_adopted || p->has_ended || s->has_forged);
    p->is_released = true;
    return HANDOFF_OK;
}

static enum handoff_result run_on_entry(struct script *s, enum handoff_step step,
                                        struct handoff_flow *f)
{
    struct port *p = port_of(s, f->client.port);
    bool had_tag;

    assert(step >= SHADOW_LOOK_UP && step <= SHADOW_RELEASE);
    if (p == NULL || p->is_released)
        return step == SHADOW_RELEASE ? HANDOFF_OK : HANDOFF_UNTRACKED;
    if (step == SHADOW_RELEASE)
        return release(s, p, f);
    f->fins = p->has_ended ? FINS_OF_BOTH : 0;
    if (p->has_ended)
        return HANDOFF_UNTRACKED;
    translate(f, (size_t)(p - s->ports));
    had_tag = p->has_entry_tag;
    p->has_entry_tag = true;
    p->is_liberal |= step == SHADOW_LOOSEN && had_tag;
    return had_tag ? HANDOFF_OK : HANDOFF_UNCONFIRMED;
}

static enum handoff_result run_on_adopted(struct script *s, enum handoff_step step, struct port *p)
{
    if (step == SHADOW_ADOPT)
        return HANDOFF_UNTRACKED;
    if (p->has_ended)
        return HANDOFF_CLOSED;
    if (step != SHADOW_GIVE_BACK)
        return HANDOFF_KNOWN;
    if (s->faults.lacks_bypass)
        return HANDOFF_NO_BYPASS;
    assert(p->is_liberal || s->has_forged);
    p->is_adopted = false;
    return HANDOFF_RETURNED;
}

static enum handoff_result run_on_pod(struct script *s, enum handoff_step step,
                                      const struct handoff_flow *f)
{
    struct port *p = &s->ports[f->source.port];
    const bool had_tag = p->has_pod_tag;

    assert(step >= SHADOW_VERIFY && step <= SHADOW_ADOPT);
    if (p->is_adopted)
        return p->client == f->client.port ? run_on_adopted(s, step, p) : HANDOFF_UNTRACKED;
    if (p->client == 0 || p->has_ended || step == SHADOW_RENEW || step == SHADOW_RETIRE ||
        (step != SHADOW_TAG && !had_tag))
        return HANDOFF_UNTRACKED;
    p->has_pod_tag = true;
    if (step == SHADOW_ADOPT) {
        assert(p->client == f->client.port || s->has_forged);
        p->is_adopted = true;
        p->is_liberal = false;
    }
    return had_tag ? HANDOFF_OK : HANDOFF_UNCONFIRMED;
}

/* Takes a request one stage further: the kernel runs it, or the machine gets its results. */
static void advance_kernel(struct script *s, unsigned node)
{
    struct kernel *k = &s->kernels[node];

    if (k->work.count == 0)
        return;
    k->is_done = !k->is_done;
    for (size_t i = 0; k->is_done && i < k->work.count; i++) {
        struct handoff_flow *f = &k->work.flows[i];

        f->result = k->fails        ? HANDOFF_KERNEL
                    : node == ENTRY ? run_on_entry(s, k->work.step, f)
                                    : run_on_pod(s, k->work.step, f);
    }
    if (k->is_done)
        return;
    if (node == ENTRY)
        shadow_entry_on_kernel(&s->entry, s->now, &k->work);
    else
        shadow_pod_on_kernel(&s->pod, s->now, &k->work);
    shadow_work_done(&k->work);
}

/* --- the speakers --- */

static void check_table(const struct shadow_table *t, size_t limit)
{
    size_t queued = 0, counted = 0;

    for (size_t i = 0; i < SHADOW_QUEUES; i++)
        queued += t->lengths[i];
    for (size_t i = 0; i < HANDOFF_RESULTS; i++)
        counted += t->results[i];
    assert(t->records.count <= limit && queued == t->records.count && counted == queued);
}

/* A confirmed shadow may outlast its connection, but the port's next entry then lacks the tag. */
static void check_shadows(const struct script *s)
{
    if (s->has_forged || s->kernels[POD].is_done)
        return;
    MAP_EACH (&s->pod.kept.records, e) {
        const struct handoff_flow f = shadow_flow(e->value);
        const struct port *p = &s->ports[f.source.port];

        assert(f.result != HANDOFF_OK || !p->has_pod_tag || p->client == f.client.port);
    }
}

static void ask_kernels(struct script *s)
{
    struct shadow_work *entry = &s->kernels[ENTRY].work, *pod = &s->kernels[POD].work;
    const struct mono next = shadow_entry_tick(&s->entry, s->now);

    assert(!mono_is_due(next, s->now));
    if (entry->count == 0)
        shadow_entry_next(&s->entry, s->now, entry);
    if (pod->count > 0)
        return;
    shadow_pod_next(&s->pod, s->now, pod);
    assert(pod->count == 0 || pod->step != SHADOW_ADOPT || s->faults.health == SHADOW_PEER_DEAD);
}

static void deliver(struct script *s, struct message m)
{
    if (m.to == POD)
        shadow_pod_on_shadow(&s->pod, s->now, ENTRY, &m.flow);
    else
        shadow_entry_on_reply(&s->entry, s->now, POD, &m.flow);
}

static struct message take_message(struct script *s, size_t i)
{
    const struct message m = s->messages[i];

    memmove(&s->messages[i], &s->messages[i + 1], (--s->message_count - i) * sizeof(m));
    return m;
}

static void tick(struct script *s)
{
    s->now = mono_add(s->now, TICK_NS);
    s->ticks++;
    for (size_t n = s->faults.holds_messages ? 0 : s->message_count; n > 0; n--)
        deliver(s, take_message(s, 0));
    check_shadows(s);
    ask_kernels(s);
    for (unsigned node = ENTRY; node <= POD; node++) {
        while (!s->kernels[node].stalls && s->kernels[node].work.count > 0)
            advance_kernel(s, node);
    }
}

static void list_connections(struct script *s)
{
    for (const struct port *p = s->ports; p < s->ports + PORTS; p++) {
        const struct handoff_flow f = flow_of(p->client);

        if (is_open(p))
            assert(shadow_entry_on_opened(&s->entry, &f, (struct mono){0}));
    }
}

static void stop(struct script *s, unsigned node)
{
    shadow_work_done(&s->kernels[node].work);
    s->kernels[node].is_done = false;
    if (node == ENTRY)
        shadow_entry_done(&s->entry);
    else
        shadow_pod_done(&s->pod);
}

/* Each process has its own range of attempts or tokens, as it would with random numbers. */
static void start(struct script *s, unsigned node)
{
    const uint32_t random = ++s->starts << 20;

    if (node == ENTRY) {
        shadow_entry_init(&s->entry, (struct shadow_entry_hooks){place, is_keeper, on_send, s},
                          random);
        list_connections(s);
    } else {
        shadow_pod_init(&s->pod, (struct shadow_pod_hooks){admit, health, on_send, s}, random);
        shadow_entry_on_peer(&s->entry, POD);
    }
}

/* --- events --- */

static void connect_client(struct script *s, struct port *p, unsigned client)
{
    const struct handoff_flow f = flow_of(client);
    struct port *before = port_of(s, client);

    if (before != NULL)
        *before = (struct port){0};
    *p = (struct port){.client = client};
    assert(shadow_entry_on_opened(&s->entry, &f, s->now));
}

static void change_port(struct script *s, unsigned arg)
{
    struct port *p = &s->ports[arg / 8 % PORTS];
    const struct handoff_flow f = flow_of(p->client);

    if (arg % 8 < CLIENTS) {
        connect_client(s, p, 1 + arg % 8);
    } else if (arg % 8 == 4) {
        p->has_ended = true;
    } else if (arg % 8 == 5) { /* both entries have expired */
        *p = (struct port){0};
    } else if (arg % 8 == 6) { /* conntrack was flushed, and has picked the connection up again */
        p->has_pod_tag &= p->is_adopted;
    } else if (is_open(p)) { /* the entry node shuts down */
        s->entry.is_leaving = true;
        assert(shadow_entry_hurry(&s->entry, &f) != HANDOFF_NO_ANSWER);
    }
}

static void forge(struct script *s, struct message m)
{
    const unsigned ends = rd_u8(&s->in), last = rd_u8(&s->in);

    if (bit(ends, 0))
        m.flow.client.port = (uint16_t)(1 + (ends >> 1 & 3));
    if (bit(ends, 3))
        translate(&m.flow, (ends >> 4 & 3) % PORTS);
    m.flow.attempt += ends >> 6;
    m.flow.result = (last & HANDOFF_RESULT_MASK) % HANDOFF_RESULTS;
    m.flow.is_unused = bit(last, 5);
    m.flow.fins = (uint8_t)(last >> 6);
    s->has_forged = true;
    deliver(s, m);
}

static void disturb_message(struct script *s, unsigned arg)
{
    size_t i;

    if (s->message_count == 0)
        return;
    i = arg / 4 % s->message_count;
    if (arg % 4 == 0)
        deliver(s, take_message(s, i));
    else if (arg % 4 == 1)
        (void)take_message(s, i); /* it is lost */
    else if (arg % 4 == 2 && s->may_forge)
        forge(s, s->messages[i]);
    else
        deliver(s, s->messages[i]); /* a copy stays on its way */
}

static void set_faults(struct script *s, unsigned arg)
{
    static const enum handoff_result checks[] = {HANDOFF_OK, HANDOFF_NO_ENDPOINT, HANDOFF_NO_PEER,
                                                 HANDOFF_NO_ROUTE};
    const bool lacked_keeper = s->faults.lacks_keeper;
    const unsigned results = bit(arg, 3) ? rd_u8(&s->in) : 0;

    s->faults.holds_messages = bit(arg, 0);
    s->faults.lacks_keeper = bit(arg, 1);
    s->faults.lacks_bypass = bit(arg, 2);
    s->faults.placement = checks[results & 3];
    s->faults.admission = checks[results >> 2 & 3];
    if (lacked_keeper != s->faults.lacks_keeper)
        shadow_entry_on_peer(&s->entry, POD);
}

static void change_kernel(struct script *s, unsigned node, unsigned arg)
{
    s->kernels[node].stalls = bit(arg, 1);
    s->kernels[node].fails = bit(arg, 2);
    if (bit(arg, 3))
        advance_kernel(s, node);
}

static void step(struct script *s)
{
    const struct script_step e = script_next(&s->in);
    const unsigned node = ENTRY + bit(e.arg, 0);

    switch (e.event) {
    case 0:
        change_port(s, e.arg);
        return;
    case 1:
        disturb_message(s, e.arg);
        return;
    case 2:
        set_faults(s, e.arg);
        return;
    case 3:
        change_kernel(s, node, e.arg);
        return;
    case 4:
        s->faults.health = e.arg % (SHADOW_PEER_FOREIGN + 1);
        if (s->faults.health == SHADOW_PEER_DEAD)
            shadow_pod_on_death(&s->pod);
        return;
    case 5:
        stop(s, node);
        start(s, node);
        return;
    case 6:
        for (unsigned i = 0; i <= e.arg; i++)
            tick(s);
        return;
    default: /* both processes stall */
        s->now = mono_add(s->now, script_duration_ns(e.arg, 20 * NS_PER_MS));
        return;
    }
}

static bool is_protected(const struct script *s)
{
    size_t open = 0;

    for (const struct port *p = s->ports; p < s->ports + PORTS; p++) {
        if (is_open(p) && p->is_adopted)
            return false;
        open += is_open(p);
    }
    return s->entry.table.results[HANDOFF_OK] == open && s->entry.table.records.count == open &&
           s->pod.kept.results[HANDOFF_OK] == open;
}

/* When the faults end, every open connection returns to its entry node and gets a shadow. */
static void check_recovery(struct script *s)
{
    const struct mono end = mono_add(s->now, RECOVERY_NS);

    s->faults = (struct faults){0};
    change_kernel(s, ENTRY, 0);
    change_kernel(s, POD, 0);
    shadow_entry_on_peer(&s->entry, POD);
    list_connections(s);
    while (!is_protected(s)) {
        assert(mono_before(s->now, end));
        tick(s);
    }
}

void play_shadows(struct rd in)
{
    CLEANUP(xfreep) struct script *s = xcalloc(1, sizeof(*s));

    s->may_forge = bit(rd_u8(&in), 0);
    s->in = in;
    s->now = SCRIPT_START;
    start(s, ENTRY);
    start(s, POD);
    for (int i = 0; i < SCRIPT_STEPS && s->in.left > 0 && s->ticks < TICKS_MAX; i++) {
        step(s);
        check_shadows(s);
        check_table(&s->entry.table, CLIENTS);
        check_table(&s->pod.kept, PORTS);
        check_table(&s->pod.adopted, PORTS - s->pod.kept.records.count);
    }
    if (!s->has_forged && !s->entry.is_leaving)
        check_recovery(s);
    stop(s, ENTRY);
    stop(s, POD);
}
