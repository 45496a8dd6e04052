/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/unrelated.h"

#include "base/mem.h"
#include "base/text.h"
#include "manifest/manifest_documents.h"
#include "manifest/template_text.h"
#include "repository/repository_int.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* --- words --- */

static bool is_in_name(char c)
{
    return isalnum((unsigned char)c) || c == '-';
}

static const char *find_word(const char *text, const char *from, const char *word)
{
    for (const char *at = from; (at = strstr(at, word)) != NULL; at++) {
        if ((at == text || !is_in_name(at[-1])) && !is_in_name(at[strlen(word)]))
            return at;
    }
    return NULL;
}

static bool has_word(const char *text, const char *word)
{
    return find_word(text, text, word) != NULL;
}

/* The punctuation between key and value is ignored, because it may be the mistake. */
static bool has_field(const char *text, const char *key, const char *value)
{
    for (const char *at = text; (at = strstr(at, key)) != NULL;) {
        at += strlen(key);
        at += strspn(at, "\\\"':=[ \t");
        if (strncasecmp(at, value, strlen(value)) == 0 && !is_in_name(at[strlen(value)]))
            return true;
    }
    return false;
}

bool text_has_kind(const char *text, const char *kind)
{
    return has_field(text, "kind", kind);
}

/* API versions and annotations. A link to the project's website does not count. */
static bool has_our_prefix(const char *text)
{
    static const char *const domains[] = {"metallb.io", "metallb.universe.tf", "steellb.io"};

    for (size_t i = 0; i < ARRAY_SIZE(domains); i++) {
        for (const char *at = text; (at = strstr(at, domains[i])) != NULL; at++) {
            const char next = at[strlen(domains[i])]; /* a JSON patch writes '/' as "~1" */

            if ((next == '/' || next == '~') && (at - text < 2 || strncmp(at - 2, "//", 2) != 0))
                return true;
        }
    }
    return false;
}

/* Whether the next line with text belongs to the key at `key`. `end` is the end of its line. */
static bool has_block(const char *text, const char *key, const char *end)
{
    const char *line = key, *next = end + strspn(end, " \t\r\n"), *next_line = next;

    while (line > text && line[-1] != '\n')
        line--;
    while (next_line > end && next_line[-1] != '\n')
        next_line--;
    return *next == '-' || (*next != '\0' && (size_t)(next - next_line) > strspn(line, " -"));
}

/* The default values of many charts list keys such as loadBalancerIP, and leave them empty. */
static bool is_empty_key(const char *text, const char *key, const char *key_end)
{
    static const char *const empty[] = {"\"\"", "''", "[]", "{}", "null", "~"};
    const char *at = key_end + strspn(key_end, "\"' ");

    if (*at != ':')
        return false;
    at += 1 + strspn(at + 1, " \t");
    for (size_t i = 0; i < ARRAY_SIZE(empty); i++) {
        const size_t len = strlen(empty[i]);

        if (strncmp(at, empty[i], len) == 0 && strchr("\r\n,}", at[len + strspn(at + len, " \t")]))
            return true;
    }
    return strchr("\r\n", *at) != NULL && !has_block(text, key, at);
}

static bool has_used_word(const char *text, const char *word)
{
    for (const char *at = text; (at = find_word(text, at, word)) != NULL; at++) {
        if (!is_empty_key(text, at, at + strlen(word)))
            return true;
    }
    return false;
}

static bool has_our_words(const char *text, bool (*has)(const char *text, const char *word))
{
    static const char *const words[] = {
        "loadBalancerIP", "loadBalancerIPs", "loadBalancerIPv6", "loadBalancerClass",
        "IPAddressPool",  "L2Advertisement", "BGPAdvertisement", "BFDProfile",
        "myASN",          "ipAddressPools",  "l2Advertisements", "bgpAdvertisements",
        "bgpPeers",       "bfdProfiles",     "address-pools",    "peer-address",
    };

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        if (has(text, words[i]))
            return true;
    }
    return has_our_prefix(text);
}

bool values_concern_us(const char *text)
{
    return has_our_words(text, has_used_word) ||
           (has_word(text, "LoadBalancer") &&
            (has_field(text, "type", "LoadBalancer") || has_field(text, "Type", "LoadBalancer")));
}

bool text_concerns_us(const char *text)
{
    return has_our_words(text, has_word) || has_word(text, "LoadBalancer") ||
           (text_has_kind(text, "Service") && has_field(text, "type", "LoadBalancer")) ||
           (text_has_kind(text, "Gateway") && has_word(text, "addresses"));
}

static bool selects_namespaces(struct store *s)
{
    const struct object_list pools = store_list(s, OBJ_IP_ADDRESS_POOL);

    for (size_t i = 0; i < pools.count; i++) {
        if (pools.items[i]->pool.namespace_selectors.count > 0)
            return true;
    }
    return false;
}

