/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the parts of a struct relay_share that shared and balanced Services have in common. */
#include "base/text.h"
#include "relay/relay.h"
#include "speaker/speaker_int.h"

#include <netinet/in.h>

struct relay_share sharer_ports(const struct service *service, struct arena *a)
{
    struct relay_port *ports = arena_calloc(a, service->port_count, sizeof(*ports));

    for (size_t i = 0; i < service->port_count; i++) {
        const char *protocol = service->ports[i].protocol;

        ports[i].port = service->ports[i].port;
        ports[i].protocol = str_eq(protocol, "UDP")    ? IPPROTO_UDP
                            : str_eq(protocol, "SCTP") ? IPPROTO_SCTP
                                                       : IPPROTO_TCP;
    }
    return (struct relay_share){.ports = ports, .port_count = service->port_count};
}

struct string_list sharer_copy_names(struct string_list names, struct arena *a)
{
    struct string_list copy = {arena_calloc(a, names.count, sizeof(char *)), names.count};

    for (size_t i = 0; i < names.count; i++)
        copy.items[i] = arena_strdup(a, names.items[i]);
    return copy;
}
