// What the files of this folder share.
#ifndef CONCLAVE_GATEWAY_CLUSTER_INTERNAL_H
#define CONCLAVE_GATEWAY_CLUSTER_INTERNAL_H

#include "gateway_api.h"
#include "handles.h"
#include "logging.h"

#define LOG_PAUSE_NS (5 * SECOND_NS) // between log lines about a load or a failure

struct credentials_state {     // of the gateway's own credentials
    uint64_t end_s;            // when they expire, since 1970. 0: not known
    uint64_t version, look_ns; // of their file, and when to check the file again
    uint64_t failures;         // to use their file, in a row
    bool was_refused;          // in the syncer's last failure
};

struct cluster {
    const struct cluster_options *options;
    struct event_base *loop;
    struct keyspace keyspace;
    struct syncer *syncer;
    struct mirror_file *file;       // NULL: no file
    struct event *tick, *more_work; // the second writes the next part of the file
    GQueue handles, woken;          // all handles, and those with something to send
    char *group_name;
    uint64_t generation;        // of the mirror when it was last opened
    bool was_ready, has_failed; // `ready` and `failed` of the options have been called
    struct credentials_state credentials;
    uint64_t began_ns, told_ns;  // of the load, and of the last log line about it
    uint64_t failed_ns, full_ns; // of the last log lines about a failure, and about a lack of room
};

// credentials.c
void credentials_tick(struct cluster *cluster);
void credentials_note_failure(struct cluster *cluster, enum wire_status_code status);

// handles.c
void handles_flush(struct cluster *cluster);
void handles_close(struct cluster *cluster); // ends their requests, but frees nothing

// ---------------------------------------------------------------- mirror_file.c
// The mirror's file. It lets clients continue their watches at old revisions after the gateway has
// restarted.
//
// The file is an image (mirror/image.h). It is only a cache, so it is never synced, and errors only
// cause a warning. When it has grown to twice its first size, a new one is written beside it, in
// small steps.

// Locks the directory. NULL: `error` says what to do.
struct mirror_file *mirror_file_open(const char *directory, bool is_secure, struct mirror *mirror,
                                     char error[256]);
// Fills the empty mirror from the file, if there is one.
struct image_content mirror_file_read(struct mirror_file *file, const struct image_pause *pause);
// Writes a part of what the file lacks. True: there is more to write.
bool mirror_file_work(struct mirror_file *file, struct origin origin, uint64_t now_ns);
void mirror_file_close(struct mirror_file *file);

#endif
