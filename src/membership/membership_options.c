/* SPDX-License-Identifier: Apache-2.0 */
/* Options of the membership: profiles, MetalLB's files, addresses. */
#include "membership/membership_options.h"

#include "base/duration.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "membership/membership.h"
#include "net/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <jansson.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* --- profiles --- */

struct gossip_profile gossip_profile_lan(void)
{
    return (struct gossip_profile){
        .tcp_timeout_ns = 10 * NS_PER_SEC,
        .push_pull_interval_ns = 30 * NS_PER_SEC,
        .probe_timeout_ns = 500 * NS_PER_MS,
        .probe_interval_ns = 1 * NS_PER_SEC,
        .gossip_interval_ns = 200 * NS_PER_MS,
        .gossip_to_dead_ns = 30 * NS_PER_SEC,
        .queue_check_interval_ns = 30 * NS_PER_SEC,
        .indirect_checks = 3,
        .retransmit_mult = 4,
        .suspicion_mult = 4,
        .suspicion_max_timeout_mult = 6,
        .awareness_max_mult = 8,
        .gossip_nodes = 3,
        .handoff_queue_depth = 1024,
        .udp_buffer_size = 1400,
        .verify_incoming = true,
        .verify_outgoing = true,
        .compress = true,
    };
}

struct gossip_profile gossip_profile_wan(void)
{
    struct gossip_profile p = gossip_profile_lan();

    p.tcp_timeout_ns = 30 * NS_PER_SEC;
    p.push_pull_interval_ns = 60 * NS_PER_SEC;
    p.probe_timeout_ns = 3 * NS_PER_SEC;
    p.probe_interval_ns = 5 * NS_PER_SEC;
    p.gossip_interval_ns = 500 * NS_PER_MS;
    p.gossip_to_dead_ns = 60 * NS_PER_SEC;
    p.suspicion_mult = 6;
    p.gossip_nodes = 4;
    return p;
}

/* --- the profile in MetalLB's config.json --- */

enum kind { DURATION, COUNT, SWITCH };

struct parameter {
    const char *key;
    enum kind kind;
    size_t offset;
    int64_t min, max; /* of a duration in ns, of a count */
};

#define HOUR (3600 * NS_PER_SEC)
#define AT(member) offsetof(struct gossip_profile, member)

/* With these upper bounds the product of two values does not overflow. */
static const struct parameter parameters[] = {
    {"TCPTimeout", DURATION, AT(tcp_timeout_ns), NS_PER_MS, HOUR},
    {"PushPullInterval", DURATION, AT(push_pull_interval_ns), 0, 24 * HOUR},
    {"ProbeTimeout", DURATION, AT(probe_timeout_ns), NS_PER_MS, HOUR},
    {"ProbeInterval", DURATION, AT(probe_interval_ns), NS_PER_MS, HOUR},
    {"GossipInterval", DURATION, AT(gossip_interval_ns), NS_PER_MS, HOUR},
    {"GossipToTheDeadTime", DURATION, AT(gossip_to_dead_ns), 0, 24 * HOUR},
    {"QueueCheckInterval", DURATION, AT(queue_check_interval_ns), 0, 24 * HOUR},
    {"IndirectChecks", COUNT, AT(indirect_checks), 0, 100},
    {"RetransmitMult", COUNT, AT(retransmit_mult), 1, 100},
    {"SuspicionMult", COUNT, AT(suspicion_mult), 1, 100},
    {"SuspicionMaxTimeoutMult", COUNT, AT(suspicion_max_timeout_mult), 1, 100},
    {"AwarenessMaxMultiplier", COUNT, AT(awareness_max_mult), 1, 100},
    {"GossipNodes", COUNT, AT(gossip_nodes), 1, 100},
    {"HandoffQueueDepth", COUNT, AT(handoff_queue_depth), 1, INT32_MAX},
    {"UDPBufferSize", COUNT, AT(udp_buffer_size), 512, 65507},
    {"DisableTcpPings", SWITCH, AT(disable_tcp_pings), 0, 0},
    {"GossipVerifyIncoming", SWITCH, AT(verify_incoming), 0, 0},
    {"GossipVerifyOutgoing", SWITCH, AT(verify_outgoing), 0, 0},
    {"EnableCompression", SWITCH, AT(compress), 0, 0},
};

/* Like Go's encoding/json: by the exact name, else ignoring case. */
static const json_t *value_of(const json_t *object, const char *key)
{
    const json_t *exact = json_object_get(object, key);

    if (exact != NULL)
        return exact;
    for (void *i = json_object_iter((json_t *)(uintptr_t)object); i != NULL;
         i = json_object_iter_next((json_t *)(uintptr_t)object, i)) {
        if (strcasecmp(json_object_iter_key(i), key) == 0)
            return json_object_iter_value(i);
    }
    return NULL;
}

