// See sim_bft.h.
#include <stdio.h>
#include <stdlib.h>

#include "requests/agree.h"
#include "sim_internal.h"
#include "snapshot/snapshot_protocol.h"
#include "stage/stage_consensus.h"

static struct sim *current;

// A disk that goes back without a trace makes its node an adversary. The others damage more than f
// disks, or are not supported.
static const enum sim_fault excluded[] = {SIM_BACK_IN_PLACE, SIM_FILE_BACK, SIM_DAMAGE_SEVERAL,
                                          SIM_DAMAGE_ALL,    SIM_SCATTER,   SIM_MEMBERS,
                                          SIM_SECOND_GROUP,  SIM_RESTORE};

static void deal_keys(struct sim_bft *bft) {
    for (uint32_t a = 0; a < bft->voters; a++)
        for (uint32_t b = 0; b < bft->voters; b++)
            bft->keys[a].shared[b][0] = (uint8_t)(1u << a | 1u << b);
}

static void deal_plans(struct sim *sim, uint32_t plans) {
    struct sim_bft *bft = sim->bft;
    uint32_t allies = bft->adversaries & ((1u << bft->voters) - 1);
    for (struct adversary *adversary = bft->minds; adversary < bft->minds + sim->node_count;
         adversary++)
        adversary->planner = (struct planner){plans, allies, sim->options.seed};
}

// Most lies get an adversary accused, or spoil its messages. So most planners tell none.
static void draw_plans(struct sim *sim) {
    struct sim_bft *bft = sim->bft;
    if (bft->adversaries == 0 || (sim_draw(sim, 2) == 0 && !sim->options.plans)) return;
    uint32_t plans = (uint32_t)sim_draw(sim, PLANS_ALL + 1);
    plans |= sim_draw(sim, 4) == 0 ? PLANS_FETCH_STALL : (uint32_t)sim_draw(sim, PLANS_ALL + 1);
    bool lies = sim->options.extra_adversary || sim_draw(sim, 3) == 0;
    for (uint32_t i = 0; !lies && i < sim->node_count; i++) bft->minds[i].lies = 0;
    if (sim_draw(sim, 4) != 0) bft->tenure_ns = (50 + sim_draw(sim, 200)) * SIM_MS;
    deal_plans(sim, plans);
    sim_trace(sim, "they follow the plans %#x%s", plans, lies ? "" : ", without those lies");
}

static void draw_adversaries(struct sim *sim) {
    struct sim_bft *bft = sim->bft;
    uint32_t most = bft_faults_of(bft->voters),
             count = sim_draw(sim, 4) != 0 ? most : (uint32_t)sim_draw(sim, most);
    uint32_t lies = 1u << sim_draw(sim, LIES),
             percent = sim_draw(sim, 3) == 0 ? 100 : 1 + (uint32_t)sim_draw(sim, 20);
    if (sim->options.plans) count = most;
    if (sim->options.extra_adversary) count = most + 1;
    for (uint64_t more = sim_draw(sim, 6); more > 0; more--) lies |= 1u << sim_draw(sim, LIES);
    while (bft_count_voters(bft->adversaries) < count)
        bft->adversaries |= 1u << sim_draw(sim, bft->voters);
    if (count > 0 && sim->options.open && bft->voters + count <= SIM_MACHINES_MAX &&
        sim_draw(sim, 2) == 0) {
        bft->adversaries |= ((1u << count) - 1) << bft->voters;
        sim->node_count += count;
        sim->faults.rate[SIM_READDRESS] = sim->faults.rate[SIM_SWAP] =
            sim->faults.rate[SIM_FILE_OTHERS] = 0;
        if (sim_draw(sim, 2) == 0) lies = 0;
    }
    for (struct adversary *adversary = bft->minds; adversary < bft->minds + sim->node_count;
         adversary++) {
        adversary->lies = lies;
        adversary->percent = percent;
        adversary->random = sim_draw(sim, UINT64_MAX);
    }
    if (count > 0) sim->faults.rate[SIM_MOVE_ALL] = 0; // that needs the word of all nodes
    sim_trace(sim, "%u nodes; the machines %#x tell the lies %#x, in %u %%", bft->voters,
              bft->adversaries, lies, percent);
    draw_plans(sim);
}

