// The keeper of each simulated node, and what the server's other threads do for it: they tell it the members
// a little late, store its file, and read the certificate again. The wall clock runs fast and jumps, so that
// keys and tickets end within a life. The operator replaces the authority in the manual's three steps.
//
// Rules: a node that knows of a removal gives that node no ticket, key or wrap, and accepts no new channel of
// it, and after a second no frame. It accepts no ticket of a dropped authority after the grace. No node is
// told that it was removed unless it was. Each ticket has a new seed, so a copy of a process repeats no IV.
#include <stdlib.h>
#include <string.h>

#include "keeper_internal.h"
#include "members.h"
#include "sim_security.h"

#define WALL_S        1000000000u
#define WALL_SPEED    60u
#define TEND_NS       (40 * SIM_MS)   // at most, between two visits of the host's thread
#define LAST_FRAME_NS (1010 * SIM_MS) // an acceptor reviews each channel once a second
#define IDS           64u

struct sim_keeper {
    struct sim_machine *machine;
    struct keeper *keeper; // of the last start
    struct handshake_server server;
    uint32_t rotation;         // of its key file
    uint64_t tend_ns, wake_ns; // by the machine's clock
    uint64_t wall_s;           // as its node has it
    bool has_new_seed;         // since its last ticket
    struct keeper_cluster cluster;
    uint32_t file_count;
    struct keyring_file files[2]; // the newest, and an older one
    // Sets of ids, since its start: the removals that the keeper knows of, and those that the port stage does.
    uint64_t told, known;
    uint64_t known_ns, known_s; // when `known` last grew
    uint64_t dropped_s;         // when the keeper saw that an authority was dropped. 0: not yet
};

static struct sim_keeper *keeper_of(const struct sim_machine *machine) {
    return machine->sim->seal->keepers[machine - machine->sim->machines];
}

// ---------------------------------------------------------------- clocks and authorities

uint64_t sim_wall_s(const struct sim_seal *seal, const struct sim_machine *machine) {
    return WALL_S + seal->skipped_s + (uint64_t)(machine - seal->sim->machines) +
           seal->sim->now_ns * WALL_SPEED / (1000 * SIM_MS);
}

bool sim_seal_skip_hours(struct sim_seal *seal) {
    seal->skipped_s += sim_draw(seal->sim, 2 * KEYRING_PERIOD_S);
    sim_trace(seal->sim, "the wall clocks are now %lu s ahead", (unsigned long)seal->skipped_s);
    return true;
}

// First all trust the next authority too, then it signs their certificates, and then they trust only that one.
struct sim_key_file sim_key_file_now(const struct sim_seal *seal,
                                     const struct sim_credentials *credentials, uint16_t node) {
    uint32_t steps = seal->rotation;
    return (struct sim_key_file){*credentials, node, .authority = 1 + (steps + 1) / 3,
                                 .oldest = 1 + steps / 3, .newest = 1 + (steps + 2) / 3};
}

bool sim_seal_rotate(struct sim_seal *seal) {
    struct sim *sim = seal->sim;
    for (uint32_t i = 0; i < sim->node_count; i++)
        if (sim->machines[i].node != NULL && seal->keepers[i]->rotation != seal->rotation)
            return false;
    sim_trace(sim, "step %u of replacing authorities", ++seal->rotation);
    return true;
}

static void read_key_file(struct sim_keeper *keeper, bool certified) {
    const struct sim_machine *machine = keeper->machine;
    struct sim_seal *seal = machine->sim->seal;
    const struct sim_credentials own = {{.issued_s = 1, .name_length = 4, .name = "node"},
                                        machine->id};
    struct sim_key_file file = sim_key_file_now(seal, &own, machine->id);
    if (file.oldest != keeper->server.file.oldest) keeper->dropped_s = 0;
    if (!certified) file.authority = 0;
    keeper->rotation = seal->rotation;
    sim_handshake_load(&keeper->server, file);
}

// ---------------------------------------------------------------- rules

static bool has(uint64_t set, uint16_t node) {
    return node < IDS && set >> node & 1;
}

static void note_removals(struct sim_keeper *keeper, const struct keyring_roster *roster) {
    for (uint16_t id = 1; id < IDS && roster->birth != 0; id++)
        keeper->told |= (uint64_t)members_have_retired(&roster->members, id) << id;
}

