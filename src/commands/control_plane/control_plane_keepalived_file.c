/* SPDX-License-Identifier: Apache-2.0 */
#include "control_plane/control_plane_keepalived_file.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"

#include <errno.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>

enum {
    WORDS_MAX = 64,         /* of a statement */
    DEPTH_MAX = 16,         /* of blocks, and of included files */
    EXPANSIONS_MAX = 32,    /* in one line: a parameter can name itself */
    VALUE_MAX = 256,        /* of a parameter that is expanded */
    INCLUDES_MAX = 4096,    /* patterns and files */
    INCLUDED_MAX = 1 << 26, /* bytes */
};

#define BLANKS " \t\f\v"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

struct parser {
    struct arena *arena;
    struct map parameters; /* by name: the value, or `varies` */
    struct level {
        struct keepalived_statement **end; /* where the next statement is linked */
        struct keepalived_statement *last;
    } levels[DEPTH_MAX];
    size_t depth;
    const char *words[WORDS_MAX]; /* of the statement that is being read */
    size_t count;
    size_t file_depth, includes, included;
    char varies; /* its address marks a parameter that is not expanded */
};

/* A position in one file. */
struct source {
    const struct input_bytes *file;
    const char *name; /* in the arena */
    size_t at;
    unsigned line;
};

/* --- lines --- */

/* Returns false at the end. A line ends with LF, CRLF or CR. */
static bool next_line(struct source *s, struct text *ret)
{
    const char *bytes = s->file->bytes;
    size_t end = s->at, len = s->file->len;

    if (s->at >= len)
        return false;
    while (end < len && bytes[end] != '\n' && bytes[end] != '\r')
        end++;
    ret->len = 0;
    text_add_n(ret, bytes + s->at, end - s->at);
    s->at = end + 1 + (end + 1 < len && bytes[end] == '\r' && bytes[end + 1] == '\n');
    s->line++;
    return true;
}

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, BLANKS);
}

static bool is_include(const char *word, size_t len)
{
    return strncmp(word, "include", 7) == 0 &&
           (len == 7 || (len == 8 && strchr("rmwba", word[7]) != NULL));
}

bool keepalived_is_include(const struct keepalived_statement *s)
{
    return is_include(s->words[0], strlen(s->words[0]));
}

bool keepalived_is_file(const struct input_bytes *file)
{
    static const char *const keywords[] = {"global_defs", "vrrp_instance", "vrrp_script",
                                           "virtual_server"};
    CLEANUP(text_done) struct text line = {0};
    struct source s = {.file = file};

    while (next_line(&s, &line)) {
        const char *word = skip_blanks(text_str(&line));
        size_t len = strcspn(word, BLANKS "{");

        for (size_t i = 0; i < ARRAY_SIZE(keywords); i++) {
            if (len == strlen(keywords[i]) && strncmp(word, keywords[i], len) == 0)
                return true;
        }
        if (is_include(word, len))
            return true;
    }
    return false;
}

/* --- parameters --- */

static bool continues(const char *line)
{
    const char *last = strrchr(line, '\\');

    return last != NULL && *skip_blanks(last + 1) == '\0';
}

/* Takes "$NAME=VALUE", with the lines that continue it. Returns false for any other line. */
static bool define(struct parser *p, struct source *s, const char *line, bool is_conditional)
{
    size_t len = line[0] == '$' ? strspn(line + 1, NAME_CHARS) : 0;
    CLEANUP(text_done) struct text more = {0};
    char *value;

    if (len == 0 || line[1 + len] != '=')
        return false;
    value = arena_trimmed(p->arena, line + len + 2, strcspn(line + len + 2, "#!"));
    if (is_conditional || continues(line) || strlen(value) > VALUE_MAX)
        value = &p->varies;
    (void)map_put(&p->parameters, arena_strndup(p->arena, line + 1, len), len,
                  value); /* the last one counts */
    for (bool goes_on = continues(line); goes_on && next_line(s, &more);)
        goes_on = continues(text_str(&more));
    return true;
}

/* Appends `line` with the values of $NAME and ${NAME}. */
static void expand(const struct parser *p, struct text *ret, const char *line, unsigned *budget)
{
    for (const char *at = line; *at != '\0';) {
        bool has_braces = at[0] == '$' && at[1] == '{';
        const char *name = at + 1 + has_braces;
        size_t len = at[0] == '$' ? strspn(name, NAME_CHARS) : 0;
        const char *value = len > 0 ? map_find(&p->parameters, name, len) : NULL;

        if (value != NULL && value != &p->varies && *budget > 0 &&
            (!has_braces || name[len] == '}')) {
            --*budget;
            expand(p, ret, value, budget);
            at = name + len + has_braces;
        } else {
            len = 1 + strcspn(at + 1, "$");
            text_add_n(ret, at, len);
            at += len;
        }
    }
}

