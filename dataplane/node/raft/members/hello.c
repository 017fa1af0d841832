// Hello exchanges: nodes tell each other what their disks contain. Raft does not know about them.
//
// A node asks every other node with a WIRE_HELLO until it has an answer. A recovering node
// continues to ask. So does a leader that wants to raise the feature level, and every
// follower. Each HELLO has a frame of its own. The answers have these purposes:
//
//   First start      A node with a blank disk votes after *all* nodes have answered, and none of
//                    them has ever had an entry. A majority is not enough: a silent node may have
//                    data. That all are empty does not prove the cluster new, so the node also
//                    needs an operator's order, or bootstrap = on.
//   Seed nodes       An operator has restarted the cluster with the data of one node. Nodes with
//                    blank disks vote for it, unless another node has data too.
//   Moved disks      A node whose data directory is a copy votes after all nodes have answered, and
//                    none has lost data. It votes only for logs that reach the newest entry of all
//                    nodes. So a whole cluster can move to other machines, but an old backup can't
//                    decide an election.
//   Old copies       An answer says how much of the log the asking node has acknowledged. If the
//                    node's disk has less, the node is recovering. A node takes neither requests for
//                    votes nor entries from another node before it has that answer. rollback.c
//                    collects the evidence.
//   Cluster UIDs     Two clusters with the same cluster id that began separately don't mix.
//   Feature levels   An answer contains the highest feature level that the node supports. release.c
//                    explains how a node holds the level.
//   Members          A node with another table of members gets the table with the answer. So it learns
//                    whom else it must ask, or that it has been removed.
//
// In all other cases, a recovering node waits for a leader (consensus/raft/recovery.c).
// readmission.c draws the conclusions from the answers.
#include "conclave_random.h"
#include "membership_internal.h"

#define ANSWER_FRESH_NS SECOND_NS
// A node that has never answered may be down for a long time.
#define ASK_SLOWLY_NS SECOND_NS

// ---------------------------------------------------------------- what is known

struct raft_log_end hello_own_newest(const struct membership *membership) {
    struct raft_log_end newest;
    raft_newest(membership->raft, &newest.term, &newest.index);
    return newest;
}

struct raft_log_end hello_log_end(const struct membership *membership) {
    uint64_t last = raft_last(membership->raft);
    return (struct raft_log_end){raft_term_at(membership->raft, last), last};
}

uint16_t hello_own_disk(const struct membership *membership) {
    const struct hello_exchange *exchange = &membership->hello_exchange;
    if (!raft_recovering(membership->raft)) return WIRE_DISK_WHOLE;
    return exchange->disk == WIRE_DISK_WHOLE ? WIRE_DISK_LOST : exchange->disk;
}

// Without the mixing, most sets of ids with the same sum have the same hash.
static uint32_t hash_voters(const struct wire_members *members, bool mixes) {
    uint32_t hash = 0;
    for (uint32_t i = 0; i < members->count; i++) { // a sum, so their order does not matter
        uint64_t spread = members->list[i].id * 0x9e3779b97f4a7c15ull;
        if (mixes) spread = random_mix(spread);
        if (member_votes(&members->list[i])) hash += 1 + (uint32_t)(spread >> 32);
    }
    return hash;
}

uint32_t hello_hash(const struct wire_members *members) {
    return hash_voters(members, true);
}

bool hello_is_fresh(const struct membership *membership, const struct peer *peer) {
    return peer->hello.heard_ns != 0 &&
           membership->core->now_ns - peer->hello.heard_ns <= ANSWER_FRESH_NS;
}

const struct wire_members *hello_newer_table(const struct membership *membership) {
    const struct wire_members_message *other = &membership->hello_exchange.other;
    struct raft_log_end end = {other->last_term, other->last_index};
    return raft_log_end_before(hello_log_end(membership), end) ? &other->members : NULL;
}

// ---------------------------------------------------------------- asking and answering

