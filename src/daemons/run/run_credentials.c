/* SPDX-License-Identifier: Apache-2.0 */
#include "run/run_credentials.h"

#include "base/log.h"
#include "base/text.h"
#include "kube/kube_tls.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct pem {
    char *cert, *key; /* owned */
};

static void pem_done(struct pem *p)
{
    free(p->cert);
    free(p->key);
}

static int read_material(char **ret, const struct kube_material *m, struct err *err)
{
    if (m->data == NULL)
        return kube_file_read(ret, m->file, err);
    *ret = xstrdup(m->data);
    return 0;
}

static int read_kubeconfig(struct pem *pem, const struct kubeconfig_text *file, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kube_config config = {.arena = a};
    int r = kubeconfig_read(&config, "", file, 1, err);

    if (r < 0)
        return r;
    if (config.client_cert.data == NULL && config.client_cert.file == NULL)
        return err_set(err, -EINVAL, "%s: its user has no client certificate; tokens are not used",
                       file->path);
    r = read_material(&pem->cert, &config.client_cert, err);
    return r < 0 ? r : read_material(&pem->key, &config.client_key, err);
}

static int read_pem(struct pem *pem, const char *paths, struct err *err)
{
    const char *comma = strchr(paths, ',');
    CLEANUP(xfreep) char *first = xstrndup(paths, strcspn(paths, ","));
    CLEANUP(xfreep) char *text = NULL;
    int r = kube_file_read(&text, first, err);

    if (r < 0)
        return r;
    if (comma == NULL && strstr(text, "-----BEGIN ") == NULL)
        return read_kubeconfig(pem, &(struct kubeconfig_text){first, text}, err);
    pem->cert = TAKE(text);
    return read_material(&pem->key,
                         comma != NULL ? &(struct kube_material){.file = comma + 1}
                                       : &(struct kube_material){.data = pem->cert},
                         err);
}

/* `err` names the file, and has nothing of its content. */
static int read_context(SSL_CTX **ret, const char *paths, struct err *err)
{
    const struct kube_config unverified = {.insecure_skip_tls_verify = true};
    CLEANUP(pem_done) struct pem pem = {0};
    int r = read_pem(&pem, paths, err);

    if (r < 0)
        return r;
    if (kube_tls_new(ret, &unverified, &(struct kube_tls_pem){.cert = pem.cert, .key = pem.key},
                     err) < 0)
        return err_wrap(err, "%s", paths);
    (void)SSL_CTX_set_alpn_protos(*ret, NULL, 0); /* no HTTP/2; cannot fail */
    return 0;
}

SSL_CTX *run_credentials_read(struct run_credentials *c, const char *probed)
{
    CLEANUP(err_done) struct err err = {0};
    SSL_CTX *tls = NULL;
    const char *fault =
        c->paths != NULL && read_context(&tls, c->paths, &err) < 0 ? err_text(&err) : NULL;

    if (fault != NULL && !str_eq(fault, c->fault))
        log_warn("the client certificate of the probe cannot be read; trying again",
                 F_S("event", "probeCredentials"), F_S("probed", probed), F_S("error", fault));
    free(c->fault);
    c->fault = fault != NULL ? xstrdup(fault) : NULL;
    return tls;
}

void run_credentials_unauthorized(const struct run_credentials *c, const char *probed)
{
    const char *remedy =
        c->paths != NULL
            ? "give it a client certificate that the server accepts"
            : "name a client certificate in the annotation " ANNOTATION_PROBE_CREDENTIALS;

    log_warn("the endpoint answers the probe with 401, and counts as ready whether it is or not",
             F_S("event", "probeUnauthorized"), F_S("probed", probed), F_S("remedy", remedy));
}

void run_credentials_init(struct run_credentials *c, const char *paths)
{
    *c = (struct run_credentials){.paths = paths != NULL ? xstrdup(paths) : NULL};
}

void run_credentials_done(struct run_credentials *c)
{
    free(TAKE(c->paths));
    free(TAKE(c->fault));
}