static void follow_script(struct sim *sim, const struct sim_bft_script *script) {
    struct sim_bft *bft = sim->bft;
    sim->slow_snapshots_ns = 0;
    bft->tenure_ns = 1000 * SECOND_NS;
    bft->client_lies = script->client_lies;
    bft->adversaries = script->lies == 0 ? 0 : sim->options.extra_adversary ? 6 : 2;
    for (uint32_t i = 0; i < bft->voters; i++)
        bft->minds[i] = (struct adversary){script->lies, .percent = 100, .view = 1};
    if (script->plans == 0) return;
    bft->tenure_ns = SIM_ELECTION_NS;
    bft->adversaries = ((1u << bft_faults_of(bft->voters)) - 1) << 1;
    deal_plans(sim, script->plans);
}

void sim_bft_create(struct sim *sim) {
    static const uint32_t sizes[] = {4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 7};
    static struct cipher *cipher; // it loads the hash function
    char error[256];
    if (cipher == NULL && (cipher = cipher_create(CIPHER_FASTEST, error)) == NULL)
        sim_broken(sim, "%s", error);
    struct sim_bft *bft = sim->bft = calloc(1, sizeof *bft);
    current = sim;
    sim->options.open |= sim->options.seed % 4 != 0; // twins can't share channels
    sim->node_count = bft->voters = sim->options.nodes >= BFT_NODES_MIN
                                        ? sim->options.nodes
                                        : sizes[sim_draw(sim, sizeof sizes / sizeof *sizes)];
    sim->lease_reads = false;
    bft->tenure_ns = sim_draw(sim, 3) == 0 ? 10 * SECOND_NS : (50 + sim_draw(sim, 1000)) * SIM_MS;
    bft->client_lies = sim_draw(sim, 5) == 0;
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++)
        sim->faults.rate[excluded[i]] = 0;
    if (sim->options.open) sim->faults.rate[SIM_DETOUR] = 0;
    deal_keys(bft);
    if (sim->options.script != NULL)
        follow_script(sim, sim->options.script);
    else
        draw_adversaries(sim);
}

void sim_bft_place(struct sim *sim, struct sim_machine *machine) {
    uint32_t adversaries = sim->bft->adversaries;
    for (uint32_t twin = machine->id; twin > sim->bft->voters;
         twin--, adversaries &= adversaries - 1)
        machine->id = (uint16_t)(__builtin_ctz(adversaries) + 1);
}

void sim_bft_configure(struct sim_machine *machine, struct node_options *options) {
    const struct sim *sim = machine->sim;
    options->bft = (struct node_bft){&sim->bft->keys[machine->id - 1], NULL, sim->bft->tenure_ns};
    options->log_bytes = sim->small_logs ? BFT_LOG_BYTES_MIN : 2 * BFT_LOG_BYTES_MIN;
    options->node_count = (uint16_t)sim->bft->voters;
    for (uint32_t i = 0; i < sim->bft->voters; i++)
        options->nodes[i] = (struct node_peer){
            sim->machines[i].id,
            &sim->machines[i] == machine ? machine->endpoint : sim->machines[i].resolves_to};
}

// ---------------------------------------------------------------- adversaries

bool sim_lies(const struct sim *sim, const struct sim_machine *machine) {
    return sim->bft != NULL && (sim->bft->adversaries & sim_bit(sim, machine)) != 0;
}

struct adversary *adversary_of(const struct core *core) {
    const struct sim_machine *machine = core->options.clock_context;
    const struct sim *sim = machine->sim;
    return sim_lies(sim, machine) && sim->bft->lying ? &sim->bft->minds[machine - sim->machines]
                                                     : NULL;
}

