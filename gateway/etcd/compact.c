// Compact. The revision is stored in the cluster, so that all gateways with this prefix forget the same history.
#include "service.h"

struct compaction {
    struct job job;
    struct rpc_call *call;
    int64_t revision;
    enum etcd_error error;
};

static void make_plan(struct job *job) {
    struct compaction *compaction = (struct compaction *)job;
    struct stored_name name = names_of_compaction(mirror_prefix(job->plan.mirror));
    const struct version *last = plan_read_internal(&job->plan, stored_bytes(&name));
    int64_t before = last != NULL ? (int64_t)names_read_number(version_value(last)) : -1;
    compaction->error = !upstream_may(job->upstream, WIRE_MAY_WRITE, (struct range){0})
                            ? ETCD_PERMISSION_DENIED
                        : compaction->revision <= before              ? ETCD_COMPACTED
                        : compaction->revision > (int64_t)job->before ? ETCD_FUTURE_REVISION
                                                                      : ETCD_OK;
    if (compaction->error != ETCD_OK) return;
    const struct bytes value = {(const uint8_t *)&compaction->revision,
                                sizeof compaction->revision};
    plan_put(&job->plan, stored_bytes(&name), value, 0, CONCLAVE_STEP_INTERNAL);
}

// The barrier makes the compaction visible to serializable reads too.
static void finish(struct job *job, enum wire_status_code status) {
    g_autofree struct compaction *compaction = (struct compaction *)job;
    // etcd's manual says to compact when there is no space, so this must not fail then.
    if (status == WIRE_FULL) {
        mirror_compact(job->upstream->keyspace->mirror, (uint64_t)compaction->revision);
        status = WIRE_OK;
    }
    enum etcd_error error = status != WIRE_OK ? etcd_error_of(status) : compaction->error;
    if (error == ETCD_PERMISSION_DENIED && status == WIRE_OK)
        (void)denials_check(job->upstream, WIRE_MAY_WRITE, (struct range){0});
    if (error == ETCD_OK)
        etcd_reply_after_sync(compaction->call);
    else
        etcd_finish(compaction->call, error);
}

void kv_compact(struct rpc_call *call, const ProtobufCMessage *request) {
    struct compaction *compaction = g_new(struct compaction, 1);
    *compaction = (struct compaction){{rpc_user(call), make_plan, finish},
                                      call,
                                      ((const Etcd__CompactionRequest *)request)->revision};
    job_run(&compaction->job);
}
