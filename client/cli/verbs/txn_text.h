// Translates the text of a transaction into its parts, and into a transaction of the library if it fits:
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
//   ACTION    put|create|replace NAME VALUE [lease LEASE | ttl DURATION]
//             get NAME, del NAME, add NAME N
//             del-prefix NAME, del-range NAME END
//
// Every part has a fixed number of words. So line ends, ; and "and" between actions are optional.
// Words with spaces must be quoted. A quoted word is never a keyword.
#ifndef CONCLAVE_CLI_TXN_TEXT_H
#define CONCLAVE_CLI_TXN_TEXT_H

#include "cli.h"
#include "conclave.h"

enum txn_kind {
    TXN_VERSION,
    TXN_REVISION,
    TXN_VALUE,
    TXN_LOCK,
    TXN_LEADER,
    TXN_EXISTS,
    TXN_MISSING,
    TXN_PUT, // the actions
    TXN_CREATE,
    TXN_REPLACE,
    TXN_GET,
    TXN_DEL,
    TXN_ADD,
    TXN_DEL_PREFIX,
    TXN_DEL_RANGE,
    TXN_KINDS
};
static inline bool txn_is_action(enum txn_kind kind) {
    return kind >= TXN_PUT;
}

struct txn_part { // its texts are lent, and a zero follows the name
    enum txn_kind kind;
    enum conclave_relation relation;
    const struct token *word; // that it begins with
    const char *name, *value; // TXN_DEL_RANGE: `value` is the end
    uint32_t name_length, value_length;
    uint64_t number; // the operand of a condition, or of TXN_ADD
    uint64_t lease, ttl_ms;
};
// False: the part needs a commit.
bool txn_add_part(struct conclave_txn *txn, const struct txn_part *part);
// The length of the beginning that all the part's keys have in common.
size_t txn_part_shared_length(const struct txn_part *part);

struct txn_text {
    struct txn_part parts[CONCLAVE_STEPS_MAX]; // conditions, then the actions of both branches
    int condition_count, then_count, else_count;
    bool is_long; // it needs a commit, and `txn` is not valid
    struct conclave_txn txn;
    char trouble[200];         // if reading failed: the reason ...
    const struct token *where; // ... and the word; NULL: at the end
};

// Reads the text. False: see `trouble`. With `hex`, values are hexadecimal digits, which it replaces
// by their bytes.
bool txn_text_read(struct txn_text *text, const struct tokens *tokens, bool hex);

#endif
