/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/webhook_certs.h"

#include "base/mem.h"
#include "base/text.h"
#include "http/tls_identity.h"
#include "kube/kube_tls.h"
#include "model/base64.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

/* --- patches --- */

static void add_step(json_t *patch, const char *op, const char *path, json_t *value_take)
{
    json_array_append_new(
        patch, json_pack("{s:s, s:s, s:o}", "op", op, "path", path, "value", value_take));
}

/* `config`: the WebhookClientConfig at `path`. */
static void add_bundle(json_t *patch, const json_t *config, const char *path, const char *bundle)
{
    CLEANUP(xfreep) char *member = xasprintf("%s/caBundle", path);

    if (json_is_object(config) &&
        !str_eq(json_string_value(json_object_get(config, "caBundle")), bundle))
        add_step(patch, "add", member, json_string(bundle));
}

/* The server answers 409 when the patch has another resourceVersion than the object. */
static json_t *finish(json_t *patch_take, const json_t *object)
{
    json_t *version = json_object_get(json_object_get(object, "metadata"), "resourceVersion");

    if (json_array_size(patch_take) == 0 || version == NULL) {
        json_decref(patch_take);
        return NULL;
    }
    add_step(patch_take, "replace", "/metadata/resourceVersion", json_incref(version));
    return patch_take;
}

json_t *webhook_bundle_for_webhooks(const json_t *configuration, const char *ca_cert)
{
    CLEANUP(xfreep) char *bundle = kube_base64(ca_cert, strlen(ca_cert));
    json_t *patch = json_array(), *webhook;
    size_t i;

    json_array_foreach(json_object_get(configuration, "webhooks"), i, webhook)
    {
        CLEANUP(xfreep) char *path = xasprintf("/webhooks/%zu/clientConfig", i);

        add_bundle(patch, json_object_get(webhook, "clientConfig"), path, bundle);
    }
    return finish(patch, configuration);
}

json_t *webhook_bundle_for_conversion(const json_t *crd, const char *ca_cert)
{
    CLEANUP(xfreep) char *bundle = kube_base64(ca_cert, strlen(ca_cert));
    json_t *conversion = json_object_get(json_object_get(crd, "spec"), "conversion");
    json_t *patch = json_array();

    add_bundle(patch, json_object_get(json_object_get(conversion, "webhook"), "clientConfig"),
               "/spec/conversion/webhook/clientConfig", bundle);
    return finish(patch, crd);
}

#define AUTHORITY_NAME "cert" /* as in MetalLB; not used */

enum { KEY_BITS = 2048, AUTHORITY_DAYS = 3650, SERVER_DAYS = 365 };

/* --- the Secret --- */

static const char *const names[] = {
    [WEBHOOK_CA_CERT] = "ca.crt",
    [WEBHOOK_CA_KEY] = "ca.key",
    [WEBHOOK_TLS_CERT] = "tls.crt",
    [WEBHOOK_TLS_KEY] = "tls.key",
};

void webhook_certs_done(struct webhook_certs *c)
{
    for (size_t i = 0; i < WEBHOOK_CERTS_KEYS; i++)
        free(c->pem[i]);
    *c = (struct webhook_certs){0};
}

static char *decode(const char *text)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    uint8_t *bytes;
    size_t len;

    if (text == NULL || !base64_decode(&bytes, &len, a, text))
        return NULL;
    return xstrndup((const char *)bytes, len);
}

void webhook_certs_read(struct webhook_certs *ret, const json_t *secret)
{
    const json_t *data = json_object_get(secret, "data");

    for (size_t i = 0; i < WEBHOOK_CERTS_KEYS; i++)
        ret->pem[i] = decode(json_string_value(json_object_get(data, names[i])));
}

json_t *webhook_certs_data(const struct webhook_certs *c)
{
    json_t *data = json_object();

    for (size_t i = 0; i < WEBHOOK_CERTS_KEYS; i++) {
        CLEANUP(xfreep) char *text = kube_base64(c->pem[i], strlen(c->pem[i]));

        json_object_set_new(data, names[i], json_string(text));
    }
    return data;
}

/* --- PEM --- */

static struct certificate read_pair(const struct webhook_certs *c, enum webhook_certs_key cert,
                                    enum webhook_certs_key key)
{
    return certificate_read(c->pem[cert] != NULL ? c->pem[cert] : "",
                            c->pem[key] != NULL ? c->pem[key] : "");
}

static char *take_pem(BIO *bio)
{
    char *bytes;
    long len = BIO_get_mem_data(bio, &bytes);
    char *pem = xstrndup(bytes, (size_t)len);

    BIO_free(bio);
    return pem;
}

/* The key as "RSA PRIVATE KEY", the only form of the CA's key that MetalLB reads. */
static int write_pair(char **ret_cert, char **ret_key, const struct certificate *p, struct err *err)
{
    BIO *cert = BIO_new(BIO_s_mem()), *key = BIO_new(BIO_s_mem());

    if (cert == NULL || key == NULL || PEM_write_bio_X509(cert, p->cert) != 1 ||
        PEM_write_bio_PrivateKey_traditional(key, p->key, NULL, NULL, 0, NULL, NULL) != 1) {
        BIO_free(cert);
        BIO_free(key);
        return err_set(err, -EIO, "cannot write a certificate");
    }
    *ret_cert = take_pem(cert);
    *ret_key = take_pem(key);
    return 0;
}