static void send_hello(struct membership *membership, struct route route, uint32_t flags,
                       uint64_t nonce, uint32_t members) {
    const struct hello_exchange *exchange = &membership->hello_exchange;
    struct raft_log_end newest = hello_own_newest(membership),
                        known = rollback_known_end(membership, route.node);
    comms_flush(membership->comms); // the message gets its own frame
    if (membership->core->seed_node) flags |= WIRE_HELLO_SEED_NODE;
    struct wire_hello *hello =
        comms_node_message(membership->comms, route, WIRE_HELLO, flags, sizeof *hello);
    if (hello == NULL) return; // the question will be repeated
    hello->nonce = nonce;
    hello->disk = exchange->disk_id;
    hello->cluster_uid = membership->core->cluster_uid;
    hello->term = raft_term(membership->raft);
    hello->last_term = newest.term;
    hello->last_index = newest.index;
    hello->seen_term = known.term;
    hello->seen_index = known.index;
    hello->members = members;
    hello->level = FEATURE_LEVEL_NEWEST;
    hello->holds = release_has_hold(membership);
    hello->state = hello_own_disk(membership);
    comms_flush(membership->comms);
}

// A silent node may have moved, so all its addresses get the question.
static void repeat_question(struct membership *membership, struct peer *peer) {
    uint64_t endpoints[PEER_ENDPOINTS_MAX];
    uint32_t count = comms_peer_endpoints(membership->comms, peer, endpoints);
    if (count > 1 && !comms_peer_is_silent(membership->comms, peer)) count = 1;
    uint32_t hash = hello_hash(raft_members(membership->raft));
    peer->hello.asked_ns = membership->core->now_ns;
    for (uint32_t i = 0; i < count; i++) {
        struct route route = {endpoints[i], peer->id, .to_anyone = true};
        send_hello(membership, route, 0, peer->hello.nonce, hash);
    }
}

// Answers to earlier questions no longer count.
static void send_question(struct membership *membership, struct peer *peer) {
    peer->hello.nonce = core_random(membership->core) << 16 | peer->id;
    peer->hello.open_until_ns = membership->core->now_ns + membership->core->options.election_ns;
    repeat_question(membership, peer);
}

bool hello_answered_since(struct membership *membership, struct peer *peer, uint64_t since_ns) {
    if (peer->hello.heard_ns > since_ns) return true;
    if (peer->hello.asked_ns < since_ns)
        send_question(membership, peer);
    else if (membership->core->now_ns - peer->hello.asked_ns >=
             membership->core->options.heartbeat_ns)
        repeat_question(membership, peer);
    return false;
}

static void send_members(struct membership *membership, struct route route) {
    struct raft_log_end newest = hello_own_newest(membership);
    // A node that has lost entries may also have lost tables.
    if (raft_below_floor(membership->raft) || membership->core->restoring) return;
    struct wire_members_message *message = comms_node_message(
        membership->comms, route, WIRE_MEMBERS,
        raft_members_committed(membership->raft) ? WIRE_MEMBERS_COMMITTED : 0, sizeof *message);
    if (message == NULL) return;
    message->last_term = newest.term;
    message->last_index = newest.index;
    message->members = *raft_members(membership->raft);
    comms_flush(membership->comms);
}

// Every node gets an answer, even one that this node does not know.
static void answer_question(struct membership *membership, const struct wire_hello *hello,
                            uint16_t source, uint64_t endpoint, bool admitted) {
    const struct wire_members *table = raft_members(membership->raft);
    bool member = members_find(table, source) != NULL;
    struct route back = {endpoint, source};
    uint32_t hash = hello_hash(table);
    send_hello(membership, back, WIRE_HELLO_ANSWER, hello->nonce, hash ^ (member && !admitted));
    // Release 0.8.0 does not mix until it has an answer.
    bool agrees = hello->members == hash || hello->members == hash_voters(table, false);
    // A moved disk also has to know up to which entry its table is the newest.
    if (table->version != 0 && (!member || !agrees || hello->state == WIRE_DISK_MOVED))
        send_members(membership, back);
}

void membership_on_members(struct membership *membership,
                           const struct wire_members_message *message) {
    struct wire_members_message *other = &membership->hello_exchange.other;
    const struct wire_members *table = &message->members;
    bool removed = message->head.flags & WIRE_MEMBERS_COMMITTED &&
                   members_have_retired(table, membership->core->options.id);
    bool older = raft_log_end_before((struct raft_log_end){message->last_term, message->last_index},
                                     (struct raft_log_end){other->last_term, other->last_index});
    if (membership->changes.removed || (older && !removed)) return;
    *other = *message;
    membership->changes.removed = removed;
    if (removed) (void)raft_io_add_event(membership->io, RAFT_EVENT_REMOVED);
    for (const struct wire_member *member = table->list; member < table->list + table->count;
         member++) {
        if (member->id == membership->core->options.id || !member_votes(member)) continue;
        struct peer *peer = comms_add_peer(membership->comms, member->id);
        if (hello_newer_table(membership) != NULL)
            peer->recorded = comms_member_endpoint(membership->comms, member);
    }
    membership->hello_exchange.due_ns = 0;
}

