/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The flags, the making of certificates, and the identity itself: its SSL_CTX is replaced when the
 * certificate files change.
 */
#include "http/tls_identity.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "kube/kube_tls.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>

/* --- TLS flags --- */

static const char *const version_names[] = {"VersionTLS10", "VersionTLS11", "VersionTLS12",
                                            "VersionTLS13"};

/* The suites of Go's crypto/tls, including insecure ones, and two older names that MetalLB
 * accepts. */
static const char *const suites[] = {
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
    "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA",
    "TLS_RSA_WITH_AES_128_CBC_SHA256",
    "TLS_RSA_WITH_AES_128_GCM_SHA256",
    "TLS_RSA_WITH_AES_256_CBC_SHA",
    "TLS_RSA_WITH_AES_256_GCM_SHA384",
    "TLS_RSA_WITH_RC4_128_SHA",
};

/* Those of Go 1.26: P-256, P-384, P-521, X25519, and three with ML-KEM. */
static const long curves[] = {23, 24, 25, 29, 4587, 4588, 4589};

enum { CURVE_MAX = UINT16_MAX };

static bool has_name(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0)
            return true;
    }
    return false;
}

/* Returns the next item of a comma-separated list, without surrounding white space; NULL after the
 * last. Modifies the list; *rest NULL: an empty list. */
static char *tls_flags_next(char **rest)
{
    char *part = *rest != NULL ? strsep(rest, ",") : NULL;
    size_t len;

    if (part == NULL)
        return NULL;
    while (isspace((unsigned char)*part))
        part++;
    len = strlen(part);
    while (len > 0 && isspace((unsigned char)part[len - 1]))
        part[--len] = '\0';
    return part;
}

static int check_version(const char *version, struct err *err)
{
    if (str_empty(version) || has_name(version_names, ARRAY_SIZE(version_names), version))
        return 0;
    return err_set(err, -EINVAL, "parsing tls-min-version: unknown tls version \"%s\"", version);
}

/* Go does not configure the suites of TLS 1.3: the list is checked, but has no effect there. */
static int check_suites(const char *list, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(list);
    char *rest = *list != '\0' ? copy : NULL;

    for (char *name; (name = tls_flags_next(&rest)) != NULL;) {
        if (!has_name(suites, ARRAY_SIZE(suites), name))
            return err_set(err, -EINVAL,
                           "parsing tls-cipher-suites: Cipher suite %s not supported or doesn't "
                           "exist",
                           name);
    }
    return 0;
}

/* -1 for a curve that Go does not support. */
static int curve_index(long curve)
{
    for (size_t i = 0; i < ARRAY_SIZE(curves); i++) {
        if (curves[i] == curve)
            return (int)i;
    }
    return -1;
}

static int check_curve(const char *text, unsigned *seen, struct err *err)
{
    uint64_t curve;
    int index;

    if (!parse_uint(&curve, text, 0, CURVE_MAX)) /* as strconv.ParseUint in Go */
        return err_set(err, -EINVAL,
                       "parsing tls-curve-preferences: invalid curve preference \"%s\": must be a "
                       "numeric CurveID (0-65535)",
                       text);
    if (curve == 0)
        return err_set(err, -EINVAL,
                       "parsing tls-curve-preferences: curve preference 0 is out of range (must be "
                       "1-65535)");
    index = curve_index((long)curve);
    if (index < 0)
        return err_set(err, -EINVAL,
                       "parsing tls-curve-preferences: curve preference %u is not supported by "
                       "the current Go version",
                       (unsigned)curve);
    if ((*seen & 1u << index) != 0)
        return err_set(err, -EINVAL, "parsing tls-curve-preferences: duplicate curve preference %u",
                       (unsigned)curve);
    *seen |= 1u << index;
    return 0;
}

static int check_curves(const char *list, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(list);
    char *rest = *list != '\0' ? copy : NULL;
    unsigned seen = 0;

    for (char *text; (text = tls_flags_next(&rest)) != NULL;) {
        int r = check_curve(text, &seen, err);

        if (r < 0)
            return r;
    }
    return 0;
}

