// The callbacks of the Python package. They copy what the library reports into a queue, from which a
// Python thread takes it. So the library's thread never waits for the interpreter, and renews leases even
// while Python is busy.
//
// A message is a list of records. The first one is an Answer of _native.py, and begins with the context: a
// number that Python has chosen. The others are the items of the result's list.
#include "mailbox.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define NUMBERS_MAX 16
#define MODE_BYTES  32 // a claim's mode, and the zeros between the texts of its holder
#define MESSAGE_BYTES                                                                              \
    (CONCLAVE_ROOM_BYTES +                                                                         \
     (CONCLAVE_LIST_MAX + 1) *                                                                     \
         (sizeof(struct record) + NUMBERS_MAX * sizeof(uint64_t) + MODE_BYTES))

struct record { // followed by its numbers, name and value. _native.py has the same layout
    uint16_t numbers, name_length;
    uint32_t value_length;
};
struct message {
    struct message *next;
    size_t length;
    char bytes[];
};
struct draft {
    size_t length;
    const void *large; // the value of the last record, if `bytes` has no room for it
    size_t large_length;
    char bytes[MESSAGE_BYTES];
};

static struct mailbox {
    pthread_mutex_t mutex;
    pthread_cond_t filled;
    pthread_mutex_t closing; // held while handles are read or taken away
    struct message *first, *last;
} mailbox;

// A child process forgets the messages of its parent.
static void begin_empty(void) {
    pthread_condattr_t monotonic;
    mailbox =
        (struct mailbox){.mutex = PTHREAD_MUTEX_INITIALIZER, .closing = PTHREAD_MUTEX_INITIALIZER};
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&mailbox.filled, &monotonic);
    pthread_condattr_destroy(&monotonic);
}

__attribute__((constructor)) static void begin(void) {
    begin_empty();
    pthread_atfork(NULL, NULL, begin_empty);
}

// ---------------------------------------------------------------- writing messages

static void add_bytes(struct draft *draft, const void *bytes, size_t length) {
    assert(length <= sizeof draft->bytes - draft->length);
    if (bytes) memcpy(draft->bytes + draft->length, bytes, length);
    draft->length += length;
}

static size_t length_of(const char *text) {
    return text ? strlen(text) : 0;
}

static void add_record(struct draft *draft, const char *name, size_t name_length, const void *value,
                       size_t value_length, const uint64_t *numbers, size_t count) {
    struct record record = {(uint16_t)count, (uint16_t)name_length,
                            value ? (uint32_t)value_length : 0};
    assert(draft->large_length == 0);
    add_bytes(draft, &record, sizeof record);
    add_bytes(draft, numbers, count * sizeof *numbers);
    add_bytes(draft, name, record.name_length);
    if (record.value_length <= sizeof draft->bytes - draft->length) {
        add_bytes(draft, value, record.value_length);
    } else {
        draft->large = value;
        draft->large_length = record.value_length;
    }
}
#define ADD_BYTES(draft, name, name_length, value, value_length, ...)                              \
    add_record(draft, name, name_length, value, value_length, (const uint64_t[]){__VA_ARGS__},     \
               sizeof(const uint64_t[]){__VA_ARGS__} / sizeof(uint64_t))
#define ADD(draft, name, ...) ADD_BYTES(draft, name, length_of(name), __VA_ARGS__)

static void post(const struct draft *draft) {
    struct message *message = malloc(sizeof *message + draft->length + draft->large_length);
    if (!message) abort(); // a program that misses the loss of its lock must not continue
    *message = (struct message){.length = draft->length + draft->large_length};
    memcpy(message->bytes, draft->bytes, draft->length);
    if (draft->large_length)
        memcpy(message->bytes + draft->length, draft->large, draft->large_length);
    pthread_mutex_lock(&mailbox.mutex);
    *(mailbox.first ? &mailbox.last->next : &mailbox.first) = message;
    mailbox.last = message;
    pthread_mutex_unlock(&mailbox.mutex);
    pthread_cond_signal(&mailbox.filled);
}
#define POST(...)                                                                                  \
    do {                                                                                           \
        struct draft draft;                                                                        \
        draft.length = draft.large_length = 0;                                                     \
        ADD(&draft, __VA_ARGS__);                                                                  \
        post(&draft);                                                                              \
    } while (0)

static void add_place(struct draft *draft, const char *name, const struct conclave_claim *claim,
                      const struct conclave_holder *holder) {
    char texts[CONCLAVE_ROOM_BYTES + MODE_BYTES];
    int length = snprintf(texts, sizeof texts, "%s%c%s%c%s%c%s%c%s", claim->mode, 0, holder->host,
                          0, holder->user, 0, holder->program, 0, holder->note);
    ADD(draft, name, texts, (size_t)length, claim->claim, claim->token, claim->lease,
        claim->since_ms, claim->permits, claim->priority, holder->process);
}