// The members send a removed node no table, so it derives one from its own. Its later groups follow
// that table. With a higher version, they would miss the operator's next change.
void membership_note_removed(struct membership *membership) {
    uint16_t id = membership->core->options.id;
    struct wire_members_message message = {.head.flags = WIRE_MEMBERS_COMMITTED,
                                           .members = *raft_members(membership->raft)};
    if (members_find(&message.members, id) != NULL) members_drop(&message.members, id);
    if (message.members.retired < id) message.members.retired = id;
    if (message.members.version == 0) message.members.version = 1;
    membership_on_members(membership, &message);
}

// Another node has proof that this node once acknowledged an entry. If the entry is missing now,
// this node's disk is an old copy.
static void check_for_loss(struct membership *membership, const struct wire_hello *hello) {
    struct raft_log_end known = {hello->seen_term, hello->seen_index};
    if (raft_recovering(membership->raft) ||
        !raft_log_end_before(hello_own_newest(membership), known))
        return;
    membership->hello_exchange.disk = WIRE_DISK_LOST;
    core_count(membership->core, CONSENSUS_COUNT_OLD_COPIES, 1);
    (void)raft_io_add_event(membership->io, RAFT_EVENT_OLD_DISK_COPY);
}

// A question for another node is still answered: that shows its sender who has this address now.
static bool asks_another_node(const struct membership *membership, const struct wire_hello *hello) {
    return !(hello->head.flags & WIRE_HELLO_ANSWER) &&
           (uint16_t)hello->nonce != membership->core->options.id;
}

void membership_on_hello(struct membership *membership, const struct wire_hello *hello,
                         uint16_t source, uint64_t endpoint, struct peer *peer) {
    core_count(membership->core, CONSENSUS_COUNT_HELLOS, 1);
    bool answer = (hello->head.flags & WIRE_HELLO_ANSWER) != 0;
    bool foreign = hello->cluster_uid != 0 && membership->core->cluster_uid != 0 &&
                   hello->cluster_uid != membership->core->cluster_uid;
    // During a restore, the answer could lack what the snapshot proves. The question is repeated.
    if (!answer && !membership->core->restoring)
        answer_question(membership, hello, source, endpoint, peer != NULL || foreign);
    if (foreign && source != membership->core->options.id &&
        comms_endpoint_of(membership->comms, source) == endpoint) {
        peer = comms_find_peer(membership->comms, source);
        peer->hello.said = *hello; // only for the operator, see membership_health()
        peer->hello.heard_ns = 0;
    }
    if (foreign || peer == NULL || asks_another_node(membership, hello)) return;
    check_for_loss(membership, hello);
    // Only an answer ends a hold, because only an answer replaces the level that the node has allowed. It may
    // have returned to the older release.
    peer->hello.holds |= hello->holds != 0;
    // A question may be stale, so it can only lower the level that the node supports.
    if (hello->level < peer->hello.said.level) peer->hello.said.level = hello->level;
    // The node has data now, so its earlier answer must not allow a first start.
    if (hello_own_disk(membership) != WIRE_DISK_WHOLE && hello->last_index > 0 &&
        peer->hello.said.last_index == 0)
        peer->hello.heard_ns = 0;
    if (!answer || hello->nonce != peer->hello.nonce) return;
    peer->hello.said = *hello;
    peer->hello.holds = hello->holds != 0;
    peer->hello.heard_ns = membership->core->now_ns;
    if (hello->level < FEATURE_LEVEL_OLDEST_SERVED && !machine_is_served(membership->machine))
        membership->core->too_old_member = membership_find_too_old(membership);
    membership->hello_exchange.due_ns = 0; // this may have been the last missing answer
}

// The round trip may be longer than a heartbeat, so a new question each time would outrun all answers.
static bool drop_and_send_hello(struct membership *membership, struct peer *peer,
                                enum consensus_counter dropped, bool at_once) {
    core_count(membership->core, dropped, 1);
    if (membership->core->now_ns - peer->hello.asked_ns < membership->core->options.heartbeat_ns &&
        !at_once)
        return false;
    if (membership->core->now_ns < peer->hello.open_until_ns)
        repeat_question(membership, peer);
    else
        send_question(membership, peer);
    return false;
}