uint64_t sim_twin_of(const struct sim *sim, uint64_t endpoint) {
    for (const struct sim_machine *twin = sim->machines + sim->bft->voters;
         twin < sim->machines + sim->node_count; twin++)
        if (sim->machines[twin->id - 1].endpoint == endpoint) return twin->endpoint;
    return 0;
}

uint64_t sim_heard_as(const struct sim *sim, uint64_t from, uint32_t place) {
    bool hears_twins = sim->bft->twins_heard >> place % 32 & 1;
    for (const struct sim_machine *twin = sim->machines + sim->bft->voters;
         twin < sim->machines + sim->node_count; twin++)
        if (twin->endpoint == from) return hears_twins ? sim->machines[twin->id - 1].endpoint : 0;
    return hears_twins && sim_twin_of(sim, from) != 0 ? 0 : from;
}

// The first start needs all nodes, until their disks know of it.
void sim_bft_step(struct sim *sim) {
    struct sim_bft *bft = sim->bft;
    bool begun = sim->stats.applied > 0;
    for (uint32_t i = 0; i < bft->voters; i++)
        begun &= !sim->machines[i].lacks && sim->machines[i].checked > 0;
    // The first batch raises the feature level, so that lie would come too late.
    begun |= sim->options.script != NULL && sim->options.script->lies == 1u << LIE_EARLY;
    if (begun && !bft->lying) sim_trace(sim, "the liars begin");
    bft->lying |= begun;
    if (sim->options.script != NULL && sim->options.script->observe != NULL)
        sim->options.script->observe();
    if (bft->lying && sim->node_count > bft->voters && sim_draw(sim, 100) == 0)
        bft->twins_heard = (uint32_t)sim_draw(sim, UINT32_MAX);
}

void sim_bft_count(struct sim *sim) {
    sim->stats.twins += sim->bft->lying && sim->node_count > sim->bft->voters;
    sim->stats.lying += sim->bft->lying && sim->bft->adversaries != 0;
    sim->stats.planning += sim->bft->lying && sim->bft->minds[0].planner.plans != 0;
    sim->stats.checked_views += sim->bft->progress.views;
    for (const struct adversary *adversary = sim->bft->minds;
         adversary < sim->bft->minds + sim->node_count; adversary++) {
        for (uint32_t lie = 0; lie < LIES; lie++) sim->stats.lies[lie] += adversary->told[lie];
        for (uint32_t plan = 0; plan < PLANS; plan++)
            sim->stats.plans[plan] += adversary->planner.followed[plan];
    }
}

// ---------------------------------------------------------------- rules

// Delayed datagrams and slow writes outlast the faults. A script may cause faults of its own.
static bool faults_have_ended(const struct sim *sim) {
    uint64_t healed_ns = sim->liveness.healed_ns;
    if (!sim->bft->lying) return false; // the first start also waits for those that will lie
    if (sim->options.script != NULL) return sim->options.script->plans != 0;
    return healed_ns != 0 && !sim->options.extra_adversary &&
           sim->now_ns >= max_u64(healed_ns, sim->slow_snapshots_ns) + SIM_ELECTION_NS;
}

// After a restart, it takes a handshake before the nodes hear each other again.
static bool is_in_touch(const struct sim *sim, const struct bft *bft) {
    for (uint32_t voter = 0; voter < sim->bft->voters; voter++)
        if (!(sim->bft->adversaries >> voter & 1) &&
            bft->voters[voter].heard_ns + 2 * bft->options.heartbeat_ns < bft->now_ns)
            return false;
    return true;
}

static const struct stage_consensus *stage_of(const struct sim_machine *machine) {
    const char *core = node_replica(machine->node)->bft->options.crypto.keys;
    return (const void *)(core - offsetof(struct stage_consensus, core));
}

// A node pauses after a failed checkpoint, even if its disk has room again. If it has reached the next
// checkpoint, it applies nothing meanwhile, and as a primary it proposes nothing.
static bool awaits_checkpoint_retry(const struct sim_machine *machine) {
    const struct stage_consensus *stage = stage_of(machine);
    return stage->snapshots->taker.retry_ns > stage->core.now_ns &&
           machine_applied(stage->machine) < bft_commit(stage->core.replica.bft);
}

