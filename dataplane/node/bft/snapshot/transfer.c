// Moves a checkpoint to a node that is far behind, or whose state is wrong. See transfer.h.
//
// Only the digest of the whole checkpoint is proved. So the last block is written only if that
// digest is right, and nothing false is ever loaded.
#include "checkpoint_internal.h"

#define BLOCK_BYTES STORE_SNAPSHOT_BYTES
#define PART_BYTES  WIRE_BFT_CHUNK_BYTES
static_assert(BLOCK_BYTES / PART_BYTES + 1 < 64, "a bit for each part");

#define WINDOW_MIN    (8 * PART_BYTES) // also what it grows by in a round trip
#define WINDOW_MAX    (TRANSFER_BLOCKS * BLOCK_BYTES)
#define REORDER_NS    (100 * US_NS) // and a quarter of a round trip: a part may be that late
#define GAP_NS        (250 * US_NS) // for a source to take up a question
#define LOSSES_MIN    4u            // fewer lost parts of an answer are no sign of a full queue
#define CREDIT_BLOCKS 4u            // a source may fall behind by the time for so many
#define DOUBLINGS_MAX 5u

// ---------------------------------------------------------------- sending

// A wrong byte would get this node accused. So nothing is sent from a file that may have been
// replaced.
static bool can_answer(const struct checkpoints *checkpoints,
                       const struct wire_bft_chunk *question) {
    return question->index == checkpoints->shared->newest.index &&
           question->offset < checkpoints->shared->newest.bytes &&
           question->offset % BLOCK_BYTES == 0 && snapshot_stream_stays(checkpoints->shared);
}

void transfer_serve(struct checkpoints *checkpoints) {
    const struct wire_members *voters = &checkpoints->core->replica.voters;
    for (uint32_t i = 1; i <= voters->count && !checkpoints->transfers.reads &&
                         writer_can_lend(checkpoints->writer);
         i++) {
        uint32_t voter = (checkpoints->transfers.served + i) % voters->count;
        struct wire_bft_chunk *question = &checkpoints->transfers.questions[voter];
        if (question->wanted == 0) continue;
        if (can_answer(checkpoints, question)) {
            struct store_request *request = writer_lend(checkpoints->writer);
            request->type = STORE_SNAPSHOT_READ;
            request->snapshot.offset = question->offset;
            request->snapshot.peer = voters->list[voter].id;
            writer_submit(checkpoints->writer, request);
            checkpoints->transfers.reads = true;
            checkpoints->transfers.served = voter;
            checkpoints->transfers.answering = *question;
            checkpoints->asked_ns = checkpoints->core->now_ns;
        } else {
            core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
        }
        question->wanted = 0;
    }
}

void transfer_read(struct checkpoints *checkpoints, struct store_request *request) {
    const struct wire_bft_chunk *question = &checkpoints->transfers.answering;
    checkpoints->transfers.reads = false;
    if (request->status != 0 && can_answer(checkpoints, question))
        checkpoints->shared->unreadable = true;
    for (uint32_t at = 0; at < request->bytes && can_answer(checkpoints, question);
         at += PART_BYTES) {
        uint32_t bytes = min_u32(request->bytes - at, PART_BYTES);
        const struct wire_bft_chunk part = {{WIRE_BFT_CHUNK, (uint16_t)(sizeof part + bytes)},
                                            question->index,
                                            question->offset + at};
        if (!(question->wanted >> at / PART_BYTES & 1)) continue;
        bft_io_send(checkpoints->io, &(struct bft_message){1u << checkpoints->transfers.served,
                                                           bytes, &part.head, request->data + at});
        core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_SENT, 1);
    }
    writer_take_back(checkpoints->writer, request);
}

// ---------------------------------------------------------------- blocks

static uint32_t count_parts(uint64_t parts) {
    return (uint32_t)__builtin_popcountll(parts);
}

static uint32_t block_bytes(const struct transfer_attempt *attempt, uint64_t number) {
    uint64_t before = min_u64(number * BLOCK_BYTES, attempt->goal.bytes);
    return (uint32_t)min_u64(attempt->goal.bytes - before, BLOCK_BYTES);
}

