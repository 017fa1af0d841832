// This folder has Redis' commands for keys. A *run* is one execution of a command. ../commands.def
// lists the commands and their functions.
//
// A command with keys may run several times, and only the last run counts. So its function changes nothing but the
// store and the reply. Replies and the order of errors are those of Redis 7.0.
#ifndef CONCLAVE_GATEWAY_REDIS_RUN_H
#define CONCLAVE_GATEWAY_REDIS_RUN_H

#include "contents.h"
#include "layout.h"
#include "redis/resp/numbers.h"
#include "redis/resp/reply.h"

#define REDIS_VERSION        "7.0.15" // whose replies these are
#define REDIS_VERSION_NUMBER 0x07000f

struct shared { // by all connections
    struct cursors *cursors;
    struct scripts *scripts;
    size_t script_bytes;
    bool allows_flush;
};

enum run_outcome {
    RUN_DONE,
    // The command has not replied. Run it again when one of its first `waited_keys` has changed.
    RUN_BLOCKED,
    // The command has not replied. Run it again after this batch, or after its login.
    RUN_UNFINISHED,
};

// A command that looks at many keys runs in slices, so that other work can go on in between.
struct progress {       // starts zeroed
    struct bytes *next; // the name at which the next slice begins. NULL: this is the first slice
    uint64_t count;     // of the keys so far
    uint64_t revision;  // which the mirror must keep for the next slice. 0: none
    bool is_deleting;   // a flush has counted its keys, and now deletes them
    struct reply keys;  // all that the earlier slices have found, or those of one slice
};

struct run {
    const struct command *command;
    const struct bytes *args; // the first is the command's name
    uint32_t count;           // of `args`
    struct reply *reply;
    struct redis_namespace *space; // the instance and the selected database
    struct shared *shared;
    struct redis_session *session;
    struct key_store *store;   // NULL unless the command, or the one around it, has keys
    struct upstream *upstream; // of its user. NULL before a login
    bool is_nested;            // in a transaction or a script, where the outcome must be RUN_DONE
    bool is_in_script;
    bool has_waited;                 // an earlier run has blocked
    const struct progress *progress; // of the earlier slices. Not for a nested run

    enum run_outcome outcome;
    bool prepares_script;  // the command has loaded a script, or has told that one is unknown
    uint32_t waited_keys;  // with RUN_BLOCKED: how many keys it waits for
    uint64_t wait_ms;      // 0: no limit
    struct progress slice; // of RUN_UNFINISHED. The caller clears it
};

enum command_flag {
    COMMAND_READS = 1 << 0,     // the command needs a store
    COMMAND_WRITES = 1 << 1,    // likewise, and the permission to write all its keys
    COMMAND_MAY_WRITE = 1 << 2, // likewise, and it runs other commands
    COMMAND_SYNCED = 1 << 3,    // the command runs once, behind a barrier
    COMMAND_NO_SCRIPT = 1 << 4, // scripts cannot call the command
    COMMAND_NO_MULTI = 1 << 5,  // transactions cannot have the command
    COMMAND_AT_ONCE = 1 << 6,   // after MULTI, the command is not queued
    COMMAND_NO_LOGIN = 1 << 7,  // the command works before a login
    // The command works on a connection with RESP 2 that has subscriptions.
    COMMAND_SUBSCRIBED = 1 << 8,
    COMMAND_GROUP = 1 << 9,    // the command has subcommands, named like "client|id"
    COMMAND_TIMED = 1 << 10,   // the command has a time limit (watchdog.h), and needs a store
    COMMAND_COUNTED = 1 << 11, // after `last_key` comes a number of further keys, which it reads
    COMMAND_SOURCES = 1 << 12, // the command only reads its keys after the first
    COMMAND_RENEWS = 1 << 13,  // the command may renew a lock, or load the script for that
    COMMAND_GREETS = 1 << 14,  // libraries send the command to set up or check a connection
    COMMAND_KEYS = COMMAND_READS | COMMAND_WRITES | COMMAND_MAY_WRITE,
};

struct command {
    const char *name;
    void (*run)(struct run *run);
    int arity; // the number of arguments with the name. Negative: at least that many
    unsigned flags;
    int first_key, last_key, key_step; // for COMMAND
    enum value_type type;              // only if the function serves several types
};

#define COMMAND(name, function, ...) void function(struct run *run);
#include "redis/commands.def"
#undef COMMAND

// ---------------------------------------------------------------- commands.c

extern const struct command commands[];
extern const size_t command_count;

const struct command *command_named(struct bytes name); // ignores case. NULL: there is none
// The command or subcommand. NULL: there is none. The arity is not checked.
const struct command *command_find(const struct bytes *args, uint32_t count);
bool command_accepts(const struct command *command, uint32_t count);
// The error for a request that command_find() or command_accepts() has refused, without its code.
// Free it with g_free().
char *command_explain(const struct bytes *args, uint32_t count);
// May the user of `outer` use the keys or the channel of this command?
bool command_is_permitted(const struct run *outer, const struct command *command,
                          const struct bytes *args, uint32_t count);
