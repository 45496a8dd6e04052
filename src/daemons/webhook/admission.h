/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates a change of an object as MetalLB's webhooks do: together with the existing objects that
 * MetalLB considers for that kind. A change is refused only for errors that it causes itself:
 * existing errors must not prevent other objects from being corrected. Those, and errors that only
 * a speaker would detect, are returned as warnings. Pure.
 */
#pragma once

#include "model/fault.h"
#include "model/store.h"
#include "webhook/review_wire.h"

/* Finds the kind whose webhook has that path; false when there is none. */
bool admission_kind_at(enum object_kind *ret, const char *path);

/* Kinds as a set: 1u << kind. */
struct admission_needs {
    unsigned rule;    /* required for a verdict */
    unsigned advice;  /* only used for warnings */
    unsigned watched; /* only used for warnings, and may come from a watch, which may lag behind */
};

/* `namespace`: of MetalLB. Objects in other namespaces need nothing. */
struct admission_needs admission_needs_of(const struct admission_question *q,
                                          const char *namespace);

struct admission_world {
    struct store *store;   /* existing objects of the needed kinds; unchanged after the call */
    struct store *watched; /* existing objects of the watched kinds; NULL: in `store` */
    const char *namespace; /* of MetalLB */
    bool with_advice;      /* all objects for warnings are available */
};

/* *ret_is_advised: a warning depends on objects of the kinds `advice` or `watched`. */
void admission_judge(struct admission_verdict *ret, bool *ret_is_advised,
                     const struct admission_question *q, const struct admission_world *world);

/* Kinds that must be read because they could change the verdict; 0: it is final. */
unsigned admission_doubt(const struct admission_question *q, struct store *store,
                         const struct admission_verdict *v);

/* Kinds that must be read because a Helm upgrade (model/chart_upgrade.h) could change the verdict;
 * 0: it is final. */
unsigned admission_upgrade_needs(const struct admission_question *q,
                                 const struct admission_verdict *v, const char *namespace);

/* During an upgrade, replaces the verdict with one about the upgrade's result, and leaves that
 * result in the store. */
void admission_judge_upgrade(struct admission_verdict *v, const struct admission_question *q,
                             const struct admission_world *world);

/* Sets a refusal. */
void admission_refuse(struct admission_verdict *ret, unsigned code, const char *message);