static void open_block(struct transfer_attempt *attempt, uint64_t number) {
    uint64_t parts = (1ull << (block_bytes(attempt, number) + PART_BYTES - 1) / PART_BYTES) - 1;
    attempt->blocks[number % TRANSFER_BLOCKS] = (struct transfer_block){parts, parts};
}

static bool can_write_block(const struct transfer_attempt *attempt) {
    return block_bytes(attempt, attempt->first) > 0 &&
           attempt->blocks[attempt->first % TRANSFER_BLOCKS].missing == 0;
}

static void begin_attempt(struct checkpoints *checkpoints, struct bft_checkpoint goal) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    in->attempt = (struct transfer_attempt){goal};
    in->pace.count = 0;
    for (uint64_t number = 0; number < TRANSFER_BLOCKS; number++) open_block(&in->attempt, number);
    cipher_hash_begin(&checkpoints->hash);
}

// ---------------------------------------------------------------- the pace of questions
//
// The window and the timeout follow TCP (RFC 5681 and 6298). The window also shrinks when parts
// wait in a queue, because the votes and heartbeats of the nodes wait behind them.

static void close_question(struct transfer_receiver *in, struct transfer_question *question) {
    in->attempt.blocks[question->block % TRANSFER_BLOCKS].due |= question->awaited;
    size_t later = (size_t)(in->pace.open + --in->pace.count - question);
    memmove(question, question + 1, later * sizeof *question);
}

static void close_questions(struct transfer_receiver *in) {
    while (in->pace.count > 0) close_question(in, in->pace.open);
}

static void measure_trip(struct transfer_pace *pace, uint64_t trip_ns, uint64_t election_ns) {
    if (pace->trip_ns == 0) pace->trip_ns = pace->shortest_ns = trip_ns;
    uint64_t off_ns = max_u64(trip_ns, pace->trip_ns) - min_u64(trip_ns, pace->trip_ns);
    pace->deviation_ns = (3 * pace->deviation_ns + off_ns) / 4;
    pace->trip_ns = (7 * pace->trip_ns + trip_ns) / 8;
    pace->shortest_ns = min_u64(pace->shortest_ns, trip_ns);
    pace->timeout_ns = pace->trip_ns + max_u64(4 * pace->deviation_ns, election_ns / 16);
}

// For each part that has taken `took_ns` since its only question.
static void adapt_window(struct transfer_pace *pace, uint64_t took_ns, uint64_t election_ns) {
    if (took_ns > pace->shortest_ns + election_ns / 8)
        pace->threshold = pace->window = max_u32(pace->window - PART_BYTES / 2, WINDOW_MIN);
    else if (pace->window < pace->threshold)
        pace->window += PART_BYTES;
    else
        pace->window = min_u32(pace->window + WINDOW_MIN * PART_BYTES / pace->window, WINDOW_MAX);
}

// Once for all questions that were open at the same time.
static void cut_window(struct transfer_pace *pace, uint64_t asked_ns, uint64_t now_ns) {
    if (asked_ns < pace->cut_ns) return;
    pace->threshold = pace->window = max_u32(pace->window / 2, WINDOW_MIN);
    pace->cut_ns = now_ns;
}

// A source answers in order. So whatever a part has overtaken is probably lost.
static void note_answer(struct transfer_receiver *in, const struct core *core,
                        struct transfer_question *question, uint64_t part) {
    struct transfer_pace *pace = &in->pace;
    uint64_t took_ns = max_u64(core->now_ns - question->asked_ns, 1);
    uint64_t lost_ns = core->now_ns + pace->trip_ns / 4 + REORDER_NS;
    if (!question->repeats) {
        if (count_parts(question->awaited) == question->parts)
            measure_trip(pace, took_ns, core->options.election_ns);
        adapt_window(pace, took_ns, core->options.election_ns);
        for (struct transfer_question *earlier = pace->open; earlier < question; earlier++)
            earlier->lost_ns = min_u64(earlier->lost_ns, lost_ns);
    }
    question->awaited &= ~part;
    if (question->awaited < part) question->lost_ns = min_u64(question->lost_ns, lost_ns);
    if (question->awaited == 0) close_question(in, question);
}

