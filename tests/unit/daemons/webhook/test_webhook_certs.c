/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/webhook_certs.h"

#include "base/mem.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NOW_S INT64_C(1900000000)
#define DAY_S INT64_C(86400)
#define NAME "metallb-webhook-service.metallb-system.svc"

/* Making keys takes long, so all tests share these. */
static int make_once(void **state)
{
    CLEANUP(err_done) struct err err = {0};
    struct webhook_certs *c = xcalloc(1, sizeof(*c));

    *state = c;
    return webhook_certs_make(c, &(struct webhook_certs){0}, WEBHOOK_CERTS_NEED_ALL, NAME, NOW_S,
                              &err);
}

static int drop(void **state)
{
    webhook_certs_done(*state);
    free(*state);
    return 0;
}

static const struct {
    const char *name, *server;
    int64_t after_s;
    enum webhook_certs_need want;
} times[] = {
    {"at once", NAME, 0, WEBHOOK_CERTS_FINE},
    {"on a clock that is late", NAME, -3500, WEBHOOK_CERTS_FINE},
    {"on its last day", NAME, 364 * DAY_S, WEBHOOK_CERTS_FINE},
    {"after a year", NAME, 366 * DAY_S, WEBHOOK_CERTS_NEED_SERVER},
    {"after ten years", NAME, 3651 * DAY_S, WEBHOOK_CERTS_NEED_ALL},
    {"for another Service", "other.metallb-system.svc", 0, WEBHOOK_CERTS_NEED_SERVER},
};

static void knows_its_end(void **state)
{
    for (size_t i = 0; i < ARRAY_SIZE(times); i++) {
        if (webhook_certs_need(*state, times[i].server, NOW_S + times[i].after_s) != times[i].want)
            fail_msg("%s", times[i].name);
    }
}

/* Each row replaces the entry `key` of the Secret with `text`, or with the entry `from`. */
static const struct {
    const char *name;
    enum webhook_certs_key key;
    const char *text; /* NULL: that of `from` */
    enum webhook_certs_key from;
    enum webhook_certs_need want;
} damages[] = {
    {"no authority", WEBHOOK_CA_CERT, "", 0, WEBHOOK_CERTS_NEED_ALL},
    {"no key of the authority", WEBHOOK_CA_KEY, "", 0, WEBHOOK_CERTS_NEED_ALL},
    {"another key of the authority", WEBHOOK_CA_KEY, NULL, WEBHOOK_TLS_KEY, WEBHOOK_CERTS_NEED_ALL},
    {"no authority, but a certificate", WEBHOOK_CA_CERT, NULL, WEBHOOK_TLS_CERT,
     WEBHOOK_CERTS_NEED_ALL},
    {"garbage", WEBHOOK_TLS_CERT, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
     0, WEBHOOK_CERTS_NEED_SERVER},
    {"another key", WEBHOOK_TLS_KEY, NULL, WEBHOOK_CA_KEY, WEBHOOK_CERTS_NEED_SERVER},
    {"the authority itself", WEBHOOK_TLS_CERT, NULL, WEBHOOK_CA_CERT, WEBHOOK_CERTS_NEED_SERVER},
};

static void sees_damage(void **state)
{
    const struct webhook_certs *whole = *state;

    for (size_t i = 0; i < ARRAY_SIZE(damages); i++) {
        struct webhook_certs c = *whole;
        CLEANUP(xfreep)
        char *text =
            xstrdup(damages[i].text != NULL ? damages[i].text : whole->pem[damages[i].from]);

        c.pem[damages[i].key] = text;
        if (webhook_certs_need(&c, NAME, NOW_S) != damages[i].want)
            fail_msg("%s", damages[i].name);
    }
}

static void goes_through_the_secret(void **state)
{
    const struct webhook_certs *whole = *state;
    CLEANUP(webhook_certs_done) struct webhook_certs again = {0};
    json_t *secret = json_pack("{s:o}", "data", webhook_certs_data(whole));

    webhook_certs_read(&again, secret);
    for (size_t i = 0; i < WEBHOOK_CERTS_KEYS; i++)
        assert_string_equal(again.pem[i], whole->pem[i]);
    assert_non_null(strstr(again.pem[WEBHOOK_CA_KEY], "BEGIN RSA PRIVATE KEY"));
    json_decref(secret);
}

