/* SPDX-License-Identifier: Apache-2.0 */
#include "model/readiness.h"

#include "base/duration.h"
#include "base/excerpt.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "model/object.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define INTERVAL_NS (1 * NS_PER_SEC)
#define INTERVAL_MIN_NS (50 * NS_PER_MS)
#define INTERVAL_MAX_NS (3600 * NS_PER_SEC)

static const char *const kinds[] = {
    [READINESS_TCP] = "tcp:", [READINESS_HTTP] = "http:", [READINESS_HTTPS] = "https:"};

static int read_interval(int64_t *ret_ns, const char *text, struct err *err)
{
    int64_t ns = INTERVAL_NS;

    if (text != NULL &&
        (!duration_parse(&ns, text) || ns < INTERVAL_MIN_NS || ns > INTERVAL_MAX_NS))
        return err_set(err, -EINVAL,
                       "annotation " ANNOTATION_PROBE_INTERVAL
                       " is \"%s\"; use a duration from 50ms to 1h, such as 200ms",
                       excerpt_of(text).s);
    *ret_ns = ns;
    return 0;
}

static bool read_target(struct readiness_probe *ret, const char *text)
{
    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        size_t len = strlen(kinds[i]);
        unsigned long port;
        char *end;

        if (strncmp(text, kinds[i], len) != 0 || text[len] < '0' || text[len] > '9')
            continue;
        port = strtoul(text + len, &end, 10);
        ret->kind = (enum readiness_kind)i;
        ret->port = (uint16_t)port;
        ret->path = *end != '\0' ? end : "/";
        return port > 0 && port <= UINT16_MAX && *ret->path == '/' &&
               strpbrk(ret->path, " \r\n") == NULL && (i != READINESS_TCP || *end == '\0');
    }
    return false;
}

char *readiness_probe_key(const struct readiness_probe *p, const char *address)
{
    return xasprintf("%s %d %u %s %lld %s", address, p->kind, p->port, p->path,
                     (long long)p->interval_ns, p->credentials != NULL ? p->credentials : "");
}

bool readiness_is_credentials(const char *text)
{
    const char *comma = strchr(text, ',');

    return *text == '/' && (comma == NULL || (comma[1] == '/' && strchr(comma + 1, ',') == NULL));
}

/* The value is not quoted: it may be a key that was put there by mistake. */
static int read_credentials(struct readiness_probe *p, const char *text, struct err *err)
{
    if (text != NULL && !readiness_is_credentials(text))
        return err_set(err, -EINVAL,
                       "annotation " ANNOTATION_PROBE_CREDENTIALS
                       " must be the absolute path of a kubeconfig or of a PEM file, or two paths: "
                       "CERTIFICATE,KEY");
    if (text != NULL && p->kind != READINESS_HTTPS)
        return err_set(err, -EINVAL,
                       "annotation " ANNOTATION_PROBE_CREDENTIALS " needs " ANNOTATION_PROBE
                       " with https:PORT/PATH");
    p->credentials = text;
    return 0;
}

int readiness_probe_of(struct readiness_probe *ret, const struct object *service, struct err *err)
{
    const char *target = label_find(&service->meta.annotations, ANNOTATION_PROBE);
    struct readiness_probe p;
    int r;

    if (target == NULL)
        return 0;
    if (!read_target(&p, target))
        return err_set(err, -EINVAL,
                       "annotation " ANNOTATION_PROBE
                       " is \"%s\"; use https:PORT/PATH, http:PORT/PATH or tcp:PORT",
                       excerpt_of(target).s);
    r = read_interval(&p.interval_ns,
                      label_find(&service->meta.annotations, ANNOTATION_PROBE_INTERVAL), err);
    if (r == 0)
        r = read_credentials(
            &p, label_find(&service->meta.annotations, ANNOTATION_PROBE_CREDENTIALS), err);
    if (r < 0)
        return r;
    *ret = p;
    return 1;
}

uint32_t readiness_id(const char *namespace, const char *name)
{
    uint64_t hash = hash_text(hash_text(HASH_START, namespace), name);

    return (uint32_t)(hash ^ hash >> 32);
}