bool membership_admit_vote(struct membership *membership, const struct wire_vote *vote,
                           struct peer *peer) {
    struct raft_log_end candidate = {vote->last_term, vote->last_index};
    bool lacks = raft_log_end_before(candidate, rollback_known_end(membership, peer->id));
    return (peer->hello.heard_ns != 0 && !lacks && !membership->core->restoring) ||
           drop_and_send_hello(membership, peer, CONSENSUS_COUNT_DROP_UNKNOWN_VOTE, lacks);
}

// A former leader's entries could hide that this node lacks something, and the two could then commit
// others in place of the lost ones.
bool membership_admit_unheard_leader(struct membership *membership, struct peer *peer) {
    return raft_recovering(membership->raft) ||
           drop_and_send_hello(membership, peer, CONSENSUS_COUNT_DROP_UNKNOWN_LEADER, false);
}

// ---------------------------------------------------------------- each round

// UINT64_MAX: only after a change.
static uint64_t ask_every_ns(const struct membership *membership, const struct peer *peer) {
    bool waits = raft_recovering(membership->raft) || raft_leader(membership->raft) == 0;
    bool leads = raft_role(membership->raft) == WIRE_ROLE_LEADER;
    // Followers have no other traffic between them, but will need that link if their leader fails.
    bool checks_links = !leads && peer->hello.heard_ns != 0;
    if (waits || checks_links ||
        (leads && machine_level(membership->machine) < FEATURE_LEVEL_NEWEST))
        return hello_is_fresh(membership, peer) ? ANSWER_FRESH_NS / 2
                                                : membership->core->options.election_ns;
    // A member may have moved, and need not know this leader.
    if (leads && comms_peer_is_silent(membership->comms, peer))
        return 2 * membership->core->options.election_ns;
    return peer->hello.heard_ns == 0 ? ASK_SLOWLY_NS : UINT64_MAX;
}

// Members. Without a leader also the other nodes that this one knows of: its table may be out of date.
static bool is_asked(const struct membership *membership, const struct peer *peer) {
    const struct wire_members *table = raft_members(membership->raft),
                              *newer = hello_newer_table(membership);
    if (membership->changes.removed) return false;
    if (members_find(table, peer->id) != NULL) return true;
    if (raft_leader(membership->raft) != 0) return false;
    // This node's table may have a removal that was never committed.
    if (newer != NULL && member_votes(members_find(newer, peer->id))) return true;
    return !members_have_retired(table, peer->id) && comms_is_listed(membership->comms, peer->id);
}

uint32_t hello_step(struct membership *membership) {
    struct hello_exchange *exchange = &membership->hello_exchange;
    uint32_t asked = 0;
    exchange->due_ns = UINT64_MAX;
    EACH_PEER(membership->comms, peer) {
        if (!is_asked(membership, peer)) continue;
        uint64_t every_ns = ask_every_ns(membership, peer);
        bool due =
            peer->hello.asked_ns == 0 ||
            (every_ns != UINT64_MAX && membership->core->now_ns - peer->hello.asked_ns >= every_ns);
        if (due ||
            membership->io->effects.outdated_peers & raft_peer_bit(membership->raft, peer->id)) {
            send_question(membership, peer);
            asked++;
        }
        if (every_ns != UINT64_MAX)
            exchange->due_ns = min_u64(exchange->due_ns, peer->hello.asked_ns + every_ns);
    }
    if (raft_recovering(membership->raft) && readmit_if_due(membership)) asked++;
    exchange->is_ordered = false;
    return asked;
}

// ---------------------------------------------------------------- beginning

void membership_order_founding(struct membership *membership) {
    membership->hello_exchange.is_ordered = true;
    membership->hello_exchange.due_ns = 0;
}

void membership_end_first_start(struct membership *membership) {
    membership->hello_exchange.first_start = false;
}

void hello_begin(struct membership *membership, const struct store_recovered *found) {
    static const uint16_t disks[] = {[STORE_BLANK] = WIRE_DISK_BLANK,
                                     [STORE_WHOLE] = WIRE_DISK_WHOLE,
                                     [STORE_MOVED] = WIRE_DISK_MOVED,
                                     [STORE_LOST] = WIRE_DISK_LOST};
    membership->hello_exchange =
        (struct hello_exchange){.disk_id = found->disk_id, .disk = disks[found->condition]};
}
