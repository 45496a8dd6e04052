/* SPDX-License-Identifier: Apache-2.0 */
/* The content of one input while it is being read, and the hooks through which the reader of
 * repositories takes part. */
#pragma once

#include <jansson.h>
#include <string.h>

#include "manifest/manifest.h"
#include "manifest/manifest_documents.h"
#include "model/json_text.h"

/* A document that is decoded after all files were read, see repository/repository.h. */
struct document {
    json_t *json;     /* owned; NULL once another one has replaced it */
    const char *file; /* of the repository */
    unsigned line;
    int folder;           /* index; -1 for a file that the user named */
    bool is_patch;        /* a patch for objects of the folders below */
    json_t *target;       /* the object, if the patch does not name it; borrowed */
    const json_t *source; /* before Kustomize changed it; borrowed from repository_build's result */
};

/* Why a file of a repository is skipped. */
enum skip_reason { SKIP_NO_OBJECT, SKIP_TEMPLATE, SKIP_VARIABLE, SKIP_ENCRYPTED, SKIP_NONE };
enum { SKIP_REASONS = SKIP_NONE };

/* The content of one file, kept until the whole file was read without error. */
struct load {
    const struct manifest *m;
    const char *file;
    struct object **objects; /* owned */
    size_t object_count, object_cap;
    struct fault_list faults, secret_faults, warnings;
    char **ignored; /* kinds of documents that are not read; owned */
    size_t ignored_count, ignored_cap;
    struct document *documents; /* to be decoded later; owned */
    size_t document_count, document_cap;
    bool skipped[SKIP_REASONS]; /* true if it has a document that is skipped */
    bool has_document;
    bool may_skip; /* the hook skip_invalid decides on the current document */
};

/* What a repository does while it is read. */
struct manifest_hooks {
    /* Reads a folder that the user named. */
    int (*load_folder)(struct manifest *m, const char *folder, struct err *err);
    /* True when the document is skipped or decoded later, so that the caller must not decode it. */
    bool (*take)(struct load *l, json_t *doc, unsigned line);
    /* True when a document with faults is skipped, because it does not matter. */
    bool (*skip_invalid)(struct repository *r, const json_t *doc, struct origin origin);
    /* Sees each input before it is parsed. */
    void (*note_bytes)(struct repository *r, const struct input_bytes *s);
    /* Takes over the content of an input after its last document. */
    void (*commit)(struct repository *r, struct load *l);
    /* Is the current file from a folder? False for one that the user named. */
    bool (*is_in_folder)(const struct repository *r);
    /* False for a file that Helm does not read: a patch or a kustomization.yaml. */
    bool (*may_be_values)(const struct repository *r, const char *path);
    /* Replaces the document by the result of `kubectl apply`. */
    void (*merge_live)(struct load *l, json_t **doc);
    /* Decodes the remaining documents, after the last load. */
    void (*settle)(struct manifest *m);
    void (*release)(struct repository *r);
};

void load_done(struct load *l); /* for CLEANUP */

/* Decodes a document at once, without waiting for other files. */
int load_object(struct load *l, json_t *doc, unsigned line, struct err *err);
/* Moves the content into the manifest after the last document. */
void load_commit(struct load *l, struct manifest *m);

/* Loads an entry of a folder. Returns 1 for a file, 0 when it is something else (a folder, a pipe)
 * or was just removed. */
NODISCARD int manifest_load_entry(struct manifest *m, const char *path, struct err *err);

static inline const char *manifest_file_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

bool manifest_is_endpoints(const json_t *doc);
bool manifest_is_config(const json_t *doc);  /* a configuration kind of metallb.io */
bool manifest_is_settled(const json_t *doc); /* another kind read only in MetalLB's namespace */

/* --- manifest_file.c --- */

int manifest_load_path(struct manifest *m, const char *path, enum input_bytes_kind kind,
                       struct err *err);
bool manifest_is_core(const json_t *doc, enum object_kind kind);
