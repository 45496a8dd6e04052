/* SPDX-License-Identifier: Apache-2.0 */
#include "generate.h"

#include "base/random.h"
#include "base/text.h"
#include "bounds.h"
#include "edits.h"
#include "facts.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum kind {
    SERVICE,
    REQUEST,
    SHARING,
    SEVERAL,
    FAMILIES,
    LOCAL,
    ENDPOINTS,
    YIELD,
    GATEWAY,
    GITOPS,
    INVALID,
    POOL,
    RESERVE,
    KEEP,
    PREFIX,
    LAYER_2,
    STEADY,
    BY_BGP,
    DRAIN,
    NODE,
    DELETION,
    TERM,
    KILL,
    PAUSE,
    RENUMBER,
    LINK,
    FILTER,
    NETWORK,
    PROXY,
    CONTROLLER,
    WATCH,
    WRITES,
    FAST,
    FIXED,
    PORT,
    PAIR,
    LARGE,
    UNEVEN,
    SEPARATE,
    FREEZE,
    REBOOT,
    MINUTES,
    SINGLE,
    CALM,
    FORWARDING,
    UNFORWARDED,
    PUBLISHED,
    BACKENDS,
    NODE_IPS,
    ROUTER,
    OUTSIDE,
    STRANGERS,
};
enum { KINDS = STRANGERS + 1, UNDOS_MAX = 8, CHOICES_MAX = 120 };

struct generator {
    struct script *script;
    uint64_t random;
    size_t steps; /* that the history should have */
    bool uses[KINDS];
    bool is_dense;
    int services[SERVICES], service_count; /* those that steps may name */
    int weights[CHOICES_MAX];
    int64_t now, fault_end; /* of the last step; of the last fault */
    int64_t faults_end;     /* of all faults so far */
    int64_t delay;          /* of the next step */
    int target;             /* the first digit that was chosen for it, or -1 */
    struct {
        size_t due; /* number of steps */
        const char *line;
    } undos[UNDOS_MAX];
    size_t undo_count;
};

/* --- chance --- */

static int below(struct generator *g, int n)
{
    return (int)random_below(&g->random, (uint64_t)n);
}

static bool percent(struct generator *g, int p)
{
    return below(g, 100) < p;
}

/* One of the words, which are separated by '|'. */
static const char *one_of(struct generator *g, const char *words)
{
    int count = 1;

    for (const char *at = words; *at != '\0'; at++)
        count += *at == '|';
    for (int skip = below(g, count); skip > 0; skip--)
        words = strchr(words, '|') + 1;
    return arena_strndup(g->script->arena, words, strcspn(words, "|"));
}

static int any_service(struct generator *g)
{
    return g->services[below(g, g->service_count)];
}

static int any_pool(struct generator *g)
{
    return below(g, g->uses[PREFIX] ? 4 : 2);
}

static void add_address(struct generator *g, struct text *t, int pool, bool is_v6)
{
    if (pool >= 2)
        text_printf(t, "::f000:%d", 1 + below(g, 3));
    else
        text_printf(t, is_v6 ? "2001:db8::%d:%d" : "198.18.%d.%d", pool + 1, 1 + below(g, 3));
}

/* Most steps race with the one before, or follow when it has taken effect; few wait for gossip. */
static int64_t any_delay(struct generator *g)
{
    int dice = below(g, 100);

    if (g->is_dense && g->fault_end > g->now && percent(g, 30)) {
        int spread = percent(g, 40) ? 3 : percent(g, 60) ? 200 : 1000;

        return later_of(g->fault_end - g->now + MS(below(g, 3 * spread) - spread), 0);
    }
    if (g->is_dense && percent(g, 25))
        dice = below(g, 30);
    return MS(dice < 12   ? below(g, 5)
              : dice < 30 ? below(g, 300)
              : dice < 80 ? 700 + below(g, 800)
              : dice < 97 ? 1500 + below(g, 3000)
                          : 8000 + below(g, 8000));
}

/* --- lines --- */

