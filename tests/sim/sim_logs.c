// Checks the logs of all nodes as they grow, and records committed entries in the history.
//
// Log matching (thesis 3.5): two entries with the same index and term are equal, and so are all
// entries before them. The hash of each entry includes the term of the one before it. So if the
// hashes are equal at every index, all earlier entries are equal by induction. Leader completeness:
// an entry that is committed on one node is the same on all nodes, and every later leader has it in
// its log.
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "members.h"
#include "sim_internal.h"

#define INDICES HISTORY_ENTRIES

struct print { // of an entry
    uint64_t term, hash;
};

struct sim_logs {
    uint64_t committed; // all entries up to here are known
    uint64_t packed;    // the history has so many more entries than the log
    struct print commits[INDICES];
    uint64_t commit_terms[INDICES]; // the term in which it was seen committed, or an earlier one
    struct print newest[INDICES];   // of the highest term seen at that index
    uint8_t holders[INDICES];       // the machines that have ever had that entry
    struct seen {
        uint64_t commit, last, last_term, led_term;
    } seen[SIM_MACHINES_MAX];
};

struct sim_logs *sim_logs_create(void) {
    struct sim_logs *logs = calloc(1, sizeof *logs); // unused pages cost nothing
    if (logs == NULL) abort();
    return logs;
}

void sim_logs_destroy(struct sim_logs *logs) {
    free(logs);
}

static struct print print_of(const struct replica *replica, uint64_t index) {
    struct raft_entry entry = replica_entry_at(replica, index);
    struct {
        uint64_t term, before, time_ns, type;
    } facts = {entry.term, replica_term_at(replica, index - 1), entry.time_ns, entry.type};
    uint64_t hash = XXH3_64bits_withSeed(&facts, sizeof facts, 1);
    return (struct print){entry.term, XXH3_64bits_withSeed(entry.data, entry.length, hash)};
}

// The entries that this node has added since the last check.
static void check_matching(struct sim *sim, const struct sim_machine *machine,
                           const struct replica *replica, struct seen *seen) {
    struct sim_logs *logs = sim->logs;
    uint64_t from = seen->last + 1, last = replica_last(replica);
    bool grown = seen->last <= last && replica_term_at(replica, seen->last) == seen->last_term;
    if (!grown) from = replica_commit(replica) + 1; // its end was replaced: check all of it again
    if (from < replica_first(replica)) from = replica_first(replica);
    for (uint64_t i = from; i <= last && i < INDICES; i++) {
        struct print now = print_of(replica, i), *known = &logs->newest[i];
        if (known->term == now.term && known->hash != now.hash)
            sim_broken(sim, "node %u has another entry at index %lu, term %lu than a node before",
                       machine->id, (unsigned long)i, (unsigned long)now.term);
        if (now.term > known->term) logs->holders[i] = 0;
        if (now.term < known->term) continue;
        *known = now;
        logs->holders[i] |= sim_bit(sim, machine);
    }
    seen->last = last;
    seen->last_term = replica_term_at(replica, last);
}

// A leader commits with a majority of the newest table in its log. That is its present one, or one that
// it has committed in the same poll.
static void check_majority(struct sim *sim, const struct sim_machine *machine, uint64_t index) {
    const struct wire_members *tables[] = {replica_members(node_replica(machine->node)),
                                           &sim->members.table};
    if (index >= INDICES ||
        sim->logs->newest[index].term != replica_term_at(node_replica(machine->node), index))
        return;
    for (uint32_t i = 0; i < 2; i++) {
        uint32_t having = sim->logs->holders[index] & sim_machines_voting(sim, tables[i]);
        if (2 * (uint32_t)__builtin_popcount(having) > members_voters(tables[i])) return;
    }
    sim_broken(sim, "node %u commits index %lu, which only the machines %#x have had", machine->id,
               (unsigned long)index, sim->logs->holders[index]);
}

static void record_entry(struct sim *sim, uint64_t index, const struct raft_entry *entry) {
    struct history *history = sim->recorder.history;
    struct wire_pack pack;
    index += sim->logs->packed;
    if (entry->type != RAFT_ENTRY_PACK) {
        history_commit(history, index, entry->term, entry->time_ns, entry->type, entry->data);
        return;
    }
    if (!wire_pack_read(&pack, entry->data, entry->length)) sim_broken(sim, "a pack is malformed");
    for (uint32_t i = 0; i < pack.count; i++)
        history_commit(history, index + i, entry->term, entry->time_ns, RAFT_ENTRY_COMMAND,
                       pack.commands[i]);
    sim->logs->packed += pack.count - 1;
}

static void check_commits(struct sim *sim, const struct sim_machine *machine,
                          const struct replica *replica, struct seen *seen) {
    struct sim_logs *logs = sim->logs;
    uint64_t commit = replica_commit(replica);
    if (commit == seen->commit) return;
    uint64_t from =
        commit > seen->commit ? seen->commit + 1 : replica_first(replica); // after a restart
    if (from < replica_first(replica)) from = replica_first(replica);
    for (uint64_t i = from; i <= commit && i < INDICES; i++) {
        struct print now = print_of(replica, i), *known = &logs->commits[i];
        if (known->term == 0) {
            struct raft_entry entry = replica_entry_at(replica, i);
            *known = now;
            logs->commit_terms[i] = replica_term(replica);
            if (sim->restored.at_ns == 0) record_entry(sim, i, &entry);
            if (entry.type == RAFT_ENTRY_MEMBERS) sim_members_committed(sim, i, entry.data);
        } else if (known->term != now.term || known->hash != now.hash) {
            sim_broken(sim,
                       "node %u commits another entry at index %lu (term %lu) than was "
                       "committed there before (term %lu)",
                       machine->id, (unsigned long)i, (unsigned long)now.term,
                       (unsigned long)known->term);
        }
    }
    if (commit > logs->committed && sim->bft == NULL) check_majority(sim, machine, commit);
    if (commit > logs->committed) logs->committed = commit;
    seen->commit = commit;
}

// At the beginning of a leadership, the log has everything that was committed in earlier terms. A
// leader of an older term may come late, if its votes were delayed. It need not have entries of
// newer terms.
static void check_complete(struct sim *sim, const struct sim_machine *machine,
                           const struct replica *replica, struct seen *seen) {
    const struct sim_logs *logs = sim->logs;
    uint64_t term = replica_term(replica), last = replica_last(replica);
    if (replica_role(replica) != WIRE_ROLE_LEADER || term == seen->led_term) return;
    seen->led_term = term;
    for (uint64_t i = replica_first(replica); i <= logs->committed && i < INDICES; i++) {
        const struct print *known = &logs->commits[i];
        if (known->term == 0 || logs->commit_terms[i] >= term) continue;
        struct print now = i <= last ? print_of(replica, i) : (struct print){0};
        if (known->term != now.term || known->hash != now.hash)
            sim_broken(sim, "node %u leads term %lu without the entry committed at index %lu",
                       machine->id, (unsigned long)term, (unsigned long)i);
    }
}

void sim_logs_forget(struct sim *sim, const struct sim_machine *machine) {
    sim->logs->seen[machine - sim->machines] = (struct seen){0};
}

void sim_logs_check(struct sim *sim, const struct sim_machine *machine) {
    const struct replica *replica = node_replica(machine->node);
    struct seen *seen = &sim->logs->seen[machine - sim->machines];
    if (sim->bft == NULL) {
        check_complete(sim, machine, replica, seen);
        check_matching(sim, machine, replica, seen);
    }
    check_commits(sim, machine, replica, seen);
}