// Nothing is repeated while parts still arrive, however slowly.
static uint64_t silence_ends_ns(const struct transfer_pace *pace) {
    if (pace->count == 0) return UINT64_MAX;
    return max_u64(pace->heard_ns, pace->open[0].asked_ns) + pace->timeout_ns;
}

static void find_losses(struct transfer_receiver *in, const struct core *core) {
    struct transfer_pace *pace = &in->pace;
    if (core->now_ns >= silence_ends_ns(pace)) {
        if (pace->trip_ns != 0) cut_window(pace, pace->asked_ns, core->now_ns);
        pace->timeout_ns = min_u64(2 * pace->timeout_ns, 2 * core->options.election_ns);
        close_questions(in);
    }
    for (uint32_t i = pace->count; i-- > 0;) {
        struct transfer_question *question = &pace->open[i];
        if (core->now_ns < question->lost_ns) continue;
        if (count_parts(question->awaited) >= max_u32(LOSSES_MIN, question->parts / 8))
            cut_window(pace, question->asked_ns, core->now_ns);
        close_question(in, question);
    }
}

// Lost parts get a question of their own, so that the others can be timed. Each question costs the
// source a read from its disk, so it waits for half of the window. `parts` is 0 if there is none.
static struct transfer_question next_question(const struct transfer_receiver *in) {
    const struct transfer_attempt *attempt = &in->attempt;
    struct transfer_question next = {attempt->first, .lost_ns = UINT64_MAX};
    uint32_t window = in->pace.window / PART_BYTES, room = window;
    for (uint32_t i = 0; i < in->pace.count; i++)
        room -= min_u32(room, count_parts(in->pace.open[i].awaited));
    while (next.block + 1 < attempt->first + TRANSFER_BLOCKS &&
           attempt->blocks[next.block % TRANSFER_BLOCKS].due == 0)
        next.block++;
    const struct transfer_block *block = &attempt->blocks[next.block % TRANSFER_BLOCKS];
    next.repeats = (block->due & block->asked) != 0;
    uint64_t due = next.repeats ? block->due & block->asked : block->due;
    if (room < min_u32(count_parts(due), window / 2)) return next;
    for (; due != 0 && next.parts < room; due &= due - 1, next.parts++) next.awaited |= due & -due;
    return next;
}

// A source keeps only the newest question of each node. So they are spread over the round trip.
static uint64_t question_due_ns(const struct transfer_pace *pace, uint32_t parts) {
    if (parts == 0) return UINT64_MAX;
    if (pace->count == 0) return 0;
    if (pace->count == TRANSFER_QUESTIONS || pace->trip_ns == 0) return UINT64_MAX;
    uint64_t share_ns = pace->trip_ns * (BLOCK_BYTES / 2) / pace->window;
    return pace->asked_ns + min_u64(pace->trip_ns, max_u64(share_ns, GAP_NS));
}

static void ask(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    struct transfer_question next = next_question(in);
    struct transfer_block *block = &in->attempt.blocks[next.block % TRANSFER_BLOCKS];
    if (checkpoints->core->now_ns < question_due_ns(&in->pace, next.parts)) return;
    core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_RESENT, next.repeats ? next.parts : 0);
    block->due &= ~next.awaited;
    block->asked |= next.awaited;
    next.asked_ns = in->pace.asked_ns = checkpoints->core->now_ns;
    in->pace.open[in->pace.count++] = next;
    const struct wire_bft_chunk question = {{WIRE_BFT_CHUNK, sizeof question},
                                            in->attempt.goal.point.index,
                                            next.block * BLOCK_BYTES,
                                            next.awaited};
    bft_io_send(checkpoints->io,
                &(struct bft_message){.voters = 1u << in->turns.source, .head = &question.head});
}

// ---------------------------------------------------------------- the turns of the sources
//
// A source keeps its turn while it offers the goal and is fast enough. The next one continues where
// it has stopped. No node gets a second turn in a *lap*, in which all possible sources have one.

static bool is_needed(const struct checkpoints *checkpoints, const struct bft_checkpoint *offered) {
    uint64_t index = offered->point.index;
    return checkpoints->diverged ? index >= checkpoints->last.index
                                 : index > bft_commit(checkpoints->core->replica.bft);
}