int tls_flags_check(const struct tls_flags *f, struct err *err)
{
    int r = check_version(f->min_version, err);

    if (r == 0)
        r = check_suites(f->cipher_suites, err);
    return r < 0 ? r : check_curves(f->curves, err);
}

/* --- certificates --- */

enum { VALID_DAYS = 3650 }; /* longer than a process runs */

int self_signed_make(struct certificate *ret, struct err *err)
{
    struct certificate_form form = {
        .name = "localhost",
        .alternatives = "DNS:localhost,IP:127.0.0.1,IP:::1",
        .usages = "critical,digitalSignature",
        .now_s = time(NULL),
        .days = VALID_DAYS,
    };
    struct certificate c = {.key = EVP_EC_gen("P-256")};
    int r = -EIO;

    if (c.key != NULL &&
        getrandom(&form.serial, sizeof(form.serial), 0) == (ssize_t)sizeof(form.serial)) {
        form.serial &= INT64_MAX;
        r = certificate_make(&c, &form, NULL, err);
    } else {
        err_set(err, r, "cannot make a key");
    }
    if (r < 0)
        certificate_done(&c);
    else
        *ret = c;
    return r;
}

enum { CLOCK_SKEW_S = 3600 };

static bool add_extension(X509 *cert, X509V3_CTX *ctx, int nid, const char *value)
{
    X509_EXTENSION *ext = X509V3_EXT_conf_nid(NULL, ctx, nid, value);
    bool ok = ext != NULL && X509_add_ext(cert, ext, -1) == 1;

    X509_EXTENSION_free(ext);
    return ok;
}

/* With length -1, OpenSSL does not enforce the 64 characters of RFC 5280: the names of Services can
 * be longer. */
static bool add_name(X509_NAME *name, const char *field, const char *value)
{
    return X509_NAME_add_entry_by_txt(name, field, V_ASN1_UTF8STRING, (const unsigned char *)value,
                                      -1, -1, 0) == 1;
}

static bool set_subject(X509 *cert, const struct certificate_form *form)
{
    X509_NAME *subject = X509_get_subject_name(cert);

    return (form->organization == NULL || add_name(subject, "O", form->organization)) &&
           add_name(subject, "CN", form->name);
}

static bool set_times(X509 *cert, const struct certificate_form *form)
{
    time_t now = (time_t)form->now_s;

    return X509_time_adj_ex(X509_getm_notBefore(cert), 0, -CLOCK_SKEW_S, &now) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(cert), form->days, -CLOCK_SKEW_S, &now) != NULL;
}