// Runs a command as a part of `outer`.
void command_run_inside(const struct run *outer, const struct command *command,
                        const struct bytes *args, uint32_t count);

// ---------------------------------------------------------------- run.c

#define TEXT_OF(bytes, most)                                                                       \
    (int)bytes_head(bytes, most).length, (const char *)(bytes).data // for %.*s

// Is this argument the word, in upper or lower case? False beyond the last argument.
bool run_has_word(const struct run *run, uint32_t at, const char *word);
struct key_slot *run_find(struct run *run, struct bytes key); // only to overwrite the key
struct key_slot *run_read(struct run *run, struct bytes key);
struct key_slot *run_read_source(struct run *run, struct bytes key); // a key that is only read

// After false or NULL, these have replied with an error.
struct key_slot *run_read_as(struct run *run, struct bytes key,
                             enum value_type type); // the key may be missing
bool run_read_integer(struct run *run, uint32_t at, int64_t *number);
bool run_read_count(struct run *run, uint32_t at, int64_t *number); // not negative
bool run_read_amount(struct run *run, uint32_t at, const char *option, int64_t *number); // likewise
bool run_check_pattern(struct run *run, struct bytes pattern);
bool run_add_integers(struct run *run, int64_t *sum, int64_t more);
bool run_add_floats(struct run *run, long double *sum, long double more);

void progress_clear(struct progress *progress);

bool run_refuse_syntax(struct run *run); // returns false
void run_refuse_arity(struct run *run);
void run_refuse_type(struct run *run);
void run_refuse_float(struct run *run);
void run_refuse_access(struct run *run, struct denial denial);        // and reports it
void run_refuse_failure(struct run *run, enum store_failure failure); // and counts it

struct span {
    size_t from, to; // without `to`
};
// The positions from `first` to `last` among `length`. Negative ones count from the end.
struct span span_of(int64_t first, int64_t last, size_t length);

// ---------------------------------------------------------------- conditions.c
// Conditions on the value of a string, as newer releases of Redis and Valkey have them for locks:
// IFEQ and IFNE compare the value, IFDEQ and IFDNE its digest.

struct redis_condition {
    uint32_t at; // the argument to compare with. 0: there is no condition
    bool is_negated, is_of_digest;
};

// Reads the word at `at`, which its operand must follow. False: the word is no condition.
bool condition_read(const struct run *run, uint32_t at, struct redis_condition *condition);
// For a string that was read, or a missing key. False: the reply has an error.
bool condition_check(struct run *run, struct redis_condition condition, const struct key_slot *slot,
                     bool *holds);

// ---------------------------------------------------------------- expiry.c

enum ttl_form { TTL_SECONDS, TTL_MS, TTL_AT_SECONDS, TTL_AT_MS };
// Reads the TTL of SET and its relatives. 0: that time has passed. False: the reply has an error.
bool expiry_read(struct run *run, uint32_t at, enum ttl_form form, uint64_t *ttl_ms);
void expiry_set(struct run *run, struct key_slot *slot, uint64_t ttl_ms); // 0 deletes the key

// ---------------------------------------------------------------- pattern.c
// The patterns of KEYS, SCAN and PSUBSCRIBE: *, ?, [a-z], [^a], and \ before a byte that means
// itself.

#define PATTERN_BYTES_MAX 1024u
// The limit for a part between two stars, unless it is plain text. It is tried at each position.
#define PATTERN_SEARCH_BYTES_MAX 128u

size_t pattern_search_bytes(struct bytes pattern); // of its longest such part. Plain text counts 1
bool pattern_is_within_limits(struct bytes pattern);
// May return false for a match if the time limit (watchdog.h) has passed.
bool pattern_matches(struct bytes pattern, struct bytes text);
struct bytes pattern_prefix(struct bytes pattern); // of all texts that match

// ---------------------------------------------------------------- scan.c

struct cursors *cursors_create(void);
void cursors_free(struct cursors *cursors);

// ---------------------------------------------------------------- warnings.c
// Warnings about what clients have asked for. Lock libraries often hide an error from their users,
// so the operator must be able to find it in the log.

// Logs the same line at most once a minute, and at most 16 different ones. `upstream` may be NULL.
void warn_about_refusal(const struct upstream *upstream, const char *command, const char *error);
void warn_about_unknown_command(const struct upstream *upstream, struct bytes name); // in a script
void warn_about_shared_channel(const struct upstream *upstream);

// ---------------------------------------------------------------- service/about.c

int64_t about_day_us(const struct run *run); // the time of day, since 1970

// ---------------------------------------------------------------- script/scripts.c

struct scripts *scripts_create(void); // NULL: the system has refused a timer
void scripts_free(struct scripts *scripts);

#endif