static int wrong(const struct parameter *p, const json_t *v, struct err *err)
{
    if (v == NULL)
        return err_set(err, -EINVAL, "%s is missing in memberlist config file", p->key);
    if (json_is_string(v))
        return err_set(err, -EINVAL, "parsing %s \"%s\" in memberlist config file", p->key,
                       json_string_value(v));
    return err_set(err, -EINVAL, "parsing %s in memberlist config file", p->key);
}

static int out_of_range(const struct parameter *p, struct err *err)
{
    struct duration_text min = duration_format(p->min), max = duration_format(p->max);

    if (p->kind == DURATION)
        return err_set(err, -EINVAL, "%s in memberlist config file: must be from %s to %s", p->key,
                       min.s, max.s);
    return err_set(err, -EINVAL, "%s in memberlist config file: must be from %lld to %lld", p->key,
                   (long long)p->min, (long long)p->max);
}

static int parse_number(struct gossip_profile *ret, const struct parameter *p, const json_t *v,
                        struct err *err)
{
    char *at = (char *)ret + p->offset;
    int64_t n = 0;

    if (p->kind == DURATION && (!json_is_string(v) || !duration_parse(&n, json_string_value(v))))
        return wrong(p, v, err);
    if (p->kind == COUNT && !json_is_integer(v))
        return wrong(p, v, err);
    if (p->kind == COUNT)
        n = json_integer_value(v);
    if (n < p->min || n > p->max)
        return out_of_range(p, err);
    if (p->kind == DURATION)
        *(int64_t *)(void *)at = n;
    else
        *(unsigned *)(void *)at = (unsigned)n;
    return 0;
}

static void json_donep(json_t **v)
{
    json_decref(*v);
}

int gossip_profile_parse(struct gossip_profile *ret, const char *json, size_t len, struct err *err)
{
    struct gossip_profile profile = gossip_profile_lan();
    json_error_t error;
    CLEANUP(json_donep) json_t *object = json_loadb(json, len, 0, &error);

    if (object == NULL)
        return err_set(err, -EINVAL, "memberlist config file, line %d: %s", error.line, error.text);
    if (!json_is_object(object))
        return err_set(err, -EINVAL, "memberlist config file: not an object");
    for (size_t i = 0; i < ARRAY_SIZE(parameters); i++) {
        const struct parameter *p = &parameters[i];
        const json_t *v = value_of(object, p->key);
        int r = 0;

        if (p->kind == SWITCH && !json_is_boolean(v))
            return wrong(p, v, err);
        if (p->kind == SWITCH)
            *((bool *)(void *)((char *)&profile + p->offset)) = json_is_true(v);
        else
            r = parse_number(&profile, p, v, err);
        if (r < 0)
            return r;
    }
    *ret = profile;
    return 0;
}

/* --- files --- */

enum { FILE_MAX = 1024 * 1024 };

void membership_secret_done(struct membership_secret *s)
{
    if (s->bytes != NULL)
        OPENSSL_cleanse(s->bytes, s->len);
    free(s->bytes);
    *s = (struct membership_secret){0};
}

/* Reads a file of at most FILE_MAX bytes. */
static int read_whole(uint8_t *ret, size_t *ret_len, const char *file)
{
    CLEANUP(fd_closep) int fd = open(file, O_RDONLY | O_CLOEXEC);
    size_t len = 0;

    if (fd < 0)
        return -errno;
    while (len < FILE_MAX) {
        ssize_t n = read(fd, ret + len, FILE_MAX - len);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return -errno;
        if (n == 0) {
            *ret_len = len;
            return 0;
        }
        len += (size_t)n;
    }
    return -EFBIG;
}

static int read_secret_file(struct membership_secret *ret, const char *file, struct err *err)
{
    uint8_t *bytes = xmalloc(FILE_MAX);
    size_t len = 0;
    int r = read_whole(bytes, &len, file);

    if (r == 0) {
        ret->bytes = xmalloc(len + 1);
        memcpy(ret->bytes, bytes, len);
        ret->len = len;
    }
    OPENSSL_cleanse(bytes, r == 0 ? len : FILE_MAX); /* after an error the length is unknown */
    free(bytes);
    return r < 0 ? err_set(err, r, "memberlist secret %s: %s", file, strerror(-r)) : 0;
}