static void check_grant(void *context, const struct sim_key_file *to,
                        const struct handshake_grant *grant) {
    static const struct keyring_offer nothing;
    struct sim_keeper *keeper = context;
    struct sim *sim = keeper->machine->sim;
    size_t secret_from = offsetof(struct keyring_offer, wrap);
    sim->stats.keys[grant->extra_bytes != 0 ? SIM_NODE_TICKETS : SIM_CLIENT_TICKETS]++;
    if (grant->ticket.key != 0 && !keeper->has_new_seed)
        sim_broken(sim, "node %u seals two tickets with one seed", keeper->machine->id);
    keeper->has_new_seed &= grant->ticket.key == 0;
    if (sim->seal->thief != NULL)
        sim_thief_check_issued(sim->seal->thief, &grant->ticket, keeper->told);
    if (!has(keeper->told, to->node)) return;
    sim->stats.keys[SIM_EXPELLED]++;
    if (grant->ticket.key != 0 ||
        memcmp(grant->extra + secret_from, &nothing, sizeof nothing - secret_from) != 0)
        sim_broken(sim, "node %u gives a ticket or keys to the removed node %u",
                   keeper->machine->id, to->node);
}

bool sim_keeper_has_expelled(const struct sim_machine *machine, uint16_t node) {
    const struct sim_keeper *keeper = keeper_of(machine);
    return has(keeper->known, node) && keeper->known == keeper->told &&
           keeper->known_s + KEYRING_GRACE_S < keeper->wall_s;
}

void sim_keeper_check_ticket(const struct sim_machine *machine, const struct ticket *ticket) {
    const struct sim_keeper *keeper = keeper_of(machine);
    struct sim *sim = machine->sim;
    if (sim->seal->keying != KEYING_CERTIFICATES) return;
    if (has(keeper->known, ticket->origin.node))
        sim_broken(sim, "node %u accepts a channel of the removed node %u", machine->id,
                   ticket->origin.node);
    if (ticket->origin.issuer != 0 &&
        ticket->origin.issuer < sim_issuer_of(keeper->server.file.oldest) &&
        keeper->dropped_s != 0 && keeper->dropped_s + KEYRING_GRACE_S < keeper->wall_s)
        sim_broken(sim, "node %u accepts a ticket of an authority that it has dropped",
                   machine->id);
    sim_thief_check_accepted(sim->seal->thief, machine, ticket);
}

void sim_keeper_check_frame(const struct sim_machine *machine, uint16_t source) {
    const struct sim_keeper *keeper = keeper_of(machine);
    if (machine->sim->seal->keying == KEYING_CERTIFICATES && has(keeper->known, source) &&
        machine->clock_last_ns > keeper->known_ns + LAST_FRAME_NS)
        sim_broken(machine->sim, "node %u still accepts frames of the removed node %u", machine->id,
                   source);
}

static void take_report(void *context, const struct keeper_report *report) {
    struct sim_machine *machine = ((struct sim_keeper *)context)->machine;
    struct sim *sim = machine->sim;
    if (report->event == KEEPER_USES_SECRET) sim->stats.keys[SIM_SECRET_LINKS]++;
    if (report->event != KEEPER_REMOVED) return;
    sim_trace(sim, "node %u hears from node %u that it was removed", machine->id,
              report->outcome.node);
    if (!members_have_retired(&sim->members.table, machine->id))
        sim_broken(sim, "node %u is told that it was removed, but it was not", machine->id);
    sim->stats.keys[SIM_TOLD_REMOVED]++;
    node_tell_removed(machine->node);
}

// ---------------------------------------------------------------- running

static struct keeper_time read_clocks(struct sim_keeper *keeper) {
    struct sim_machine *machine = keeper->machine;
    keeper->wall_s = sim_wall_s(machine->sim->seal, machine);
    node_set_wall_clock(machine->node, keeper->wall_s);
    return (struct keeper_time){sim_clock(machine->sim, machine), keeper->wall_s};
}

static void tend(struct sim_keeper *keeper, struct keeper_time time) {
    struct sim *sim = keeper->machine->sim;
    struct keeper_cluster cluster;
    struct keyring_file file;
    keeper->tend_ns = time.now_ns + 1 + sim_draw(sim, TEND_NS);
    if (keeper_take_file(keeper->keeper, &file)) {
        if (keeper->file_count++ == 0 || sim_draw(sim, 4) == 0) keeper->files[1] = file;
        keeper->files[0] = file;
    }
    if (keeper->rotation != sim->seal->rotation && sim_draw(sim, 2) == 0)
        read_key_file(keeper, keeper->server.file.authority != 0);
    node_cluster(keeper->machine->node, &cluster);
    if (memcmp(&cluster, &keeper->cluster, sizeof cluster) == 0) return;
    keeper->cluster = cluster;
    keeper_follow(keeper->keeper, time, &cluster);
    note_removals(keeper, &cluster.roster);
}

