// What the functions of commands share. See run.h.
#include "run.h"

#include <math.h>
#include <stdckdint.h>

#include "commit/denials.h"

bool run_has_word(const struct run *run, uint32_t at, const char *word) {
    return at < run->count && run->args[at].length == strlen(word) &&
           g_ascii_strncasecmp((const char *)run->args[at].data, word, strlen(word)) == 0;
}

// ---------------------------------------------------------------- keys

struct key_slot *run_find(struct run *run, struct bytes key) {
    struct key_slot *slot = store_find(run->store, layout_name(*run->space, key));
    if (run->command->flags & COMMAND_WRITES)
        store_require(run->store, WIRE_MAY_WRITE, *slot->name);
    return slot;
}

static struct key_slot *read_slot(struct run *run, struct key_slot *slot) {
    store_read(run->store, slot);
    if (run->command->flags & COMMAND_READS) store_show(slot, run->space->database);
    return slot;
}

struct key_slot *run_read(struct run *run, struct bytes key) {
    return read_slot(run, run_find(run, key));
}

struct key_slot *run_read_source(struct run *run, struct bytes key) {
    return read_slot(run, store_find(run->store, layout_name(*run->space, key)));
}

struct key_slot *run_read_as(struct run *run, struct bytes key, enum value_type type) {
    struct key_slot *slot = run_read(run, key);
    if (!slot->now.exists || slot->now.type == type) return slot;
    run_refuse_type(run);
    return NULL;
}

// ---------------------------------------------------------------- arguments

static bool require(struct run *run, bool holds, const char *otherwise) {
    if (!holds) reply_error(run->reply, "ERR %s", otherwise);
    return holds;
}

bool run_read_integer(struct run *run, uint32_t at, int64_t *number) {
    return require(run, number_read_integer(run->args[at], number),
                   "value is not an integer or out of range");
}

bool run_read_count(struct run *run, uint32_t at, int64_t *number) {
    return require(run, number_read_integer(run->args[at], number) && *number >= 0,
                   "value is out of range, must be positive");
}

bool run_read_amount(struct run *run, uint32_t at, const char *option, int64_t *number) {
    if (number_read_integer(run->args[at], number) && *number >= 0) return true;
    return reply_error(run->reply, "ERR %s can't be negative", option);
}

bool run_check_pattern(struct run *run, struct bytes pattern) {
    return require(run, pattern_is_within_limits(pattern),
                   "a pattern can have 1024 bytes, and 128 between two stars unless they are plain "
                   "text. Use a shorter one");
}

bool run_add_integers(struct run *run, int64_t *sum, int64_t more) {
    return require(run, !ckd_add(sum, *sum, more), "increment or decrement would overflow");
}

bool run_add_floats(struct run *run, long double *sum, long double more) {
    *sum += more;
    return require(run, isfinite(*sum), "increment would produce NaN or Infinity");
}

struct span span_of(int64_t first, int64_t last, size_t length) {
    int64_t end = (int64_t)length;
    if (first < 0) first = MAX(first + end, 0);
    if (last < 0) last += end;
    if (first > last || first >= end) return (struct span){0};
    return (struct span){(size_t)first, (size_t)MIN(last, end - 1) + 1};
}

void progress_clear(struct progress *progress) {
    g_free(progress->next);
    reply_clear(&progress->keys);
    *progress = (struct progress){0};
}

// ---------------------------------------------------------------- errors

bool run_refuse_syntax(struct run *run) {
    return reply_error(run->reply, "ERR syntax error");
}

void run_refuse_arity(struct run *run) {
    reply_error(run->reply, "ERR wrong number of arguments for '%s' command", run->command->name);
}

void run_refuse_type(struct run *run) {
    reply_error(run->reply, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

void run_refuse_float(struct run *run) {
    reply_error(run->reply, "ERR value is not a valid float");
}

void run_refuse_access(struct run *run, struct denial denial) {
    g_autofree char *name = g_strndup((const char *)denial.name.data, denial.name.length);
    g_autofree char *shown = g_strescape(name, NULL);
    metrics[COUNT_REDIS_DENIED]++;
    denials_report(run->upstream, &denial);
    reply_error(run->reply,
                "NOPERM this user has no permissions to %s %s\"%s\". `conclave role` changes that",
                denial.permission == WIRE_MAY_READ ? "read" : "write",
                denial.is_range ? "a whole range that contains " : "", shown);
}

void run_refuse_failure(struct run *run, enum store_failure failure) {
    static const struct {
        enum metric counter;
        const char *text;
    } refusals[] = {
        [STORE_NAME_TOO_LONG] =
            {COUNT_REDIS_OVERSIZED,
             "ERR a key can have 64 KiB, and a channel 2 KiB. Use a shorter name"},
        [STORE_VALUE_TOO_LARGE] = {COUNT_REDIS_OVERSIZED,
                                   "ERR a string or a whole collection can have 1.5 MiB, and a "
                                   "message 512 KiB. Keep large data elsewhere"},
        [STORE_TOO_MANY_CHANGES] =
            {COUNT_REDIS_OVERSIZED,
             "ERR a command, script or transaction that writes can have 8 MiB, and 8192 reads and "
             "writes of keys together. Split it"},
        [STORE_LOCK_DELAY] = {COUNT_REDIS_UNAVAILABLE,
                              "TRYAGAIN the cluster has been restored with a lock-delay. Until "
                              "that ends, no new value can have a condition or a TTL"},
        [STORE_NEEDS_COMMIT] =
            {COUNT_REDIS_INVALID,
             "ERR a key gets its token when the script that creates it has ended. Call "
             "CONCLAVE.TOKEN afterwards, or in a transaction with the script"},
        [STORE_OUT_OF_TIME] = {COUNT_REDIS_SCRIPTS_STOPPED,
                               "BUSY the command, script or transaction was stopped after [redis] "
                               "script_time, and has changed nothing. Give it less to do"},
        [STORE_OUT_OF_MEMORY] = {COUNT_REDIS_SCRIPTS_STOPPED,
                                 "OOM the script was stopped at [redis] script_memory, and has "
                                 "changed nothing. Give it less to do"},
        [STORE_BUFFERS_FULL] = {COUNT_REQUESTS_SHED,
                                "TRYAGAIN the gateway holds as many unread replies as [limits] "
                                "buffers allows, and nothing has changed"},
        [STORE_REPLY_TOO_LONG] = {
            COUNT_REDIS_OVERSIZED,
            "ERR the reply would have more than 64 MiB. Ask for less at once"}};
    if (failure == STORE_DENIED) {
        run_refuse_access(run, run->store->denial);
        return;
    }
    metrics[refusals[failure].counter]++;
    if (run->store != NULL)
        warn_about_refusal(run->store->upstream, run->command->name, refusals[failure].text);
    reply_error(run->reply, "%s", refusals[failure].text);
}
