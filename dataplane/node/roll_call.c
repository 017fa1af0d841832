// Roll calls: nodes tell each other what their disks contain. Raft does not know about them.
//
// A node asks every other node with a WIRE_HELLO until it has an answer. A recovering node
// continues to ask, and so does a leader that wants to raise the feature level. Each HELLO has a
// frame of its own, because the first release drops such frames. The answers have these purposes:
//
//   First start      A node with a blank disk votes after *all* nodes have answered, and none of
//                    them has ever had an entry. A majority is not enough: a silent node may have
//                    data.
//   Founders         An operator has restarted the cluster with the data of one node. Nodes with
//                    blank disks vote for it, unless another node has data too.
//   Moved disks      A node whose data directory is a copy votes after all nodes have answered, and
//                    none has lost data. It votes only for logs that reach the newest entry of all
//                    nodes. So a whole cluster can move to other machines, but an old backup can't
//                    decide an election.
//   Old copies       An answer says how much of the log the asking node has acknowledged. The
//                    leader knows that, and so do the ticks in the log. If the node's disk has
//                    less, the node is recovering. Nodes exchange votes only after they have told
//                    each other this.
//   Separate births  Two clusters with the same cluster id that began separately don't mix.
//   Feature levels   An answer contains the highest feature level that the node supports.
//
// In all other cases, a recovering node waits for a leader (consensus/raft/recovery.c).
#include <string.h>

#include "conclave_random.h"
#include "stage_consensus.h"

#define ANSWER_FRESH_NS (1000ull * 1000 * 1000)
// A node that has never answered may run the first release, or be down for a long time.
#define ASK_SLOWLY_NS (1000ull * 1000 * 1000)

// ---------------------------------------------------------------- what is known

static struct raft_log_end own_newest(const struct stage_consensus *stage) {
    struct raft_log_end newest;
    raft_newest(stage->raft, &newest.term, &newest.index);
    return newest;
}

// The newest entry that the other node has ever acknowledged, as far as this node knows.
static struct raft_log_end newest_acknowledged(const struct stage_consensus *stage, uint16_t node) {
    struct raft_log_end ticked = {0}, now = {0};
    (void)machine_acknowledged(stage->machine, node, &ticked.term, &ticked.index);
    now.index = raft_match(stage->raft, node);
    now.term = now.index != 0 ? raft_term_at(stage->raft, now.index) : 0;
    return raft_log_end_before(ticked, now) ? now : ticked;
}

static uint16_t own_disk(const struct stage_consensus *stage) {
    const struct consensus_roll_call *roll = &stage->roll_call;
    if (!raft_recovering(stage->raft)) return WIRE_DISK_WHOLE;
    return roll->disk == WIRE_DISK_WHOLE ? WIRE_DISK_LOST : roll->disk;
}

static uint32_t members_hash(const struct stage_consensus *stage) {
    const struct node_options *o = &stage->options;
    uint32_t hash = o->node_count;
    for (uint32_t i = 0; i < o->node_count; i++) // a sum, so their order does not matter
        hash += (uint32_t)((o->nodes[i].id * 0x9e3779b97f4a7c15ull) >> 32);
    return hash;
}

static struct consensus_acquaintance *find_acquaintance(struct stage_consensus *stage,
                                                        uint16_t node) {
    for (uint32_t i = 0; i < stage->options.node_count; i++)
        if (stage->options.nodes[i].id == node) return &stage->roll_call.nodes[i];
    return NULL;
}

static bool is_fresh(const struct stage_consensus *stage, const struct consensus_acquaintance *a) {
    return a->heard_ns != 0 && stage->now_ns - a->heard_ns <= ANSWER_FRESH_NS;
}

// True: the other node's cluster has the same cluster id as this one, but began separately.
static bool is_foreign(const struct stage_consensus *stage,
                       const struct consensus_acquaintance *a) {
    return a->said.birth != 0 && stage->birth != 0 && a->said.birth != stage->birth;
}

// A node that has been silent for a while may come back with an older release, so only recent
// answers count. On the first start of the cluster, all answers count.
uint32_t consensus_common_level(const struct stage_consensus *stage) {
    const struct node_options *o = &stage->options;
    uint32_t level = MACHINE_LEVEL_NEWEST;
    for (uint32_t i = 0; i < o->node_count; i++) {
        const struct consensus_acquaintance *a = &stage->roll_call.nodes[i];
        if (o->nodes[i].id == o->id || (stage->options.all_new && a->heard_ns == 0)) continue;
        bool heard = stage->roll_call.first_start ? a->heard_ns != 0 : is_fresh(stage, a);
        if (!heard) return 0;
        if (a->said.level < level) level = a->said.level;
    }
    return level;
}

