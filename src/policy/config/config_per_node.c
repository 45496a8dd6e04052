/* SPDX-License-Identifier: Apache-2.0 */
/* The annotations with which one BGPPeer serves nodes that differ in addresses and AS numbers. */
#include "base/excerpt.h"
#include "config/config_int.h"

#include <inttypes.h>
#include <string.h>

enum { INTERFACE_NAME_MAX = 15 };

/* --- on a BGPPeer --- */

bool config_add_peer_from(struct subject *s, struct peer *p)
{
    const char *value = label_find(&s->o->meta.annotations, ANNOTATION_PEER_FROM);
    const struct bgp_peer *in = &s->o->peer;

    if (value == NULL)
        return false;
    if (str_eq(value, PEER_FROM_GATEWAY))
        p->gateway = IP_V4;
    else if (str_eq(value, PEER_FROM_GATEWAY_V6))
        p->gateway = IP_V6;
    else
        subject_fault(s,
                      "annotation " ANNOTATION_PEER_FROM
                      " has the invalid value %s; use " PEER_FROM_GATEWAY
                      " or " PEER_FROM_GATEWAY_V6,
                      config_quote(s->b, excerpt_of(value).s));
    if (!str_empty(in->address) || !str_empty(in->interface))
        subject_fault(s,
                      "annotation " ANNOTATION_PEER_FROM
                      " cannot be combined with spec.%s; remove one of them",
                      str_empty(in->address) ? "interface" : "peerAddress");
    return true;
}

/* The kernel accepts more, but lists, patterns and addresses are most likely mistakes. */
static bool is_interface_name(const char *text)
{
    const size_t len = strlen(text);
    struct ip ip;

    for (size_t i = 0; i < len; i++) {
        if (text[i] <= ' ' || text[i] > '~' || strchr("/:,*", text[i]) != NULL)
            return false;
    }
    return len > 0 && len <= INTERFACE_NAME_MAX && !ip_parse(&ip, text);
}

static void check_source_family(struct subject *s, const struct peer *p, enum ip_family source,
                                const char *field)
{
    const char *family = source == IP_V4 ? "IPv4" : "IPv6";

    if (source == IP_NONE || peer_family(p) == IP_NONE || source == peer_family(p))
        return;
    if (p->gateway == IP_NONE)
        subject_fault(s, "%s is %s, but spec.peerAddress is not; use the same IP family for both",
                      field, family);
    else
        subject_fault(
            s, "%s is %s, but the gateway is not; change it, or set " ANNOTATION_PEER_FROM " to %s",
            field, family, source == IP_V4 ? PEER_FROM_GATEWAY : PEER_FROM_GATEWAY_V6);
}

void config_add_source_from(struct subject *s, struct peer *p)
{
    const char *value = label_find(&s->o->meta.annotations, ANNOTATION_SOURCE_FROM);
    const struct bgp_peer *in = &s->o->peer;
    struct prefix network;

    if (p->gateway != IP_NONE)
        check_source_family(s, p, p->source_address.family, "spec.sourceAddress");
    if (value == NULL)
        return;
    if (!str_empty(in->source_address) || !str_empty(in->interface))
        subject_fault(s,
                      "annotation " ANNOTATION_SOURCE_FROM
                      " cannot be combined with spec.%s; remove one of them",
                      str_empty(in->source_address) ? "interface" : "sourceAddress");
    if (prefix_parse(&network, value)) {
        p->source_from = arena_strdup(s->b->arena, prefix_format(network).s);
        check_source_family(s, p, network.addr.family, "annotation " ANNOTATION_SOURCE_FROM);
    } else if (is_interface_name(value)) {
        p->source_from = arena_strdup(s->b->arena, value);
    } else {
        subject_fault(
            s,
            "annotation " ANNOTATION_SOURCE_FROM
            " has the invalid value %s; use one interface name, such as eth1, or one CIDR, such as 192.0.2.0/24",
            config_quote(s->b, excerpt_of(value).s));
    }
}

/* --- on a Node --- */

/* A kubelet can annotate its Node, and a fault would freeze the configuration of all speakers. So
 * no value of this annotation may cause a fault, or change the settings of another node. */
void config_add_node_asns(struct builder *b)
{
    struct node_asn *all = NULL;

    for (size_t i = 0; i < b->nodes.count; i++) {
        struct subject s = {.b = b, .o = b->nodes.items[i], .wrapper = ""};
        const char *value = label_find(&s.o->meta.annotations, ANNOTATION_ASN);
        uint64_t asn;

        if (value == NULL)
            continue;
        if (all == NULL)
            all = arena_calloc(b->arena, b->nodes.count, sizeof(*all));
        if (parse_uint(&asn, value, 1, UINT32_MAX)) {
            all[i].asn = (uint32_t)asn;
            continue;
        }
        all[i].is_invalid = true;
        subject_warn(
            &s,
            "annotation " ANNOTATION_ASN
            " has the invalid value %s, so this node uses spec.myASN; use a number from 1 to %" PRIu32,
            config_quote(b, excerpt_of(value).s), UINT32_MAX);
    }
    b->snap->node_asns = all;
}