/*
 * Patterns are steps with placeholders for random values:
 *
 *     <a|b>            one of the words
 *     $S $N $C $P      the digit of a Service, node, controller or pool
 *     $=               the first such digit of this step
 *     $H               the name of a node or controller
 *     $D               a duration
 *     $W               the addresses that a Service requests
 *     $O               an address of p0 or p1
 *     $R               reservations of the pool $=
 */
static void expand_one(struct generator *g, struct text *t, char letter);

static const char *expand(struct generator *g, const char *pattern)
{
    CLEANUP(text_done) struct text t = {0};

    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at == '$') {
            expand_one(g, &t, *++at);
        } else if (*at == '<') {
            size_t len = strcspn(at, ">");

            text_add(&t, expand(g, one_of(g, arena_strndup(g->script->arena, at + 1, len - 1))));
            at += len;
        } else {
            text_add_n(&t, at, 1);
        }
    }
    return arena_strdup(g->script->arena, text_str(&t));
}

static void add_request(struct generator *g, struct text *t)
{
    int pool = any_pool(g);

    add_address(g, t, pool, g->uses[FAMILIES] && percent(g, 20));
    if (pool < 2 && (g->uses[SEVERAL] || g->uses[FAMILIES]) && percent(g, 40)) {
        text_add(t, ",");
        add_address(g, t, pool, g->uses[FAMILIES] && percent(g, 50));
    }
}

static void add_reservations(struct generator *g, struct text *t)
{
    for (int i = 0, count = 1 + below(g, 2); i < count; i++) {
        int service = any_service(g);

        text_add(t, i > 0 ? "," : "");
        add_address(g, t, g->target, g->uses[FAMILIES] && percent(g, 25));
        text_printf(t, "=%s/s%d", service_namespace(service), service);
    }
}

static void expand_one(struct generator *g, struct text *t, char letter)
{
    const struct cluster_shape *shape = &g->script->shape;

    if (letter == 'W') {
        add_request(g, t);
    } else if (letter == 'O') {
        const int pool = below(g, 2);

        add_address(g, t, pool, g->uses[FAMILIES] && percent(g, 25));
    } else if (letter == 'R') {
        add_reservations(g, t);
    } else if (letter == 'D') {
        int ms = below(g, percent(g, 30) ? 1000 : percent(g, 60) ? 6000 : 20000);

        if (g->uses[MINUTES] && percent(g, 15))
            ms = 60000 + below(g, 180000);
        text_printf(t, "%d", ms);
        g->fault_end = g->now + g->delay + MS(ms);
    } else if (letter == 'H') {
        text_add(t, expand(g, "<n$N|n$N|c$C>"));
    } else {
        int digit = letter == 'S'   ? any_service(g)
                    : letter == 'N' ? below(g, shape->nodes)
                    : letter == 'C' ? below(g, shape->controllers)
                    : letter == 'P' ? any_pool(g)
                                    : g->target;

        g->target = g->target < 0 ? digit : g->target;
        text_printf(t, "%d", digit);
    }
}

static void add_line(struct generator *g, const char *line)
{
    CLEANUP(err_done) struct err err = {0};
    struct script *h = g->script;
    int r = step_parse(&h->steps[h->count], arena_printf(h->arena, "+0 %s", line), h->arena, &err);

    assert(r == 0);
    h->steps[h->count++].delay = g->delay;
    g->now += g->delay;
    g->faults_end =
        later_of(g->faults_end, g->now + MS(step_number(&h->steps[h->count - 1], "for", 0) +
                                            step_number(&h->steps[h->count - 1], "proxy", 0)));
    g->delay = 0;
}

/* --- the steps --- */

