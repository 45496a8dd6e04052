/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: the server's name, then the recipes of up to six certificates, of which the first is the
 * server's. A recipe says who has signed it with which key, and whether the client trusts it, the
 * server sends it, or somebody has changed it. has_path() judges the recipes without OpenSSL: a
 * chain is accepted only if a trusted key has signed it, and always if it is also an ordinary one.
 */
#include "kube/kube_chain.h"

#include "base/macro.h"
#include "base/sanitizer.h"
#include "base/wire.h"
#include "fuzz.h"

#include <assert.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#ifdef HAS_ADDRESS_SANITIZER
#    include <sanitizer/lsan_interface.h>
#else
#    define __lsan_disable() ((void)0)
#    define __lsan_enable() ((void)0)
#endif

enum { CERTS = 6, NAMES = 4, SIGNING_KEYS = 4, NOW_S = 1700000000 };

/* The keys after those that can sign. Ed25519 is used for signing because it is deterministic. */
enum { KEY_P256 = SIGNING_KEYS, KEY_COMPRESSED, KEY_RARE_CURVE, KEYS };

enum trait {
    TRUSTED = 1 << 0, /* the first eight come directly from the input */
    SENT = 1 << 1,
    EXPIRED = 1 << 2,
    CHANGED = 1 << 3, /* after it was signed */
    NEGATIVE_SERIAL = 1 << 4,
    VERSION_1 = 1 << 5,
    RAW_EXTENSION = 1 << 6,
    RAW_IS_CRITICAL = 1 << 7,

    IS_CA = 1 << 8,
    SIGNS_ONLY_SERVERS = 1 << 9,
    NAMES_SERVER = 1 << 10,
    CANNOT_ISSUE = 1 << 11, /* for this server */
    UNUSABLE = 1 << 12,     /* in any path */
    MALFORMED = 1 << 13,    /* for Go, even outside of the path */
    UNUSUAL = 1 << 14,      /* it need not be accepted */
};

static const struct {
    int nid;
    unsigned traits;
    const char *value;
} extensions[] = {
    {NID_basic_constraints, IS_CA, "critical,CA:TRUE"},
    {NID_subject_alt_name, NAMES_SERVER, "DNS:api.example.org,IP:192.0.2.1"},
    {NID_basic_constraints, IS_CA | SIGNS_ONLY_SERVERS, "critical,CA:TRUE,pathlen:0"},
    {NID_basic_constraints, 0, "critical,CA:FALSE"},
    {NID_subject_alt_name, NAMES_SERVER, "DNS:*.example.org,IP:192.0.2.1"},
    {NID_subject_alt_name, UNUSUAL, "DNS:example.net,email:admin@example.net"},
    {NID_key_usage, 0, "critical,keyCertSign"},
    {NID_key_usage, CANNOT_ISSUE, "critical,digitalSignature"},
    {NID_ext_key_usage, 0, "serverAuth"},
    {NID_ext_key_usage, UNUSABLE, "clientAuth"},
    {NID_name_constraints, 0,
     "critical,permitted;DNS:example.org,permitted;IP:192.0.2.0/255.255.255.0"},
    {NID_name_constraints, CANNOT_ISSUE | UNUSUAL, "permitted;DNS:example.net"},
    {NID_name_constraints, CANNOT_ISSUE | UNUSUAL, "excluded;DNS:api.example.org"},
    {NID_name_constraints, UNUSABLE, "critical,excluded;RID:1.2.3"},
    {NID_policy_constraints, UNUSUAL, "requireExplicitPolicy:0"},
    {NID_subject_key_identifier, 0, "01:02"},
    {NID_id_pkix_OCSP_noCheck, UNUSABLE, "critical,ignored"},
};

/* These can only take rights away, so their content may be arbitrary. */
static const int raw_nids[] = {
    NID_name_constraints,         NID_policy_constraints, NID_policy_mappings,
    NID_certificate_policies,     NID_key_usage,          NID_ext_key_usage,
    NID_authority_key_identifier, NID_info_access};

struct cert {
    unsigned subject, key, issuer, signing_key, traits;
    X509 *parsed; /* NULL: there is none */
};

/* --- making certificates --- */

static EVP_PKEY *signing_key_new(unsigned index)
{
    const uint8_t secret[32] = {(uint8_t)index};

    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, sizeof(secret));
}

