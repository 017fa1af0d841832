// Splits text into words, like a shell. White space separates words, and # starts a comment. Text
// in '...' is taken literally. In "..." and outside of quotes, a backslash starts an escape: \n \t
// \r \0, \xHH for a byte, or any other character for itself.
//
// Used for the lines of `conclave shell` and the texts of `conclave txn`.
#ifndef CONCLAVE_CLI_LEXER_H
#define CONCLAVE_CLI_LEXER_H

#include <stddef.h>

struct token {
    char *text; // ends with a zero, but can contain zeros too
    size_t length;
    int line, column; // of the first character, from 1; for arguments of a command line: 0 and the
                      // argument's number
    bool quoted;      // at least partly quoted, so never a keyword
};
struct tokens {
    struct token *list;
    int count;
    char *bytes; // memory for all words
    // If reading failed: the reason, and where in the text.
    const char *trouble;
    int line, column;
};

// Splits the whole text. `separators` are characters that separate words like white space. False:
// see `trouble`. Always call tokens_free() afterwards.
bool tokens_read(struct tokens *tokens, const char *text, size_t length, const char *separators);
void tokens_free(struct tokens *tokens);
// Replaces the escapes of a C string by their bytes, and sets its new length. Returns an error
// message, or NULL.
const char *unescape(char *text, size_t *length);
bool is_utf16(const char *text, size_t length); // does it begin with UTF-16's byte order mark?

#endif
