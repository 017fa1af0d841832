// Puts a node together: the store, the three stages, and the rings between them. After node_open(),
// a node allocates nothing, unless it adopts larger limits.
#include "node.h"

#include <pthread.h>
#include <stdio.h>

#include "edge/edge.h"
#include "open.h"
#include "persist/persist.h"
#include "rings/rings.h"

enum node_ring {
    PORT_TO_CONSENSUS,
    CONSENSUS_TO_PORT_EMPTY,
    CONSENSUS_TO_PORT,
    PORT_TO_CONSENSUS_EMPTY,
    CONSENSUS_TO_WAL,
    WAL_TO_CONSENSUS,
    NODE_RINGS
};

struct node {
    struct stage_port port;
    _Alignas(64) struct stage_consensus consensus;
    uint64_t polled_ns; // the time that the caller has last given to consensus
    _Alignas(64) struct stage_wal wal;
    struct counters counters;
    struct node_memory memory; // includes this struct
    struct node_memory port_memory, wal_memory;
    struct rte_ring *rings[NODE_RINGS];
    struct store_recovered recovered;
    pthread_mutex_t tables_lock; // keeps other threads away from tables that move
};

// ---------------------------------------------------------------- counters

static uint64_t read_atomic(const void *owner, uint32_t index) {
    const _Atomic uint64_t *counters = owner;
    return atomic_load_explicit(&counters[index], memory_order_relaxed);
}
static const char *port_name(uint32_t i) {
    return port_counter_name((enum port_counter)i);
}

static void list_counters(struct node *node, struct port *port) {
    const struct stage_consensus *stage = &node->consensus;
    const struct counter_group groups[] = {
        {"port", PORT_COUNTERS, port_name, read_atomic, port->counters},
        {"frame", STAGE_PORT_COUNTERS, stage_port_counter_name, read_atomic, node->port.counters},
        {"node", CONSENSUS_COUNTERS, consensus_counter_name, read_atomic, stage->core.counters},
        stage->protocol->core_counters(stage->context),
        {"wal", STAGE_WAL_COUNTERS, stage_wal_counter_name, read_atomic, node->wal.counters},
        {"security", GATE_COUNTERS, gate_counter_name, gate_counter, node->port.gate},
    };
    for (uint32_t i = 0; i < sizeof groups / sizeof groups[0]; i++)
        counters_add(&node->counters, &groups[i]);
    stage->protocol->add_counters(stage->context, &node->counters);
}

// ---------------------------------------------------------------- opening

static bool open_rings(struct node *node, char error[256]) {
    static const struct {
        const char *name;
        uint32_t capacity;
    } rings[NODE_RINGS] = {
        [PORT_TO_CONSENSUS] = {"port_to_consensus", STAGE_RX_PACKETS},
        [CONSENSUS_TO_PORT_EMPTY] = {"consensus_to_port_empty", STAGE_RX_PACKETS},
        [CONSENSUS_TO_PORT] = {"consensus_to_port", OUTBOX_PACKETS},
        [PORT_TO_CONSENSUS_EMPTY] = {"port_to_consensus_empty", OUTBOX_PACKETS},
        [CONSENSUS_TO_WAL] = {"consensus_to_wal", STAGE_WAL_REQUESTS},
        [WAL_TO_CONSENSUS] = {"wal_to_consensus", STAGE_WAL_REQUESTS},
    };
    for (uint32_t i = 0; i < NODE_RINGS; i++) {
        node->rings[i] = ring_create(rings[i].name, rings[i].capacity);
        if (node->rings[i] != NULL) continue;
        snprintf(error, 256, "cannot create the ring %s: not enough memory", rings[i].name);
        return false;
    }
    return true;
}