/* X509_set_pubkey would take longer than all the rest. */
static void set_key(X509 *x, unsigned index)
{
    const int curve = index == KEY_RARE_CURVE ? NID_secp256k1 : NID_X9_62_prime256v1;
    X509_PUBKEY *field = X509_get_X509_PUBKEY(x);
    size_t len = 65;
    uint8_t *bytes = OPENSSL_malloc(len);

    if (index < SIGNING_KEYS) {
        EVP_PKEY *key = signing_key_new(index);

        assert(EVP_PKEY_get_raw_public_key(key, bytes, &len) == 1);
        X509_PUBKEY_set0_param(field, OBJ_nid2obj(NID_ED25519), V_ASN1_UNDEF, NULL, bytes,
                               (int)len);
        EVP_PKEY_free(key);
    } else {
        EC_GROUP *group = EC_GROUP_new_by_curve_name(curve);

        len = EC_POINT_point2oct(group, EC_GROUP_get0_generator(group),
                                 index == KEY_COMPRESSED ? POINT_CONVERSION_COMPRESSED
                                                         : POINT_CONVERSION_UNCOMPRESSED,
                                 bytes, len, NULL);
        X509_PUBKEY_set0_param(field, OBJ_nid2obj(NID_X9_62_id_ecPublicKey), V_ASN1_OBJECT,
                               OBJ_nid2obj(curve), bytes, (int)len);
        EC_GROUP_free(group);
    }
}

static void set_name(X509_NAME *name, unsigned index)
{
    const uint8_t letter = (uint8_t)('a' + index);

    assert(X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_ASC, &letter, 1, -1, 0) == 1);
}

static void add_extension(struct cert *c, X509 *x, X509_EXTENSION *e_take)
{
    assert(e_take != NULL);
    if (X509_get_ext_by_OBJ(x, X509_EXTENSION_get_object(e_take), -1) >= 0)
        c->traits |= MALFORMED;
    assert(X509_add_ext(x, e_take, -1) == 1);
    X509_EXTENSION_free(e_take);
}

static void add_raw_extension(struct cert *c, X509 *x, struct rd *in)
{
    const int nid = raw_nids[rd_u8(in) % ARRAY_SIZE(raw_nids)];
    ASN1_OCTET_STRING *value = ASN1_OCTET_STRING_new();
    uint8_t bytes[32];
    const size_t len = rd_u8(in) % sizeof(bytes);

    rd_copy(in, bytes, len);
    assert(ASN1_OCTET_STRING_set(value, bytes, (int)len) == 1);
    add_extension(
        c, x, X509_EXTENSION_create_by_NID(NULL, nid, (c->traits & RAW_IS_CRITICAL) != 0, value));
    ASN1_OCTET_STRING_free(value);
}

static void add_extensions(struct cert *c, X509 *x, struct rd *in)
{
    for (unsigned left = rd_u8(in) % 4; left > 0; left--) {
        const size_t i = rd_u8(in) % ARRAY_SIZE(extensions);

        add_extension(c, x,
                      X509V3_EXT_nconf_nid(NULL, NULL, extensions[i].nid, extensions[i].value));
        c->traits |= extensions[i].traits;
    }
    if ((c->traits & RAW_EXTENSION) != 0)
        add_raw_extension(c, x, in);
}

