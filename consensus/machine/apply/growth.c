// What a command may do while the disks are full and the state has reached its limit (WIRE_OP_LIMIT_STATE).
//
// Commands run as if all tables were full. So whatever needs no new object continues, and the code of the
// commands knows nothing about disks.
//
// Sessions, and the results of transactions that they keep, are part of the state too. But a client needs
// them to delete anything. So they may pass the limit by MACHINE_SPARE_BYTES, for which the nodes have reserved
// space. The second half of that is only for new clients.
#include "machine/apply/apply.h"
#include "machine/keys/keys.h"
#include "machine/sessions/sessions.h"

// The state can be far beyond a limit that came late. These few sessions still get what they need.
#define FEW_WITH_RESULTS 32u
#define FEW_SESSIONS     512u
static_assert(FEW_SESSIONS * sizeof(struct session) + sizeof(struct piece) * FEW_WITH_RESULTS *
                                                          WIRE_SESSION_WINDOW *
                                                          (WIRE_VALUE_MAX / PIECE_BYTES + 1) <=
                  MACHINE_SPARE_BYTES,
              "they fit into the spare room");

static bool has_reached(const struct machine *m, uint64_t beyond_limit) {
    return m->cluster.room_kib != 0 &&
           machine_state_bytes(m) >= (uint64_t)m->cluster.room_kib * 1024 + beyond_limit;
}

bool growth_has_stopped(const struct machine *m) {
    return has_reached(m, 0);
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

static enum verdict judge(const struct machine *m, const struct wire_request *request) {
    if (!has_reached(m, 0)) return EXECUTE;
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
    enum verdict verdict = judge(m, request);
    if (verdict == EXECUTE)
        execute(m, request, reply);
    else if (verdict == EXECUTE_WITH_FULL_TABLES)
        execute_with_full_tables(m, request, reply, execute);
    else
        refuse(reply);
}

// ---------------------------------------------------------------- the spare room

// As in a full table, a new session can still replace an idle one.
void growth_open_session(struct machine *m, const struct wire_request *request,
                         struct machine_reply *reply) {
    bool optional = (request->sequence & WIRE_SESSION_OPTIONAL) != 0;
    bool spare = !has_reached(m, optional ? MACHINE_SPARE_BYTES / 2 : MACHINE_SPARE_BYTES) ||
                 (!optional && m->pools[TABLE_SESSION].used < FEW_SESSIONS);
    if (spare || !machine_has(m, FEATURE_GROWTH_RULES))
        session_open(m, request, reply);
    else
        execute_with_full_tables(m, request, reply, session_open);
}

// A long commit that deletes needs its steps too. This is enough for the most steps with the longest names.
#define FEW_STEP_PIECES (WIRE_STEPS_MAX / 3 * (WIRE_VALUE_MAX / PIECE_BYTES + 1))

void growth_upload(struct machine *m, const struct wire_request *request,
                   struct machine_reply *reply) {
    bool spare = request->mode == WIRE_UPLOAD_STEPS && m->step_pieces < FEW_STEP_PIECES;
    upload_run(m, request, reply, spare || !has_reached(m, 0));
}

bool growth_allows_txn(struct machine *m, int64_t keys, int64_t pieces, uint32_t result_pieces) {
    int64_t more = keys * (int64_t)sizeof(struct key) + pieces * (int64_t)sizeof(struct piece);
    if (!machine_has(m, FEATURE_GROWTH_RULES) || !has_reached(m, 0)) return true;
    if (more > 0) return false;
    if (more + result_pieces * (int64_t)sizeof(struct piece) <= 0) return true;
    // One session frees more than the results of one transaction take.
    return !has_reached(m, MACHINE_SPARE_BYTES / 2) ||
           m->pools[TABLE_SESSION].used <= FEW_WITH_RESULTS || session_evict_idle(m);
}
