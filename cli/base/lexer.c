// Splits text into words, like a shell. A word never gets longer when its escapes are read, so all
// words fit into a buffer as long as the text. See lexer.h.
#include "lexer.h"

#include <stdlib.h>
#include <string.h>

#include "output.h"
#include "values.h"

struct line_reader {
    const char *at, *end;
    const char *separators;
    int line, column;
    char *to;
    const char *trouble;
};

static char take_character(struct line_reader *reader) {
    char c = *reader->at++;
    bool continues = ((unsigned char)c & 0xc0) == 0x80; // columns are counted in characters
    reader->column += !continues;
    if (c == '\n') {
        reader->line++;
        reader->column = 1;
    }
    return c;
}

static bool is_space(const struct line_reader *reader, char c) {
    return c && (strchr(" \t\r\n", c) || strchr(reader->separators, c));
}

static void skip_space(struct line_reader *reader) {
    while (reader->at < reader->end) {
        if (*reader->at == '#') {
            while (reader->at < reader->end && *reader->at != '\n') (void)take_character(reader);
        } else if (is_space(reader, *reader->at)) {
            (void)take_character(reader);
        } else {
            return;
        }
    }
}

// Reads what follows a backslash.
static void take_escape(struct line_reader *reader) {
    static const char letters[] = "n\nt\tr\r";
    if (reader->at == reader->end) {
        reader->trouble = "A character is missing after the backslash.";
        return;
    }
    char c = take_character(reader);
    const char *letter = c ? strchr(letters, c) : NULL;
    if (c == 'x') {
        int high = reader->end - reader->at >= 2 ? hex_digit(reader->at[0]) : -1;
        int low = high >= 0 ? hex_digit(reader->at[1]) : -1;
        if (low < 0) {
            reader->trouble = "\\x needs two hexadecimal digits after it.";
            return;
        }
        (void)take_character(reader), (void)take_character(reader);
        *reader->to++ = (char)(high << 4 | low);
    } else {
        *reader->to++ = c == '0' ? 0 : letter && c >= 'a' ? letter[1] : c;
    }
}

const char *unescape(char *text, size_t *length) {
    struct line_reader reader = {.at = text, .end = text + strlen(text), .to = text};
    while (reader.at < reader.end && !reader.trouble) {
        char c = take_character(&reader);
        if (c == '\\') {
            take_escape(&reader);
        } else {
            *reader.to++ = c;
        }
    }
    *reader.to = 0;
    *length = (size_t)(reader.to - text);
    return reader.trouble;
}

static void take_quoted(struct line_reader *reader, char quote) {
    int line = reader->line, column = reader->column;
    (void)take_character(reader);
    while (reader->at < reader->end && *reader->at != quote && !reader->trouble) {
        char c = take_character(reader);
        if (c == '\\' && quote == '"') {
            take_escape(reader);
        } else {
            *reader->to++ = c;
        }
    }
    if (reader->trouble) return;
    if (reader->at < reader->end) {
        (void)take_character(reader);
        return;
    }
    reader->trouble = "This quote is not closed.";
    reader->line = line;
    reader->column = column;
}

static void take_word(struct line_reader *reader, struct token *token) {
    *token = (struct token){.text = reader->to, .line = reader->line, .column = reader->column};
    while (reader->at < reader->end && !is_space(reader, *reader->at) && !reader->trouble) {
        char c = *reader->at;
        if (c == '"' || c == '\'') {
            token->quoted = true;
            take_quoted(reader, c);
        } else if (c == '\\') {
            token->quoted = true;
            (void)take_character(reader);
            take_escape(reader);
        } else {
            *reader->to++ = take_character(reader);
        }
    }
    token->length = (size_t)(reader->to - token->text);
    *reader->to++ = 0;
}

bool is_utf16(const char *text, size_t length) {
    return length >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0);
}

bool tokens_read(struct tokens *tokens, const char *text, size_t length, const char *separators) {
    // Each word needs one more byte for its final zero: that of the space before it, or the extra
    // one at the end.
    *tokens = (struct tokens){.bytes = allocated(malloc(length + 2))};
    struct line_reader reader = {.at = text,
                                 .end = text + length,
                                 .separators = separators,
                                 .line = 1,
                                 .column = 1,
                                 .to = tokens->bytes};
    if (length >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0) reader.at += 3; // byte order mark
    if (is_utf16(text, length)) reader.trouble = "This is UTF-16: save the text as UTF-8.";
    size_t room = 0;
    for (skip_space(&reader); reader.at < reader.end && !reader.trouble; skip_space(&reader)) {
        if ((size_t)tokens->count >= room) {
            room = 2 * (size_t)tokens->count + 16;
            tokens->list = allocated(reallocarray(tokens->list, room, sizeof *tokens->list));
        }
        take_word(&reader, &tokens->list[tokens->count++]);
    }
    tokens->trouble = reader.trouble;
    tokens->line = reader.line;
    tokens->column = reader.column;
    return !reader.trouble;
}

void tokens_free(struct tokens *tokens) {
    free(tokens->list);
    free(tokens->bytes);
}
