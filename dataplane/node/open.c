// Opens the consensus stage: takes the memory for all its tables, and rebuilds log and state from
// the disk.
#include "open.h"

#include <stdio.h>

#include "bft/bft_protocol.h"
#include "core/work_ahead.h"
#include "members.h"
#include "raft/raft_protocol.h"

// ---------------------------------------------------------------- tables

// A table has pages for this much more than it uses. No table grows that fast between two calls of
// node_provide_memory().
#define AHEAD_BYTES (4u << 20)

bool stage_consensus_create(struct stage_consensus *stage, const struct node_options *o,
                            char error[256]) {
    struct core *core = &stage->core;
    core_create(core, o);
    void *memory = node_memory_reserve(&core->memory, machine_bytes(&o->limits), true, error);
    if (memory == NULL) return false;
    stage->machine = machine_create(memory, &o->limits);
    if (o->slice_work == 0) core->options.slice_work = NODE_SLICE_WORK;
    machine_set_slice(stage->machine, core->options.slice_work);
    stage->protocol = o->bft.keys != NULL ? &bft_protocol : &raft_protocol;
    stage->context = stage->protocol->create(stage, error);
    if (stage->context == NULL) return false;
    stage->watches = watches_create(core, stage->machine, error);
    stage->service = service_create(core, stage->machine, error);
    return stage->watches != NULL && stage->service != NULL;
}

// From the lowest part to the highest: each gets only parts that exist already.
bool stage_consensus_open(struct stage_consensus *stage, const struct consensus_links *links,
                          const struct store_recovered *found, char error[256]) {
    struct core *core = &stage->core;
    struct machine *machine = stage->machine;
    struct comms *comms = stage->comms = comms_open(core, machine, &links->comms, error);
    stage->writer = writer_open(core, links->wal, error);
    if (comms == NULL || stage->writer == NULL) return false;
    stage->audit = audit_open(core, comms, machine, error);
    watches_connect(stage->watches, comms);
    stage->snapshots = snapshots_open(core, comms, stage->writer, machine, error);
    if (stage->audit == NULL || stage->snapshots == NULL) return false;
    const struct service_parts parts = {.comms = comms,
                                        .audit = stage->audit,
                                        .watches = stage->watches,
                                        .snapshots = stage->snapshots,
                                        .counters = links->counters};
    service_open(stage->service, &parts);
    return reports_open(&stage->reports, core, comms, stage->service, machine, error) &&
           stage->protocol->open(stage->context, links, found, error);
}

void stage_consensus_provide_memory(struct stage_consensus *stage) {
    struct machine_region regions[MACHINE_REGIONS + SERVICE_REGIONS];
    struct machine_slots slots = machine_regions(stage->machine, AHEAD_BYTES, regions);
    service_regions(stage->service, slots, regions + MACHINE_REGIONS);
    for (uint32_t i = 0; i < MACHINE_REGIONS + SERVICE_REGIONS; i++)
        node_memory_provide(regions[i].start, regions[i].bytes, &stage->provided[i]);
}

void stage_consensus_close(struct stage_consensus *stage) {
    comms_close(stage->comms);
    node_memory_return_all(&stage->core.memory);
}

// ---------------------------------------------------------------- recovery

static uint64_t read_clock(const struct stage_consensus *stage) {
    return stage->core.options.clock != NULL
               ? stage->core.options.clock(stage->core.options.clock_context)
               : 0;
}

static void begin_loading(void *context) {
    struct stage_consensus *stage = context;
    stage->load_began_ns = read_clock(stage);
    stage->protocol->begin_loading(stage->context);
    machine_restore_begin(stage->machine);
}

static void load_bytes(void *context, const void *bytes, uint32_t length) {
    struct stage_consensus *stage = context;
    (void)machine_restore_write(stage->machine, bytes, length); // its end reports a failure
    stage->protocol->load_bytes(stage->context, bytes, length);
    stage->load_ns = read_clock(stage) - stage->load_began_ns;
}