/* --- checks --- */

/* True when a client that trusts only `authority` accepts the certificate. `purpose`:
 * X509_PURPOSE_* */
static bool is_trusted(X509 *cert, X509 *authority, const char *name, int purpose, int64_t at_s)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *ctx = X509_STORE_CTX_new();
    X509_VERIFY_PARAM *how;
    bool ok;

    if (store == NULL || ctx == NULL || X509_STORE_add_cert(store, authority) != 1 ||
        X509_STORE_CTX_init(ctx, store, cert, NULL) != 1)
        abort(); /* no memory, as in base/mem.c */
    how = X509_STORE_CTX_get0_param(ctx);
    X509_VERIFY_PARAM_set_time(how, (time_t)at_s);
    ok = X509_VERIFY_PARAM_set_purpose(how, purpose) == 1 &&
         X509_VERIFY_PARAM_set1_host(how, name, 0) == 1 && X509_verify_cert(ctx) == 1;
    X509_STORE_CTX_free(ctx);
    X509_STORE_free(store);
    ERR_clear_error();
    return ok;
}

enum webhook_certs_need webhook_certs_need(const struct webhook_certs *c, const char *server,
                                           int64_t at_s)
{
    CLEANUP(certificate_done)
    struct certificate ca = read_pair(c, WEBHOOK_CA_CERT, WEBHOOK_CA_KEY);
    CLEANUP(certificate_done)
    struct certificate tls = read_pair(c, WEBHOOK_TLS_CERT, WEBHOOK_TLS_KEY);

    if (!certificate_is_whole(&ca) || X509_check_ca(ca.cert) != 1 ||
        !is_trusted(ca.cert, ca.cert, AUTHORITY_NAME, X509_PURPOSE_ANY, at_s))
        return WEBHOOK_CERTS_NEED_ALL;
    if (!certificate_is_whole(&tls) ||
        !is_trusted(tls.cert, ca.cert, server, X509_PURPOSE_SSL_SERVER, at_s))
        return WEBHOOK_CERTS_NEED_SERVER;
    return WEBHOOK_CERTS_FINE;
}

/* --- new certificates --- */

/* `issuer` NULL: self-signed. */
static int make_pair(struct certificate *ret, const struct certificate_form *form,
                     const struct certificate *issuer, struct err *err)
{
    ret->key = EVP_RSA_gen(KEY_BITS);
    if (ret->key == NULL)
        return err_set(err, -EIO, "cannot make a key");
    return certificate_make(ret, form, issuer, err);
}

static int make_authority(struct certificate *ret, int64_t now_s, struct err *err)
{
    const struct certificate_form form = {
        .organization = "metallb",
        .name = AUTHORITY_NAME,
        .alternatives = "DNS:" AUTHORITY_NAME,
        .usages = "critical,digitalSignature,keyEncipherment,keyCertSign",
        .is_authority = true,
        .now_s = now_s,
        .days = AUTHORITY_DAYS,
    };

    return make_pair(ret, &form, NULL, err);
}

static int make_server(struct certificate *ret, const struct certificate *ca, const char *server,
                       int64_t now_s, struct err *err)
{
    CLEANUP(xfreep) char *alternatives = xasprintf("DNS:%s", server);
    const struct certificate_form form = {
        .name = server,
        .alternatives = alternatives,
        .usages = "critical,digitalSignature,keyEncipherment",
        .serial = 1,
        .now_s = now_s,
        .days = SERVER_DAYS,
    };

    return make_pair(ret, &form, ca, err);
}

int webhook_certs_make(struct webhook_certs *ret, const struct webhook_certs *old,
                       enum webhook_certs_need need, const char *server, int64_t now_s,
                       struct err *err)
{
    CLEANUP(webhook_certs_done) struct webhook_certs made = {0};
    CLEANUP(certificate_done) struct certificate ca = {0};
    CLEANUP(certificate_done) struct certificate tls = {0};
    int r = 0;

    if (need == WEBHOOK_CERTS_NEED_ALL)
        r = make_authority(&ca, now_s, err);
    else
        ca = read_pair(old, WEBHOOK_CA_CERT, WEBHOOK_CA_KEY);
    if (r == 0)
        r = make_server(&tls, &ca, server, now_s, err);
    if (r == 0)
        r = write_pair(&made.pem[WEBHOOK_CA_CERT], &made.pem[WEBHOOK_CA_KEY], &ca, err);
    if (r == 0)
        r = write_pair(&made.pem[WEBHOOK_TLS_CERT], &made.pem[WEBHOOK_TLS_KEY], &tls, err);
    if (r < 0)
        return r;
    *ret = TAKE_STRUCT(made);
    return 0;
}