// A narrow path stays so. It loses long frames until some rounds of probes have found that out.
static bool knows_its_paths(const struct sim *sim, const struct sim_machine *machine) {
    const struct stage_consensus *stage = stage_of(machine);
    for (uint32_t voter = 0; voter < sim->bft->voters; voter++) {
        const struct sim_machine *other = &sim->machines[voter];
        const struct peer *peer = peers_find(&stage->comms->peers, other->id);
        if (peer != NULL && !sim_lies(sim, other) && !peer->path.narrow &&
            sim_net_is_narrow(sim->net, machine->endpoint, other->endpoint))
            return false;
    }
    return true;
}

static void check_progress(struct sim *sim) {
    struct progress *progress = &sim->bft->progress;
    struct progress_cores cores = {.calm = faults_have_ended(sim)};
    for (const struct sim_machine *machine = sim->machines;
         machine < sim->machines + sim->bft->voters; machine++) {
        if (sim_lies(sim, machine)) continue;
        if (machine->node != NULL) cores.list[cores.count++] = node_replica(machine->node)->bft;
        cores.calm = cores.calm && machine->node != NULL &&
                     is_in_touch(sim, node_replica(machine->node)->bft) &&
                     knows_its_paths(sim, machine) && !awaits_checkpoint_retry(machine);
    }
    const char *broken = progress_check(progress, &cores, sim->now_ns);
    if (broken != NULL)
        sim_broken(sim, "view %lu has a correct primary, but %s", progress->view, broken);
}

void sim_bft_check(struct sim *sim, const struct sim_machine *machine) {
    const struct bft *bft = node_replica(machine->node)->bft;
    const struct bft_point *point = &bft->newest.point;
    struct bft_point *known =
        &sim->bft->certified[(point->view * 509 + point->round) % SIM_CERTIFICATES];
    if (bft_accused(bft) & ~sim->bft->adversaries)
        sim_broken(sim, "node %u accuses correct nodes: %#x", machine->id, bft_accused(bft));
    if (node_byzantine_faults(machine->node).repairs != 0 &&
        (sim->options.script == NULL || !sim->options.script->may_diverge))
        sim_broken(sim, "the checkpoint of node %u differs from the others'", machine->id);
    check_progress(sim);
    if (bft->newest.voters == 0) return;
    if (known->view == point->view && known->round == point->round &&
        !bft_point_equals(known, point))
        sim_broken(sim, "round %lu of view %lu has two certificates", point->round, point->view);
    *known = *point;
}

void sim_bft_describe(const struct sim_machine *machine) {
    const struct bft *bft = node_replica(machine->node)->bft;
    const struct bft_point *points[] = {bft_last_vote(bft->self), &bft->newest.point, &bft->commit,
                                        &bft->checkpoint};
    printf(
        "  %swants view %lu, votes from %ld, failures %u, clock %lu ms; vote, certificate, commit, "
        "checkpoint:",
        sim_lies(machine->sim, machine) ? "ADVERSARY, " : "", bft->self->state.wanted_view,
        bft->first_view, bft->views.failures, (unsigned long)(bft_time(bft, bft->now_ns) / MS_NS));
    for (uint32_t i = 0; i < 4; i++)
        printf(" %lu.%lu at %lu", points[i]->view, points[i]->round, points[i]->index);
}

// The history has what a client has believed, and not what single nodes have said.
// NOLINTBEGIN(bugprone-reserved-identifier)
__typeof__(agree_take) __real_agree_take, __wrap_agree_take;

const struct wire_head *__wrap_agree_take(struct engine_requests *requests, uint32_t *endpoint,
                                          const struct wire_head *head) {
    head = __real_agree_take(requests, endpoint, head);
    if (head != NULL) recorder_agreed(&current->recorder, current->now_ns, head);
    return head;
}
// NOLINTEND(bugprone-reserved-identifier)