/* --- statements --- */

static void end_statement(struct parser *p, const struct source *s)
{
    struct level *level = &p->levels[p->depth];
    struct keepalived_statement *made;

    if (p->count == 0)
        return;
    made = arena_alloc(p->arena, sizeof(*made));
    *made = (struct keepalived_statement){
        .words = arena_memdup(p->arena, p->words, p->count * sizeof(*p->words)),
        .count = p->count,
        .file = s->name,
        .line = s->line};
    *level->end = level->last = made;
    level->end = &made->next;
    p->count = 0;
}

/* A brace at the start of a line belongs to the statement before it. */
NODISCARD static int open_block(struct parser *p, const struct source *s, struct err *err)
{
    struct keepalived_statement *owner;

    end_statement(p, s);
    owner = p->levels[p->depth].last;
    if (owner == NULL || owner->block != NULL)
        return err_set(err, -EBADMSG, "%s:%u: '{' follows no keyword", s->name, s->line);
    if (p->depth + 1 == DEPTH_MAX)
        return err_set(err, -EBADMSG, "%s:%u: blocks are nested too deep", s->name, s->line);
    p->levels[++p->depth] = (struct level){.end = &owner->block};
    return 0;
}

/* Quotes keep blanks, braces and comment signs in a word. ${NAME} is a part of it. */
static size_t word_length(const char *word)
{
    const char *at = word;

    while (*at != '\0' && strchr(BLANKS "#!{}", *at) == NULL) {
        const char *close = *at == '"' ? "\"" : *at == '\'' ? "'" : NULL;

        if (at[0] == '$' && at[1] == '{')
            close = "}";
        at++;
        while (close != NULL && *at != '\0' && *at != *close)
            at += at[0] == '\\' && at[1] != '\0' ? 2 : 1;
        at += close != NULL && *at != '\0';
    }
    return (size_t)(at - word);
}

/* A password is skipped whole, whatever signs it has, except a brace that ends a block of one
 * line. */
static const char *skip_password(const char *at, bool is_in_one_line)
{
    size_t len = *at == '"' ? word_length(at) : strcspn(at, BLANKS);

    return at + len - (is_in_one_line && len > 0 && at[len - 1] == '}');
}

static void add_word(struct parser *p, const char *word, size_t len)
{
    bool is_quoted = len >= 2 && word[0] == '"' && word[len - 1] == '"';

    p->words[p->count++] = arena_strndup(p->arena, word + is_quoted, len - 2 * (size_t)is_quoted);
}

NODISCARD static int read_words(struct parser *p, const struct source *s, const char *at,
                                struct err *err)
{
    size_t depth = p->depth;

    for (at = skip_blanks(at); *at != '\0' && *at != '#' && *at != '!'; at = skip_blanks(at)) {
        size_t len = word_length(at);

        if (at[0] == '{' && (at[1] == '{' || at[1] == '%'))
            return err_set(err, -EBADMSG, "%s:%u: this is a template; use the file of a node",
                           s->name, s->line);
        if (len > 0 && p->count == WORDS_MAX)
            return err_set(err, -EBADMSG, "%s:%u: more than %d words in a statement", s->name,
                           s->line, WORDS_MAX);
        if (*at == '{' && open_block(p, s, err) < 0)
            return -EBADMSG;
        if (*at == '}') {
            end_statement(p, s);
            p->depth -= p->depth > 0; /* keepalived ignores one too many */
        }
        if (len > 0)
            add_word(p, at, len);
        at += len > 0 ? len : 1;
        if (len > 0 && str_eq(p->words[p->count - 1], "auth_pass"))
            at = skip_password(skip_blanks(at), p->depth > depth);
    }
    end_statement(p, s);
    return 0;
}

/* --- included files --- */

NODISCARD static int read_file(struct parser *p, const struct input_bytes *file, struct err *err);

/* Leaves "include PATH" as a statement. */
static void keep_include(struct parser *p, const struct source *s, const char *path)
{
    add_word(p, "include", strlen("include"));
    add_word(p, path, strlen(path));
    end_statement(p, s);
}

NODISCARD static int include_file(struct parser *p, const struct source *s, const char *path,
                                  struct err *err)
{
    CLEANUP(input_bytes_done) struct input_bytes file = {0};
    CLEANUP(err_done) struct err unread = {0};