static void add_item(struct draft *draft, const struct conclave_result *result, uint32_t i) {
    if (result->entries) {
        const struct conclave_entry *key = &result->entries[i];
        ADD_BYTES(draft, key->name, key->name_length, key->value, key->value_length, key->version,
                  key->modified, key->lease, key->created, key->value_length, key->deadline_ms,
                  key->tag);
    } else if (result->results) {
        const struct conclave_txn_result *action = &result->results[i];
        ADD(draft, NULL, action->value, action->value_length, action->status, action->version,
            action->revision, (uint64_t)action->sum);
    } else if (result->leases) {
        const struct conclave_lease *lease = &result->leases[i];
        ADD(draft, NULL, NULL, 0, lease->lease, lease->remaining_ms, lease->ttl_ms, lease->delay_ms,
            lease->claims, lease->keys);
    } else if (result->claims) {
        add_place(draft, NULL, &result->claims[i], &(struct conclave_holder){"", "", "", ""});
    } else if (result->places) {
        const struct conclave_place *place = &result->places[i];
        add_place(draft, place->name, &place->claim, &place->holder);
    }
}

void conclave_mailbox_done(void *context, const struct conclave_result *result) {
    struct draft draft;
    draft.length = draft.large_length = 0;
    ADD(&draft, result->name, result->value, result->value_length, (uintptr_t)context,
        result->status, result->revision, result->token, result->lease, result->version,
        result->ours || result->succeeded, result->index, result->count, result->next,
        (uint64_t)result->sum, result->ttl_ms, result->remaining_ms, result->renewed[0],
        result->renewed[1], result->time_ms);
    for (uint32_t i = 0; i < result->listed; i++) add_item(&draft, result, i);
    if (result->holder)
        add_place(&draft, NULL, &(struct conclave_claim){.mode = ""}, result->holder);
    post(&draft);
}

void conclave_mailbox_event(void *context, const struct conclave_event *event) {
    struct draft draft;
    draft.length = draft.large_length = 0;
    ADD_BYTES(&draft, event->name, event->name_length, event->value, event->value_length,
              (uintptr_t)context, CONCLAVE_OK, event->revision, event->token, event->lease,
              event->version, event->what);
    post(&draft);
}

void conclave_mailbox_end(void *context, enum conclave_status status, uint64_t revision) {
    POST(NULL, NULL, 0, (uintptr_t)context, status, revision);
}

void conclave_mailbox_lost(void *context, uint64_t lease, enum conclave_status reason) {
    POST(NULL, NULL, 0, (uintptr_t)context, reason);
}

void conclave_mailbox_taken(void *context, const char *name, uint64_t token,
                            enum conclave_status reason) {
    POST(name, NULL, 0, (uintptr_t)context, reason, 0, token);
}

void conclave_mailbox_wanted(void *context, const char *name, uint64_t token) {
    conclave_mailbox_taken(context, name, token, CONCLAVE_OK);
}

void conclave_mailbox_post(uint64_t context, const void *unused) {
    POST(NULL, NULL, 0, context);
}

// ---------------------------------------------------------------- reading them

size_t conclave_mailbox_room(void) {
    return MESSAGE_BYTES + CONCLAVE_LARGE_MAX;
}

static void wait_for_message(int64_t wait_ms) {
    if (wait_ms < 0) {
        while (!mailbox.first) pthread_cond_wait(&mailbox.filled, &mailbox.mutex);
        return;
    }
    struct timespec end;
    clock_gettime(CLOCK_MONOTONIC, &end);
    int64_t ns = end.tv_nsec + wait_ms % 1000 * 1000000;
    end.tv_sec += wait_ms / 1000 + ns / 1000000000;
    end.tv_nsec = ns % 1000000000;
    while (!mailbox.first && pthread_cond_timedwait(&mailbox.filled, &mailbox.mutex, &end) == 0)
        continue;
}

size_t conclave_mailbox_take(void *room, int64_t wait_ms) {
    pthread_mutex_lock(&mailbox.mutex);
    wait_for_message(wait_ms);
    struct message *message = mailbox.first;
    if (message) mailbox.first = message->next;
    pthread_mutex_unlock(&mailbox.mutex);
    if (!message) return 0;
    size_t length = message->length;
    memcpy(room, message->bytes, length);
    free(message);
    return length;
}

// ---------------------------------------------------------------- for all threads

uint64_t conclave_mailbox_remaining_ms(conclave_handles_t *const *handles, uint32_t group,
                                       uint64_t lease) {
    pthread_mutex_lock(&mailbox.closing);
    uint64_t remaining_ms =
        *handles ? conclave_lease_remaining_ms(conclave_handles_at(*handles, group), lease) : 0;
    pthread_mutex_unlock(&mailbox.closing);
    return remaining_ms;
}

void conclave_mailbox_close(conclave_handles_t **handles) {
    pthread_mutex_lock(&mailbox.closing);
    conclave_handles_t *open = *handles;
    *handles = NULL;
    pthread_mutex_unlock(&mailbox.closing);
    conclave_handles_close(open);
}

const char *conclave_mailbox_version(void) {
    return CONCLAVE_VERSION;
}