// ---------------------------------------------------------------- asking and answering

static void send_hello(struct stage_consensus *stage, uint16_t node, uint64_t endpoint,
                       uint32_t flags, uint64_t nonce) {
    const struct consensus_roll_call *roll = &stage->roll_call;
    struct raft_log_end newest = own_newest(stage), known = newest_acknowledged(stage, node);
    consensus_flush(stage); // the message gets its own frame
    if (stage->founder) flags |= WIRE_HELLO_FOUNDER;
    struct wire_hello *hello =
        consensus_new_message(stage, endpoint, WIRE_HELLO, flags, sizeof *hello);
    if (hello == NULL) return; // the question will be repeated
    hello->nonce = nonce;
    hello->disk = roll->disk_id;
    hello->birth = stage->birth;
    hello->term = raft_term(stage->raft);
    hello->last_term = newest.term;
    hello->last_index = newest.index;
    hello->seen_term = known.term;
    hello->seen_index = known.index;
    hello->members = members_hash(stage);
    hello->level = MACHINE_LEVEL_NEWEST;
    hello->state = own_disk(stage);
    consensus_flush(stage);
}

uint64_t consensus_random(struct stage_consensus *stage) {
    return random_next(&stage->roll_call.random) | 1u;
}

static void send_question(struct stage_consensus *stage, uint32_t i) {
    struct consensus_acquaintance *a = &stage->roll_call.nodes[i];
    a->nonce = consensus_random(stage);
    a->asked_ns = stage->now_ns;
    send_hello(stage, stage->options.nodes[i].id, stage->options.nodes[i].endpoint, 0, a->nonce);
}

// Another node has proof that this node once acknowledged an entry. If the entry is missing now,
// this node's disk is an old copy.
static void check_for_loss(struct stage_consensus *stage, const struct wire_hello *hello) {
    struct raft_log_end known = {hello->seen_term, hello->seen_index};
    if (raft_recovering(stage->raft) || !raft_log_end_before(own_newest(stage), known)) return;
    stage->roll_call.disk = WIRE_DISK_LOST;
    consensus_count(stage, CONSENSUS_COUNT_OLD_COPIES, 1);
    (void)consensus_add_event(stage, RAFT_EVENT_OUTDATED);
}

void consensus_on_hello(struct stage_consensus *stage, const struct wire_hello *hello,
                        uint16_t source, uint64_t endpoint) {
    consensus_count(stage, CONSENSUS_COUNT_HELLOS, 1);
    struct consensus_acquaintance *a = find_acquaintance(stage, source);
    bool answer = (hello->head.flags & WIRE_HELLO_ANSWER) != 0;
    // Every node gets an answer, even if it is not in this node's configuration.
    if (!answer) send_hello(stage, source, endpoint, WIRE_HELLO_ANSWER, hello->nonce);
    if (a == NULL || consensus_endpoint_of(stage, source) != endpoint) return;
    if (hello->birth != 0 && stage->birth != 0 && hello->birth != stage->birth) {
        a->said = *hello; // only for the operator, see stage_consensus_health()
        a->heard_ns = 0;
        return;
    }
    check_for_loss(stage, hello);
    // The node has data now, so its earlier answer must not allow a first start.
    if (own_disk(stage) != WIRE_DISK_WHOLE && hello->last_index > 0 && a->said.last_index == 0)
        a->heard_ns = 0;
    if (!answer || hello->nonce != a->nonce) return;
    a->said = *hello;
    a->heard_ns = stage->now_ns;
    stage->roll_call.due_ns = 0; // this may have been the last missing answer
}

bool consensus_admit_vote(struct stage_consensus *stage, const struct wire_vote *vote,
                          uint16_t source) {
    struct consensus_acquaintance *a = find_acquaintance(stage, source);
    if (stage->birth == 0)
        return true; // some nodes may run the first release, which knows no HELLO
    struct raft_log_end candidate = {vote->last_term, vote->last_index};
    bool lacks = raft_log_end_before(candidate, newest_acknowledged(stage, source));
    if (a->heard_ns != 0 && !lacks) return true;
    consensus_count(stage, CONSENSUS_COUNT_DROP_UNKNOWN_VOTE, 1);
    if (stage->now_ns - a->asked_ns >= stage->options.heartbeat_ns || lacks)
        send_question(stage, (uint32_t)(a - stage->roll_call.nodes));
    return false;
}

