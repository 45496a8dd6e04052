/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_return_path.h"

#include "base/mem.h"
#include "base/text.h"

#include <errno.h>
#include <stdlib.h>

struct fake_return_path fake_return_path;
static struct text shown;

int return_path_new(struct return_path **ret, void (*changed)(void *arg), void *arg,
                    struct err *err)
{
    (void)changed;
    (void)arg;
    if (fake_return_path.is_forbidden)
        return err_set(err, -EPERM, "not permitted");
    *ret = xcalloc(1, 1);
    return 0;
}

struct return_path *return_path_free(struct return_path *p)
{
    free(p);
    text_done(&shown);
    return NULL;
}

void return_path_set(struct return_path *p, const struct return_route *routes, size_t count,
                     const struct prefix *addresses, size_t address_count)
{
    (void)p;
    text_done(&shown);
    for (size_t i = 0; i < count; i++)
        text_printf(&shown, "%s%d dev %u %s", i > 0 ? ", " : "", (int)routes[i].family,
                    routes[i].ifindex, ip_format(routes[i].router).s);
    for (size_t i = 0; i < address_count; i++)
        text_printf(&shown, " for %s", prefix_format(addresses[i]).s);
}

const char *return_path_obstacle(const struct return_path *p, uint32_t ifindex)
{
    (void)p;
    (void)ifindex;
    return fake_return_path.obstacle;
}

const char *fake_return_routes(void)
{
    return text_str(&shown);
}

void fake_return_reset(void)
{
    fake_return_path = (struct fake_return_path){0};
}
