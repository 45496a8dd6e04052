/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_url.h"

#include "base/ip.h"
#include "base/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static char *lower(char *text)
{
    for (char *p = text; *p != '\0'; p++)
        *p = (char)tolower((unsigned char)*p);
    return text;
}

/* Only printable ASCII: the text becomes part of a request's header. */
static bool is_plain(const char *text)
{
    for (const char *p = text; *p != '\0'; p++) {
        if (*p <= ' ' || *p >= 0x7f)
            return false;
    }
    return true;
}

/* In place. False for a '%' without two digits, and for control characters. */
static bool percent_decode(char *text)
{
    char *to = text;

    for (const char *p = text; *p != '\0'; p++) {
        int c = (unsigned char)*p;

        if (c == '%') {
            int high = hex_digit(p[1]);
            int low = high < 0 ? -1 : hex_digit(p[2]);

            if (low < 0)
                return false;
            c = high * 16 + low;
            p += 2;
        }
        if (c < ' ' || c == 0x7f)
            return false;
        *to++ = (char)c;
    }
    *to = '\0';
    return true;
}

static bool parse_port(uint16_t *ret, const char *text)
{
    unsigned long port = 0;

    if (*text == '\0' || strlen(text) > 5)
        return false;
    for (const char *p = text; *p != '\0'; p++) {
        if (!isdigit((unsigned char)*p))
            return false;
        port = port * 10 + (unsigned long)(*p - '0');
    }
    if (port == 0 || port > UINT16_MAX)
        return false;
    *ret = (uint16_t)port;
    return true;
}

static bool is_host_name(const char *text)
{
    if (*text == '\0')
        return false;
    for (const char *p = text; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr("-._", *p) == NULL)
            return false;
    }
    return true;
}

/* "host", "host:port", "[v6]", "[v6]:port". */
static bool parse_host_port(struct kube_url *url, char *text)
{
    char *end = NULL;
    struct ip ip;

    if (*text == '[') {
        end = strchr(text, ']');
        if (end == NULL)
            return false;
        *end++ = '\0';
        url->host = lower(text + 1);
        if (strchr(url->host, ':') == NULL || !ip_parse(&ip, url->host))
            return false;
        return *end == '\0' || (*end == ':' && parse_port(&url->port, end + 1));
    }
    end = strchr(text, ':');
    if (end != NULL) {
        *end = '\0';
        if (!parse_port(&url->port, end + 1))
            return false;
    }
    url->host = lower(text);
    return is_host_name(url->host);
}

static bool parse_authority(struct kube_url *url, char *text)
{
    char *at = strrchr(text, '@');

    if (at != NULL) {
        *at = '\0';
        if (!percent_decode(text))
            return false;
        url->userinfo = text;
        text = at + 1;
    }
    return parse_host_port(url, text);
}

char *kube_host_port(const char *host, uint16_t port)
{
    return xasprintf(strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

const char *kube_url_shown(struct arena *a, const char *text)
{
    const char *at = strrchr(text, '@'), *authority = strstr(text, "://");
    size_t kept = authority != NULL && authority < at ? (size_t)(authority - text) + 3 : 0;

    return at == NULL ? text : arena_printf(a, "%.*s...%s", (int)kept, text, at);
}

int kube_url_parse(struct kube_url *ret, struct arena *a, const char *text, struct err *err)
{
    char *copy = arena_strdup(a, text);
    char *authority = strstr(copy, "://");
    struct kube_url url = {.userinfo = "", .path = ""};
    char *path;

    if (authority == NULL || authority == copy)
        return err_set(err, -EINVAL, "no scheme");
    if (!is_plain(copy))
        return err_set(err, -EINVAL, "white space or non-ASCII characters");
    if (strpbrk(copy, "?#") != NULL)
        return err_set(err, -EINVAL, "has a query or a fragment");
    *authority = '\0';
    authority += 3;
    url.scheme = lower(copy);
    path = strchr(authority, '/');
    if (path != NULL) {
        char *trimmed = arena_strdup(a, path);

        url.path = trimmed;
        *path = '\0';
        for (char *end = strrchr(trimmed, '/'); end != NULL && end[1] == '\0';
             end = strrchr(trimmed, '/'))
            *end = '\0';
    }
    if (!parse_authority(&url, authority))
        return err_set(err, -EINVAL, "bad host or port");
    *ret = url;
    return 0;
}

uint16_t kube_proxy_port(const char *scheme)
{
    if (str_eq(scheme, "http"))
        return 80;
    if (str_eq(scheme, "https"))
        return 443;
    return str_eq(scheme, "socks5") || str_eq(scheme, "socks5h") ? 1080 : 0;
}

struct target {
    const char *host;
    char port[8];
    bool is_ip;
    struct ip ip;
};

static bool is_loopback(const struct target *t)
{
    struct ip v6_loopback;

    if (!t->is_ip)
        return strcasecmp(t->host, "localhost") == 0;
    if (t->ip.family == IP_V4)
        return ip_to_v4(t->ip) >> 24 == 127;
    return ip_parse(&v6_loopback, "::1") && ip_eq(t->ip, v6_loopback);
}

/* ".name" matches subdomains, "name" also the name itself. */
static bool domain_matches(const char *name, const char *host)
{
    size_t name_len, host_len = strlen(host);
    bool itself;

    if (name[0] == '*' && name[1] == '.')
        name++;
    itself = *name != '.';
    name_len = strlen(name);
    if (itself && strcasecmp(name, host) == 0)
        return true;
    if (host_len <= name_len || strcasecmp(host + host_len - name_len, name) != 0)
        return false;
    return !itself || host[host_len - name_len - 1] == '.';
}

/* Removes brackets and ":port" from the entry. Returns the port; NULL: none. */
static const char *split_port(char **entry)
{
    char *text = *entry, *colon = strrchr(text, ':');

    if (*text == '[') {
        char *end = strchr(text, ']');

        if (end == NULL)
            return NULL;
        *entry = text + 1;
        *end = '\0';
        return end[1] == ':' ? end + 2 : NULL;
    }
    if (colon == NULL || strchr(text, ':') != colon)
        return NULL; /* several colons: an IPv6 address */
    *colon = '\0';
    return colon + 1;
}

static bool entry_matches(char *entry, const struct target *t)
{
    struct prefix prefix;
    const char *port;
    struct ip ip;

    if (str_eq(entry, "*"))
        return true;
    if (prefix_parse(&prefix, entry))
        return t->is_ip && prefix_contains(prefix, t->ip);
    port = split_port(&entry);
    if (*entry == '\0' || (port != NULL && *port != '\0' && !str_eq(port, t->port)))
        return false;
    if (ip_parse(&ip, entry))
        return t->is_ip && ip_eq(ip, t->ip);
    return domain_matches(entry, t->host);
}

static char *trim(char *text)
{
    size_t len;

    while (isspace((unsigned char)*text))
        text++;
    for (len = strlen(text); len > 0 && isspace((unsigned char)text[len - 1]); len--)
        text[len - 1] = '\0';
    return text;
}

bool kube_no_proxy(const char *no_proxy, const char *host, uint16_t port)
{
    CLEANUP(xfreep) char *list = xstrdup(no_proxy);
    struct target t = {.host = host};
    char *rest = list, *entry;

    (void)snprintf(t.port, sizeof(t.port), "%u", port); /* it fits */
    t.is_ip = ip_parse(&t.ip, host);
    if (is_loopback(&t))
        return true;
    while ((entry = strsep(&rest, ",")) != NULL) {
        entry = trim(entry);
        if (*entry != '\0' && entry_matches(entry, &t))
            return true;
    }
    return false;
}
