/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/patch_scope.h"

#include "base/mem.h"
#include "base/text.h"
#include "model/json_text.h"
#include "model/object.h"
#include "repository/unrelated.h"

#include <string.h>

/* --- targets --- */

static bool has_all_literals(char *alternative, const char *name)
{
    char *literal;

    while ((literal = strsep(&alternative, "().*+^$\\")) != NULL) {
        if (strstr(name, literal) == NULL)
            return false;
    }
    return true;
}

/* The fields of a target are regular expressions, such as "(Deployment|StatefulSet)". False only
 * if the pattern cannot match. It may also be a placeholder. */
static bool may_match(const char *pattern, const char *name)
{
    CLEANUP(xfreep) char *copy = xstrdup(pattern);
    char *rest = copy, *alternative;

    if (*pattern == '\0' || strpbrk(pattern, "?[{") != NULL)
        return true;
    if (strpbrk(pattern, "|().*+^$\\") == NULL)
        return str_eq(pattern, name);
    for (const char *c = pattern; *c != '\0'; c++) {
        if ((*c == '*' && (c == pattern || c[-1] != '.')) || (*c == '\\' && c[1] != '.'))
            return true;
    }
    while ((alternative = strsep(&rest, "|")) != NULL) {
        if (has_all_literals(alternative, name))
            return true;
    }
    return false;
}

static bool may_be_ours(const char *group, const char *kind)
{
    if (str_eq(group, "metallb.io"))
        return true;
    for (enum object_kind k = 0; object_kind_is_config(k); k++) {
        if (may_match(group, "metallb.io") && may_match(kind, object_kind_name(k)))
            return true;
    }
    return may_match(group, "") && may_match(kind, object_kind_name(OBJ_SERVICE));
}

/* These kinds have patches or values of their own, which another patch can change. */
static bool may_be_release(const char *kind)
{
    return may_match(kind, "Kustomization") || may_match(kind, "HelmRelease") ||
           may_match(kind, "Application") || may_match(kind, "ApplicationSet");
}

/* --- bodies --- */

static bool is_foreign_path(const char *path)
{
    static const char *const prefixes[] = {
        "/spec/template", "/spec/replicas", "/spec/jobTemplate",      "/spec/strategy",
        "/spec/values",   "/data",          "/metadata/annotations/",
    };

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (strncmp(path, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    }
    return false;
}

static bool body_may_be_ours(const json_t *body)
{
    const char *version = json_member_text(body, "apiVersion"), *slash = strchr(version, '/');
    CLEANUP(xfreep) char *group = xstrndup(version, slash != NULL ? (size_t)(slash - version) : 0);

    for (size_t i = 0; i < json_array_size(body); i++) {
        if (!is_foreign_path(json_member_text(json_array_get(body, i), "path")))
            return true;
    }
    return json_is_object(body) && may_be_ours(group, json_member_text(body, "kind"));
}

/* An operation on a part of another patch does not say what that patch is for. */
static bool edits_a_patch(const json_t *body)
{
    for (size_t i = 0; i < json_array_size(body); i++) {
        const json_t *operation = json_array_get(body, i), *value;

        value = json_object_get(operation, "value");
        if (strstr(json_member_text(operation, "path"), "/patches") != NULL &&
            !json_is_object(value) && !json_is_array(value))
            return true;
    }
    return false;
}

bool patch_concerns_us(const json_t *target, const json_t *body)
{
    const char *group = json_member_text(target, "group"), *kind = json_member_text(target, "kind");
    CLEANUP(xfreep) char *dump = json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *text = json_is_string(body) ? json_string_value(body) : dump != NULL ? dump : "";
    const bool is_open = *group == '\0' && *kind == '\0'; /* only the body tells the kind */
    const bool mentions_ours =
        text_concerns_us(text) ||
        (text_has_kind(text, "Service") && (json_is_string(body) || strstr(text, "atch") != NULL));

    if (!is_open && may_be_ours(group, kind))
        return true;
    if (may_be_release(kind) && (mentions_ours || edits_a_patch(body)))
        return true;
    return is_open && body_may_be_ours(body);
}

bool patch_is_for_workload(const json_t *target)
{
    const char *kind = json_member_text(target, "kind");

    return may_match(kind, "Deployment") && !may_be_ours("", kind) && !may_be_release(kind) &&
           !may_match(kind, "Gateway");
}

bool patch_may_select_kind(const json_t *target, const json_t *body, const char *kind)
{
    return may_match(json_member_text(target != NULL ? target : body, "kind"), kind);
}

bool patch_removes_a_namespace(const json_t *target, const json_t *body)
{
    const char *kind = json_member_text(target != NULL ? target : body, "kind");
    bool removes = str_eq(json_member_text(body, "$patch"), "delete");

    for (size_t i = 0; i < json_array_size(body); i++)
        removes |= str_eq(json_member_text(json_array_get(body, i), "path"), "/metadata/name");
    return removes && *kind != '\0' && may_match(kind, object_kind_name(OBJ_NAMESPACE));
}

const char *patch_selected_name(const json_t *target, const json_t *body)
{
    const char *name =
        json_member_text(target != NULL ? target : json_object_get(body, "metadata"), "name");

    return *name != '\0' && strpbrk(name, "\\^$*+?()[]{}|") == NULL ? name : NULL;
}

bool patch_may_change_an_ip(const char *kind, const json_t *body)
{
    static const enum object_kind kinds[] = {OBJ_IP_ADDRESS_POOL, OBJ_L2_ADVERTISEMENT,
                                             OBJ_BGP_ADVERTISEMENT, OBJ_BGP_PEER};
    static const char *const words[] = {"loadBalancer", "metallb.", "addresses", "ClusterIP",
                                        "NodePort"};
    CLEANUP(json_decrefp) json_t *fields = json_deep_copy(body);
    CLEANUP(xfreep) char *text = NULL;
    bool has_word = str_eq(json_member_text(body, "$patch"), "delete");

    for (size_t i = 0; *kind != '\0' && i < ARRAY_SIZE(kinds); i++) {
        if (may_match(kind, object_kind_name(kinds[i])))
            return true;
    }
    (void)json_object_del(json_object_get(fields, "metadata"), "name");
    (void)json_object_del(json_object_get(fields, "metadata"), "namespace");
    text = json_dumps(fields, 0);
    for (size_t i = 0; text != NULL && i < ARRAY_SIZE(words); i++)
        has_word |= strcasestr(text, words[i]) != NULL;
    return has_word && (may_match(kind, object_kind_name(OBJ_SERVICE)) || may_be_release(kind));
}