/* The key identifiers let a client find the issuer among several CAs with the same name. */
static bool add_extensions(X509 *cert, const struct certificate_form *form, X509 *issuer)
{
    X509V3_CTX ctx;

    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    return add_extension(cert, &ctx, NID_basic_constraints,
                         form->is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE") &&
           add_extension(cert, &ctx, NID_key_usage, form->usages) &&
           (form->is_authority || add_extension(cert, &ctx, NID_ext_key_usage, "serverAuth")) &&
           add_extension(cert, &ctx, NID_subject_alt_name, form->alternatives) &&
           add_extension(cert, &ctx, NID_subject_key_identifier, "hash") &&
           (issuer == cert || add_extension(cert, &ctx, NID_authority_key_identifier, "keyid"));
}

int certificate_make(struct certificate *c, const struct certificate_form *form,
                     const struct certificate *issuer, struct err *err)
{
    X509 *cert = X509_new();
    const struct certificate itself = {cert, c->key};

    if (issuer == NULL)
        issuer = &itself;
    if (cert == NULL || X509_set_version(cert, X509_VERSION_3) != 1 ||
        ASN1_INTEGER_set_int64(X509_get_serialNumber(cert), form->serial) != 1 ||
        !set_subject(cert, form) || !set_times(cert, form) || X509_set_pubkey(cert, c->key) != 1 ||
        X509_set_issuer_name(cert, X509_get_subject_name(issuer->cert)) != 1 ||
        !add_extensions(cert, form, issuer->cert) ||
        X509_sign(cert, issuer->key, EVP_sha256()) <= 0) {
        X509_free(cert);
        return err_set(err, -EIO, "cannot make a certificate for %s", form->name);
    }
    c->cert = cert;
    return 0;
}

void certificate_done(struct certificate *c)
{
    X509_free(c->cert);
    EVP_PKEY_free(c->key);
    *c = (struct certificate){0};
}

struct certificate certificate_read(const char *cert_pem, const char *key_pem)
{
    BIO *cert = kube_pem_open(cert_pem), *key = kube_pem_open(key_pem);
    struct certificate c = {PEM_read_bio_X509(cert, NULL, kube_pem_no_password, NULL),
                            PEM_read_bio_PrivateKey(key, NULL, kube_pem_no_password, NULL)};

    BIO_free(cert);
    BIO_free(key);
    ERR_clear_error();
    return c;
}

bool certificate_is_whole(const struct certificate *c)
{
    bool ok = c->cert != NULL && c->key != NULL && X509_check_private_key(c->cert, c->key) == 1;

    ERR_clear_error();
    return ok;
}

/* --- the identity --- */

#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

/* Identifies a version of a file. */
struct file_mark {
    ino_t inode;
    off_t size;
    struct timespec changed;
};

struct tls_identity {
    struct tls_identity_options options;
    char *cert_path, *key_path; /* NULL: no folder */
    SSL_CTX *ctx;               /* NULL before the first connection */
    struct file_mark cert, key; /* the files last tried, whether or not they were valid; zero:
                                   none */
    struct log_limit limit;
};

struct tls_identity *tls_identity_new(const struct tls_identity_options *options)
{
    struct tls_identity *t = xcalloc(1, sizeof(*t));

    t->options = *options;
    if (!str_empty(options->folder)) {
        t->cert_path = xasprintf("%s/tls.crt", options->folder);
        t->key_path = xasprintf("%s/tls.key", options->folder);
    }
    return t;
}

struct tls_identity *tls_identity_free(struct tls_identity *t)
{
    if (t == NULL)
        return NULL;
    SSL_CTX_free(t->ctx);
    free(t->cert_path);
    free(t->key_path);
    free(t);
    return NULL;
}

static int tls_error(struct err *err, const char *what)
{
    unsigned long code = ERR_peek_last_error();
    const char *reason = code != 0 ? ERR_reason_error_string(code) : NULL;
    int r = err_set(err, -EINVAL, "%s: %s", what, reason != NULL ? reason : "rejected by OpenSSL");

    ERR_clear_error();
    return r;
}

/* --- the identity: versions, suites, curves --- */

static int oldest_version(const char *flag)
{
    static const struct {
        const char *name;
        int version;
    } versions[] = {
        {"VersionTLS10", TLS1_VERSION},
        {"VersionTLS11", TLS1_1_VERSION},
        {"VersionTLS12", TLS1_2_VERSION},
    };

    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        if (str_eq(versions[i].name, flag))
            return versions[i].version;
    }
    return TLS1_3_VERSION;
}

/* Two names that MetalLB accepts lack the suffix of the standard names. */
static const char *cipher_named(const char *go_name)
{
    CLEANUP(xfreep) char *whole = xasprintf("%s_SHA256", go_name);
    const char *name = OPENSSL_cipher_name(go_name);

    if (!str_eq(name, "(NONE)"))
        return name;
    name = OPENSSL_cipher_name(whole);
    return str_eq(name, "(NONE)") ? NULL : name;
}

/* For TLS 1.2 and older. Suites that this OpenSSL does not support are skipped, as long as one
 * remains. */