static void create_service(struct generator *g)
{
    static const struct {
        enum kind kind;
        int percent;
        const char *pattern;
    } settings[] = {
        {REQUEST, 20, " metallb.io/loadBalancerIPs=$W"},
        {REQUEST, 15, " metallb.io/address-pool=p$P"},
        {SHARING, 60, " metallb.io/allow-shared-ip=<k|k|k|l>"},
        {BACKENDS, 85, " metallb.io/allow-shared-ip=k steellb.io/share=any-backends"},
        {SEVERAL, 35, " steellb.io/addresses=<2|2|3>"},
        {FAMILIES, 60, " families=<6|6|46|64|46?|64?>"},
        {PREFIX, 40, " families=6"},
        {LOCAL, 60, " policy=Local"},
        {YIELD, 30, " steellb.io/yield=<early|late>"},
        {YIELD, 30, " <also=UDP|also=SCTP|sticky=1>"},
        {GATEWAY, 30, " gateway=1"},
        {STEADY, 10, " steellb.io/home=n$N"},
    };
    CLEANUP(text_done) struct text t = {0};

    text_add(&t, expand(g, "create s$S"));
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        if (g->uses[settings[i].kind] && percent(g, settings[i].percent))
            text_add(&t, expand(g, settings[i].pattern));
    }
    add_line(g, text_str(&t));
}

static void add_pods(struct generator *g, int app, const char on[NODES_MAX + 1])
{
    add_line(g,
             arena_printf(g->script->arena, "pods a%d on=%.*s", app, g->script->shape.nodes, on));
}

static void scatter_pods(struct generator *g)
{
    char on[NODES_MAX + 1] = "";
    int density = 20 + below(g, 70);

    for (int n = 0; n < later_of(g->script->shape.nodes, SMALL_NODES_MAX); n++)
        on[n] = percent(g, density) ? "RRRRTS"[below(g, 6)] : '-';
    add_pods(g, below(g, 3), on);
}

/* The only Pod is replaced by one on another node. */
static void roll_pod(struct generator *g)
{
    static const char states[][3] = {"R-", "RS", "RR", "TR", "-R"};
    int nodes = g->script->shape.nodes, app = below(g, 3);
    int from = below(g, nodes), to = (from + 1 + below(g, nodes - 1)) % nodes;
    char on[NODES_MAX + 1] = "";

    memset(on, '-', NODES_MAX);
    for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
        on[from] = states[i][0];
        on[to] = states[i][1];
        if (i > 0 && i + 1 < ARRAY_SIZE(states) && percent(g, 25))
            continue;
        add_pods(g, app, on);
        g->delay = i == 0 ? SECONDS(1) : any_delay(g) / 2 / NS_PER_MS * NS_PER_MS;
    }
}

/* All nodes have a published Pod, and the probes of some fail for a while. */
static void flap_probes(struct generator *g)
{
    const int app = below(g, 3);
    char on[NODES_MAX + 1] = "";

    memset(on, 'R', NODES_MAX);
    for (int turns = 2 + below(g, 4); turns > 0; turns--) {
        char *pod = &on[below(g, g->script->shape.nodes)];

        *pod = *pod == 'R' ? 'U' : 'R';
        add_pods(g, app, on);
        g->delay = any_delay(g);
    }
}

/* After an outage of the API server, all nodes can look unready for a moment. */
static void lose_all_nodes(struct generator *g)
{
    for (int back = 0; back <= 1; back++) {
        for (int n = 0; n < g->script->shape.nodes && g->script->count + 1 < g->steps; n++)
            add_line(g, arena_printf(g->script->arena, "apply n%d unready=%s", n, back ? "" : "1"));
        g->delay = any_delay(g);
    }
}

/* The next step follows when all faults have been over for that long. */
static void wait_for_calm(struct generator *g, int64_t duration)
{
    g->delay = later_of(g->faults_end - g->now, 0) + duration;
}

/* One of the published Pods serves, and the speaker of its node is replaced. */
static void restart_primary(struct generator *g)
{
    const int node = below(g, g->script->shape.nodes), away_ms = 500 << below(g, 8);
    char on[NODES_MAX + 1] = "";

    memset(on, 'U', NODES_MAX);
    on[node] = 'R';
    add_pods(g, below(g, 3), on);
    wait_for_calm(g, SECONDS(12));
    add_line(g, arena_printf(g->script->arena, "stop n%d how=term for=%d", node, away_ms));
    wait_for_calm(g, SECONDS(2));
}

