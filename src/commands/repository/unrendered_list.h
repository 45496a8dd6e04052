/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parts of a repository from which Services come that only another tool can render: HelmReleases,
 * Applications, values of charts, templates. Without rendering, two things are known of them:
 * whether they have changed, and which addresses their values request.
 */
#pragma once

#include <jansson.h>

#include "model/object.h"
#include "model/unrendered.h"
#include "repository/deliveries.h"
#include "repository/unread.h"

/* A value with MetalLB's annotation loadBalancerIPs or address-pool, or named loadBalancerIP. */
struct value_request {
    const char *path; /* "spec.values.service.loadBalancerIP" */
    const char *text;
    bool is_pool; /* `text` names a pool; else it lists addresses */
};

struct unrendered {
    const char *name; /* "HelmRelease network/ingress", or a path below the repository */
    uint64_t digest;
    bool is_indirect;    /* it has no Services, and matters only if it changes */
    bool is_unevaluated; /* an input that `plan` must not approve; `name` is the whole message */
    bool needs_both;     /* with is_unevaluated: it may be added or removed, but not changed */
    unsigned lack;       /* not 0: it may not be deployed or work; `plan` objects to an increase */
    bool may_share;      /* the values have the annotation allow-shared-ip */
    bool has_load_balancer; /* the values ask for one; the chart may have one all the same */
    struct value_request *requests;
    size_t request_count, request_cap;
};

/* What shows whether any file differs between two versions. */
struct file_list {
    uint64_t digest;       /* of all names, and of the bytes of the parsed files */
    const char **unparsed; /* owned array; the other files, and the folders that were not read */
    size_t count, cap;
    bool is_complete; /* they were read for a comparison */
};

struct unrendered_list {
    struct arena *arena;  /* of all strings; NULL while the list is empty */
    const char *lb_class; /* --lb-class, set before anything is read; "": none */
    struct unrendered *items;
    size_t count, cap;
    struct unread_list unread;
    struct delivery_list deliveries;
    struct file_list files;
    bool has_workloads;
    struct unrendered_summary summary; /* after unrendered_finish */
};

void unrendered_list_done(struct unrendered_list *list);

/* Whether both have the same files with the same bytes. This reads the unparsed ones. */
bool unrendered_has_same_files(const struct unrendered_list *a, const struct unrendered_list *b);

/* A HelmRelease of Flux, or a Kustomization with variables or patches; an Application or
 * ApplicationSet of Argo CD; a HelmChart or HelmChartConfig of k3s; the settings for the Services
 * of Gateways. */
bool unrendered_is_release(const json_t *doc);

/* Helm installs a release anew if one of these fields of its spec changes. */
enum { RELEASE_IDENTITY_KEYS = 3 };
extern const char *const release_identity_keys[RELEASE_IDENTITY_KEYS];

/* Such a release may have a LoadBalancer Service, whatever its own values say. */
bool unrendered_has_values_elsewhere(const json_t *doc);

/* Adds an entry; the result is valid until the next call. */
struct unrendered *unrendered_add(struct unrendered_list *list, const char *name);
/* Adds a document to its digest, and the requests in it. `path`: where it is, or "". */
void unrendered_read(struct unrendered_list *list, struct unrendered *u, const char *path,
                     const json_t *doc);
/* Adds the requests in spec.addresses of a Gateway. */
void unrendered_read_gateway(struct unrendered_list *list, struct unrendered *u,
                             const json_t *spec);
/* Is there a request, or `type: LoadBalancer`, anywhere in the document? */
bool unrendered_has_load_balancer(const struct unrendered_list *list, const json_t *doc);
/* Adds text that cannot be parsed to its digest. */
void unrendered_read_bytes(struct unrendered *u, const char *bytes, size_t len);

/* Sorts by name, and joins entries that have the same one. */
void unrendered_finish(struct unrendered_list *list);
/* After unrendered_finish; NULL if there is none. `list` may be NULL. */
const struct unrendered *unrendered_find(const struct unrendered_list *list, const char *name);