static int set_ciphers(SSL_CTX *ctx, const char *flag, int oldest, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(flag);
    CLEANUP(text_done) struct text list = {0};
    char *rest = str_empty(flag) ? NULL : copy;

    for (char *name; (name = tls_flags_next(&rest)) != NULL;) {
        const char *cipher = cipher_named(name);

        if (cipher != NULL)
            text_printf(&list, "%s%s", list.len > 0 ? ":" : "", cipher);
    }
    if (list.len == 0)
        text_add(&list, "DEFAULT");
    if (oldest < TLS1_2_VERSION) /* older handshakes use SHA-1 signatures */
        text_add(&list, ":@SECLEVEL=0");
    return SSL_CTX_set_cipher_list(ctx, text_str(&list)) == 1 ? 0 : tls_error(err, "cipher suites");
}

static const char *group_named(const char *number)
{
    static const struct {
        const char *number, *name;
    } groups[] = {
        {"23", "P-256"},
        {"24", "P-384"},
        {"25", "P-521"},
        {"29", "X25519"},
        {"4587", "SecP256r1MLKEM768"},
        {"4588", "X25519MLKEM768"},
        {"4589", "SecP384r1MLKEM1024"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(groups); i++) {
        if (str_eq(groups[i].number, number))
            return groups[i].name;
    }
    return NULL;
}

/* OpenSSL's macro takes no const. */
static bool use_groups(SSL_CTX *ctx, const char *list)
{
    CLEANUP(xfreep) char *copy = xstrdup(list);

    return SSL_CTX_set1_groups_list(ctx, copy) == 1;
}

/* The curves with ML-KEM require OpenSSL 3.5. Unsupported curves are skipped, as long as one
 * remains. */
static int set_groups(SSL_CTX *ctx, const char *flag, struct err *err)
{
    CLEANUP(xfreep) char *copy = xstrdup(flag);
    CLEANUP(text_done) struct text list = {0};
    char *rest = str_empty(flag) ? NULL : copy;

    for (char *number; (number = tls_flags_next(&rest)) != NULL;) {
        const char *name = group_named(number);

        if (name == NULL || !use_groups(ctx, name))
            continue;
        text_printf(&list, "%s%s", list.len > 0 ? ":" : "", name);
    }
    ERR_clear_error();
    if (list.len == 0)
        return str_empty(flag) ? 0 : err_set(err, -ENOTSUP, "curves: OpenSSL has none of %s", flag);
    return use_groups(ctx, text_str(&list)) ? 0 : tls_error(err, "curves");
}

/* --- the identity: certificate and key --- */

NODISCARD static int use(SSL_CTX *ctx, const struct certificate *c, struct err *err)
{
    if (!certificate_is_whole(c))
        return err_set(err, -EINVAL, "invalid certificate or key, or they do not match");
    if (SSL_CTX_use_certificate(ctx, c->cert) != 1 || SSL_CTX_use_PrivateKey(ctx, c->key) != 1)
        return tls_error(err, "certificate");
    return 0;
}

NODISCARD static int use_own(SSL_CTX *ctx, struct err *err)
{
    CLEANUP(certificate_done) struct certificate c = {0};
    int r = self_signed_make(&c, err);

    return r < 0 ? r : use(ctx, &c, err);
}

NODISCARD static int use_files(SSL_CTX *ctx, const struct tls_identity *t, struct err *err)
{
    if (SSL_CTX_use_certificate_chain_file(ctx, t->cert_path) != 1)
        return tls_error(err, t->cert_path);
    if (SSL_CTX_use_PrivateKey_file(ctx, t->key_path, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(ctx) != 1)
        return tls_error(err, t->key_path);
    return 0;
}

/* Without a session cache: clients that connect every half a minute keep their connection. */
NODISCARD static int configure(SSL_CTX *ctx, const struct tls_identity *t, struct err *err)
{
    const struct tls_flags *f = &t->options.flags;
    int oldest = oldest_version(f->min_version);
    int r;

    if (SSL_CTX_set_min_proto_version(ctx, oldest) != 1)
        return tls_error(err, "TLS version");
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    if (SSL_CTX_set_num_tickets(ctx, 0) != 1)
        return tls_error(err, "tickets");
    r = set_ciphers(ctx, f->cipher_suites, oldest, err);
    return r < 0 ? r : set_groups(ctx, f->curves, err);
}

/* Creates a context without a certificate. */
NODISCARD static int new_context(SSL_CTX **ret, const struct tls_identity *t, struct err *err)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    int r = ctx != NULL ? configure(ctx, t, err) : tls_error(err, "TLS");

    if (r < 0)
        SSL_CTX_free(ctx);
    else
        *ret = ctx;
    return r;
}

/* --- the identity: changes of the files --- */

static bool stat_file(struct file_mark *ret, const char *path)
{
    struct stat st;

    if (path == NULL || stat(path, &st) < 0)
        return false;
    ret->inode = st.st_ino;
    ret->size = st.st_size;
    ret->changed = st.st_mtim;
    return true;
}

static bool is_same(const struct file_mark *a, const struct file_mark *b)
{
    return a->inode == b->inode && a->size == b->size && a->changed.tv_sec == b->changed.tv_sec &&
           a->changed.tv_nsec == b->changed.tv_nsec;
}

/* Puts the new context into use when `r` is 0, else frees it. */
static int replace_context(struct tls_identity *t, SSL_CTX *ctx_take, int r)
{
    if (r == 0) {
        SSL_CTX_free(t->ctx);
        t->ctx = ctx_take;
    } else {
        SSL_CTX_free(ctx_take);
    }
    return r;
}

NODISCARD static int load(struct tls_identity *t, bool own, struct err *err)
{
    SSL_CTX *ctx;
    int r = new_context(&ctx, t, err);

    if (r < 0)
        return r;
    r = replace_context(t, ctx, own ? use_own(ctx, err) : use_files(ctx, t, err));
    if (r == 0 && own)
        log_info("metrics use a self-signed certificate", F_S("folder", t->options.folder));
    else if (r == 0)
        log_info("certificate loaded", F_S("file", t->cert_path));
    return r;
}

/* Loads changed files; only when both have changed, since certificate and key are written one after
 * the other. */
NODISCARD static int refresh(struct tls_identity *t, struct err *err)
{
    struct file_mark cert = {0}, key = {0};
    bool own = !stat_file(&cert, t->cert_path) || !stat_file(&key, t->key_path);
    int r;

    if (t->ctx != NULL && (own || (is_same(&cert, &t->cert) && is_same(&key, &t->key))))
        return 0;
    if (own && t->options.is_expected)
        return err_set(err, -ENOENT, t->cert_path != NULL ? "%s or its key is missing" : "%s",
                       t->cert_path != NULL ? t->cert_path : "there is no certificate yet");
    r = load(t, own, err);
    t->cert = cert;
    t->key = key;
    return r;
}

int tls_identity_give(struct tls_identity *t, const char *cert, const char *key, struct err *err)
{
    CLEANUP(certificate_done) struct certificate c = certificate_read(cert, key);
    SSL_CTX *ctx;
    int r = new_context(&ctx, t, err);

    return r < 0 ? r : replace_context(t, ctx, use(ctx, &c, err));
}

int tls_identity_check(struct tls_identity *t, struct err *err)
{
    CLEANUP(err_done) struct err why = {0};

    if (refresh(t, &why) < 0 && t->ctx == NULL)
        return err_set(err, why.code, "%s", err_text(&why));
    return 0;
}

int tls_identity_accept(struct tls_identity *t, struct ssl_st **ret, struct err *err)
{
    CLEANUP(err_done) struct err why = {0};
    SSL *ssl;

    if (refresh(t, &why) < 0) {
        if (log_limit_pass(&t->limit, mono_now().ns, LOG_INTERVAL_NS))
            log_error("cannot use a certificate", F_S("error", err_text(&why)));
        if (t->ctx == NULL)
            return err_set(err, why.code, "%s", err_text(&why));
    }
    ssl = SSL_new(t->ctx);
    if (ssl == NULL)
        return tls_error(err, "TLS");
    *ret = ssl;
    return 0;
}
