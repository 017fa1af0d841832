// The classic accident with distributed locks, and how a fencing token prevents it.
//
// Ann holds the lock and is paused, by a long garbage collection or a suspended machine. Her lease
// ends, and Bob gets the lock and writes. Then Ann continues and writes too, because she checked
// the lock before the pause. Without a guard, her old text replaces Bob's. With a guard, the file
// refuses her write: her token is older than the newest one it has seen.
//
//     CONCLAVE_ENDPOINTS=127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102 ./paused_holder
//
// Exit status: 0 the guard kept Bob's text; 1 it did not; 2 no cluster answers.
#include <conclave.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct file { // the resource that the lock protects
    struct conclave_guard guard;
    bool guarded;
    char text[32];
};

static void write_file(struct file *file, const char *who, const char *text, uint64_t token) {
    if (file->guarded && !conclave_guard_admit(&file->guard, token)) {
        printf("  %s writes with token %llu: REFUSED, a newer holder has been here\n", who,
               (unsigned long long)token);
        return;
    }
    (void)snprintf(file->text, sizeof file->text, "%s", text);
    printf("  %s writes with token %llu: \"%s\"\n", who, (unsigned long long)token, text);
}

static conclave_t *open_or_tell(void) {
    char error[CONCLAVE_ERROR_BYTES];
    // A pause would stop the library's thread too. With `polled` there is none, so a sleep will do.
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"), .polled = true};
    conclave_t *handle = NULL;
    if (conclave_open(&options, &handle, error) != CONCLAVE_OK) fprintf(stderr, "%s\n", error);
    return handle;
}

static enum conclave_status acquire_lock(conclave_t *c, uint64_t *token) {
    struct conclave_lease_options lease_options = {.ttl_ms = 1000};
    struct conclave_grant_options lock = {.wait_ms = 5000};
    struct conclave_grant grant = {0};
    enum conclave_status status = conclave_lease_open(c, &lease_options, &lock.lease);
    if (status == CONCLAVE_OK) status = conclave_grant_acquire(c, "the-file", &lock, &grant);
    *token = grant.token;
    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    return status;
}

// Returns the text in the file at the end; NULL: no cluster answers.
static const char *play(struct file *file) {
    conclave_t *ann = open_or_tell(), *bob = open_or_tell();
    uint64_t anns = 0, bobs = 0;
    bool played = false;
    if (ann && bob && acquire_lock(ann, &anns) == CONCLAVE_OK) {
        printf("  Ann holds the lock, and is paused\n");
        // Meanwhile nothing renews her lease.
        nanosleep(&(struct timespec){.tv_sec = 1, .tv_nsec = 300000000}, NULL);
        if (acquire_lock(bob, &bobs) == CONCLAVE_OK) {
            write_file(file, "Bob", "Bob's work", bobs);
            printf("  Ann wakes, and goes on where she was\n");
            write_file(file, "Ann", "Ann's old work", anns);
            played = true;
        }
    }
    conclave_close(ann);
    conclave_close(bob);
    return played ? file->text : NULL;
}

int main(void) {
    struct file bare = {0}, guarded = {.guarded = true};
    printf("Without a guard:\n");
    const char *text = play(&bare);
    if (!text) return 2;
    printf("  the file says \"%s\"\n\nWith a guard:\n", text);
    text = play(&guarded);
    if (!text) return 2;
    printf("  the file says \"%s\"\n", text);
    return strcmp(text, "Bob's work") == 0 ? 0 : 1;
}
