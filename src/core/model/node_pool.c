/* SPDX-License-Identifier: Apache-2.0 */
#include "model/node_pool.h"

#include "base/text.h"
#include "model/selector.h"

#include <errno.h>
#include <string.h>

#define BLANKS " \t\n"

static size_t count_pieces(const char *text)
{
    size_t count = 1;

    for (; *text != '\0'; text++)
        count += *text == ',';
    return count;
}

/* --- selectors --- */

/* Skips blanks, and then the token if it comes next. */
static bool take(const char **at, const char *token)
{
    *at += strspn(*at, BLANKS);
    if (strncmp(*at, token, strlen(token)) != 0)
        return false;
    *at += strlen(token);
    return true;
}

static const char *take_word(const char **at, struct arena *a)
{
    const char *start = *at + strspn(*at, BLANKS);

    *at = start + strcspn(start, BLANKS ",=!()");
    return arena_strndup(a, start, (size_t)(*at - start));
}

static bool take_values(struct string_list *values, const char **at, bool is_list, struct arena *a)
{
    const char *list = is_list ? arena_strndup(a, *at, strcspn(*at, ")")) : "";

    values->items = arena_calloc(a, count_pieces(list), sizeof(*values->items));
    if (is_list && !take(at, "("))
        return false;
    do
        values->items[values->count++] = take_word(at, a);
    while (is_list && take(at, ","));
    return !is_list || take(at, ")");
}

static bool take_expr(struct selector_expr *e, const char **at, struct arena *a)
{
    static const struct {
        const char *token, *op;
        bool is_list;
    } operators[] = {{"==", "In", false},
                     {"=", "In", false},
                     {"!=", "NotIn", false},
                     {"in", "In", true},
                     {"notin", "NotIn", true}};
    const bool is_negated = take(at, "!");

    e->key = take_word(at, a);
    e->op = is_negated ? "DoesNotExist" : "Exists";
    for (size_t i = 0; !is_negated && i < ARRAY_SIZE(operators); i++) {
        if (!take(at, operators[i].token))
            continue;
        e->op = operators[i].op;
        return take_values(&e->values, at, operators[i].is_list, a);
    }
    return true;
}

int node_selector_parse(struct selector *ret, const char *text, struct arena *a, struct err *err)
{
    struct selector s = {.exprs = arena_calloc(a, count_pieces(text), sizeof(*s.exprs))};
    const char *at = text + strspn(text, BLANKS);
    bool is_valid = true;
    int r;

    for (bool has_more = *at != '\0'; is_valid && has_more; has_more = take(&at, ","))
        is_valid = take_expr(&s.exprs[s.expr_count++], &at, a);
    if (!is_valid || *at != '\0')
        return err_set(err, -EINVAL, "it is not a label selector");
    r = selector_check(&s, err);
    if (r < 0)
        return r;
    *ret = s;
    return 0;
}

/* --- ports --- */

static bool parse_port(uint16_t *ret, const char *text, struct arena *a)
{
    uint64_t port;

    if (!parse_uint(&port, arena_trimmed(a, text, strlen(text)), 1, UINT16_MAX))
        return false;
    *ret = (uint16_t)port;
    return true;
}

bool port_ranges_parse(struct port_ranges *ret, const char *text, struct arena *a)
{
    struct port_ranges all = {.items = arena_calloc(a, count_pieces(text), sizeof(*all.items))};
    char *rest = text[strspn(text, BLANKS)] != '\0' ? arena_strdup(a, text) : NULL, *last;

    while ((last = strsep(&rest, ",")) != NULL) {
        struct port_range *r = &all.items[all.count++];
        const char *first = strsep(&last, "-");

        if (!parse_port(&r->first, first, a) ||
            !parse_port(&r->last, last != NULL ? last : first, a) || r->first > r->last)
            return false;
    }
    *ret = all;
    return true;
}

static bool range_has(struct port_range r, uint16_t port)
{
    return port >= r.first && port <= r.last;
}

const char *host_port_use(const struct service_port *port, struct port_ranges allowed)
{
    static const struct {
        const char *protocol; /* NULL: any */
        struct port_range ports;
        const char *use;
    } reserved[] = {
        {"TCP", {22, 22}, "SSH"},
        {"TCP", {179, 179}, "BGP"},
        {"TCP", {2379, 2380}, "etcd"},
        {"UDP", {3784, 3785}, "BFD"},
        {"TCP", {4240, 4240}, "the Pod network"},
        {"UDP", {4784, 4784}, "BFD"},
        {"UDP", {4789, 4789}, "the Pod network"},
        {"TCP", {5473, 5473}, "the Pod network"},
        {"UDP", {6081, 6081}, "the Pod network"},
        {"TCP", {6443, 6443}, "the API server"},
        {NULL, {7946, 7947}, "SteelLB"},
        {NULL, {7956, 7957}, "SteelLB"},
        {"UDP", {8472, 8472}, "the Pod network"},
        {"TCP", {9120, 9120}, "SteelLB"},
        {"TCP", {9345, 9345}, "RKE2"},
        {"TCP", {10250, 10250}, "the kubelet"},
        {"TCP", {10256, 10256}, "kube-proxy"},
        {"TCP", {16443, 16443}, "the API server"},
        {NULL, {30000, 32767}, "NodePorts"},
        {"TCP", {50000, 50001}, "Talos"},
        {"UDP", {51820, 51821}, "the Pod network's WireGuard"},
        {"UDP", {51871, 51871}, "the Pod network's WireGuard"},
    };

    for (size_t i = 0; i < allowed.count; i++) {
        if (range_has(allowed.items[i], port->port))
            return NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(reserved); i++) {
        if (range_has(reserved[i].ports, port->port) &&
            (reserved[i].protocol == NULL || str_eq(reserved[i].protocol, port->protocol)))
            return reserved[i].use;
    }
    return NULL;
}

size_t node_ips(struct ip ret[NODE_IPS_MAX], const struct node *n)
{
    const struct ip all[NODE_IPS_MAX] = {n->external_v4, n->external_v6, n->internal_v4,
                                         n->internal_v6};
    size_t count = 0;

    for (size_t i = 0; i < NODE_IPS_MAX; i++) {
        if (all[i].family != IP_NONE)
            ret[count++] = all[i];
    }
    return count;
}