/* One fault in a quiet cluster, so that nothing else can explain a move. */
static void add_single_fault(struct generator *g)
{
    static const char *const faults[] = {
        "stop n$N how=pause for=<500|1000|1500|2000>",
        "stop n$N how=kill for=<100|500|1000|2000>",
        "stop n$N how=<crash|freeze> for=$D",
        "unplug n$N how=<silent|carrier> link=<all|cluster|cluster> for=<$D|20000>",
        "cut n$N for=<$D|20000>",
    };

    wait_for_calm(g, SECONDS(15));
    add_line(g, expand(g, faults[below(g, ARRAY_SIZE(faults))]));
    wait_for_calm(g, SECONDS(8));
    add_line(g, "wait cluster");
}

static const struct {
    const char *name;
    int percent; /* of the histories that use it */
} kinds[KINDS] = {
    [SERVICE] = {"service", 100},
    [REQUEST] = {"request", 50},
    [SHARING] = {"sharing", 50},
    [SEVERAL] = {"several", 40},
    [FAMILIES] = {"families", 50},
    [LOCAL] = {"local", 60},
    [ENDPOINTS] = {"endpoints", 70},
    [YIELD] = {"yield", 30},
    [GATEWAY] = {"gateway", 25},
    [GITOPS] = {"gitops", 60},
    [INVALID] = {"invalid", 25},
    [POOL] = {"pool", 35},
    [RESERVE] = {"reserve", 40},
    [KEEP] = {"keep", 50},
    [PREFIX] = {"prefix", 25},
    [LAYER_2] = {"layer2", 85},
    [STEADY] = {"steady", 45},
    [BY_BGP] = {"bgp", 40},
    [DRAIN] = {"drain", 40},
    [NODE] = {"node", 50},
    [DELETION] = {"deletion", 25},
    [TERM] = {"term", 40},
    [KILL] = {"kill", 35},
    [PAUSE] = {"pause", 15},
    [RENUMBER] = {"renumber", 15},
    [LINK] = {"link", 30},
    [FILTER] = {"filter", 20},
    [NETWORK] = {"network", 25},
    [PROXY] = {"proxy", 35},
    [CONTROLLER] = {"controller", 35},
    [WATCH] = {"watch", 30},
    [WRITES] = {"writes", 25},
    [FAST] = {"fast", 80},
    [FIXED] = {"fixed", 20},
    [PORT] = {"port", 25},
    [PAIR] = {"pair", 12},
    [LARGE] = {"large", 3},
    [UNEVEN] = {"uneven", 15},
    [SEPARATE] = {"separate", 20},
    [FREEZE] = {"freeze", 15},
    [REBOOT] = {"reboot", 15},
    [MINUTES] = {"minutes", 12},
    [SINGLE] = {"single", 20},
    [CALM] = {"calm", 20},
    [FORWARDING] = {"forwarding", 20},
    [UNFORWARDED] = {"unforwarded", 25},
    [PUBLISHED] = {"published", 20},
    [BACKENDS] = {"backends", 30},
    [NODE_IPS] = {"host-ips", 10},
    [ROUTER] = {"router", 10},
    [OUTSIDE] = {"outside", 12},
    [STRANGERS] = {"strangers",
                   0}, /* only with --always, so that fixed seeds keep their histories */
};