static bool open_store(struct node *node, struct node_options *o, char error[256]) {
    struct store_options store = {
        .disk = o->disk,
        .cluster = o->cluster,
        .group = o->group | node->consensus.protocol->store_mark,
        .node = o->id,
        .node_count = o->node_count,
        .nodes_may_differ = node->consensus.protocol->members_may_change,
        .random = o->seed,
        .memory = o->memory,
        .segment_bytes = o->segment_bytes,
        .segment_count = o->segment_count,
        .log_bytes = o->log_bytes,
        .log_entries = o->log_entries,
        .log_may_grow = node->consensus.protocol->logs_may_differ,
        .loader = stage_consensus_loader(&node->consensus),
    };
    for (uint32_t i = 0; i < o->node_count; i++) store.nodes[i] = o->nodes[i].id;
    void *memory = node_memory_take(&node->wal_memory, store_bytes(&store), error);
    if (memory == NULL) return false;
    if (store_open(memory, &store, &node->wal.store, &node->recovered, error) != 0) {
        node->wal.store = NULL;
        return false;
    }
    o->log_bytes = node->recovered.sizes.log_bytes;
    o->log_entries = node->recovered.sizes.log_entries;
    node->wal.from_consensus = node->rings[CONSENSUS_TO_WAL];
    node->wal.to_consensus = node->rings[WAL_TO_CONSENSUS];
    // With fewer writes in an election timeout, the disk would count as stalled.
    uint32_t least = (uint32_t)(4 * SECOND_NS / o->election_ns) + 1;
    node->wal.budget = write_budget_of(o->memory ? WRITE_BUDGET_OFF : o->write_budget,
                                       wire_group_count(o->group), least);
    stage_wal_begin(&node->wal, o->memory);
    return true;
}

static bool open_gate(struct node *node, const struct node_options *o, char error[256]) {
    struct stage_handshakes *held = node_memory_take(&node->port_memory, sizeof *held, error);
    struct gate *gate = held != NULL ? gate_open(o, &node->port_memory, error) : NULL;
    if (gate != NULL) stage_port_set_gate(&node->port, gate, held);
    return gate != NULL;
}

static bool open_port(struct node *node, const struct node_options *o, char error[256]) {
    struct stage_port *port = &node->port;
    port->port = o->port;
    port->cluster = o->cluster;
    port->group = o->group;
    port->node = o->id;
    port->ticks = o->ticks;
    port->to_consensus = node->rings[PORT_TO_CONSENSUS];
    port->from_consensus_empty = node->rings[CONSENSUS_TO_PORT_EMPTY];
    port->from_consensus = node->rings[CONSENSUS_TO_PORT];
    port->to_consensus_empty = node->rings[PORT_TO_CONSENSUS_EMPTY];
    port->busy = node_memory_take(&node->port_memory, sizeof *port->busy, error);
    if (port->busy == NULL) return false;
    port->narrow = node_memory_take(&node->port_memory, sizeof *port->narrow, error);
    if (port->narrow == NULL) return false;
    if (o->security.handshakes != NULL && !open_gate(node, o, error)) return false;
    explicit_bzero(node->consensus.core.options.security.seed, sizeof o->security.seed);
    static_assert(STAGE_HELD_PACKETS >= STAGE_HELD_COPIES + OUTBOX_PACKETS, "all packets can wait");
    if (packet_pool_create(&port->pool, STAGE_RX_PACKETS) &&
        packet_pool_create(&port->held.copies, STAGE_HELD_COPIES))
        return true;
    snprintf(error, 256, "not enough memory for the packets that this node receives");
    return false;
}

static bool open_consensus(struct node *node, char error[256]) {
    const struct consensus_links links = {
        .comms = {.from_port = node->rings[PORT_TO_CONSENSUS],
                  .to_port_empty = node->rings[CONSENSUS_TO_PORT_EMPTY],
                  .to_port = node->rings[CONSENSUS_TO_PORT],
                  .from_port_empty = node->rings[PORT_TO_CONSENSUS_EMPTY],
                  .gate = node->port.gate},
        .wal = &node->wal,
        .port_traced = &node->port.traced,
        .counters = &node->counters,
    };
    return stage_consensus_open(&node->consensus, &links, &node->recovered, error);
}

static void grow(void *context, const struct machine_limits *limits) {
    struct node *node = context;
    pthread_mutex_lock(&node->tables_lock);
    stage_consensus_grow(&node->consensus, limits, node->port.gate, &node->port_memory);
    const struct node_options *o = &node->consensus.core.options;
    if (o->port->ops->grow != NULL) o->port->ops->grow(o->port, limits->sessions + o->watches);
    pthread_mutex_unlock(&node->tables_lock);
}

