/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts BGPPeers between v1beta1 and v1beta2 without loss: fields that v1beta1 lacks are stored
 * in an annotation of the v1beta1 object and restored from there. So a client that reads, changes
 * and writes a peer as v1beta1 keeps the fields that it does not know. Pure.
 */
#pragma once

#include <jansson.h>

#include "base/err.h"

/* `to`: "metallb.io/v1beta1" or "metallb.io/v1beta2", other than the object's version. *ret is a
 * new reference that shares values with `object`, which is not changed. -EINVAL. */
NODISCARD int conversion_of_peer(json_t **ret, json_t *object, const char *to, struct err *err);