/* Signs the certificate, and parses it as a receiver would. */
static void transmit(struct cert *c, X509 *x, struct rd *in)
{
    EVP_PKEY *key = signing_key_new(c->signing_key);
    uint8_t *der = NULL;
    int len;

    assert(X509_sign(x, key, NULL) > 0);
    len = i2d_X509(x, &der);
    assert(len > 0);
    if ((c->traits & CHANGED) != 0) {
        const int at = rd_u16(in) % len;

        der[at] ^= (uint8_t)(rd_u8(in) % 255 + 1);
    }
    c->parsed = d2i_X509(NULL, &(const uint8_t *){der}, len);
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

static struct cert make_cert(struct rd *in, long serial)
{
    const uint8_t own = rd_u8(in), signer = rd_u8(in);
    struct cert c = {.subject = own / 16u % NAMES,
                     .key = own % 16u % KEYS,
                     .issuer = signer / 16u % NAMES,
                     .signing_key = signer % 16u % SIGNING_KEYS,
                     .traits = rd_u8(in)};
    X509 *x = X509_new();

    if ((c.traits & TRUSTED) != 0)
        c.traits &= ~(unsigned)CHANGED; /* the client would trust whatever it has become */
    if ((c.traits & NEGATIVE_SERIAL) != 0 || c.key > KEY_P256)
        c.traits |= MALFORMED;
    X509_set_version(x, (c.traits & VERSION_1) != 0 ? X509_VERSION_1 : X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(x),
                     (c.traits & NEGATIVE_SERIAL) != 0 ? -serial : serial);
    ASN1_TIME_set(X509_getm_notBefore(x), NOW_S - 100);
    ASN1_TIME_set(X509_getm_notAfter(x), (c.traits & EXPIRED) != 0 ? NOW_S - 1 : NOW_S + 100);
    set_name(X509_get_subject_name(x), c.subject);
    set_name(X509_get_issuer_name(x), c.issuer);
    set_key(x, c.key);
    add_extensions(&c, x, in);
    transmit(&c, x, in);
    X509_free(x);
    return c;
}

/* --- the rules --- */

struct path {
    const struct cert *certs[CERTS];
    size_t len;
    bool is_ordinary; /* only certificates that must be accepted may be added */
};

static bool has(const struct cert *c, unsigned traits)
{
    return c->parsed != NULL && (c->traits & traits) != 0;
}

static bool is_unusual(const struct cert *c)
{
    return has(c, UNUSUAL | CHANGED | VERSION_1 | RAW_EXTENSION);
}

static bool may_follow(const struct path *p, const struct cert *c)
{
    const struct cert *last;

    if (!has(c, TRUSTED | SENT) || has(c, EXPIRED | CHANGED | UNUSABLE | MALFORMED) ||
        (p->is_ordinary && is_unusual(c)))
        return false;
    if (p->len == 0)
        return has(c, NAMES_SERVER);
    for (size_t i = 0; i < p->len; i++) {
        if (p->certs[i]->subject == c->subject && p->certs[i]->key == c->key)
            return false;
    }
    last = p->certs[p->len - 1];
    return last->issuer == c->subject && last->signing_key == c->key &&
           (has(c, IS_CA) || (has(c, VERSION_1) && c->issuer == c->subject)) &&
           !has(c, CANNOT_ISSUE) && !(has(c, SIGNS_ONLY_SERVERS) && p->len > 1);
}

static bool has_path(const struct cert *all, struct path p, const struct cert *next)
{
    bool is_found = has(next, TRUSTED);

    if (!may_follow(&p, next))
        return false;
    p.certs[p.len++] = next;
    for (size_t i = 0; i < CERTS && !is_found; i++)
        is_found = has_path(all, p, &all[i]);
    return is_found;
}

static void check_verdict(const struct cert *all, bool is_accepted)
{
    bool may_pass = has_path(all, (struct path){0}, &all[0]);
    bool must_pass = has_path(all, (struct path){.is_ordinary = true}, &all[0]);

    for (const struct cert *c = all; c < all + CERTS; c++) {
        may_pass &= !(has(c, SENT) && has(c, MALFORMED) && !has(c, CHANGED));
        must_pass &= !(has(c, SENT) && has(c, MALFORMED | CHANGED));
    }
    assert(is_accepted ? may_pass : !must_pass);
}

/* --- verification, with the parameters of kube_tls.c --- */

/* Returns false if OpenSSL refuses the name. The client then does not connect. */
static bool set_parameters(X509_VERIFY_PARAM *param, const char *server)
{
    X509_VERIFY_PARAM_set_time(param, NOW_S);
    X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN);
    X509_VERIFY_PARAM_set_purpose(param, X509_PURPOSE_ANY);
    X509_VERIFY_PARAM_set_hostflags(param, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                                               X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return X509_VERIFY_PARAM_set1_ip_asc(param, server) == 1 ||
           X509_VERIFY_PARAM_set1_host(param, server, 0) == 1;
}

/* OpenSSL's policy_cache_new() leaks the policy constraints of a certificate without policies. */
static bool verify_despite_leak(const struct cert *all, X509_STORE_CTX *store)
{
    bool may_leak = false, is_accepted;

    for (const struct cert *c = all; c < all + CERTS; c++)
        may_leak |=
            c->parsed != NULL && X509_get_ext_by_NID(c->parsed, NID_policy_constraints, -1) >= 0;
    if (!may_leak)
        return kube_chain_verify(store);
    __lsan_disable();
    is_accepted = kube_chain_verify(store);
    __lsan_enable();
    return is_accepted;
}

static bool verify(const struct cert *all, const char *server)
{
    X509_STORE *trusted = X509_STORE_new();
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    STACK_OF(X509) *sent = sk_X509_new_null();
    bool is_accepted = false;

    for (const struct cert *c = all; c < all + CERTS; c++) {
        assert(!has(c, TRUSTED) || X509_STORE_add_cert(trusted, c->parsed) == 1);
        assert(!has(c, SENT) || sk_X509_push(sent, c->parsed) > 0);
    }
    assert(X509_STORE_CTX_init(store, trusted, all[0].parsed, sent) == 1);
    if (set_parameters(X509_STORE_CTX_get0_param(store), server)) {
        is_accepted = verify_despite_leak(all, store);
        assert(is_accepted == (X509_STORE_CTX_get_error(store) == X509_V_OK));
        assert(ERR_peek_error() == 0);
    }
    X509_STORE_CTX_free(store);
    X509_STORE_free(trusted);
    sk_X509_free(sent);
    return is_accepted;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static const char *const servers[] = {"api.example.org", "192.0.2.1", ".example.org",
                                          "192.0.2.2"};
    struct rd in = rd_from(bytes, len);
    const size_t server = rd_u8(&in) % ARRAY_SIZE(servers);
    struct cert all[CERTS] = {0};

    for (long i = 0; i < CERTS && in.left > 0; i++)
        all[i] = make_cert(&in, i + 1);
    all[0].traits |= SENT;
    if (all[0].parsed != NULL && server < 2)
        check_verdict(all, verify(all, servers[server]));
    else if (all[0].parsed != NULL) /* no certificate has that name */
        assert(!verify(all, servers[server]));
    for (size_t i = 0; i < CERTS; i++)
        X509_free(all[i].parsed);
    ERR_clear_error();
    return 0;
}
