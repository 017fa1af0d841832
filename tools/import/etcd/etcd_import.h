// What the files of tools/import/etcd share only with each other.
#ifndef CONCLAVE_GATEWAY_ETCD_IMPORT_H
#define CONCLAVE_GATEWAY_ETCD_IMPORT_H

#include <stdatomic.h>

#include "differences.h"
#include "earlier.h"
#include "etcd.pb-c.h"
#include "events.h"
#include "grpc.h"
#include "import.h"
#include "room.h"
#include "scratch.h"
#include "target.h"
#include "writer.h"

// ---------------------------------------------------------------- source.c
// The connection to the etcd that is imported. The import only reads, so any request can be
// repeated: after a broken connection, a lost leader or an expired token, the request goes to the
// next endpoint.

#define SOURCE_REPLY_BYTES (32u << 20)

struct import_source;

struct source_method { // a gRPC method of etcd, and the type of its response
    const char *path;
    const ProtobufCMessageDescriptor *response;
};

// These end the program if etcd gives no answer within the timeout.
struct import_source *source_open(const struct import_options *options, uint32_t timeout_ms);
void source_close(struct import_source *source);
// Sends all requests at once. False: etcd has refused one, and all responses are NULL.
bool source_ask_all(struct import_source *source, struct source_method method,
                    const ProtobufCMessage *const *requests, void **responses, size_t count);
// The same for one request. NULL stands for an empty request.
void *source_ask(struct import_source *source, struct source_method method,
                 const ProtobufCMessage *request);
void source_free(void *response); // NULL is allowed
// Ends the program if an earlier header came from another etcd.
void source_check_cluster(struct import_source *source, const Etcd__ResponseHeader *header);

uint32_t source_status(const struct import_source *source);     // of the last refusal: GRPC_...
const char *source_trouble(const struct import_source *source); // the text of that refusal
// Prints the last refusal, and ends the program.
__attribute__((noreturn)) void source_fail(const struct import_source *source, const char *what);
uint64_t source_cluster(const struct import_source *source); // the cluster's id
uint64_t source_retries(const struct import_source *source);

// ---------------------------------------------------------------- leases.c
// The leases of etcd. The table is in memory, with about 100 bytes for each.

struct import_lease {
    int64_t id;
    int64_t ttl_s;           // as granted. 0: the lease had ended when etcd was first asked
    _Atomic uint64_t native; // the counterpart in the cluster. 0: there is none yet
    bool is_wanted;          // the lease is to be imported
    bool has_ended;          // in etcd, since its keys were read
};

struct leases {
    GHashTable *by_id;
    GPtrArray *wanted; // the leases that are imported
};

// Asks for the TTLs of all leases, before short ones end. If etcd does not let this user list
// them, the table begins empty. `wants_all`: also import the leases that have no keys.
struct leases leases_read(struct import_source *source, bool wants_all);
void leases_free(struct leases *leases);
// Marks a key's lease for the import. False: etcd lacks the lease, which has probably just ended.
bool leases_want(struct leases *leases, struct import_source *source, int64_t id);
struct import_lease *leases_find(const struct leases *leases, int64_t id); // NULL: unknown
// Asks etcd again, unless the lease is known to have ended.
bool lease_has_ended(struct import_lease *lease, struct import_source *source);

// ---------------------------------------------------------------- spool.c
// The keys of etcd at one revision, in a temporary file and in the order of their names. So etcd
// is read quickly and once, and may compact or change while the keys are written.

struct etcd_key {
    struct bytes name, value;
    int64_t created, modified, lease;
    uint64_t next; // from spool_read(): the offset of the following key
};

struct spool {                  // only spool.c changes the fields
    struct import_scratch file; // the first key has the offset 0, and the last ends at file.length
    struct events *events;      // the keys' creations and last changes
    uint64_t keys, bytes;       // of names and values
};

struct spool spool_open(void);
void spool_close(struct spool *spool);
void spool_add(struct spool *spool, const struct etcd_key *key);
struct etcd_key *spool_read(struct spool *spool, uint64_t offset); // free it with g_free()

// ---------------------------------------------------------------- copy.c
// A copy of the keys and leases of etcd, and what etcd has changed since.

struct copy {
    struct import_source *source;
    struct bytes prefix;
    struct spool spool;
    struct leases leases;
    int64_t revision;  // of etcd, at which the keys were read
    int64_t newest;    // the last revision that etcd has told
    uint64_t left_out; // keys whose lease had ended before its TTL could be read
    uint64_t expired;  // keys of the copy whose lease has ended in etcd since
    uint64_t restarts; // reads that began again, because etcd had compacted their revision
};

