/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files behind the sources of repository/unread.h. */
#pragma once

#include <stddef.h>

/* Whether it is a regular file that does not begin like a binary one. */
bool unread_file_is_text(const char *path);

/* Compares the bytes, with little memory. False if one of the files cannot be read. */
bool unread_files_are_equal(const char *a, const char *b);

/* Searches with little memory. True if it cannot tell. A word has at most 64 bytes. */
bool unread_file_may_contain(const char *path, const char *const *words, size_t count);

bool unread_file_is_too_large(const char *path);

/* Returns the text without comments, which the caller frees. It is "" for a pipe, a binary file,
 * and a file that cannot be read. */
char *unread_file_text(const char *path);

/* The filter for scandir that leaves out ".", ".." and ".git". */
struct dirent;
int unread_file_is_content(const struct dirent *e);
/* Compares two files, or two folders with all that is below them. False if that cannot be read. */
bool unread_trees_are_equal(const char *a, const char *b);
