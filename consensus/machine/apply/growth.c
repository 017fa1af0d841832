// What a command may do while the disks are full and the state has reached its limit (WIRE_OP_LIMIT_STATE).
//
// Commands run as if all tables were full. So whatever needs no new object continues, and the code of the
// commands knows nothing about disks.
//
// Sessions, and the results of transactions that they keep, are part of the state too. But a client needs
// them to delete anything. So they may pass the limit by MACHINE_SPARE_BYTES, for which the nodes have reserved
// space. The second half of that is only for new clients.
#include "machine/apply/apply.h"
#include "machine/sessions/sessions.h"

// The state can be far beyond a limit that came late. These few sessions still get what they need.
#define FEW_WITH_RESULTS 32u
#define FEW_SESSIONS     512u
static_assert(FEW_SESSIONS * sizeof(struct session) + sizeof(struct piece) * FEW_WITH_RESULTS *
                                                          WIRE_SESSION_WINDOW *
                                                          (WIRE_VALUE_MAX / PIECE_BYTES + 1) <=
                  MACHINE_SPARE_BYTES,
              "they fit into the spare room");

static bool state_has_reached(const struct machine *m, uint64_t beyond_limit) {
    return m->cluster.room_kib != 0 &&
           machine_state_bytes(m) >= (uint64_t)m->cluster.room_kib * 1024 + beyond_limit;
}

bool growth_has_stopped(const struct machine *m) {
    return m->cluster.room_kib != 0 && needed_bytes(m) >= (uint64_t)m->cluster.room_kib * 1024;
}

void growth_set_limit(struct machine *m, const struct wire_request *request,
                      struct machine_reply *reply) {
    m->cluster.room_kib = (uint32_t)request->room_kib;
}

static void refuse(struct machine_reply *reply) {
    reply->status = WIRE_FULL;
    reply->detail = WIRE_TABLE_DISK;
}

static bool is_shared_table(uint16_t table) {
    return table == WIRE_TABLE_SESSION || table == WIRE_TABLE_LEASE || table == WIRE_TABLE_LOCK ||
           table == WIRE_TABLE_CLAIM || table == WIRE_TABLE_KEY || table == WIRE_TABLE_PIECE;
}

// The command must not change the limits of the pools itself.
static void execute_with_full_tables(struct machine *m, const struct wire_request *request,
                                     struct machine_reply *reply, command_fn *execute) {
    uint32_t limits[TABLES];
    for (uint32_t t = 0; t < TABLES; t++) {
        limits[t] = m->pools[t].limit;
        m->pools[t].limit = m->pools[t].used;
    }
    execute(m, request, reply);
    for (uint32_t t = 0; t < TABLES; t++) m->pools[t].limit = limits[t];
    if (reply->status == WIRE_FULL && is_shared_table(reply->detail)) refuse(reply);
}

// ---------------------------------------------------------------- commands

enum verdict { EXECUTE, EXECUTE_WITH_FULL_TABLES, REFUSE };

static enum verdict evaluate(const struct machine *m, const struct wire_request *request) {
    if (!state_has_reached(m, 0)) return EXECUTE;
    bool exact = machine_has(m, FEATURE_GROWTH_RULES);
    switch ((enum wire_growth)wire_operation(request->op)->growth) {
    case WIRE_MAY_GROW:
        return exact ? EXECUTE_WITH_FULL_TABLES : REFUSE;
    case WIRE_FREES:
        return exact ? EXECUTE_WITH_FULL_TABLES : EXECUTE;
    case WIRE_CHECKS_GROWTH:
        return exact ? EXECUTE : REFUSE;
    case WIRE_GROWS_IF_UNDECIDED:
        return exact && key_find(m, WIRE_SPACE_DECISION, request + 1, request->name_length) != 0
                   ? EXECUTE
                   : REFUSE;
    case WIRE_IGNORES_LIMIT:
        return EXECUTE;
    }
    return REFUSE;
}

void growth_execute(struct machine *m, const struct wire_request *request,
                    struct machine_reply *reply, command_fn *execute) {
    enum verdict verdict = evaluate(m, request);
    if (verdict == EXECUTE)
        execute(m, request, reply);
    else if (verdict == EXECUTE_WITH_FULL_TABLES)
        execute_with_full_tables(m, request, reply, execute);
    else
        refuse(reply);
}

// ---------------------------------------------------------------- retired values