/* A step is used if both its kinds are. `undo` follows a few steps later. */
static const struct choice {
    enum kind kind, also;
    int weight;
    const char *pattern, *undo;
    void (*fn)(struct generator *g);
} choices[] = {
    {SERVICE, SERVICE, 20, .fn = create_service},
    {SERVICE, SERVICE, 8, .pattern = "delete s$S"},
    {SERVICE, SERVICE, 4, .pattern = "apply s$S https=<1|>"},
    {SERVICE, SERVICE, 2, .pattern = "apply s$S type=ClusterIP", .undo = "apply s$= type="},
    {REQUEST, SERVICE, 10, .pattern = "apply s$S metallb.io/loadBalancerIPs=<$W|$W|>"},
    {REQUEST, SERVICE, 5, .pattern = "apply s$S metallb.io/address-pool=<p$P|>"},
    {SHARING, SERVICE, 10, .pattern = "apply s$S metallb.io/allow-shared-ip=<k|k|l|>"},
    {SEVERAL, SERVICE, 10, .pattern = "apply s$S steellb.io/addresses=<1|2|2|3|>"},
    {FAMILIES, SERVICE, 8, .pattern = "apply s$S families=<4|46|46?|46?|6|64|64?>"},
    {LOCAL, SERVICE, 5, .pattern = "apply s$S policy=<Local|Local|>"},
    {YIELD, SERVICE, 4, .pattern = "apply s$S steellb.io/yield=<early|late|>"},
    {YIELD, SERVICE, 4, .pattern = "apply s$S <also=UDP|also=SCTP|also=|sticky=1|sticky=>"},
    {ENDPOINTS, SERVICE, 12, .fn = scatter_pods},
    {ENDPOINTS, LOCAL, 5, .fn = roll_pod},
    {GATEWAY, SERVICE, 6, .pattern = "apply g$S address=198.18.<1|2>.<1|2|3>"},
    {GATEWAY, SERVICE, 2, .pattern = "delete g$S"},
    {GITOPS, SERVICE, 8, .pattern = "replace s$S"},
    {GITOPS, SERVICE, 8, .pattern = "recreate s$S"},
    {GITOPS, SERVICE, 4, .pattern = "delete s$S", .undo = "apply s$="},
    {GITOPS, SERVICE, 2, .pattern = "apply s$S metallb.io/ip-allocated-from-pool=<|p$P>"},
    {GITOPS, POOL, 2, .pattern = "<replace|recreate> p$P"},
    {GITOPS, PREFIX, 1, .pattern = "apply p<2|3> steellb.io/prefix="},
    {GITOPS, LAYER_2, 1, .pattern = "<replace|recreate> l0"},
    {INVALID, SERVICE, 3, .pattern = "apply p4", .undo = "delete p4"},
    {INVALID, REQUEST, 3,
     .pattern =
         "apply s$S metallb.io/<loadBalancerIPs=x|loadBalancerIPs=192.0.2.1|address-pool=x>"},
    {INVALID, REQUEST, 3, .pattern = "apply s$S metallb.io/loadBalancerIPs=192.0.2.1",
     .undo = "apply s$= metallb.io/loadBalancerIPs="},
    {INVALID, REQUEST, 3, .pattern = "apply s$S metallb.io/address-pool=x",
     .undo = "apply s$= metallb.io/address-pool="},
    {INVALID, SEVERAL, 3, .pattern = "apply s$S steellb.io/addresses=<0|9|x>"},
    {INVALID, STEADY, 2, .pattern = "apply s$S steellb.io/home=gone"},
    {INVALID, YIELD, 1, .pattern = "apply s$S steellb.io/yield=x"},
    {INVALID, KEEP, 1, .pattern = "apply p$P steellb.io/keep=x",
     .undo = "apply p$= steellb.io/keep=1h"},
    {INVALID, RESERVE, 1, .pattern = "apply p$P steellb.io/reserve=x",
     .undo = "apply p$= steellb.io/reserve="},
    {POOL, SERVICE, 4, .pattern = "apply p$P size=<3|4|5>"},
    {POOL, SERVICE, 3, .pattern = "apply p$P <manual=1|manual=|namespace=shop|namespace=>"},
    {POOL, SERVICE, 1, .pattern = "apply p$P steellb.io/in-use=<hold|ignore|>"},
    {POOL, FAMILIES, 3, .pattern = "apply p$P <moved=1|moved=1|moved=|only=4|only=6|only=>"},
    {POOL, SERVICE, 2, .pattern = "delete p$P", .undo = "apply p$="},
    {RESERVE, SERVICE, 6, .pattern = "apply p$P steellb.io/reserve=<$R|$R|$R|>"},
    {KEEP, SERVICE, 2, .pattern = "apply p$P steellb.io/keep=<1h|1h|20s|>"},
    {PREFIX, SERVICE, 4, .pattern = "prefix eth<0|1> to=<0|1|2>"},
    {LAYER_2, NODE, 2, .pattern = "apply l0 near=<1|>"},
    {LAYER_2, POOL, 1, .pattern = "apply l0 pool=p$P", .undo = "apply l0 pool="},
    {LAYER_2, DELETION, 1, .pattern = "delete l0", .undo = "apply l0"},
    {STEADY, LAYER_2, 1,
     .pattern = "apply l0 steellb.io/placement=", .undo = "apply l0 steellb.io/placement=steady"},
    {STEADY, SERVICE, 8, .pattern = "apply s$S steellb.io/home=<n$N|n$N|>"},
    {BY_BGP, NODE, 2, .pattern = "apply b0 near=<1|>"},
    {BY_BGP, POOL, 1, .pattern = "apply b0 pool=p$P", .undo = "apply b0 pool="},
    {BY_BGP, DELETION, 1, .pattern = "delete b0", .undo = "apply b0"},
    {BY_BGP, DELETION, 1, .pattern = "delete r0", .undo = "apply r0"},
    {BY_BGP, SERVICE, 1,
     .pattern =
         "apply <b0 steellb.io/weight=endpoints|b0 steellb.io/weight=|n$N steellb.io/weight=3>"},
    {BY_BGP, SERVICE, 4, .pattern = "apply r0 steellb.io/failover=<med|med|med|>"},
    {DRAIN, SERVICE, 3, .pattern = "apply n$N steellb.io/drain=<true|true|force>"},
    {DRAIN, SERVICE, 3, .pattern = "apply n$N steellb.io/drain="},
    {NODE, SERVICE, 3, .pattern = "apply n$N far=1", .undo = "apply n$= far="},
    {NODE, SERVICE, 3, .pattern = "apply n$N excluded=1", .undo = "apply n$= excluded="},
    {NODE, SERVICE, 2, .pattern = "apply n$N unavailable=1", .undo = "apply n$= unavailable="},
    {NODE, SERVICE, 1, .pattern = "apply n$N cordoned=<1|>"},
    {DELETION, SERVICE, 3, .pattern = "delete n$N", .undo = "apply n$="},
    {TERM, SERVICE, 5, .pattern = "stop n$N how=term for=$D"},
    {KILL, SERVICE, 4, .pattern = "stop n$N how=<kill|crash> for=$D"},
    {PAUSE, SERVICE, 3, .pattern = "stop n$N how=pause for=$D"},
    {RENUMBER, SERVICE, 1, .pattern = "stop n$N how=crash renumber=1 for=$D"},
    {LINK, SERVICE, 4, .pattern = "unplug n$N how=<silent|carrier> for=$D"},
    {FILTER, SERVICE, 2, .pattern = "filter n$N how=<frames|services|ports> for=<$D|$D|60000>"},
    {FILTER, SERVICE, 3, .pattern = "apply <s$S|p$P> steellb.io/monitor=<move|move|move|on|off|>"},
    {NETWORK, SERVICE, 2, .pattern = "cut n$N way=<both|both|in|out> from=<|n$N> for=$D"},
    {NETWORK, SERVICE, 1, .pattern = "partition n$N with=n$N,n$N for=$D"},
    {NETWORK, SERVICE, 1, .pattern = "degrade n$N loss=<0|5|30> delay=<0|50|700> for=$D"},
    {PORT, SERVICE, 3, .pattern = "close n$N way=<both|in|out> from=<||n$N> for=<$D|20000>"},
    {PROXY, LOCAL, 6,
     .pattern = "proxy n$N how=<late|late|silent|closed|503> lag=<300|1000|4000> for=$D"},
    {CONTROLLER, SERVICE, 4, .pattern = "stop c$C how=<term|term|term|kill|crash> for=<0|300|$D>"},
    {CONTROLLER, PAUSE, 2, .pattern = "stop c$C how=pause for=$D"},
    {WATCH, SERVICE, 3, .pattern = "api $H how=<silent|refused|break|expire> for=$D"},
    {WATCH, SERVICE, 3,
     .pattern = "lag $H of=<all|services|slices|nodes|pools> lag=<50|700|4000> for=$D"},
    {WRITES, SERVICE, 4,
     .pattern =
         "writes <c$C|c$C|n$N> how=<fail|conflict|forbid|unheard> percent=<30|100> for=<300|1500|4000>"},
    {UNEVEN, LAYER_2, 3, .pattern = "apply l0 named=<1|1|>"},
    {SEPARATE, SERVICE, 3, .pattern = "unplug n$N how=<silent|carrier> link=cluster for=$D"},
    {SEPARATE, SERVICE, 1, .pattern = "unplug n$N how=carrier link=lan for=$D"},
    {FREEZE, SERVICE, 3, .pattern = "stop n$N how=freeze for=$D"},
    {REBOOT, SERVICE, 2,
     .pattern = "stop n$N how=crash for=$D proxy=<2000|8000|20000|8000 early=1>"},
    {SINGLE, LAYER_2, 3, .fn = add_single_fault},
    {FORWARDING, SERVICE, 4, .pattern = "forwarding n$N for=<1500|4000|15000>"},
    {PUBLISHED, ENDPOINTS, 4, .pattern = "pods a<0|1|2> on=<R|P|U|M|-><R|P|U|M|-><R|P|T|M>"},
    {PUBLISHED, LOCAL, 4, .fn = flap_probes},
    {PUBLISHED, TERM, 2, .fn = restart_primary},
    {BACKENDS, SERVICE, 4, .pattern = "apply s$S steellb.io/share=<any-backends|any-backends|>"},
    {NODE_IPS, SERVICE, 12, .pattern = "apply s$S metallb.io/address-pool=<p5|p5|p5|>"},
    {NODE_IPS, SERVICE, 8, .pattern = "apply n$N unready=1", .undo = "apply n$= unready="},
    {NODE_IPS, SERVICE, 1, .fn = lose_all_nodes},
    {NODE_IPS, POOL, 3, .pattern = "apply p5 <near=1|near=|manual=1|manual=>"},
    {NODE_IPS, DELETION, 1, .pattern = "delete p5", .undo = "apply p5"},
    {ROUTER, LAYER_2, 4, .pattern = "gateway n$N how=<crash|freeze> for=<$D|20000|60000>"},
    {OUTSIDE, SERVICE, 8, .pattern = "apply s$S external=<$O|$O|>"},
    {OUTSIDE, SERVICE, 8,
     .pattern = "create s$S <foreign=$O|external=$O|external=$O type=ClusterIP>"},
};