static bool offers_goal(const struct checkpoints *checkpoints, uint32_t voter) {
    const struct bft_checkpoint *goal = &checkpoints->transfers.in.attempt.goal;
    return memcmp(&checkpoints->offers[voter].stored, goal, sizeof *goal) == 0;
}

// An accused node may have been repaired, so it is the last resort.
static uint32_t possible_sources(const struct checkpoints *checkpoints) {
    const struct replica *replica = &checkpoints->core->replica;
    uint32_t sources = 0;
    for (uint32_t voter = 0; voter < replica->voters.count; voter++) {
        const struct bft_checkpoint *offered = &checkpoints->offers[voter].stored;
        if (voter != replica->voter && offered->bytes != 0 && is_needed(checkpoints, offered) &&
            bft_peer(replica->bft, voter, checkpoints->core->now_ns) != NULL &&
            (offers_goal(checkpoints, voter) ||
             checkpoint_vouchers(checkpoints, offered) >=
                 bft_vouchers_needed(replica->bft, &offered->point)))
            sources |= 1u << voter;
    }
    uint32_t trusted = sources & ~bft_accused(replica->bft);
    return trusted != 0 ? trusted : sources;
}

// The time that a source gets for each block.
static uint64_t patience_ns(const struct checkpoints *checkpoints) {
    return checkpoints->core->options.election_ns / 2 << checkpoints->transfers.in.turns.doublings;
}

static uint64_t latest_end_ns(const struct checkpoints *checkpoints) {
    return checkpoints->core->now_ns + CREDIT_BLOCKS * patience_ns(checkpoints);
}

// If all but f of several sources were too slow, the cause is this node's link.
static void begin_lap(struct transfer_turns *turns, uint32_t sources, uint32_t faults) {
    uint32_t count = bft_count_voters(sources), slow = bft_count_voters(sources & turns->slow);
    if (count > 1 && slow > 0 && slow + faults >= count)
        turns->doublings = min_u32(turns->doublings + 1, DOUBLINGS_MAX);
    turns->passed = turns->slow = 0;
}

// While a correct node offers the goal, no other offer displaces it.
static uint32_t choose_source(struct checkpoints *checkpoints, uint32_t sources) {
    struct transfer_turns *turns = &checkpoints->transfers.in.turns;
    uint32_t nodes = checkpoints->core->replica.voters.count, same = 0;
    for (uint32_t voter = 0; voter < nodes; voter++)
        same |= sources & (uint32_t)offers_goal(checkpoints, voter) << voter;
    if (bft_count_voters(same) > bft_faults_of(nodes)) sources = same;
    if ((sources & ~turns->passed) == 0) begin_lap(turns, sources, bft_faults_of(nodes));
    sources &= ~turns->passed;
    if (sources & same) sources &= same;
    uint32_t later = sources & -(2u << turns->source);
    return (uint32_t)__builtin_ctz(later != 0 ? later : sources);
}

static void begin_turn(struct checkpoints *checkpoints, uint32_t source) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    bool continues = offers_goal(checkpoints, source) &&
                     !(in->turns.apart && (in->attempt.senders & ~(1u << source)));
    in->turns.ends_ns = latest_end_ns(checkpoints);
    if (continues && source == in->turns.source) return;
    if (!continues) begin_attempt(checkpoints, checkpoints->offers[source].stored);
    if (checkpoints->shared->job == JOB_RECEIVE && source != in->turns.source)
        bft_io_count(checkpoints->io, ORDER_COUNT_SOURCES_CHANGED);
    close_questions(in);
    in->turns.source = source;
    in->pace = (struct transfer_pace){2 * WINDOW_MIN, WINDOW_MAX,
                                      .timeout_ns = checkpoints->core->options.election_ns / 4};
}

// Without a possible source, the transfer keeps what it has, and waits.
static void pass_turn(struct checkpoints *checkpoints) {
    struct transfer_turns *turns = &checkpoints->transfers.in.turns;
    uint32_t sources = possible_sources(checkpoints);
    turns->passed |= 1u << turns->source;
    if (sources != 0)
        begin_turn(checkpoints, choose_source(checkpoints, sources));
    else if (checkpoints->core->now_ns >= turns->ends_ns)
        turns->ends_ns = latest_end_ns(checkpoints);
}