// No request but a commit needs more. A transaction needs most: a piece for each value and for the
// end of each name, and at most one full value in addition to that, and its results.
#define REQUEST_PIECES  (2 * WIRE_TXN_MAX + 2 * text_pieces(WIRE_VALUE_MAX))
#define REQUEST_RECORDS 2u // a head and a part

// The client of a GET renews its leases and drops its results while it reads the value.
static bool needs_no_room(const struct wire_request *request) {
    if (request->op == WIRE_OP_UPLOAD) return wire_upload_only_frees(request->mode);
    bool has_note = request->op == WIRE_OP_LEASE_KEEPALIVE && request->value_length > 0;
    return wire_operation(request->op)->growth == WIRE_FREES && !has_note;
}

static bool room_is_short(const struct machine *m) {
    return !text_room(m, REQUEST_PIECES) || !upload_has_records(m, REQUEST_RECORDS) ||
           state_has_reached(m, 0);
}

void growth_make_room(struct machine *m, const struct wire_request *request) {
    if (needs_no_room(request)) return;
    while (room_is_short(m) && retired_free_first(m)) continue;
}

// ---------------------------------------------------------------- the spare room

static void open_session(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply) {
    if (!session_open(m, request, m->pools[TABLE_SESSION].limit, reply))
        m->unfinished.next = open_session;
}

static void open_session_without_room(struct machine *m, const struct wire_request *request,
                                      struct machine_reply *reply) {
    if (!session_open(m, request, m->unfinished.sessions_max, reply))
        m->unfinished.next = open_session_without_room;
    else if (reply->status == WIRE_FULL && is_shared_table(reply->detail))
        refuse(reply);
}

// As in a full table, a new session can still replace an idle one.
void growth_open_session(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply) {
    bool optional = (request->sequence & WIRE_SESSION_OPTIONAL) != 0;
    if (slice_has_ended(m)) { // in a pack, each command may search the sessions
        m->unfinished.next = growth_open_session;
        return;
    }
    while (state_has_reached(m, MACHINE_SPARE_BYTES / 2) && retired_free_first(m)) continue;
    bool spare = !state_has_reached(m, optional ? MACHINE_SPARE_BYTES / 2 : MACHINE_SPARE_BYTES) ||
                 (!optional && m->pools[TABLE_SESSION].used < FEW_SESSIONS);
    m->unfinished.sessions_max = m->pools[TABLE_SESSION].used;
    if (spare || !machine_has(m, FEATURE_GROWTH_RULES))
        open_session(m, request, reply);
    else
        open_session_without_room(m, request, reply);
}

// A long commit that deletes needs its steps too. This is enough for WIRE_STEPS_MAX steps
// with the longest names.
#define FEW_STEP_PIECES (WIRE_STEPS_MAX / 3 * (WIRE_VALUE_MAX / PIECE_BYTES + 1))

void growth_upload(struct machine *m, const struct wire_request *request,
                   struct machine_reply *reply) {
    bool spare = request->mode == WIRE_UPLOAD_STEPS && m->step_pieces < FEW_STEP_PIECES;
    upload_run(m, request, reply, spare || !state_has_reached(m, 0));
}

// For a branch that adds so many keys and pieces, or frees them.
static bool disks_allow(struct machine *m, int64_t keys, int64_t pieces, uint32_t result_pieces) {
    int64_t key_bytes = record_bytes(TABLE_KEY, m->cluster.level);
    int64_t more = keys * key_bytes + pieces * (int64_t)sizeof(struct piece);
    if (!machine_has(m, FEATURE_GROWTH_RULES) || !state_has_reached(m, 0)) return true;
    if (more > 0) return false;
    if (more + result_pieces * (int64_t)sizeof(struct piece) <= 0) return true;
    // One session frees more than the results of one transaction take.
    return !state_has_reached(m, MACHINE_SPARE_BYTES / 2) ||
           m->pools[TABLE_SESSION].used <= FEW_WITH_RESULTS || session_evict_idle(m);
}

uint16_t growth_check_branch(struct machine *m, const struct key_room *left, uint32_t reply_bytes) {
    uint32_t cached = text_pieces(reply_bytes); // the session has to store them for retries
    if (left->pieces < cached) return WIRE_TABLE_PIECE;
    if (m->cluster.room_kib == 0) return 0;
    struct key_room before = key_room(m);
    bool allowed = disks_allow(m, (int64_t)before.keys - left->keys + left->records,
                               (int64_t)before.pieces - left->pieces, cached);
    return allowed ? 0 : WIRE_TABLE_DISK;
}