/* --- a history --- */

static_assert(ARRAY_SIZE(choices) <= CHOICES_MAX, "each has a weight");

static void set_weights(struct generator *g)
{
    for (size_t i = 0; i < ARRAY_SIZE(choices); i++) {
        const struct choice *c = &choices[i];

        if (!g->uses[c->kind] || !g->uses[c->also])
            continue;
        if (!g->is_dense)
            g->weights[i] = c->weight;
        else if (c->fn == create_service || percent(g, c->kind == SERVICE ? 25 : 50))
            g->weights[i] = 1 + below(g, 4);
    }
}

static void set_services(struct generator *g)
{
    for (int i = 0; i < SERVICES; i++) {
        int other = g->is_dense ? below(g, i + 1) : i;

        g->services[i] = g->services[other];
        g->services[other] = i;
    }
    g->service_count = g->is_dense ? 2 + below(g, 3) : SERVICES;
}

static int weight_of(const struct generator *g, const struct choice *c)
{
    return g->weights[c - choices];
}

static const struct choice *choose(struct generator *g)
{
    const struct choice *c = choices;
    int sum = 0;

    for (size_t i = 0; i < ARRAY_SIZE(choices); i++)
        sum += weight_of(g, &choices[i]);
    for (int dice = below(g, sum); dice >= weight_of(g, c); c++)
        dice -= weight_of(g, c);
    return c;
}

