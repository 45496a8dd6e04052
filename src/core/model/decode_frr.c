/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of an FRRConfiguration of frr-k8s that say what it is used for. Passwords and the raw
 * configuration, which may have some, are not kept. */
#include "model/decode_int.h"

static const struct field received_fields[] = {
    {"prefix", FIELD_STRING, .offset = 0},
};
static const struct table received_table = {received_fields, ARRAY_SIZE(received_fields),
                                            sizeof(char *)};

static const struct field allowed_in_fields[] = {
    {"mode", FIELD_STRING, AT(frr_neighbor, receive_mode)},
    {"prefixes", FIELD_LIST, LIST_AT(frr_neighbor, received.items, received.count),
     .table = &received_table},
};
static const struct table allowed_in_table = TABLE(allowed_in_fields);

static const struct field receive_fields[] = {
    {"allowed", FIELD_MAPPING, .table = &allowed_in_table},
};
static const struct table receive_table = TABLE(receive_fields);

static const struct field allowed_out_fields[] = {
    {"mode", FIELD_STRING, AT(frr_neighbor, advertise_mode)},
    {"prefixes", FIELD_STRINGS, AT(frr_neighbor, advertised)},
};
static const struct table allowed_out_table = TABLE(allowed_out_fields);

static const struct field advertise_fields[] = {
    {"allowed", FIELD_MAPPING, .table = &allowed_out_table},
};
static const struct table advertise_table = TABLE(advertise_fields);

static const struct field neighbor_fields[] = {
    {"address", FIELD_STRING, AT(frr_neighbor, address)},
    {"interface", FIELD_STRING, AT(frr_neighbor, interface)},
    {"addressFamilies", FIELD_STRINGS, AT(frr_neighbor, families)},
    {"bfdProfile", FIELD_STRING, AT(frr_neighbor, bfd_profile)},
    {"asn", FIELD_INT, AT(frr_neighbor, asn)},
    {"localASN", FIELD_INT, AT(frr_neighbor, local_asn)},
    {"port", FIELD_INT, AT(frr_neighbor, port)},
    {"enableGracefulRestart", FIELD_BOOL, AT(frr_neighbor, graceful_restart)},
    {"toReceive", FIELD_MAPPING, .table = &receive_table},
    {"toAdvertise", FIELD_MAPPING, .table = &advertise_table},
};
static const struct table neighbor_table = ITEM_TABLE(neighbor_fields, frr_neighbor);

static const struct field import_fields[] = {
    {"vrf", FIELD_STRING, .offset = 0},
};
static const struct table import_table = {import_fields, ARRAY_SIZE(import_fields), sizeof(char *)};

static const struct field router_fields[] = {
    {"asn", FIELD_INT, AT(frr_router, asn)},
    {"vrf", FIELD_STRING, AT(frr_router, vrf)},
    {"neighbors", FIELD_LIST, LIST_AT(frr_router, neighbors, neighbor_count),
     .table = &neighbor_table},
    {"prefixes", FIELD_STRINGS, AT(frr_router, prefixes)},
    {"imports", FIELD_LIST, LIST_AT(frr_router, imports.items, imports.count),
     .table = &import_table},
    {"evpn", FIELD_PRESENT, AT(frr_router, has_evpn)},
};
static const struct table router_table = ITEM_TABLE(router_fields, frr_router);

static const struct field bgp_fields[] = {
    {"routers", FIELD_LIST, LIST_AT(object, frr.routers, frr.router_count), .table = &router_table},
};
static const struct table bgp_table = TABLE(bgp_fields);

static const struct field raw_fields[] = {
    {"rawConfig", FIELD_PRESENT, AT(object, frr.has_raw)},
};
static const struct table raw_table = TABLE(raw_fields);

static const struct field node_selector_fields[] = {
    {"matchLabels", FIELD_LABELS, AT(object, frr.node_labels), .null_is_empty = true},
};
static const struct table node_selector_table = TABLE(node_selector_fields);

static const struct field spec_fields[] = {
    {"bgp", FIELD_MAPPING, .table = &bgp_table},
    {"raw", FIELD_MAPPING, .table = &raw_table},
    {"nodeSelector", FIELD_MAPPING, .table = &node_selector_table},
};
static const struct table spec_table = TABLE(spec_fields);

static const struct field doc_fields[] = {
    {"spec", FIELD_MAPPING, .table = &spec_table},
};
const struct schema schema_frr_configuration = {.table = TABLE(doc_fields)};