static void end_loading(void *context) {
    struct stage_consensus *stage = context;
    __atomic_store_n(&stage->loaded, true, __ATOMIC_RELEASE);
}

bool stage_consensus_index(struct stage_consensus *stage) {
    return __atomic_load_n(&stage->loaded, __ATOMIC_ACQUIRE) &&
           machine_restore_step(stage->machine);
}

struct store_loader stage_consensus_loader(struct stage_consensus *stage) {
    return (struct store_loader){begin_loading, load_bytes, end_loading, stage};
}

static bool recover_snapshot(struct stage_consensus *stage, const struct store_recovered *found,
                             char error[256]) {
    uint64_t began_ns = read_clock(stage);
    // This drops what has been loaded from a snapshot that turned out to be damaged.
    if (found->snapshot_index == 0) machine_restore_begin(stage->machine);
    bool fits = machine_restore_end(stage->machine);
    if (found->snapshot_index == 0) return true;
    if (!fits || machine_applied(stage->machine) != found->snapshot_index) {
        snprintf(error, 256, "this node cannot load its snapshot: %s",
                 machine_restore_is_too_new(stage->machine)
                     ? TOO_OLD_TEXT
                     : "the content is not valid. Run 'conclave doctor' on the data directory");
        return false;
    }
    stage->protocol->restore_snapshot(stage->context, found);
    core_count(&stage->core, CONSENSUS_COUNT_LOAD_US,
               (stage->load_ns + read_clock(stage) - began_ns) / 1000);
    return true;
}

struct replay {
    struct stage_consensus *stage;
    uint64_t stopped_at; // index of an entry that does not fit into memory. 0: none
    bool too_new;        // it is a table of members that this release cannot read
};

static bool replay_entry(void *context, uint64_t index, const struct raft_entry *entry) {
    struct replay *replay = context;
    if (replay->stage->protocol->restore_entry(replay->stage->context, index, entry)) return true;
    replay->stopped_at = index;
    replay->too_new =
        entry->type == RAFT_ENTRY_MEMBERS && !members_are_sound(entry->data, entry->length);
    return false;
}

static bool recover_log(struct stage_consensus *stage, struct store *store, char error[256]) {
    struct replay replay = {.stage = stage};
    int result = store_replay(store, replay_entry, &replay);
    if (result < 0)
        snprintf(error, 256,
                 "cannot read the log on disk: %s. Check the disk, then start this node again",
                 strerror(-result));
    else if (replay.too_new)
        snprintf(error, 256, "this node cannot read log entry %llu: " TOO_OLD_TEXT,
                 (unsigned long long)replay.stopped_at);
    else if (replay.stopped_at != 0)
        snprintf(error, 256,
                 "log entry %llu does not fit into memory. If [raft] log_entries or log_size was "
                 "lowered, set the old value again",
                 (unsigned long long)replay.stopped_at);
    return result >= 0 && replay.stopped_at == 0;
}

bool stage_consensus_recover(struct stage_consensus *stage, struct store *store,
                             const struct store_recovered *found, uint64_t now_ns,
                             char error[256]) {
    bool on_disk = !stage->core.options.memory;
    stage->core.started_ns = stage->core.now_ns = now_ns;
    if (stage->core.failure != NULL) { // its tables could not grow for the snapshot
        snprintf(error, 256, "%s", stage->core.failure);
        return false;
    }
    if (on_disk && !recover_snapshot(stage, found, error)) return false;
    if (on_disk && !recover_log(stage, store, error)) return false;
    audit_begin(stage->audit, replica_last(&stage->core.replica));
    machine_note_start(stage->machine, replica_last(&stage->core.replica));
    snapshots_begin(stage->snapshots, found);
    stage->protocol->start(stage->context, store, found);
    watches_begin(stage->watches);
    return true;
}