static bool add_undo(struct generator *g, size_t due)
{
    for (size_t i = 0; i < g->undo_count; i++) {
        if (g->undos[i].due > due)
            continue;
        add_line(g, g->undos[i].line);
        g->undos[i] = g->undos[--g->undo_count];
        return true;
    }
    return false;
}

static void add_step(struct generator *g)
{
    const struct choice *c;

    g->delay = any_delay(g);
    g->target = -1;
    if (add_undo(g, g->script->count))
        return;
    c = choose(g);
    if (c->fn != NULL)
        c->fn(g);
    else if (c->undo == NULL || g->undo_count < UNDOS_MAX)
        add_line(g, expand(g, c->pattern));
    if (c->undo != NULL && g->undo_count < UNDOS_MAX) {
        g->undos[g->undo_count].due = g->script->count + (size_t)below(g, 6);
        g->undos[g->undo_count++].line = expand(g, c->undo);
    }
}

static void add_configuration(struct generator *g)
{
    for (int pool = 0; pool < (g->uses[PREFIX] ? 4 : 2); pool++)
        add_line(g, arena_printf(g->script->arena, "apply p%d%s%s", pool,
                                 g->uses[KEEP] && percent(g, 80) ? " steellb.io/keep=1h" : "",
                                 pool == 3 ? " manual=1" : ""));
    if (g->uses[NODE_IPS])
        add_line(g, "apply p5");
    if (g->uses[LAYER_2])
        add_line(g, g->uses[STEADY] ? "apply l0 steellb.io/placement=steady" : "apply l0");
    if (g->uses[BY_BGP]) {
        add_line(g, "apply r0");
        add_line(g, "apply b0");
    }
}

