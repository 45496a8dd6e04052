/* SPDX-License-Identifier: Apache-2.0 */
#include "model/foreign.h"

#include "base/excerpt.h"
#include "base/text.h"

#include <string.h>

static const struct {
    const char *key;
    bool is_request; /* for addresses; else a sharing key */
} keys[] = {
    {"kube-vip.io/loadbalancerIPs", true},    {"lbipam.cilium.io/ips", true},
    {"io.cilium/lb-ipam-ips", true},          {"lbipam.cilium.io/sharing-key", false},
    {"io.cilium/lb-ipam-sharing-key", false},
};

static const struct label *find(const struct meta *service, const char *of, bool is_request)
{
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (keys[i].is_request != is_request || strstr(keys[i].key, of) == NULL)
            continue;
        for (size_t k = 0; k < service->annotations.count; k++) {
            const struct label *l = &service->annotations.items[k];

            if (str_eq(l->key, keys[i].key) && !str_empty(l->value))
                return l;
        }
    }
    return NULL;
}

const struct label *foreign_request(const struct meta *service, const char *of)
{
    return find(service, of, true);
}

const struct label *foreign_sharing_key(const struct meta *service, const char *of)
{
    return find(service, of, false);
}

bool foreign_is_key(const char *key)
{
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (str_eq(key, keys[i].key))
            return true;
    }
    return false;
}

#define NO_EFFECT "annotation %s is for another load balancer, and has no effect; "

void foreign_warn(const struct object *service, struct fault_list *warnings)
{
    const struct meta *meta = &service->meta;
    const char *field = service->service.load_balancer_ip;

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *value = label_find(&meta->annotations, keys[i].key);

        if (str_empty(value) ||
            annotation_find(meta, keys[i].is_request ? ANNOTATION_IPS : ANNOTATION_SHARING) != NULL)
            continue;
        if (!keys[i].is_request)
            fault_add(warnings, service,
                      NO_EFFECT "to share an address, add metallb.io/" ANNOTATION_SHARING
                                " with the value %s",
                      keys[i].key, excerpt_of(value).s);
        else if (!str_eq(value, field))
            fault_add(warnings, service,
                      NO_EFFECT "to get %s, add metallb.io/" ANNOTATION_IPS " with that value%s",
                      keys[i].key, excerpt_of(value).s,
                      str_empty(field) ? "" : ", and remove spec.loadBalancerIP");
    }
}
