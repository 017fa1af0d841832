// Writes the gateway's *marker*: a key that outlives its lease, by which the health check reports
// the gateway as gone. A graceful stop deletes the marker, in registry_leave().
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "registrar.h"

#define REFRESH_NS (3600 * SECOND_NS)
#define REST_NS    SECOND_NS        // for the mirror to get what was written
#define REFUSED_NS (60 * SECOND_NS) // clients need the room more

static struct registrar *registrar_of(struct job *job) {
    return OBJECT_OF(job, registrar, marker.job);
}

static struct registry_name name_of_marker(const struct registrar *registrar) {
    const char *own = registrar->options->entry.name;
    struct bytes prefix = mirror_prefix(registrar->keyspace->mirror);
    return registry_name_of_marker(prefix.data, prefix.length, XXH3_64bits(own, strlen(own)));
}

static bool is_in_mirror(const struct registrar *registrar) {
    struct registry_name name = name_of_marker(registrar);
    return mirror_get_internal(registrar->keyspace->mirror, registrar_name(&name)) != NULL;
}

static void plan_marker(struct job *job) {
    const struct registrar *registrar = registrar_of(job);
    struct registry_name name = name_of_marker(registrar);
    uint8_t value[REGISTRY_VALUE_BYTES];
    if (registrar->marker.is_given_up) {
        plan_delete_internal(&job->plan, registrar_name(&name));
        return;
    }
    plan_put_as(
        &job->plan, registrar_name(&name),
        (struct bytes){value, registry_write_entry(&registrar->options->entry, value)},
        (struct conclave_step){.flags = CONCLAVE_STEP_INTERNAL, .ttl_ms = REGISTRY_MARKER_MS});
}

static void finish_marker(struct job *job, enum wire_status_code status) {
    struct registrar *registrar = registrar_of(job);
    struct marker *marker = &registrar->marker;
    uint64_t now_ns = keyspace_now_ns(registrar->keyspace);
    marker->is_writing = false;
    marker->was_tried = true;
    marker->retry_ns =
        now_ns + (status == WIRE_FULL || status == WIRE_DENIED ? REFUSED_NS : REST_NS);
    marker->refresh_ns = status == WIRE_OK ? now_ns + REFRESH_NS : 0;
    metrics[COUNT_REGISTRY_FAILURES] += status != WIRE_OK;
    registrar->work_ns = 0;
}

static void start_job(struct registrar *registrar) {
    struct marker *marker = &registrar->marker;
    marker->is_writing = true;
    marker->job =
        (struct job){registrar->keyspace->own, plan_marker, finish_marker, .is_own = true};
    job_run(&marker->job);
}

// The entry and the clock come first, in case the cluster has little room. A gateway with the same
// name can delete the marker, and so can an operator while this one is cut off.
static bool is_due(const struct registrar *registrar, uint64_t now_ns) {
    const struct marker *marker = &registrar->marker;
    return registry_lease(registrar) != 0 &&
           (registrar->time.has_time || registrar->time.has_failed) && now_ns >= marker->retry_ns &&
           (now_ns >= marker->refresh_ns || !is_in_mirror(registrar));
}

void marker_work(struct registrar *registrar, uint64_t now_ns) {
    struct marker *marker = &registrar->marker;
    bool is_open = mirror_state(registrar->keyspace->mirror)->open;
    if (marker->is_writing || marker->is_given_up) return;
    marker->is_given_up = registrar->listing.leave_ns != 0;
    if (!is_open) return;
    if (marker->is_given_up ? marker->was_tried || is_in_mirror(registrar)
                            : is_due(registrar, now_ns))
        start_job(registrar);
}
