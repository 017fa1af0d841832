// Maintenance.Snapshot: a backup of Conclave, in the wrapping that etcd's clients check. They want a multiple of
// 512 bytes, and then its SHA-256. Readers of backups ignore what follows the last group.
#include <conclave/groups.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "cluster/handles.h"
#include "common/metrics.h"
#include "logging.h"
#include "long_call.h"
#include "snapshot_copy.h"

#define CHUNK_BYTES  (32 * KIB) // as in etcd
#define SECTOR_BYTES 512u
#define DIGEST_BYTES 32u

struct snapshot {
    struct long_call long_call;
    struct snapshot_parameters parameters;
    int file;
    uint64_t bytes, sent; // `bytes` is 0 until the file is complete
    GChecksum *hash;
    uint64_t taken_s;
};

static const char *directory_of(const struct snapshot *snapshot) {
    const char *directory = snapshot->long_call.etcd->options->directory;
    return directory != NULL ? directory : g_get_tmp_dir();
}

static void fail_with_errno(struct snapshot *snapshot) {
    log_line(LEVEL_WARNING,
             "cannot keep a backup in %s: %s. Make room there, or set [mirror] data_dir",
             directory_of(snapshot), g_strerror(errno));
    long_call_end(&snapshot->long_call, ETCD_SNAPSHOT_FAILED);
}

static void send_blob(struct snapshot *snapshot, struct bytes blob) {
    char version[] = ETCD_VERSION;
    Etcd__SnapshotResponse response = ETCD__SNAPSHOT_RESPONSE__INIT;
    response.remaining_bytes = snapshot->bytes - snapshot->sent;
    response.blob = etcd_data(blob);
    response.version = version;
    rpc_send(snapshot->long_call.call, &response.base);
}

// The backup is good whatever the answer is.
static void on_answer(void *context, const struct engine_result *result) {
    (void)long_call_let_go(context);
}

static void tell_cluster(struct snapshot *snapshot) {
    struct long_call *long_call = &snapshot->long_call;
    const struct engine_call call = {.op = WIRE_OP_BACKUP_SAVED, .taken_s = snapshot->taken_s};
    for (uint32_t i = 0; i < conclave_groups(upstream_handle(long_call->upstream)); i++) {
        struct upstream *to =
            users_upstream_to_group(snapshot->parameters.users, long_call->upstream, i);
        long_call_hold(long_call);
        if (to == NULL || upstream_call(to, &call, on_answer, long_call) != WIRE_OK)
            (void)long_call_let_go(long_call);
    }
}

static void send_more(struct long_call *long_call) {
    struct snapshot *snapshot = (struct snapshot *)long_call;
    uint8_t chunk[CHUNK_BYTES];
    while (snapshot->bytes != 0 && long_call_can_send(long_call)) {
        if (snapshot->sent == snapshot->bytes) {
            g_checksum_get_digest(snapshot->hash, chunk, &(gsize){DIGEST_BYTES});
            send_blob(snapshot, (struct bytes){chunk, DIGEST_BYTES});
            metrics[COUNT_SNAPSHOTS]++;
            tell_cluster(snapshot);
            long_call_end(long_call, ETCD_OK);
            return;
        }
        ssize_t got = pread(snapshot->file, chunk, sizeof chunk, (off_t)snapshot->sent);
        if (got <= 0) {
            fail_with_errno(snapshot);
            return;
        }
        g_checksum_update(snapshot->hash, chunk, got);
        snapshot->sent += (uint64_t)got;
        send_blob(snapshot, (struct bytes){chunk, (size_t)got});
    }
}

// Only a caller with the permission gets here, so nobody else can keep the others from their backups.
static int open_file(void *context) {
    struct snapshot *snapshot = context;
    struct etcd *etcd = snapshot->long_call.etcd;
    if (etcd->has_snapshot) {
        long_call_end(&snapshot->long_call, ETCD_SNAPSHOT_BUSY);
        return -1;
    }
    g_autofree char *path = g_build_filename(directory_of(snapshot), "backup-XXXXXX", NULL);
    snapshot->file = g_mkstemp_full(path, O_RDWR | O_CLOEXEC, 0600);
    etcd->has_snapshot = snapshot->file >= 0;
    if (etcd->has_snapshot) (void)unlink(path);
    return snapshot->file;
}

static void on_copy(void *context, enum wire_status_code status, uint64_t bytes) {
    struct snapshot *snapshot = context;
    struct long_call *long_call = &snapshot->long_call;
    bytes += -bytes % SECTOR_BYTES;
    if (!long_call_let_go(long_call)) return;
    if (status == ENGINE_SYSTEM ||
        (status == WIRE_OK && ftruncate(snapshot->file, (off_t)bytes) != 0)) {
        fail_with_errno(snapshot);
    } else if (status != WIRE_OK) {
        long_call_end(long_call, status == WIRE_COMPACTED ? ETCD_TIMEOUT : etcd_error_of(status));
    } else {
        snapshot->bytes = bytes;
        send_more(long_call);
    }
}

static void stop(struct long_call *long_call) {
    struct snapshot *snapshot = (struct snapshot *)long_call;
    snapshot->parameters.is_cancelled = true;
    metrics[COUNT_SNAPSHOTS_FAILED] += long_call->error != ETCD_OK;
}

static void clear(struct long_call *long_call) {
    struct snapshot *snapshot = (struct snapshot *)long_call;
    g_checksum_free(snapshot->hash);
    if (snapshot->file < 0) return;
    close(snapshot->file);
    long_call->etcd->has_snapshot = false;
}

void snapshot_call(struct rpc_call *call, const ProtobufCMessage *request) {
    static const struct long_call_hooks hooks = {send_more, .stop = stop, .clear = clear};
    struct snapshot *snapshot = long_call_begin(call, &hooks, sizeof *snapshot);
    struct long_call *long_call = &snapshot->long_call;
    snapshot->parameters = (struct snapshot_parameters){long_call->etcd->users, long_call->upstream,
                                                        open_file, on_copy, snapshot};
    snapshot->file = -1;
    snapshot->taken_s = (uint64_t)time(NULL);
    snapshot->hash = g_checksum_new(G_CHECKSUM_SHA256);
    long_call_hold(long_call);
    snapshot_copy(&snapshot->parameters);
}
