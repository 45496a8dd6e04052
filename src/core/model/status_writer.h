/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include <jansson.h>

/* The manager that wrote the addresses in the status, from managedFields; borrowed from the
 * document. NULL: unknown. */
const char *service_status_writer(const json_t *document);
