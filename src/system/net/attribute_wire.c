/* SPDX-License-Identifier: Apache-2.0 */
#include "net/attribute_wire.h"

#include <assert.h>
#include <linux/netlink.h>

bool attribute_next(struct rd *r, struct attribute *ret)
{
    struct nlattr head;
    size_t padding;

    rd_copy(r, &head, sizeof(head));
    if (r->bad || head.nla_len < sizeof(head))
        return false;
    ret->type = head.nla_type & NLA_TYPE_MASK;
    ret->value = rd_sub(r, head.nla_len - sizeof(head));
    padding = (size_t)(NLA_ALIGN(head.nla_len) - head.nla_len);
    rd_skip(r, padding < r->left ? padding : r->left);
    return !r->bad;
}

struct rd attribute_find(struct rd r, uint16_t type)
{
    struct attribute a;

    while (attribute_next(&r, &a)) {
        if (a.type == type)
            return a.value;
    }
    return rd_from("", 0);
}

void attribute_index(struct rd *ret, size_t count, struct rd r)
{
    const struct rd empty = rd_from("", 0);
    struct attribute a;
    uint64_t seen = 0;

    assert(count <= 64);
    for (size_t i = 0; i < count; i++)
        ret[i] = empty;
    while (attribute_next(&r, &a)) {
        if (a.type >= count || (seen >> a.type & 1) != 0)
            continue;
        seen |= UINT64_C(1) << a.type;
        ret[a.type] = a.value;
    }
}

struct ip attribute_ip(struct rd value)
{
    if (value.left == 4)
        return ip_v4(rd_u32(&value));
    return value.left == 16 ? ip_v6(value.pos) : (struct ip){0};
}