static void set_world(struct generator *g)
{
    struct cluster_shape *shape = &g->script->shape;
    struct topology *t = &shape->topology;

    if (g->uses[LARGE])
        shape->nodes = NODES_MAX - below(g, 4); /* with 17, one failure ends the rings */
    else if (g->uses[PAIR])
        shape->nodes = 2;
    shape->drains_on_cordon = g->uses[DRAIN] && shape->seed % 2 == 0;
    shape->no_forwarding = g->uses[UNFORWARDED];
    t->is_separate = g->uses[SEPARATE];
    for (int n = 0; n < shape->nodes && g->uses[UNEVEN]; n++) {
        t->crowded |= percent(g, 35) ? NODE_BIT(n) : 0;
        t->renamed |= percent(g, 25) ? NODE_BIT(n) : 0;
        t->remote |= n > 0 && percent(g, 20) ? NODE_BIT(n) : 0;
    }
    g->uses[PREFIX] &= (t->renamed | t->remote) == 0; /* it needs the same eth0 on all nodes */
}

void script_generate(struct script *h, uint64_t seed, size_t steps,
                     const struct generate_options *options)
{
    struct generator g = {
        .script = h, .random = seed, .steps = steps, .is_dense = options->is_dense};
    /* The kinds from PAIR on use other random numbers. Leaving them out changes no other step. */
    struct generator worlds = {.random = ~seed};
    const char *selection = options->kinds, *always = options->always;

    for (int k = 0; k < KINDS; k++)
        g.uses[k] = (percent(k < PAIR ? &g : &worlds, kinds[k].percent) ||
                     (always != NULL && list_selects(always, kinds[k].name))) &&
                    (k == SERVICE || list_selects(selection, kinds[k].name));
    g.uses[LAYER_2] |= !g.uses[BY_BGP] && list_selects(selection, kinds[LAYER_2].name);
    g.uses[BY_BGP] |= !g.uses[LAYER_2] && list_selects(selection, kinds[BY_BGP].name);
    h->shape.seed = seed;
    h->shape.nodes = one_of(&g, "3|3|3|3|4|4|4|5|5|6|7")[0] - '0';
    h->shape.controllers = 1 + percent(&g, 40);
    h->shape.fast = !g.uses[FAST] ? FAST_OFF : g.uses[FIXED] ? FAST_FIXED : FAST_AUTO;
    g.uses[PORT] &= h->shape.fast == FAST_AUTO;
    set_world(&g);
    set_weights(&g);
    set_services(&g);
    add_configuration(&g);
    for (int i = 0; g.is_dense && i < 2 * g.service_count; i++)
        create_service(&g);
    while (h->count < steps)
        add_step(&g);
    do
        g.delay = any_delay(&g);
    while (add_undo(&g, SIZE_MAX));
    if (g.uses[CALM]) {
        wait_for_calm(&g, CALM_NS + SECONDS(1));
        add_line(&g, "wait cluster");
    }
    if (g.uses[STRANGERS])
        script_add_strangers(h, seed);
}

void kinds_print(FILE *to)
{
    for (int k = 0; k < KINDS; k++)
        fprintf(to, "%s%s", kinds[k].name, k + 1 < KINDS ? "," : "\n");
}