// Batches may arrive meanwhile. If they wait for a checkpoint of this node, the transfer makes way.
static void review_turn(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    bool slow = checkpoints->core->now_ns >= in->turns.ends_ns;
    if (!slow && offers_goal(checkpoints, in->turns.source)) return;
    in->turns.slow |= (uint32_t)slow << in->turns.source;
    in->failed = !checkpoints->diverged &&
                 checkpoints_apply_limit(checkpoints) < bft_commit(checkpoints->core->replica.bft);
    if (!in->failed) pass_turn(checkpoints);
}

// Of several senders, nobody knows which one has lied. The next attempts then have only one each,
// until a liar is caught. So each liar spoils at most two attempts.
static void reject_attempt(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    bft_io_count(checkpoints->io, ORDER_COUNT_FALSE_CHECKPOINTS);
    in->turns.apart = bft_count_voters(in->attempt.senders) > 1;
    if (!in->turns.apart)
        bft_io_accuse(checkpoints->io, (uint32_t)__builtin_ctz(in->attempt.senders),
                      BFT_LIE_CHECKPOINT);
    begin_attempt(checkpoints, in->attempt.goal);
    pass_turn(checkpoints);
}

// ---------------------------------------------------------------- receiving

void transfer_choose(struct checkpoints *checkpoints) {
    const struct core *core = checkpoints->core;
    struct transfer_receiver *in = &checkpoints->transfers.in;
    if (checkpoints->shared->job != JOB_NONE || core->now_ns < in->rest_ns ||
        !(checkpoints->diverged || bft_needs_checkpoint(core->replica.bft, core->now_ns)))
        return;
    in->attempt.goal = (struct bft_checkpoint){0};
    uint32_t sources = possible_sources(checkpoints);
    if (sources == 0) return;
    in->failed = false;
    begin_turn(checkpoints, choose_source(checkpoints, sources));
    checkpoints->shared->job = JOB_RECEIVE;
}

// A part that has arrived is never replaced.
static bool take_part(struct transfer_receiver *in, const struct core *core,
                      const struct wire_bft_chunk *chunk) {
    struct transfer_attempt *attempt = &in->attempt;
    uint64_t number = chunk->offset / BLOCK_BYTES;
    uint32_t at = (uint32_t)(chunk->offset % BLOCK_BYTES);
    uint64_t part = 1ull << at / PART_BYTES;
    struct transfer_block *block = &attempt->blocks[number % TRANSFER_BLOCKS];
    in->pace.heard_ns = core->now_ns;
    if (chunk->index != attempt->goal.point.index || number - attempt->first >= TRANSFER_BLOCKS ||
        at % PART_BYTES != 0 || !(block->missing & part))
        return false;
    uint32_t bytes = min_u32(block_bytes(attempt, number) - at, PART_BYTES);
    if (chunk->head.length != sizeof *chunk + bytes) return false;
    memcpy(in->bytes[number % TRANSFER_BLOCKS] + at, chunk + 1, bytes);
    block->missing &= ~part;
    block->due &= ~part;
    attempt->senders |= 1u << in->turns.source;
    for (uint32_t i = 0; i < in->pace.count; i++)
        if (in->pace.open[i].block == number && in->pace.open[i].awaited & part)
            note_answer(in, core, &in->pace.open[i], part);
    return true;
}

void transfer_on_chunk(struct checkpoints *checkpoints, uint32_t voter,
                       const struct wire_bft_chunk *chunk) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    if (chunk->wanted != 0)
        checkpoints->transfers.questions[voter] = *chunk;
    else if (checkpoints->shared->job != JOB_RECEIVE || voter != in->turns.source ||
             !take_part(in, checkpoints->core, chunk))
        core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
}

static bool has_right_digest(struct checkpoints *checkpoints) {
    uint8_t digest[BFT_DIGEST_BYTES];
    cipher_hash_end(&checkpoints->hash, digest);
    return memcmp(digest, checkpoints->transfers.in.attempt.goal.digest, sizeof digest) == 0;
}