bool text_concerns_service(const char *text, struct store *s)
{
    const bool has_endpoints =
        text_has_kind(text, "EndpointSlice") || text_has_kind(text, "Endpoints");
    const bool has_namespace = text_has_kind(text, "Namespace") && selects_namespaces(s);
    const struct object_list services = store_list(s, OBJ_SERVICE);

    for (size_t i = 0; i < services.count && (has_endpoints || has_namespace); i++) {
        const struct object *o = services.items[i];

        /* "name" also finds the label kubernetes.io/service-name. */
        if (str_eq(o->service.type, "LoadBalancer") &&
            ((has_endpoints && has_field(text, "name", o->meta.name)) ||
             (has_namespace && has_field(text, "name", o->meta.namespace))))
            return true;
    }
    return false;
}

bool text_has_password(const char *text, struct store *s, const char *namespace)
{
    const struct object_list peers = store_list(s, OBJ_BGP_PEER);

    if (!text_has_kind(text, object_kind_name(OBJ_SECRET)) ||
        (has_word(text, "namespace") && !has_word(text, namespace)))
        return false;
    for (size_t i = 0; i < peers.count; i++) {
        const char *name = peers.items[i]->peer.secret_name;

        if (*name != '\0' && has_field(text, "name", name))
            return true;
    }
    return false;
}

/* --- templates --- */

static int ignore(void *, json_t *, unsigned, struct err *)
{
    return 0;
}

bool text_hides_mistake(const char *text)
{
    while (*text != '\0') {
        const char *next = strstr(text + 1, "\n---");
        const size_t len = next != NULL ? (size_t)(next - text) : strlen(text);
        CLEANUP(xfreep) char *document = xstrndup(text, len);
        CLEANUP(input_bytes_done) struct input_bytes s = input_bytes_borrow("", document, len);
        CLEANUP(err_done) struct err err = {0};

        if (text_concerns_us(document) && documents_read_yaml(&s, ignore, NULL, &err) == -EBADMSG &&
            !(strstr(document, "{{") != NULL && text_is_template(document)))
            return true;
        text += len;
    }
    return false;
}

/* --- paths --- */

bool path_concerns_us(const char *path)
{
    return text_names_load_balancer(path) || strstr(manifest_file_name(path), "pool") != NULL;
}

struct scan {
    struct arena *arena;
    struct map seen; /* paths, from realpath */
};

static bool scan_path(struct scan *s, const char *folder, const char *name);

static bool scan_file(struct scan *s, const char *folder, const char *path)
{
    CLEANUP(input_bytes_done) struct input_bytes in = {0};
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *text = NULL;
    char *rest, *word;

    if (input_bytes_open(&in, path, INPUT_BYTES_FILE_ONLY, &err) < 0)
        return false;
    rest = text = text_without_comments(in.bytes, in.len);
    if (text_concerns_us(text))
        return true;
    while (kustomize_is_file_name(manifest_file_name(path)) &&
           (word = strsep(&rest, " \t\r\n[]{},:\"'")) != NULL) {
        if (*word != '\0' && scan_path(s, folder, word))
            return true;
    }
    return false;
}

static bool scan_path(struct scan *s, const char *folder, const char *name)
{
    CLEANUP(xfreep) char *path = xasprintf("%s/%s", folder, name);
    CLEANUP(xfreep) char *real = realpath(path, NULL);
    bool found = false;
    DIR *dir;

    if (real == NULL || map_put_str(&s->seen, arena_strdup(s->arena, real), s) != NULL)
        return false;
    dir = opendir(real);
    if (dir == NULL)
        return scan_file(s, folder, real);
    for (const struct dirent *e = readdir(dir); e != NULL && !found; e = readdir(dir)) {
        if (manifest_is_file_name(e->d_name) || kustomize_is_file_name(e->d_name))
            found = scan_path(s, real, e->d_name);
    }
    closedir(dir);
    return found;
}

bool folder_concerns_us(const char *folder)
{
    CLEANUP(arena_freep) struct arena *arena = arena_new();
    struct scan s = {.arena = arena};
    const bool found = scan_path(&s, folder, ".");

    map_done(&s.seen);
    return found;
}

bool text_names_load_balancer(const char *text)
{
    return strstr(text, "metallb") != NULL || strstr(text, "steellb") != NULL;
}

static bool has_own_chart(const json_t *source)
{
    return text_names_load_balancer(json_member_text(source, "chart")) ||
           text_names_load_balancer(json_member_text(source, "path"));
}

bool release_installs_load_balancer(const json_t *doc)
{
    const json_t *spec = json_object_get(doc, "spec"), *sources = json_object_get(spec, "sources");

    for (size_t i = 0; i < json_array_size(sources); i++) {
        if (has_own_chart(json_array_get(sources, i)))
            return true;
    }
    return has_own_chart(spec) || has_own_chart(json_object_get(spec, "source")) ||
           has_own_chart(json_object_get(json_object_get(spec, "chart"), "spec")) ||
           text_names_load_balancer(json_member_text(json_object_get(spec, "chartRef"), "name"));
}