// ---------------------------------------------------------------- deciding

// Decides whether this node, whose disk is blank or moved, may vote from now on. `readmitted` gets
// the term and the end of the newest log of all nodes: it votes only for logs that reach this end.
static bool may_vote_again(struct stage_consensus *stage, struct raft_event *readmitted) {
    const struct node_options *o = &stage->options;
    uint16_t disk = own_disk(stage);
    struct raft_log_end newest = own_newest(stage);
    uint64_t term = raft_term(stage->raft);
    uint32_t empty = newest.index == 0, blank = 0, founders = 0, silent = 0;
    if (disk != WIRE_DISK_BLANK && disk != WIRE_DISK_MOVED) return false;
    for (uint32_t i = 0; i < o->node_count; i++) {
        const struct consensus_acquaintance *a = &stage->roll_call.nodes[i];
        if (o->nodes[i].id == o->id) continue;
        if (!is_fresh(stage, a)) {
            silent++;
            continue;
        }
        if (a->said.state == WIRE_DISK_LOST || a->said.members != members_hash(stage)) return false;
        struct raft_log_end other = {a->said.last_term, a->said.last_index};
        empty += other.index == 0;
        blank += a->said.state == WIRE_DISK_BLANK;
        founders += (a->said.head.flags & WIRE_HELLO_FOUNDER) != 0;
        if (raft_log_end_before(newest, other)) newest = other;
        if (a->said.term > term) term = a->said.term;
    }
    bool all_new = empty + silent == o->node_count; // no node has ever had an entry
    bool founded = founders == 1 && empty + silent == o->node_count - 1u;
    bool none_blank = silent == 0 && blank == 0; // a whole disk without entries may vote
    if (silent > 0 && !(stage->options.all_new && disk == WIRE_DISK_BLANK)) return false;
    if (!(disk == WIRE_DISK_BLANK ? all_new || founded : none_blank || all_new)) return false;
    stage->roll_call.first_start = all_new;
    readmitted->readmitted.term = term;
    readmitted->readmitted.last_term = newest.term;
    readmitted->readmitted.last_index = newest.index;
    return true;
}

static uint64_t ask_every_ns(const struct stage_consensus *stage,
                             const struct consensus_acquaintance *a) {
    bool waits = raft_recovering(stage->raft) || raft_leader(stage->raft) == 0;
    bool leads = raft_role(stage->raft) == WIRE_ROLE_LEADER;
    if (waits || (leads && machine_level(stage->machine) < MACHINE_LEVEL_NEWEST))
        return is_fresh(stage, a) ? ANSWER_FRESH_NS / 2 : stage->options.election_ns;
    return a->heard_ns == 0 ? ASK_SLOWLY_NS : UINT64_MAX;
}

uint32_t consensus_roll_call(struct stage_consensus *stage) {
    struct consensus_roll_call *roll = &stage->roll_call;
    const struct node_options *o = &stage->options;
    uint32_t outdated = stage->effects.outdated_peers, asked = 0;
    roll->due_ns = UINT64_MAX;
    for (uint32_t i = 0; i < o->node_count; i++) {
        struct consensus_acquaintance *a = &roll->nodes[i];
        if (o->nodes[i].id == o->id) continue;
        uint64_t every_ns = ask_every_ns(stage, a);
        bool due =
            a->asked_ns == 0 || (every_ns != UINT64_MAX && stage->now_ns - a->asked_ns >= every_ns);
        if (due || outdated & (1u << i)) {
            send_question(stage, i);
            asked++;
        }
        if (every_ns != UINT64_MAX && a->asked_ns + every_ns < roll->due_ns)
            roll->due_ns = a->asked_ns + every_ns;
    }
    struct raft_event event = {.type = RAFT_EVENT_READMITTED};
    if (raft_recovering(stage->raft) && may_vote_again(stage, &event)) {
        *consensus_add_event(stage, RAFT_EVENT_READMITTED) = event;
        asked++;
    }
    return asked;
}

// ---------------------------------------------------------------- for operators

struct tally { // counts of the other nodes
    uint32_t silent, whole, lost, with_data;
    uint16_t odd; // id of a node with a different list of nodes or birth id. 0: none
    bool foreign; // its birth id is different
};

