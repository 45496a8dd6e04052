/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_return_path.h"

#include "base/text.h"

struct fake_return_path fake_return_path;
static struct text shown;

void return_path_set(struct return_path *p, enum return_source source,
                     const struct return_route *routes, size_t count, bool awaits_more)
{
    (void)p;
    (void)source;
    text_done(&shown);
    fake_return_path.awaits_more = awaits_more;
    fake_return_path.spare_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (routes[i].use == RETURN_SPARE)
            fake_return_path.spare_count++;
        else
            text_printf(&shown, "%s%d dev %u %s", i > 0 ? ", " : "", (int)routes[i].family,
                        routes[i].ifindex, ip_format(routes[i].router).s);
    }
    for (size_t i = 0; count > 0 && i < routes[0].address_count; i++)
        text_printf(&shown, " for %s", prefix_format(routes[0].addresses[i]).s);
}

enum return_obstacle return_path_obstacle(const struct return_path *p, enum return_source source,
                                          const struct return_route *route)
{
    (void)p;
    (void)source;
    (void)route;
    return fake_return_path.obstacle != NULL ? RETURN_STRICT : RETURN_WORKS;
}

const char *return_obstacle_text(enum return_obstacle o)
{
    return o != RETURN_WORKS ? fake_return_path.obstacle : NULL;
}

const char *fake_return_routes(void)
{
    return text_str(&shown);
}

void fake_return_reset(void)
{
    fake_return_path = (struct fake_return_path){0};
    text_done(&shown);
}