// Each block earns its source more time. A wait for this node's disk costs it nothing.
static void copy_block(struct checkpoints *checkpoints, struct store_request *request) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    uint32_t bytes = block_bytes(&in->attempt, in->attempt.first);
    memcpy(request->data + request->bytes, in->bytes[in->attempt.first % TRANSFER_BLOCKS], bytes);
    request->bytes += bytes;
    open_block(&in->attempt, in->attempt.first++ + TRANSFER_BLOCKS);
    uint64_t from_ns = max_u64(in->turns.ends_ns, checkpoints->core->now_ns);
    in->turns.ends_ns = min_u64(from_ns + patience_ns(checkpoints), latest_end_ns(checkpoints));
}

static void write_blocks(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    const struct bft_point *point = &in->attempt.goal.point;
    struct store_request *request = writer_lend(checkpoints->writer);
    uint64_t offset = in->attempt.first * BLOCK_BYTES;
    while (request->bytes < STORE_BATCH_BYTES && can_write_block(&in->attempt))
        copy_block(checkpoints, request);
    bool final = offset + request->bytes == in->attempt.goal.bytes;
    cipher_hash_add(&checkpoints->hash, request->data, request->bytes);
    if (final && !has_right_digest(checkpoints)) {
        writer_take_back(checkpoints->writer, request);
        reject_attempt(checkpoints);
        return;
    }
    request->snapshot.install = !bft_has(checkpoints->core->replica.bft, point);
    snapshot_submit(checkpoints->shared, request,
                    &(struct snapshot_id){point->index, point->view, point->time_ns}, offset,
                    final);
    in->in_flight++;
    checkpoints->replaces = final;
    if (final) checkpoints->shared->job = JOB_INSTALL;
}

// During the rest, no flood of offers can keep this node from a checkpoint of its own.
static void give_up(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    in->turns.passed |= 1u << in->turns.source;
    in->rest_ns = checkpoints->core->now_ns + checkpoints->core->options.election_ns / 4;
    checkpoints->shared->job = JOB_NONE;
    core_count(checkpoints->core, CONSENSUS_COUNT_CHUNKS_REFUSED, 1);
}

void transfer_step(struct checkpoints *checkpoints) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    in->failed |= !is_needed(checkpoints, &in->attempt.goal);
    if (!in->failed && can_write_block(&in->attempt) && writer_can_lend(checkpoints->writer))
        write_blocks(checkpoints);
    if (checkpoints->shared->job == JOB_INSTALL) return;
    if (!in->failed && !can_write_block(&in->attempt)) review_turn(checkpoints);
    if (!in->failed) {
        find_losses(in, checkpoints->core);
        ask(checkpoints);
    } else if (in->in_flight == 0) {
        give_up(checkpoints);
    }
}

uint64_t transfer_wake_ns(const struct checkpoints *checkpoints) {
    const struct transfer_receiver *in = &checkpoints->transfers.in;
    if (checkpoints->shared->job == JOB_INSTALL || in->failed) return UINT64_MAX;
    uint64_t wake_ns = in->turns.ends_ns;
    if (can_write_block(&in->attempt))
        wake_ns = writer_can_lend(checkpoints->writer) ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < in->pace.count; i++)
        wake_ns = min_u64(wake_ns, in->pace.open[i].lost_ns);
    return min_u64(min_u64(wake_ns, silence_ends_ns(&in->pace)),
                   question_due_ns(&in->pace, next_question(in).parts));
}

void transfer_written(struct checkpoints *checkpoints, struct store_request *request) {
    struct transfer_receiver *in = &checkpoints->transfers.in;
    in->in_flight--;
    if (request->status != 0) {
        core_count(checkpoints->core, CONSENSUS_COUNT_SNAPSHOTS_FAILED, !in->failed);
        in->failed = true;
        if (request->snapshot.final) checkpoints->shared->job = JOB_RECEIVE;
    } else if (request->snapshot.final) {
        snapshot_set_newest(checkpoints->shared, request);
        checkpoints_begin(checkpoints, &in->attempt.goal);
        checkpoint_stored(checkpoints, &in->attempt.goal);
        checkpoints->diverged = false;
        in->turns = (struct transfer_turns){in->turns.source};
        snapshot_restore_begin(checkpoints->shared);
        core_count(checkpoints->core, CONSENSUS_COUNT_SNAPSHOTS_RECEIVED, 1);
    }
    writer_take_back(checkpoints->writer, request);
}