static struct tally count_others(const struct stage_consensus *stage) {
    const struct node_options *o = &stage->options;
    struct tally tally = {0};
    for (uint32_t i = 0; i < o->node_count; i++) {
        const struct consensus_acquaintance *a = &stage->roll_call.nodes[i];
        if (o->nodes[i].id == o->id) continue;
        tally.silent += !is_fresh(stage, a);
        tally.whole += is_fresh(stage, a) && a->said.state == WIRE_DISK_WHOLE;
        tally.lost += is_fresh(stage, a) && a->said.state == WIRE_DISK_LOST;
        tally.with_data += is_fresh(stage, a) && a->said.last_index > 0;
        if (a->said.members == 0) continue;
        if (a->said.members != members_hash(stage) || is_foreign(stage, a)) {
            tally.odd = o->nodes[i].id;
            tally.foreign = is_foreign(stage, a);
        }
    }
    return tally;
}

// What this node waits for: enum wire_wait.
static uint16_t find_wait(const struct stage_consensus *stage, const struct tally *tally) {
    uint16_t disk = own_disk(stage);
    bool majority = tally->whole > stage->options.node_count / 2u;
    if (tally->odd != 0 && raft_leader(stage->raft) == 0)
        return tally->foreign ? WIRE_WAIT_BIRTH : WIRE_WAIT_MEMBERS;
    if (!raft_recovering(stage->raft)) {
        bool alone = tally->silent == 0 && tally->whole + 1 <= stage->options.node_count / 2u;
        return alone && raft_leader(stage->raft) == 0 ? WIRE_WAIT_OPERATOR : WIRE_WAIT_NOTHING;
    }
    if (raft_leader(stage->raft) != 0 || majority) return WIRE_WAIT_LEADER;
    if (tally->silent == 0 &&
        (tally->with_data > 0 || tally->lost > 0 || stage->options.node_count == 1))
        return WIRE_WAIT_OPERATOR;
    if (disk == WIRE_DISK_MOVED) return WIRE_WAIT_COPY;
    return disk == WIRE_DISK_BLANK && tally->with_data == 0 ? WIRE_WAIT_FIRST_START
                                                            : WIRE_WAIT_LEADER;
}

void stage_consensus_health(const struct stage_consensus *stage, struct wire_health *health) {
    const struct node_options *o = &stage->options;
    struct tally tally = count_others(stage);
    uint32_t on = 0, lost = 0;
    *health = (struct wire_health){.birth = stage->birth,
                                   .disk = stage->roll_call.disk_id,
                                   .level = machine_level(stage->machine),
                                   .state = own_disk(stage),
                                   .wait = find_wait(stage, &tally)};
    bool odd = health->wait == WIRE_WAIT_BIRTH || health->wait == WIRE_WAIT_MEMBERS;
    if (odd) health->on[on++] = tally.odd;
    for (uint32_t i = 0; i < o->node_count; i++) {
        uint16_t id = o->nodes[i].id;
        if (id == o->id) continue;
        if (raft_peer_recovering(stage->raft, id)) health->lost[lost++] = id;
        if (health->wait != WIRE_WAIT_NOTHING && !odd &&
            !is_fresh(stage, &stage->roll_call.nodes[i]))
            health->on[on++] = id;
    }
}

// ---------------------------------------------------------------- beginning

void consensus_learn_birth(struct stage_consensus *stage) {
    uint64_t birth = stage->birth != 0 ? stage->birth : machine_birth(stage->machine);
    // After the founder has committed an entry of its own term, a majority has its state. A blank
    // disk that appears later is one that has lost its data.
    bool founder = stage->founder && !raft_leader_ready(stage->raft);
    if (birth == stage->birth && founder == stage->founder) return;
    stage->birth = birth;
    stage->founder = founder;
    consensus_save_birth(stage);
}

void consensus_end_first_start(struct stage_consensus *stage) {
    stage->roll_call.first_start = false;
}

void consensus_roll_call_begin(struct stage_consensus *stage, const struct store_recovered *found) {
    static const uint16_t disks[] = {[STORE_BLANK] = WIRE_DISK_BLANK,
                                     [STORE_WHOLE] = WIRE_DISK_WHOLE,
                                     [STORE_MOVED] = WIRE_DISK_MOVED,
                                     [STORE_LOST] = WIRE_DISK_LOST};
    stage->birth = found->birth;
    stage->founder = found->founder;
    stage->roll_call = (struct consensus_roll_call){
        .random = stage->options.seed, .disk_id = found->disk_id, .disk = disks[found->condition]};
}