static void takes_an_empty_secret(void **state)
{
    static const char *const secrets[] = {"{}", "{\"data\":null}", "{\"data\":{\"ca.crt\":7}}",
                                          "{\"data\":{\"ca.crt\":\"?\",\"ca.key\":\"\"}}"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(secrets); i++) {
        CLEANUP(webhook_certs_done) struct webhook_certs c = {0};
        json_t *secret = json_loads(secrets[i], 0, NULL);

        webhook_certs_read(&c, secret);
        assert_int_equal(webhook_certs_need(&c, NAME, NOW_S), WEBHOOK_CERTS_NEED_ALL);
        json_decref(secret);
    }
}

/* With a Service whose name exceeds the limit of a common name. */
static void renews_the_server_alone(void **state)
{
    static const char server[] =
        "a-service-whose-name-takes-all-of-the-sixty-three-characters-ok.metallb-system.svc";
    const struct webhook_certs *old = *state;
    CLEANUP(webhook_certs_done) struct webhook_certs c = {0};
    CLEANUP(err_done) struct err err = {0};

    assert_int_equal(
        webhook_certs_make(&c, old, WEBHOOK_CERTS_NEED_SERVER, server, NOW_S + 300 * DAY_S, &err),
        0);
    assert_string_equal(c.pem[WEBHOOK_CA_CERT], old->pem[WEBHOOK_CA_CERT]);
    assert_int_equal(webhook_certs_need(&c, server, NOW_S + 600 * DAY_S), WEBHOOK_CERTS_FINE);
}

/* --- the CA certificate in other objects --- */

static const struct {
    const char *name;
    json_t *(*patch)(const json_t *object, const char *ca_cert);
    const char *object, *want; /* NULL: nothing to do */
} bundles[] = {
    {"every webhook that has another one", webhook_bundle_for_webhooks,
     "{\"metadata\":{\"resourceVersion\":\"7\"},\"webhooks\":[{\"clientConfig\":{}},"
     "{\"clientConfig\":{\"caBundle\":\"Y2E=\"}},{\"clientConfig\":{\"caBundle\":\"eA==\"}}]}",
     "[{\"op\":\"add\",\"path\":\"/webhooks/0/clientConfig/caBundle\",\"value\":\"Y2E=\"},"
     "{\"op\":\"add\",\"path\":\"/webhooks/2/clientConfig/caBundle\",\"value\":\"Y2E=\"},"
     "{\"op\":\"replace\",\"path\":\"/metadata/resourceVersion\",\"value\":\"7\"}]"},
    {"all as it should be", webhook_bundle_for_webhooks,
     "{\"metadata\":{\"resourceVersion\":\"7\"},\"webhooks\":[{\"clientConfig\":"
     "{\"caBundle\":\"Y2E=\"}}]}",
     NULL},
    {"no webhooks", webhook_bundle_for_webhooks, "{\"metadata\":{\"resourceVersion\":\"7\"}}",
     NULL},
    {"no configuration", webhook_bundle_for_webhooks, "null", NULL},
    {"a conversion by webhook", webhook_bundle_for_conversion,
     "{\"metadata\":{\"resourceVersion\":\"7\"},\"spec\":{\"conversion\":{\"strategy\":\"Webhook\","
     "\"webhook\":{\"clientConfig\":{\"service\":{}}}}}}",
     "[{\"op\":\"add\",\"path\":\"/spec/conversion/webhook/clientConfig/caBundle\",\"value\":"
     "\"Y2E=\"},{\"op\":\"replace\",\"path\":\"/metadata/resourceVersion\",\"value\":\"7\"}]"},
    {"the API server converts alone", webhook_bundle_for_conversion,
     "{\"metadata\":{\"resourceVersion\":\"7\"},\"spec\":{\"conversion\":{\"strategy\":\"None\"}}}",
     NULL},
    {"no definition", webhook_bundle_for_conversion, "null", NULL},
};

static void patches_what_differs(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(bundles); i++) {
        json_t *object = json_loads(bundles[i].object, JSON_DECODE_ANY, NULL);
        json_t *patch = bundles[i].patch(json_is_null(object) ? NULL : object, "ca");
        CLEANUP(xfreep) char *got = patch != NULL ? json_dumps(patch, JSON_COMPACT) : NULL;

        if (!str_eq(got, bundles[i].want))
            fail_msg("%s: %s", bundles[i].name, got);
        json_decref(patch);
        json_decref(object);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(knows_its_end),           cmocka_unit_test(sees_damage),
        cmocka_unit_test(goes_through_the_secret), cmocka_unit_test(takes_an_empty_secret),
        cmocka_unit_test(renews_the_server_alone), cmocka_unit_test(patches_what_differs),
    };

    return cmocka_run_group_tests(tests, make_once, drop);
}
