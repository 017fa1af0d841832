// Translates the text of a transaction into a transaction of the library:
//
//     if version config/mode = 3 and lock deploy = 1207
//     then put config/mode green; get config/owner
//     else get config/mode
//
//   text      [if COMPARE [and COMPARE ...]] then ACTION ... [else ACTION ...]
//   COMPARE   version|revision NAME = != < > NUMBER     (0: no such key)
//             value NAME = != < > VALUE
//             exists NAME, missing NAME                 (a key)
//             lock|leader NAME = TOKEN                  (it still holds the lock, or leads)
//   ACTION    put|create|replace NAME VALUE [lease LEASE]
//             get NAME, del NAME, add NAME N
//
// Every part has a fixed number of words. So line ends, ; and "and" between actions are optional.
// Words with spaces must be quoted. A quoted word is never a keyword.
#ifndef CONCLAVE_CLI_TXN_TEXT_H
#define CONCLAVE_CLI_TXN_TEXT_H

#include "cli.h"
#include "conclave.h"

#define TXN_PARTS 32 // maximum number of compares and actions together

struct txn_action {
    const char *verb, *name; // lent from the tokens
};
struct txn_text {
    struct conclave_txn txn;
    struct txn_action thens[TXN_PARTS], elses[TXN_PARTS];
    int then_count, else_count;
    const char *name;          // one of the names in it, owned by the tokens
    char trouble[200];         // if reading failed: the reason ...
    const struct token *where; // ... and the word; NULL: at the end
};

// Reads the text. False: see `trouble`. With `hex`, values are hexadecimal digits.
bool txn_text_read(struct txn_text *text, const struct tokens *tokens, bool hex);

#endif