struct node *node_create(const struct node_options *options, char error[256]) {
    struct node_memory memory = {.allocator = options->allocator};
    struct node *node = node_memory_take(&memory, sizeof *node, error);
    if (node == NULL) return NULL;
    node->memory = memory;
    node->port_memory.allocator = node->wal_memory.allocator = options->allocator;
    pthread_mutex_init(&node->tables_lock, NULL);
    if (open_rings(node, error) && stage_consensus_create(&node->consensus, options, error)) {
        machine_set_grower(node->consensus.machine, grow, node);
        return node;
    }
    node_close(node);
    return NULL;
}

bool node_read_disk(struct node *node, char error[256]) {
    struct node_options *options = &node->consensus.core.options;
    return open_store(node, options, error) && open_port(node, options, error) &&
           open_consensus(node, error);
}

bool node_help(struct node *node) {
    node_provide_memory(node);
    return stage_consensus_index(&node->consensus);
}

bool node_recover(struct node *node, uint64_t now_ns, char error[256]) {
    if (!stage_consensus_recover(&node->consensus, node->wal.store, &node->recovered, now_ns,
                                 error))
        return false;
    list_counters(node, node->port.port);
    return true;
}

struct node *node_open(const struct node_options *options, uint64_t now_ns, char error[256]) {
    struct node *node = node_create(options, error);
    if (node == NULL || (node_read_disk(node, error) && node_recover(node, now_ns, error)))
        return node;
    node_close(node);
    return NULL;
}

void node_provide_memory(struct node *node) {
    pthread_mutex_lock(&node->tables_lock);
    stage_consensus_provide_memory(&node->consensus);
    pthread_mutex_unlock(&node->tables_lock);
}

void node_each_region(struct node *node, node_region_fn fn, void *context) {
    const struct node_memory *memories[STAGES] = {[STAGE_PORT] = &node->port_memory,
                                                  [STAGE_CONSENSUS] = &node->consensus.core.memory,
                                                  [STAGE_WAL] = &node->wal_memory};
    const struct packet_pool *pool = &node->port.pool;
    pthread_mutex_lock(&node->tables_lock);
    for (enum node_stage stage = 0; stage < STAGES; stage++)
        for (uint32_t i = 0; i < memories[stage]->count; i++)
            fn(context, stage, memories[stage]->blocks[i].start, memories[stage]->blocks[i].bytes);
    pthread_mutex_unlock(&node->tables_lock);
    fn(context, STAGE_PORT, pool->packets, pool->total * sizeof *pool->packets);
}

uint64_t node_reserve_space(struct node *node, uint64_t state_bytes) {
    if (node->consensus.core.options.memory) return 0;
    return snapshots_reserve_space(node->consensus.snapshots, node->wal.store, state_bytes);
}

void node_set_addresses(struct node *node, uint16_t id, const uint64_t *endpoints, uint32_t count) {
    comms_set_addresses(node->consensus.comms, id, endpoints, count);
}

void node_follow_members(struct node *node, const struct wire_members *first) {
    node->consensus.protocol->follow_members(node->consensus.context, first);
}

void node_rest(struct node *node) {
    store_rest(node->wal.store);
}

void node_close(struct node *node) {
    struct node_memory memory = node->memory; // a copy, because `node` is part of this memory
    if (node->wal.store != NULL) store_close(node->wal.store);
    stage_consensus_close(&node->consensus);
    packet_pool_destroy(&node->port.pool);
    packet_pool_destroy(&node->port.held.copies);
    gate_close(node->port.gate);
    for (uint32_t i = 0; i < NODE_RINGS; i++) ring_destroy(node->rings[i]);
    node_memory_return_all(&node->port_memory);
    node_memory_return_all(&node->wal_memory);
    pthread_mutex_destroy(&node->tables_lock);
    node_memory_return_all(&memory);
}

// ---------------------------------------------------------------- polling

uint32_t node_poll_port(struct node *node, uint64_t now_ns) {
    return stage_port_poll(&node->port, now_ns);
}
uint32_t node_poll_consensus(struct node *node, uint64_t now_ns) {
    node->polled_ns = now_ns;
    return stage_consensus_poll(&node->consensus, now_ns);
}
uint32_t node_force_consensus(struct node *node, uint64_t now_ns) {
    return stage_consensus_force(&node->consensus, now_ns);
}
uint32_t node_poll_wal(struct node *node, uint64_t now_ns) {
    return stage_wal_poll(&node->wal, now_ns);
}