// The port stage has just been polled, so it has what the keeper has published, unless more is to come.
void sim_keeper_poll(struct sim_machine *machine) {
    struct sim_keeper *keeper = keeper_of(machine);
    uint64_t now_ns = sim_clock(machine->sim, machine);
    bool busy = handshake_queue_is_busy(keeper_queue(keeper->keeper));
    if (!busy && keeper->known != keeper->told && keeper->wake_ns > now_ns + SIM_MS) {
        keeper->known = keeper->told;
        keeper->known_ns = now_ns;
        keeper->known_s = keeper->wall_s;
    }
    if (!busy && now_ns < keeper->wake_ns && now_ns < keeper->tend_ns) return;
    uint64_t last_s = keeper->wall_s;
    struct keeper_time time = read_clocks(keeper);
    if (keeper->dropped_s == 0 && time.wall_s != last_s) keeper->dropped_s = time.wall_s;
    if (now_ns >= keeper->tend_ns) tend(keeper, time);
    while (keeper_poll(keeper->keeper, time)) continue;
    keeper->wake_ns = keeper_wake_ns(keeper->keeper);
}

uint64_t sim_keeper_wake_ns(const struct sim_machine *machine) {
    const struct sim_keeper *keeper = keeper_of(machine);
    return sim_when(machine, min_u64(keeper->wake_ns, keeper->tend_ns));
}

// ---------------------------------------------------------------- starting

static void draw_seed(void *context, uint8_t seed[CIPHER_SECRET_BYTES]) {
    struct sim_keeper *keeper = context;
    keeper->has_new_seed = true;
    cipher_draw(&keeper->machine->sim->seal->random, seed, CIPHER_SECRET_BYTES);
}

struct handshake_queue *sim_keeper_create(struct sim_machine *machine,
                                          const struct node_options *node) {
    static const struct secrets none;
    struct sim *sim = machine->sim;
    enum sim_keying keying = sim->seal->keying;
    struct sim_keeper **place = &sim->seal->keepers[machine - sim->machines];
    struct sim_keeper *keeper = *place = *place != NULL ? *place : calloc(1, sizeof **place);
    char error[256];
    keeper_destroy(keeper->keeper);
    keeper->machine = machine;
    keeper->told = keeper->known = keeper->wake_ns = keeper->tend_ns = 0;
    keeper->server = (struct handshake_server){
        .has_secret = keying != KEYING_CERTIFICATES, .granted = check_grant, .context = keeper};
    read_key_file(keeper, keying == KEYING_CERTIFICATES ||
                              (keying == KEYING_MIXED && sim_draw(sim, 4) != 0));
    struct keeper_options options = {{node->cluster, node->group, node->id},
                                     &keeper->server,
                                     keeper->server.has_secret ? &sim_secrets : &none,
                                     .distrusts_nodes = sim->bft != NULL,
                                     .draw_seed = draw_seed,
                                     .report = take_report,
                                     .context = keeper};
    for (uint32_t i = 0; i < node->node_count; i++) options.listed[i] = node->nodes[i].id;
    if ((keeper->keeper = keeper_create(&options, error)) == NULL) sim_broken(sim, "%s", error);
    return keeper_queue(keeper->keeper);
}

// If something has happened to the disk, the file may be gone or older too.
void sim_keeper_begin(struct sim_machine *machine) {
    struct sim_keeper *keeper = keeper_of(machine);
    uint64_t age = machine->lacks ? sim_draw(machine->sim, 3) : 0;
    if (age == 1) keeper->files[0] = keeper->files[1];
    if (age == 2) keeper->file_count = 0;
    const struct keyring_file *file = keeper->file_count > 0 ? &keeper->files[0] : NULL;
    node_cluster(machine->node, &keeper->cluster);
    if (keeper_begin(keeper->keeper, read_clocks(keeper), &keeper->cluster, file) && file != NULL) {
        machine->sim->stats.keys[SIM_KEY_FILES]++;
        note_removals(keeper, &file->roster);
    }
    note_removals(keeper, &keeper->cluster.roster);
}

bool sim_keeper_loot(const struct sim_machine *machine, struct sim_loot *loot) {
    const struct sim_keeper *keeper = keeper_of(machine);
    if (keeper == NULL || keeper->server.file.node != machine->id) return false;
    bool has_file = keeper->file_count > 0 && keeper->files[0].place.node == machine->id;
    *loot = (struct sim_loot){keeper->server.file, has_file ? &keeper->files[0] : NULL,
                              &keeper->keeper->ring};
    return true;
}

void sim_keeper_destroy(struct sim_keeper *keeper) {
    if (keeper != NULL) keeper_destroy(keeper->keeper);
    free(keeper);
}