// The next two begin again if etcd compacts their revision, and end the program if that recurs.
void copy_create(struct copy *copy, struct import_source *source, struct bytes prefix);
// Adds a DIFFERENCE_CHANGED for each key that etcd has put or deleted since. The end of a lease
// does not count, because its client has been stopped for the move.
void copy_find_changes(struct copy *copy, struct differences *differences);
void copy_free(struct copy *copy);

// Reads a key of the copy in the form that the cluster stores. The result's `source` is a struct
// etcd_key. Its lease is also 0 if the cluster does not have the lease yet.
struct stored_key copy_read_stored(struct copy *copy, const struct target *target, uint64_t offset);

// ---------------------------------------------------------------- accounts.c
// The users and roles of etcd. They cannot be imported, because etcd does not tell passwords, and
// an identity of the cluster needs new credentials.

// Returns {"roles": [...], "users": [...]}, as docs/reference/importing.md describes them. Each has
// the commands that create it. If etcd does not tell them, both are null, and there is a warning.
json_t *accounts_read(struct import_source *source, struct bytes mirror_prefix);
void accounts_print(const json_t *accounts); // as commands and comments for a shell

// ---------------------------------------------------------------- extras.c
// The keys with the prefix that only the cluster has. Finding them takes 8 bytes for each key
// of the copy.

// Replaces the differences of the kind EXTRA. A survey has counted them.
void extras_name(struct target *target, struct copy *copy, uint64_t count,
                 struct differences *differences);
// Deletes the extra keys that have not changed since the import began, and returns their number.
uint64_t extras_delete(struct target *target, struct copy *copy);

// ---------------------------------------------------------------- grants.c
// Gives the leases of etcd their counterparts in the cluster, as a gateway would: a pausable lease,
// and the key for its id (mirror/names.h). They belong to the identity that imports.

// Sets `native` of the wanted leases that the cluster has already, and counts the others in
// `need`. Ends the program if an id is in use with another TTL.
void grants_find(struct target *target, const struct leases *leases, struct room_need *need);
void grants_make(struct target *target, const struct leases *leases); // grants the missing leases

// ---------------------------------------------------------------- pages.c
// Reads all keys of etcd that have a prefix, page by page and at one revision.

struct pages {
    struct import_source *source;
    struct bytes prefix;
    bool names_only;
    // Gets the keys in the order of their names. The callback may use the source.
    void (*on_key)(void *context, const struct etcd_key *key);
    void *context;
};

// Returns the revision, which was etcd's newest one at the beginning. 0: etcd has compacted that
// revision before the end.
int64_t pages_read(const struct pages *pages);
int64_t pages_newest_revision(struct import_source *source, struct bytes prefix);

// ---------------------------------------------------------------- renewer.c
// Renews the imported leases, whose clients are stopped. The renewer has a thread and a handle of
// its own, because the import can wait for etcd for longer than a lease lasts.

struct renewer;

// The renewer renews each wanted lease as soon as its `native` is set. No lease may become wanted
// from now on.
struct renewer *renewer_start(const struct target *target, const struct leases *leases);
// Renews all leases once more, so that their clients have a whole TTL. Warns if that has failed.
void renewer_stop(struct renewer *renewer);

// ---------------------------------------------------------------- replay.c
// Replays the events of etcd (events.h) in the cluster, with one commit for each revision of etcd.
// A creation puts the key with its final value, and a change puts it again.

// Writes the events from this revision of etcd on. The cluster must have all leases.
struct written replay_run(struct target *target, struct copy *copy, int64_t from);

// ---------------------------------------------------------------- revisions.c
// Lets gateways answer "compacted" for all revisions that clients can know from etcd. Gateways
// would otherwise take those revisions for a time at which the cluster was empty.

void revisions_retire(struct target *target, int64_t newest); // warns if that is not possible
void revisions_count_room(struct target *target, struct room_need *need); // retiring needs one key

// ---------------------------------------------------------------- summary.c
// The report of an import from etcd.

struct import_report {
    const char *result;
    const struct copy *copy;
    struct written written;
    uint64_t overwritten, deleted;
    struct differences differences;
    json_t *accounts;
};

void summary_print(const struct import_report *report);

// ---------------------------------------------------------------- survey.c
// Compares the cluster with the copy of etcd: values, leases, and the order of creations and last
// changes. The survey runs before an import, to find out what must be done, and afterwards as the
// proof.

struct import_survey {
    int64_t write_from; // all events from this revision of etcd on must be written. 0: none
    uint64_t extras;    // keys with the prefix that only the cluster has
};

// Replaces the differences of the kinds MISSING, CONTENT, ORDER and TOO_LARGE, and adds what the
// writes would take to `need`. Notes each key in `earlier`.
struct import_survey survey_run(struct target *target, struct copy *copy, const char *phase,
                                struct differences *differences, struct room_need *need,
                                struct earlier *earlier);

#endif
