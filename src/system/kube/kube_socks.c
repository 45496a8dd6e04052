/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_socks.h"

#include "base/ip.h"

#include <string.h>

enum { VERSION = 5, LOGIN_VERSION = 1, CONNECT = 1 };
enum { METHOD_NONE = 0, METHOD_LOGIN = 2 };
enum { TYPE_V4 = 1, TYPE_NAME = 3, TYPE_V6 = 4 };
enum { FIELD_MAX = 255 };

/* Reply codes of RFC 1928 section 6; 0 is success. */
static const char *const replies[] = {
    [1] = "general failure",          [2] = "not allowed by the proxy's rules",
    [3] = "network unreachable",      [4] = "host unreachable",
    [5] = "connection refused",       [6] = "TTL expired",
    [7] = "CONNECT is not supported", [8] = "address type is not supported",
};

static bool write_login(struct kube_socks *s, const char *userinfo)
{
    const char *colon = strchr(userinfo, ':');
    size_t name_len = colon != NULL ? (size_t)(colon - userinfo) : strlen(userinfo);
    const char *password = colon != NULL ? colon + 1 : "";
    struct wr w = wr_to(s->login, sizeof(s->login));

    if (*userinfo == '\0')
        return true;
    if (name_len > FIELD_MAX || strlen(password) > FIELD_MAX)
        return false;
    wr_u8(&w, LOGIN_VERSION);
    wr_u8(&w, (uint8_t)name_len);
    wr_bytes(&w, userinfo, name_len);
    wr_u8(&w, (uint8_t)strlen(password));
    wr_bytes(&w, password, strlen(password));
    s->login_len = w.len;
    return true;
}

static bool write_request(struct kube_socks *s, const char *host, uint16_t port)
{
    struct wr w = wr_to(s->request, sizeof(s->request));
    uint8_t v6[16];
    struct ip ip;

    if (strlen(host) > FIELD_MAX)
        return false;
    wr_u8(&w, VERSION);
    wr_u8(&w, CONNECT);
    wr_u8(&w, 0);
    if (!ip_parse(&ip, host)) {
        wr_u8(&w, TYPE_NAME);
        wr_u8(&w, (uint8_t)strlen(host));
        wr_bytes(&w, host, strlen(host));
    } else if (ip.family == IP_V4) {
        wr_u8(&w, TYPE_V4);
        wr_u32(&w, ip_to_v4(ip));
    } else {
        ip_to_v6(ip, v6);
        wr_u8(&w, TYPE_V6);
        wr_bytes(&w, v6, sizeof(v6));
    }
    wr_u16(&w, port);
    s->request_len = w.len;
    return true;
}

bool kube_socks_begin(struct kube_socks *s, struct wr *out, const char *host, uint16_t port,
                      const char *userinfo)
{
    *s = (struct kube_socks){.step = KUBE_SOCKS_GREETED};
    if (!write_login(s, userinfo) || !write_request(s, host, port))
        return false;
    wr_u8(out, VERSION);
    wr_u8(out, s->login_len > 0 ? 2 : 1); /* methods */
    wr_u8(out, METHOD_NONE);
    if (s->login_len > 0)
        wr_u8(out, METHOD_LOGIN);
    return true;
}

static enum kube_socks_verdict refuse(const char **ret_why, const char *why)
{
    *ret_why = why;
    return KUBE_SOCKS_REFUSED;
}

static enum kube_socks_verdict request(struct kube_socks *s, struct wr *out)
{
    wr_bytes(out, s->request, s->request_len);
    s->step = KUBE_SOCKS_ASKED;
    return KUBE_SOCKS_SEND;
}

static enum kube_socks_verdict on_method(struct kube_socks *s, uint8_t method, struct wr *out,
                                         const char **ret_why)
{
    if (method == METHOD_NONE)
        return request(s, out);
    if (method != METHOD_LOGIN || s->login_len == 0)
        return refuse(ret_why, "login required: add user:password@ to the proxy's URL");
    wr_bytes(out, s->login, s->login_len);
    s->step = KUBE_SOCKS_LOGGED_IN;
    return KUBE_SOCKS_SEND;
}

/* The reply ends with the address that the proxy uses, which is ignored. */
static enum kube_socks_verdict on_reply(struct rd *in, const char **ret_why)
{
    struct rd r = *in;
    uint8_t version = rd_u8(&r), reply = rd_u8(&r), type;
    size_t rest;

    rd_skip(&r, 1);
    type = rd_u8(&r);
    rest = type == TYPE_V4 ? 4 : type == TYPE_V6 ? 16 : rd_u8(&r);
    rd_skip(&r, rest + sizeof(uint16_t));
    if (r.bad)
        return KUBE_SOCKS_MORE;
    *in = r;
    if (version != VERSION || (type != TYPE_V4 && type != TYPE_V6 && type != TYPE_NAME))
        return refuse(ret_why, "it does not speak SOCKS 5");
    if (reply == 0)
        return KUBE_SOCKS_OPEN;
    return refuse(ret_why, reply < ARRAY_SIZE(replies) ? replies[reply] : "unknown failure");
}

enum kube_socks_verdict kube_socks_read(struct kube_socks *s, struct rd *in, struct wr *out,
                                        const char **ret_why)
{
    uint8_t version, response;

    if (s->step == KUBE_SOCKS_ASKED)
        return on_reply(in, ret_why);
    if (in->left < 2)
        return KUBE_SOCKS_MORE;
    version = rd_u8(in);
    response = rd_u8(in);
    if (version != (s->step == KUBE_SOCKS_GREETED ? VERSION : LOGIN_VERSION))
        return refuse(ret_why, "it does not speak SOCKS 5");
    if (s->step == KUBE_SOCKS_GREETED)
        return on_method(s, response, out, ret_why);
    return response == 0 ? request(s, out) : refuse(ret_why, "user name or password rejected");
}
