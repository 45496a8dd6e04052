/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/unread_file.h"

#include "base/mem.h"
#include "base/text.h"
#include "manifest/manifest_documents.h"
#include "manifest/template_text.h"
#include "repository/unread.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { CHUNK_LEN = 2048, START_LEN = 4096, WORD_MAX = 64 };

static void file_closep(FILE **file)
{
    if (*file != NULL)
        (void)fclose(*file); /* it was only read */
}

/* Opening a pipe could block. */
static FILE *open_regular(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "rb") : NULL;
}

static bool is_utf16(const char *bytes, size_t len)
{
    return len >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || memcmp(bytes, "\xfe\xff", 2) == 0);
}

/* Like Git, this looks for a NUL byte near the start. */
bool unread_file_is_text(const char *path)
{
    CLEANUP(file_closep) FILE *file = open_regular(path);
    char start[START_LEN];
    size_t len;

    if (file == NULL)
        return false;
    len = fread(start, 1, sizeof(start), file);
    return is_utf16(start, len) || memchr(start, '\0', len) == NULL;
}

bool unread_files_are_equal(const char *a, const char *b)
{
    CLEANUP(file_closep) FILE *a_file = open_regular(a);
    CLEANUP(file_closep) FILE *b_file = open_regular(b);
    char a_chunk[CHUNK_LEN], b_chunk[CHUNK_LEN];
    size_t len;

    if (a_file == NULL || b_file == NULL)
        return false;
    do {
        len = fread(a_chunk, 1, CHUNK_LEN, a_file);
        if (fread(b_chunk, 1, CHUNK_LEN, b_file) != len || memcmp(a_chunk, b_chunk, len) != 0)
            return false;
    } while (len == CHUNK_LEN);
    return !ferror(a_file) && !ferror(b_file);
}

int unread_file_is_content(const struct dirent *e)
{
    return !str_eq(e->d_name, ".") && !str_eq(e->d_name, "..") && !str_eq(e->d_name, ".git");
}

static void free_entries(struct dirent **entries, int count)
{
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
}

bool unread_trees_are_equal(const char *a, const char *b)
{
    struct dirent **in_a = NULL, **in_b = NULL;
    struct stat st;
    int a_count, b_count;
    bool is_equal;

    if (lstat(a, &st) < 0 || !S_ISDIR(st.st_mode))
        return unread_files_are_equal(a, b);
    a_count = scandir(a, &in_a, unread_file_is_content, alphasort);
    b_count = scandir(b, &in_b, unread_file_is_content, alphasort);
    is_equal = a_count >= 0 && a_count == b_count;
    for (int i = 0; is_equal && i < a_count; i++) {
        CLEANUP(xfreep) char *below_a = xasprintf("%s/%s", a, in_a[i]->d_name);
        CLEANUP(xfreep) char *below_b = xasprintf("%s/%s", b, in_a[i]->d_name);

        is_equal = unread_trees_are_equal(below_a, below_b);
    }
    free_entries(in_a, a_count);
    free_entries(in_b, b_count);
    return is_equal;
}

bool unread_file_may_contain(const char *path, const char *const *words, size_t count)
{
    CLEANUP(file_closep) FILE *file = open_regular(path);
    char window[WORD_MAX + CHUNK_LEN + 1]; /* it begins with the end of the previous chunk */
    size_t len;

    if (file == NULL)
        return true;
    memset(window, ' ', WORD_MAX);
    while ((len = fread(window + WORD_MAX, 1, CHUNK_LEN, file)) > 0) {
        window[WORD_MAX + len] = '\0';
        if (strlen(window) < WORD_MAX + len) /* such as UTF-16 */
            return true;
        for (size_t i = 0; i < count; i++) {
            if (strstr(window, words[i]) != NULL)
                return true;
        }
        memmove(window, window + len, WORD_MAX);
    }
    return ferror(file) != 0;
}

bool unread_file_is_too_large(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && st.st_size > UNREAD_FILE_MAX_MIB << 20;
}

char *unread_file_text(const char *path)
{
    CLEANUP(input_bytes_done) struct input_bytes s = {0};
    CLEANUP(err_done) struct err err = {0};

    if (str_eq(path, "-") || input_bytes_open(&s, path, INPUT_BYTES_FILE_ONLY, &err) < 0 ||
        s.len == 0 || memchr(s.bytes, '\0', s.len) != NULL)
        return xstrdup("");
    return text_without_comments(s.bytes, s.len);
}