// Not with the stage's own time, which may be ahead of the next one that the port stage gets.
static void send_frames(void *context) {
    struct node *node = context;
    (void)stage_port_send(&node->port, node->polled_ns);
}
void node_share_thread(struct node *node) {
    comms_share_thread(node->consensus.comms, send_frames, node);
}
uint32_t node_send_port(struct node *node, uint64_t now_ns) {
    return stage_port_send(&node->port, now_ns);
}
uint32_t node_complete_consensus(struct node *node, uint64_t now_ns) {
    if (ring_is_empty(node->wal.to_consensus)) return 0;
    return node_poll_consensus(node, now_ns);
}

uint64_t node_wake_port(const struct node *node) {
    // The thread that does handshakes can't wake this stage.
    bool awaits = node->port.gate != NULL && handshake_queue_is_busy(node->port.gate->handshakes);
    if (awaits || !ring_is_empty(node->port.from_consensus)) return 0;
    return stage_port_holds_frames(&node->port) ? node->port.held.retry_ns : UINT64_MAX;
}
uint64_t node_wake_consensus(const struct node *node) {
    return stage_consensus_wake_ns(&node->consensus);
}
uint64_t node_wake_wal(const struct node *node) {
    return stage_wal_wake_ns(&node->wal);
}

// ---------------------------------------------------------------- reporting

const char *node_failure(const struct node *node) {
    return __atomic_load_n(&node->consensus.core.failure, __ATOMIC_ACQUIRE);
}
bool node_leads(const struct node *node) {
    return replica_role(node_replica(node)) == WIRE_ROLE_LEADER;
}
struct node_leader node_followed_leader(const struct node *node) {
    return node->consensus.protocol->followed_leader(node->consensus.context);
}
uint64_t node_endpoint_of(const struct node *node, uint16_t id) {
    return comms_endpoint_of(node->consensus.comms, id);
}
void node_tell_leader_gone(struct node *node, uint64_t term) {
    stage_consensus_tell_leader_gone(&node->consensus, term);
}
void node_count_unreachable_beacon(struct node *node) {
    core_count(&node->consensus.core, CONSENSUS_COUNT_BEACON_UNREACHABLE, 1);
}
uint64_t node_requests(const struct node *node) {
    return node->consensus.core.counters[CONSENSUS_COUNT_REQUESTS];
}
void node_status(const struct node *node, struct wire_status *status) {
    service_status(node->consensus.service, status);
}
void node_health(const struct node *node, struct wire_health *health) {
    service_health(node->consensus.service, health);
}
struct wire_release node_version(const struct node *node) {
    return service_version(node->consensus.service);
}
void node_hold_level(struct node *node, bool holds) {
    atomic_store_explicit(&node->consensus.core.holds_level, holds, memory_order_relaxed);
}
void node_decline_lead(struct node *node, bool declines) {
    atomic_store_explicit(&node->consensus.core.declines_lead, declines, memory_order_relaxed);
}
struct node_hand_over node_hand_over(const struct node *node) {
    return node->consensus.core.hand_over;
}
uint16_t node_too_old_member(const struct node *node) {
    return node->consensus.core.too_old_member;
}
const struct wire_members *node_members(const struct node *node) {
    return node->consensus.protocol->members(node->consensus.context);
}
uint32_t node_unretired_from(const struct node *node) {
    const struct replica *replica = node_replica(node);
    bool whole = !replica_recovering(replica) && replica_hard_state(replica).floor_index == 0;
    // While a snapshot is being loaded, machine_former_nodes() is not known.
    if (!whole || node->consensus.core.restoring || !node->consensus.protocol->members_may_change)
        return 0;
    return replica_members(replica)->retired + 1u;
}
void node_cluster(const struct node *node, struct handshaker_cluster *cluster) {
    const struct wire_members *members = node_members(node);
    // Nodes with fixed members don't keep the keys of their tickets.
    uint64_t cluster_uid =
        node->consensus.protocol->members_may_change ? node->consensus.core.cluster_uid : 0;
    *cluster = (struct handshaker_cluster){
        .roster = {cluster_uid, .former = machine_former_nodes(node->consensus.machine)},
        .unretired_from = node_unretired_from(node)};
    if (members != NULL) cluster->roster.members = *members;
}
struct node_byzantine_faults node_byzantine_faults(const struct node *node) {
    return node->consensus.protocol->lies(node->consensus.context);
}

