/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: a digit that chooses a file name, the old text of that file, "\f", and its new text.
 * Without "\f", both versions have the same text.
 *
 * `plan --against` must not crash for any pair. It must not object to equal texts. Whatever else
 * the files have, it must not approve a new value of the variable with which a Service requests its
 * IP. An odd length of the input adds that change.
 */
#include "base/mem.h"
#include "cli/cli.h"

#include "fuzz.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const names[] = {
    "web.yaml",     "values.yaml", "site.env",   "kustomization.yaml",
    "main.jsonnet", "web.json",    "patch.yaml", ".source.yaml",
};
static const char pool[] =
    "apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: home}\n"
    "spec: {addresses: [192.0.2.240/28, '2001:db8::/120']}\n---\n"
    "apiVersion: v1\nkind: Service\nmetadata: {name: db}\n"
    "spec: {type: LoadBalancer, loadBalancerIP: '${VIP}', ports: [{port: 80}]}\n";
static const char uses_patch[] =
    "resources: [pool.yaml]\npatches: [{path: patch.yaml, target: {kind: Service}}]\n";

struct checkout {
    char *folder;
    char *files[4];
    size_t count;
};

static void add_file(struct checkout *c, const char *name, const void *bytes, size_t len)
{
    char *path = c->files[c->count++] = xasprintf("%s/%s", c->folder, name);
    FILE *file = fopen(path, "w");

    if (file == NULL || fwrite(bytes, 1, len, file) != len || fclose(file) != 0)
        abort();
}

static struct checkout checkout_with(const char *name, const uint8_t *text, size_t len,
                                     const char *variables)
{
    const char *scratch = getenv("TMPDIR");
    struct checkout c = {.folder = xasprintf("%s/backstop-XXXXXX", scratch ? scratch : "/tmp")};

    if (mkdtemp(c.folder) == NULL)
        abort();
    add_file(&c, "pool.yaml", pool, strlen(pool));
    add_file(&c, "vip.env", variables, strlen(variables));
    if (strcmp(name, "patch.yaml") == 0)
        add_file(&c, "kustomization.yaml", uses_patch, strlen(uses_patch));
    add_file(&c, name, text, len);
    return c;
}

static void checkout_done(struct checkout *c)
{
    for (size_t i = 0; i < c->count; i++) {
        (void)unlink(c->files[i]);
        free(c->files[i]);
    }
    (void)rmdir(c->folder);
    free(c->folder);
}

/* Returns the exit status, and discards the output. */
static int plan_against(char *old, char *new)
{
    char *argv[] = {(char[]){"plan"}, (char[]){"--against"}, old, (char[]){"-f"}, new, NULL};
    FILE *const out = stdout, *const errors = stderr;
    FILE *nowhere = fopen("/dev/null", "w");
    int status;

    if (nowhere == NULL)
        abort();
    stdout = stderr = nowhere;
    status = cli_plan((int)ARRAY_SIZE(argv) - 1, argv);
    stdout = out;
    stderr = errors;
    (void)fclose(nowhere);
    return status;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct checkout old, new;
    const bool changes_ip = len % 2 == 1;
    const uint8_t *text, *end, *split, *second;
    const char *name;
    int status;

    if (len < 2)
        return 0;
    name = names[*bytes % ARRAY_SIZE(names)];
    text = bytes + 1;
    end = bytes + len;
    split = memchr(text, '\f', len - 1);
    second = split != NULL ? split + 1 : text;
    old = checkout_with(name, text, (size_t)((split != NULL ? split : end) - text), "VIP=a\n");
    new = checkout_with(name, second, (size_t)(end - second), changes_ip ? "VIP=b\n" : "VIP=a\n");

    status = plan_against(old.folder, new.folder);
    checkout_done(&old);
    checkout_done(&new);
    assert(status >= CLI_OK && status <= CLI_UNEVALUATED);
    assert(!changes_ip || status != CLI_OK);
    assert(changes_ip || split != NULL || status != CLI_UNEVALUATED);
    return 0;
}
