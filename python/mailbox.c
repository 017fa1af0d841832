// The callbacks of the Python package. They copy what the library reports into a queue, from which a
// Python thread takes it. So the library's thread never waits for the interpreter, and renews leases even
// while Python is busy.
//
// A message is a list of records. The context of each callback is a number that Python has chosen.
#include "mailbox.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define MESSAGE_BYTES (CONCLAVE_ROOM_BYTES + (CONCLAVE_LIST_MAX + 1) * sizeof(struct record))

struct record { // followed by name and value. _native.py has the same layout
    uint64_t context, token, lease, revision, version;
    int64_t sum;
    uint16_t status, what, name_length, value_length;
};
struct message {
    struct message *next;
    size_t length;
    char bytes[];
};
struct draft {
    size_t length;
    char bytes[MESSAGE_BYTES];
};

static struct mailbox {
    pthread_mutex_t mutex;
    pthread_cond_t filled;
    struct message *first, *last;
} mailbox = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER};

static void add_record(struct draft *draft, struct record record, const char *name,
                       const void *value, uint32_t value_length) {
    char *at = draft->bytes + draft->length + sizeof record;
    record.name_length = name ? (uint16_t)strlen(name) : 0;
    record.value_length = value ? (uint16_t)value_length : 0;
    memcpy(at - sizeof record, &record, sizeof record);
    if (name) memcpy(at, name, record.name_length);
    if (value) memcpy(at + record.name_length, value, value_length);
    draft->length += sizeof record + record.name_length + record.value_length;
}

static void post(const struct draft *draft) {
    struct message *message = malloc(sizeof *message + draft->length);
    if (!message) abort(); // a program that misses the loss of its lock must not continue
    *message = (struct message){.length = draft->length};
    memcpy(message->bytes, draft->bytes, draft->length);
    pthread_mutex_lock(&mailbox.mutex);
    *(mailbox.first ? &mailbox.last->next : &mailbox.first) = message;
    mailbox.last = message;
    pthread_mutex_unlock(&mailbox.mutex);
    pthread_cond_signal(&mailbox.filled);
}

static void post_one(struct record record, const char *name, const void *value,
                     uint32_t value_length) {
    struct draft draft;
    draft.length = 0;
    add_record(&draft, record, name, value, value_length);
    post(&draft);
}

void conclave_mailbox_done(void *context, const struct conclave_result *result) {
    struct draft draft;
    draft.length = 0;
    add_record(&draft,
               (struct record){(uintptr_t)context, result->token, result->lease, result->revision,
                               result->version, result->sum, (uint16_t)result->status},
               result->name, result->value, result->value_length);
    for (const struct conclave_key *key = result->keys; key && key < result->keys + result->listed;
         key++)
        add_record(&draft,
                   (struct record){
                       .lease = key->lease, .revision = key->modified, .version = key->version},
                   key->name, key->value, key->value_length);
    post(&draft);
}

void conclave_mailbox_event(void *context, const struct conclave_event *event) {
    post_one((struct record){(uintptr_t)context, event->token, event->lease, event->revision,
                             event->version, .what = (uint16_t)event->what},
             event->name, event->value, event->value_length);
}

void conclave_mailbox_end(void *context, enum conclave_status status, uint64_t revision) {
    post_one((struct record){(uintptr_t)context, .revision = revision, .status = (uint16_t)status},
             NULL, NULL, 0);
}

void conclave_mailbox_lost(void *context, uint64_t lease, enum conclave_status reason) {
    post_one((struct record){(uintptr_t)context, .lease = lease, .status = (uint16_t)reason}, NULL,
             NULL, 0);
}

void conclave_mailbox_taken(void *context, const char *name, uint64_t token,
                            enum conclave_status reason) {
    post_one((struct record){(uintptr_t)context, .token = token, .status = (uint16_t)reason}, name,
             NULL, 0);
}

size_t conclave_mailbox_room(void) {
    return MESSAGE_BYTES;
}

size_t conclave_mailbox_take(void *room) {
    pthread_mutex_lock(&mailbox.mutex);
    while (!mailbox.first) pthread_cond_wait(&mailbox.filled, &mailbox.mutex);
    struct message *message = mailbox.first;
    mailbox.first = message->next;
    pthread_mutex_unlock(&mailbox.mutex);
    size_t length = message->length;
    memcpy(room, message->bytes, length);
    free(message);
    return length;
}

void conclave_mailbox_forked(void) {
    mailbox = (struct mailbox){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER};
}