uint64_t node_damages(const struct node *node) {
    return node->consensus.core.counters[CONSENSUS_COUNT_SCRUB_DAMAGE];
}

uint64_t node_write_budget(const struct node *node) {
    return read_atomic(node->wal.counters, WAL_COUNT_WRITE_BUDGET);
}

int32_t node_snapshot_error(const struct node *node) {
    return snapshots_error(node->consensus.snapshots);
}

bool node_find_silent(const struct node *node, uint16_t ids[WIRE_MEMBERS_MAX]) {
    return service_find_silent(node->consensus.service, ids);
}
void node_find_lossy(const struct node *node, uint16_t ids[WIRE_MEMBERS_MAX]) {
    service_find_lossy(node->consensus.service, ids);
}
void node_set_risks(struct node *node, uint32_t risks) {
    node->consensus.core.risks = risks;
}
struct node_misplaced node_misplaced(const struct node *node) {
    return comms_misplaced(node->consensus.comms);
}
bool node_has_members(const struct node *node) {
    return replica_members(node_replica(node))->version != 0;
}
uint64_t node_state_bytes(const struct node *node) {
    return machine_state_bytes(node->consensus.machine);
}
bool node_next_audit(struct node *node, struct node_audit *audit) {
    return audit_next(node->consensus.audit, audit);
}
bool node_take_stranger(struct node *node, uint64_t *endpoint, uint64_t *cluster) {
    *endpoint = atomic_exchange_explicit(&node->port.stranger, 0, memory_order_acquire);
    *cluster = atomic_load_explicit(&node->port.stranger_cluster, memory_order_relaxed);
    return *endpoint != 0;
}
void node_transfer_leadership(struct node *node, uint16_t to) {
    stage_consensus_transfer_leadership(&node->consensus, to);
}
void node_read_scoped_keys(const struct node *node, struct scoped_keys *copy) {
    key_copier_read(node->consensus.reports.copier, copy);
}
void node_read_reports(const struct node *node, struct member_reports *copy) {
    reports_read(&node->consensus.reports, copy);
}
const struct timings *node_timings(const struct node *node) {
    return &node->consensus.core.timings;
}
const struct counters *node_counters(const struct node *node) {
    return &node->counters;
}
const struct store_recovered *node_recovered(const struct node *node) {
    return &node->recovered;
}
const char *node_broken_invariant(const struct node *node) {
    const char *broken = stage_consensus_check(&node->consensus);
    return broken != NULL ? broken : store_check(node->wal.store);
}
const struct replica *node_replica(const struct node *node) {
    return &node->consensus.core.replica;
}

const struct machine *node_machine(const struct node *node) {
    return node->consensus.machine;
}

// ---------------------------------------------------------------- with [security]

void node_set_wall_clock(struct node *node, uint64_t wall_s) {
    gate_set_wall_clock(node->port.gate, wall_s);
    atomic_store_explicit(&node->consensus.core.wall_s, wall_s, memory_order_relaxed);
}
void node_set_trust(struct node *node, struct wire_trust trust) {
    node->consensus.core.issuers = trust.issuers;
    node->consensus.core.trusted = trust.trusted;
}
void node_set_certificate(struct node *node, uint64_t begin_s, uint64_t end_s) {
    node->consensus.core.certificate_begin_s = begin_s;
    node->consensus.core.certificate_end_s = end_s;
}
void node_tell_removed(struct node *node) {
    stage_consensus_tell_removed(&node->consensus);
}
uint64_t node_take_refused(struct node *node, enum node_refusal refusal) {
    return gate_take_refused(node->port.gate, refusal);
}
const char *node_cipher(const struct node *node) {
    return gate_cipher(node->port.gate);
}
