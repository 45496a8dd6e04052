/* SPDX-License-Identifier: Apache-2.0 */
/* Label selectors with the semantics of Kubernetes. */
#pragma once

#include "base/err.h"
#include "base/text.h"
#include "model/object.h"

/* Checks operators, keys and values like Kubernetes, with the same messages. */
NODISCARD int selector_check(const struct selector *s, struct err *err);

/* All parts must hold; {} matches everything. The selector must have passed selector_check. */
bool selector_matches(const struct selector *s, const struct label_set *labels);

/* True when any selector matches. An empty list matches nothing; where it means "all", the caller
 * must check for it. */
bool selector_list_matches(const struct selector_list *list, const struct label_set *labels);

/* {map["k":"v"] [{"key" "op" ["v" …]}]}: MetalLB's form, but with sorted values. */
void selector_print(struct text *t, const struct selector *s);
void selector_expr_print(struct text *t, const struct selector_expr *e);

/* "k=v,key in (a,b)": kubectl's form. */
void selector_print_short(struct text *t, const struct selector *s);
