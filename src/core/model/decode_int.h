/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds that the decoder knows, with their tables. */
#pragma once

#include "model/decode.h"

/* Sets values derived from other fields, and checks rules over several fields. Called for invalid
 * documents too, to find their other mistakes; strings in items of lists may then be NULL. */
typedef void decode_finish_fn(struct reader *r, const struct value *doc, struct object *o);

struct schema {
    struct table table; /* of the whole document except metadata, which is the same for all kinds */
    decode_finish_fn *finish; /* or NULL */
    unsigned version;         /* of the API, for reader.version */
};

/* Defined in decode_kinds.c. */
extern const struct schema schema_ip_address_pool, schema_l2_advertisement,
    schema_bgp_advertisement, schema_bgp_peer_v1beta1, schema_bgp_peer_v1beta2, schema_bfd_profile,
    schema_community;
extern const struct schema schema_service_l2_status, schema_service_bgp_status,
    schema_configuration_state, schema_gateway;
extern const struct schema schema_service, schema_endpoint_slice, schema_node, schema_namespace,
    schema_pod, schema_secret, schema_config_map;
extern const struct schema schema_frr_configuration; /* in decode_frr.c */

/* One row for each version of a kind; `kind` is NULL in the last. */
struct kind_row {
    const char *api_version, *kind;
    enum object_kind object;
    const struct schema *schema;
};
extern const struct kind_row decode_kinds[];

/* --- decode_table.c --- */

void reader_refuse(struct reader *r, const struct path *at, const char *fmt, ...);
/* Ends the first pass: allocates the block, which starts with the object. */
struct object *pack_open(struct pack *p, enum object_kind kind);
const char *pack_next_string(struct pack *p);
const char *pack_key(const struct pack *p);
/* Call before any string is noted. */
void pack_set_key(struct pack *p, const char *namespace, const char *name);
void pack_note_string(struct pack *p, const char *s);