    if (input_bytes_open(&file, path, INPUT_BYTES_FILE_ONLY, &unread) < 0) {
        keep_include(p, s, path);
        return 0;
    }
    p->included += file.len;
    if (p->file_depth == DEPTH_MAX)
        return err_set(err, -ELOOP,
                       "%s:%u: files include each other in a circle, or more than %d levels deep",
                       s->name, s->line, DEPTH_MAX - 1);
    return read_file(p, &file, err);
}

/* A wildcard may match nothing in a folder that exists. Without the folder, this is probably not
 * the host of the file. */
static bool may_match_nothing(const struct parser *p, const char *pattern)
{
    const char *name = strrchr(pattern, '/') + 1;

    return strpbrk(name, "*?[") != NULL &&
           access(arena_strndup(p->arena, pattern, (size_t)(name - pattern)), R_OK | X_OK) == 0;
}

/* The pattern with the folder of the including file; it has a slash. */
static const char *full_pattern(const struct parser *p, const struct source *s, const char *text)
{
    const char *slash = strrchr(s->name, '/');
    size_t is_quoted = *text == '"';
    const char *pattern = arena_strndup(p->arena, text + is_quoted,
                                        strcspn(text + is_quoted, is_quoted ? "\"" : BLANKS "#!"));

    if (pattern[0] == '/')
        return pattern;
    if (slash == NULL)
        return arena_printf(p->arena, "./%s", pattern);
    return arena_printf(p->arena, "%.*s/%s", (int)(slash - s->name), s->name, pattern);
}

NODISCARD static int include(struct parser *p, const struct source *s, const char *text,
                             struct err *err)
{
    const char *pattern = full_pattern(p, s, text);
    CLEANUP(globfree) glob_t found = {0};
    int r = 0;

    if (s->file->path == NULL ||
        (glob(pattern, GLOB_BRACE, NULL, &found) != 0 && !may_match_nothing(p, pattern)))
        keep_include(p, s, pattern);
    p->includes += 1 + found.gl_pathc;
    for (size_t i = 0; r == 0 && i < found.gl_pathc && p->included <= INCLUDED_MAX; i++)
        r = include_file(p, s, found.gl_pathv[i], err);
    if (r == 0 && (p->includes > INCLUDES_MAX || p->included > INCLUDED_MAX))
        r = err_set(err, -EFBIG, "%s:%u: more than %d files or %d MiB are included", s->name,
                    s->line, INCLUDES_MAX, INCLUDED_MAX >> 20);
    return r;
}

NODISCARD static int read_line(struct parser *p, struct source *s, const char *line,
                               struct err *err)
{
    CLEANUP(text_done) struct text expanded = {0};
    const char *at = skip_blanks(line);
    bool is_conditional = *at == '@';
    unsigned budget = EXPANSIONS_MAX;
    size_t len;

    if (is_conditional)
        at = skip_blanks(at + strcspn(at, BLANKS));
    if (define(p, s, at, is_conditional))
        return 0;
    expand(p, &expanded, at, &budget);
    at = skip_blanks(text_str(&expanded));
    len = strcspn(at, BLANKS);
    return is_include(at, len) ? include(p, s, skip_blanks(at + len), err)
                               : read_words(p, s, at, err);
}

static int read_file(struct parser *p, const struct input_bytes *file, struct err *err)
{
    CLEANUP(text_done) struct text line = {0};
    struct source s = {.file = file, .name = arena_strdup(p->arena, file->name)};
    int r = 0;

    if (file->len > 0 && memchr(file->bytes, '\0', file->len) != NULL)
        return err_set(err, -EBADMSG, "%s has NUL bytes; save it as UTF-8", s.name);
    p->file_depth++;
    while (r == 0 && next_line(&s, &line))
        r = read_line(p, &s, text_str(&line), err);
    p->file_depth--;
    return r;
}

int keepalived_parse(struct keepalived_statement **ret, const struct input_bytes *file,
                     struct arena *a, struct err *err)
{
    struct keepalived_statement *first = NULL;
    struct parser p = {.arena = a, .levels = {{.end = &first}}};
    int r = read_file(&p, file, err);

    map_done(&p.parameters);
    if (r < 0)
        return r;
    if (p.depth > 0) {
        const struct keepalived_statement *open = p.levels[p.depth - 1].last;

        return err_set(err, -EBADMSG, "%s:%u: this block has no '}'; is the file complete?",
                       open->file, open->line);
    }
    *ret = first;
    return 0;
}
