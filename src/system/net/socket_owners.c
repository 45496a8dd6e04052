/* SPDX-License-Identifier: Apache-2.0 */
#include "net/socket_owners.h"

#include "base/mem.h"
#include "net/netlink_socket.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

enum { PACKET_USER_COLUMN = 7 };

struct search {
    const char *prefix;
    socket_name_fn fn;
    void *arg;
    uint32_t *users; /* owned; the trusted ones */
    size_t user_count, user_cap;
    bool lacks_users; /* the kernel does not report them */
};

struct entry {
    char name[sizeof(struct sockaddr_un)]; /* "": it has no abstract name */
    uint32_t user;
    bool has_user;
};

static void search_done(struct search *s)
{
    free(s->users);
}

static bool is_trusted(const struct search *s, uint32_t user)
{
    for (size_t i = 0; i < s->user_count; i++) {
        if (s->users[i] == user)
            return true;
    }
    return user == 0 || user == geteuid();
}

static void trust_packet_users(struct search *s)
{
    FILE *f = fopen("/proc/self/net/packet", "re");
    char line[256];

    if (f == NULL)
        return;
    while (fgets(line, sizeof(line), f) != NULL) {
        const char *at = line;
        uint32_t user;

        for (int i = 0; i < PACKET_USER_COLUMN; i++) {
            at += strcspn(at, " ");
            at += strspn(at, " ");
        }
        user = (uint32_t)strtoul(at, NULL, 10); /* the heading counts as root */
        if (is_trusted(s, user))
            continue;
        s->users = array_grow(s->users, &s->user_cap, s->user_count + 1, sizeof(*s->users));
        s->users[s->user_count++] = user;
    }
    (void)fclose(f); /* it was only read */
}

static int on_attribute(const struct nlattr *a, void *arg)
{
    struct entry *e = arg;
    const char *bytes = mnl_attr_get_payload(a);
    const size_t len = mnl_attr_get_payload_len(a);

    if (mnl_attr_get_type(a) == UNIX_DIAG_NAME && len > 1 && bytes[0] == '\0')
        (void)snprintf(e->name, sizeof(e->name), "%.*s", (int)len - 1, bytes + 1); /* it fits */
    if (mnl_attr_get_type(a) == UNIX_DIAG_UID && len == sizeof(e->user)) {
        e->user = mnl_attr_get_u32(a);
        e->has_user = true;
    }
    return MNL_CB_OK;
}

static void on_socket(void *arg, const struct nlmsghdr *h)
{
    struct search *s = arg;
    struct entry e = {0};

    if (mnl_attr_parse(h, sizeof(struct unix_diag_msg), on_attribute, &e) < 0 || !e.has_user)
        s->lacks_users = true;
    else if (strncmp(e.name, s->prefix, strlen(s->prefix)) == 0 && is_trusted(s, e.user))
        s->fn(s->arg, e.name + strlen(s->prefix));
}

int socket_owners_each_trusted(const char *prefix, socket_name_fn fn, void *arg)
{
    const struct unix_diag_req request = {
        .sdiag_family = AF_UNIX,
        .udiag_states = UINT32_MAX,
        .udiag_show = UDIAG_SHOW_NAME | UDIAG_SHOW_UID,
    };
    CLEANUP(search_done) struct search s = {.prefix = prefix, .fn = fn, .arg = arg};
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    CLEANUP(netlink_socket_freep) struct mnl_socket *nl = netlink_socket_new(NETLINK_SOCK_DIAG);
    int r;

    if (nl == NULL)
        return -errno;
    trust_packet_users(&s);
    netlink_begin(&w, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, &request, sizeof(request));
    r = netlink_exchange(nl, &w, on_socket, &s);
    return r == 0 && s.lacks_users ? -EOPNOTSUPP : r;
}