static int read_secret(struct membership_secret *ret, const struct membership_files *files,
                       struct err *err)
{
    CLEANUP(xfreep) char *file = NULL;

    if (files->secret != NULL)
        return read_secret_file(ret, files->secret, err);
    if (str_empty(files->secret_folder))
        return 0;
    file = xasprintf("%s/secretkey", files->secret_folder);
    return read_secret_file(ret, file, err);
}

static int read_profile(struct gossip_profile *ret, const struct membership_files *files,
                        struct err *err)
{
    CLEANUP(xfreep) uint8_t *bytes = xmalloc(FILE_MAX);
    size_t len = 0;
    int r = files->profile != NULL ? read_whole(bytes, &len, files->profile) : -ENOENT;

    if (r == -ENOENT || r == -ENOTDIR) {
        *ret = files->is_wan ? gossip_profile_wan() : gossip_profile_lan();
        return 0;
    }
    if (r < 0)
        return err_set(err, r, "memberlist config file %s: %s", files->profile, strerror(-r));
    return gossip_profile_parse(ret, (const char *)bytes, len, err);
}

int membership_files_read(struct membership_options *ret, struct membership_secret *secret,
                          const struct membership_files *files, struct err *err)
{
    int r = read_secret(secret, files, err);

    if (r < 0)
        return r;
    ret->secret = secret->bytes;
    ret->secret_len = secret->len;
    return read_profile(&ret->profile, files, err);
}

/* --- addresses --- */

/* The last colon, if a port follows it; NULL if it is part of an IPv6 address. */
static char *port_in(char *text)
{
    char *colon = strrchr(text, ':');

    if (colon == NULL || (text[0] != '[' && strchr(text, ':') != colon))
        return NULL;
    if (text[0] == '[' && (colon == text || colon[-1] != ']'))
        return NULL;
    return colon;
}

static bool port_parse(uint16_t *ret, const char *text)
{
    char *end;
    long v;

    errno = 0;
    v = strtol(text, &end, 10);
    if (errno != 0 || text[0] < '0' || text[0] > '9' || *end != '\0' || v < 1 || v > UINT16_MAX)
        return false;
    *ret = (uint16_t)v;
    return true;
}

int membership_addr_parse(struct gossip_addr *ret, const char *text, uint16_t default_port,
                          struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(text);
    struct gossip_addr a = {.port = default_port};
    char *host = copy, *port = port_in(copy);
    size_t len;

    if (port != NULL) {
        *port = '\0';
        if (!port_parse(&a.port, port + 1))
            return err_set(err, -EINVAL, "%s: the port must be from 1 to 65535", text);
    }
    len = strlen(host);
    if (host[0] == '[' && host[len - 1] == ']') {
        host[len - 1] = '\0';
        host++;
    }
    if (!ip_parse(&a.ip, host))
        return err_set(err, -EINVAL, "%s: not an IP address, or one with :PORT", text);
    *ret = a;
    return 0;
}

int membership_addrs_parse(struct gossip_addr **ret, size_t *ret_count, const char *text,
                           uint16_t default_port, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(text);
    CLEANUP(xfreep) struct gossip_addr *addrs = NULL;
    size_t count = 0;
    char *rest = copy, *word;

    while ((word = strsep(&rest, ",")) != NULL) {
        int r;

        if (str_empty(word))
            continue;
        addrs = xreallocarray(addrs, count + 1, sizeof(*addrs));
        r = membership_addr_parse(&addrs[count], word, default_port, err);
        if (r < 0)
            return r;
        count++;
    }
    *ret = TAKE(addrs);
    *ret_count = count;
    return 0;
}

static bool is_of_this_host(const struct ifaddrs *all, struct ip ip)
{
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        if (i->ifa_addr == NULL ||
            (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
            continue;
        if (ip_eq(endpoint_from_sockaddr((const void *)i->ifa_addr).ip, ip))
            return true;
    }
    return false;
}

int membership_find_own(struct gossip_addr *ret, const struct gossip_addr *addrs, size_t count,
                        struct err *err)
{
    const struct gossip_addr *own = NULL;
    struct ifaddrs *all = NULL;

    if (getifaddrs(&all) < 0)
        return err_set(err, -errno, "cannot list the addresses of this host: %s", strerror(errno));
    for (size_t i = 0; i < count && own == NULL; i++)
        own = is_of_this_host(all, addrs[i].ip) ? &addrs[i] : NULL;
    freeifaddrs(all);
    if (own == NULL)
        return err_set(err, -EADDRNOTAVAIL,
                       "--peers has no address of this host: add it, or give it with --bind");
    *ret = *own;
    return 0;
}
