/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_pods.h"

#include "base/mem.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "kube/kube_repair.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>

#define ACCEPT_TABLE "application/json;as=Table;g=meta.k8s.io;v=v1,application/json"

void kube_pods_done(struct kube_pods *p)
{
    for (size_t i = 0; i < p->count; i++)
        free(p->nodes[i]);
    free(p->nodes);
    free(p->ips);
    *p = (struct kube_pods){0};
}

struct kube_fetch *kube_pods_list(struct kube_client *c, const char *namespace,
                                  const char *label_selector, kube_reply_fn done, void *arg)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_POD, namespace, NULL, NULL);
    CLEANUP(text_done) struct text url = {0};
    struct kube_request request = {.method = "GET", .accept = ACCEPT_TABLE};

    text_add(&url, path);
    kube_path_add(&url, "labelSelector", label_selector);
    kube_path_add(&url, "resourceVersion", "0");
    kube_path_add(&url, "includeObject", "None");
    request.path = text_str(&url);
    return kube_fetch_start(c, &request, done, arg);
}

/* --- the Table --- */

/* The index of a column, or the number of columns. */
static size_t column_of(const json_t *table, const char *name)
{
    const json_t *columns = json_object_get(table, "columnDefinitions");
    size_t i = 0;

    while (i < json_array_size(columns) &&
           !str_eq(json_string_value(json_object_get(json_array_get(columns, i), "name")), name))
        i++;
    return i;
}

/* "1/2": one of two containers is ready. */
static bool is_starting(const char *ready)
{
    char *end;
    unsigned long count = ready != NULL ? strtoul(ready, &end, 10) : 0;

    return ready != NULL && *end == '/' && count < strtoul(end + 1, NULL, 10);
}

/* A Pod that has no address yet cannot be joined; its cell is "<none>". */
static void add_ip(struct kube_pods *to, const char *text, const json_t *node)
{
    if (text != NULL && ip_parse(&to->ips[to->count], text))
        to->nodes[to->count++] = xstrdup(json_is_string(node) ? json_string_value(node) : "");
}

static void read_table(struct kube_pods *to, const json_t *table)
{
    size_t ip = column_of(table, "IP"), ready = column_of(table, "Ready"), i;
    const size_t node = column_of(table, "Node");
    const json_t *row;

    json_array_foreach(json_object_get(table, "rows"), i, row)
    {
        const json_t *cells = json_object_get(row, "cells");

        add_ip(to, json_string_value(json_array_get(cells, ip)), json_array_get(cells, node));
        to->starting += is_starting(json_string_value(json_array_get(cells, ready)));
    }
}

static void read_list(struct kube_pods *to, const json_t *list)
{
    const json_t *pod;
    size_t i;

    json_array_foreach(json_object_get(list, "items"), i, pod)
        add_ip(to, json_string_value(json_object_get(json_object_get(pod, "status"), "podIP")),
               json_object_get(json_object_get(pod, "spec"), "nodeName"));
}

int kube_pods_read(struct kube_pods *ret, const struct kube_reply *reply, struct err *err)
{
    struct kube_pods pods = {0};
    json_t *root;
    size_t count;

    if (reply->code != 0 || reply->status != 200)
        return err_set(err, reply->code != 0 ? reply->code : -EBADMSG, "%s", reply->text);
    root = kube_repair_load(reply->bytes, reply->len, 0, NULL);
    if (root == NULL)
        return err_set(err, -EBADMSG, "the response is not JSON");
    count = json_array_size(json_object_get(root, "rows")) +
            json_array_size(json_object_get(root, "items"));
    pods.ips = xcalloc(count + 1, sizeof(*pods.ips));
    pods.nodes = xcalloc(count + 1, sizeof(*pods.nodes));
    read_table(&pods, root);
    read_list(&pods, root);
    json_decref(root);
    *ret = pods;
    return 0;
}
