/* SPDX-License-Identifier: Apache-2.0 */
#include "http/tls_identity.h"

#include "base/text.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { PEM_MAX = 1500 };

static void take_text(BIO *bio, char text[PEM_MAX])
{
    int len = BIO_read(bio, text, PEM_MAX - 1);

    assert_true(len > 0);
    text[len] = '\0';
    BIO_free(bio);
}

static void make_pem(char cert_text[PEM_MAX], char key_text[PEM_MAX])
{
    CLEANUP(err_done) struct err err = {0};
    BIO *cert_bio = BIO_new(BIO_s_mem()), *key_bio = BIO_new(BIO_s_mem());
    CLEANUP(certificate_done) struct certificate c = {0};

    assert_int_equal(self_signed_make(&c, &err), 0);
    assert_int_equal(PEM_write_bio_X509(cert_bio, c.cert), 1);
    assert_int_equal(PEM_write_bio_PrivateKey(key_bio, c.key, NULL, NULL, 0, NULL, NULL), 1);
    take_text(cert_bio, cert_text);
    take_text(key_bio, key_text);
}

/* True when the next connection uses this certificate. */
static bool shows(struct tls_identity *t, const char *cert_text)
{
    CLEANUP(err_done) struct err err = {0};
    BIO *bio = BIO_new(BIO_s_mem());
    char text[PEM_MAX];
    SSL *ssl;

    assert_int_equal(tls_identity_accept(t, &ssl, &err), 0);
    assert_int_equal(PEM_write_bio_X509(bio, SSL_get_certificate(ssl)), 1);
    take_text(bio, text);
    SSL_free(ssl);
    return str_eq(text, cert_text);
}

static const struct tls_flags any = {.min_version = "", .cipher_suites = "", .curves = ""};

static void waits_for_the_expected(void **state)
{
    static const struct {
        const char *folder, *want;
    } rows[] = {{"", "there is no certificate yet"},
                {"/nowhere", "/nowhere/tls.crt or its key is missing"}};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct tls_identity_options options = {rows[i].folder, any, true};
        CLEANUP(tls_identity_freep) struct tls_identity *t = tls_identity_new(&options);
        CLEANUP(err_done) struct err err = {0};
        SSL *ssl;

        assert_true(tls_identity_check(t, &err) < 0);
        assert_string_equal(err_text(&err), rows[i].want);
        assert_true(tls_identity_accept(t, &ssl, &err) < 0);
    }
}

static void uses_what_it_is_given(void **state)
{
    const struct tls_identity_options options = {"", any, true};
    CLEANUP(tls_identity_freep) struct tls_identity *t = tls_identity_new(&options);
    CLEANUP(err_done) struct err err = {0};
    char cert[PEM_MAX], key[PEM_MAX], other_cert[PEM_MAX], other_key[PEM_MAX];

    (void)state;
    make_pem(cert, key);
    make_pem(other_cert, other_key);
    assert_int_equal(tls_identity_give(t, cert, key, &err), 0);
    assert_int_equal(tls_identity_check(t, &err), 0);
    assert_true(shows(t, cert));
    assert_true(tls_identity_give(t, other_cert, key, &err) < 0);
    assert_true(tls_identity_give(t, "", "", &err) < 0);
    assert_true(shows(t, cert));
    assert_int_equal(tls_identity_give(t, other_cert, other_key, &err), 0);
    assert_true(shows(t, other_cert));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waits_for_the_expected),
        cmocka_unit_test(uses_what_it_is_given),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
