/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The end of a record of service_table.h: the ports of an EndpointSlice and, in a speaker with
 * rules for its addresses (speaker_rules.c), all ports of a Service and what restricts its clients.
 * What is read is in the arena, or points into the record.
 */
#pragma once

#include "base/text.h"
#include "model/object.h"

void port_record_write_service(struct text *to, const struct service *s);
void port_record_read_service(struct service *ret, const char *at, struct arena *a);

void port_record_write_slice(struct text *to, const struct endpoint_slice *s);
void port_record_read_slice(struct endpoint_slice *ret, const char *at, struct arena *a);

/* Compares two struct service_port by name and protocol. The ports of a slice are read in this
 * order. */
int port_record_compare(const void *a, const void *b);
