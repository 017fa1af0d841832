// Reads numbered parts: those of a large value, of the stored results of a commit, or of a list.
// Parts never change, so they may arrive in any order.
//
// A request asks for a run of missing parts, and each comes in a frame of its own (lists.h). Two
// such requests are open, so that frames keep coming. The last frame of an answer shows which ones
// are missing, and only these are asked for again. Until the node has sent a proof, which some
// nodes never do, each request asks for one part.
#include "private.h"
#include "task.h"

#define FRAMES_FIRST 32u
#define WINDOW_MIN   2u
#define SPAN         WIRE_LIST_PARTS_AHEAD // parts from the first missing one on
#define RECENT_RUNS  4u
#define LABEL_SHIFT  7u // a label has the first part, and the further frames
#define PARTS_MAX    (UINT32_MAX >> LABEL_SHIFT)
static_assert(WIRE_PART_FRAMES_MAX == 1u << LABEL_SHIFT, "the frames fit into a label");

enum part_state : uint8_t { PART_MISSING, PART_ASKED, PART_RECEIVED };

struct fetch {
    struct transfer transfer;
    uint16_t op;
    enum wire_status_code failure; // of a frame that was not the last of its answer
    bool must_free;                // all has been read, and the cluster keeps it for this client
    uint64_t id, proof;
    uint32_t parts, first_missing;
    uint32_t window, window_before_loss, frames_asked;
    uint32_t ended_runs;
    uint64_t ended[RECENT_RUNS]; // the sequences of the last requests that have had several frames
    uint32_t length;             // of a value or of results, in `buffer`
    uint8_t *buffer;
    struct list_bytes *list;
    enum part_state states[SPAN]; // by part % SPAN
    struct engine_name name;      // only of a value
};
static_assert(sizeof(struct fetch) <= WIRE_VALUE_MAX, "it is stored in a block");

// ---------------------------------------------------------------- asking

// How many frames this fetch may have asked for and not received. The transfers of a handle share
// its socket, which has room for WIRE_PART_FRAMES_MAX.
static uint32_t fetch_frames_allowed(const struct fetch *fetch) {
    uint32_t share = WIRE_PART_FRAMES_MAX / fetch->transfer.transfers->all.count;
    return min_u32(fetch->window, max_u32(share, WINDOW_MIN));
}

// As in TCP, the window doubles with each round trip, and a loss halves it.
static void adapt_frames(struct fetch *fetch, uint32_t received, bool has_lost) {
    if (has_lost) fetch->window_before_loss = fetch->window;
    fetch->window = has_lost ? max_u32(fetch->window / 2, WINDOW_MIN)
                             : min_u32(fetch->window + received, WIRE_PART_FRAMES_MAX);
}

// Returns the length of the first run of missing parts, up to `most`.
static uint32_t find_run(const struct fetch *fetch, uint32_t most, uint32_t *first) {
    uint32_t end = min_u32(fetch->first_missing + SPAN, fetch->parts), length = 0;
    *first = fetch->first_missing;
    while (*first < end && fetch->states[*first % SPAN] != PART_MISSING) ++*first;
    while (length < most && *first + length < end &&
           fetch->states[(*first + length) % SPAN] == PART_MISSING)
        length++;
    return length;
}

static bool fetch_next_request(struct transfer *transfer, struct engine_call *call, uint32_t *label,
                               void *room) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
    if (fetch->must_free) {
        fetch->must_free = false;
        *call = (struct engine_call){.op = WIRE_OP_UPLOAD,
                                     .mode = fetch->name.length > 0 ? WIRE_UPLOAD_UNPIN
                                                                    : WIRE_UPLOAD_DROP,
                                     .upload = fetch->id};
        return true;
    }
    uint32_t allowed = fetch->proof != 0 ? fetch_frames_allowed(fetch) : fetch->window, first;
    uint32_t frames = find_run(fetch, fetch->proof != 0 ? allowed / 2 : 1, &first);
    if (frames == 0 || fetch->frames_asked + frames > allowed) return false;
    for (uint32_t i = 0; i < frames; i++) fetch->states[(first + i) % SPAN] = PART_ASKED;
    fetch->frames_asked += frames;
    uint32_t arrived = fetch->list ? fetch->first_missing : 0;
    *label = first << LABEL_SHIFT | (frames - 1);
    *call = (struct engine_call){.op = fetch->op,
                                 .mode = (uint8_t)(frames - 1),
                                 .name = fetch->name.text,
                                 .name_length = fetch->name.length,
                                 .count = (uint16_t)(first - arrived),
                                 .first_part = arrived,
                                 .upload = fetch->id,
                                 .proof = fetch->proof};
    return true;
}

// ---------------------------------------------------------------- frames

// Pages that are never touched cost nothing, so it grows in large steps.
static bool extend_list(struct list_bytes *list, const struct engine_options *options,
                        size_t bytes) {
    if (bytes < list->capacity) return true;
    size_t capacity = max_u64(bytes + 1, list->capacity * (bytes < 64u << 20 ? 4 : 2));
    char *larger = options->allocate(capacity);
    if (!larger) return false;
    if (list->bytes) {
        memcpy(larger, list->bytes, list->length);
        options->release(list->bytes);
    }
    list->bytes = larger;
    list->capacity = capacity;
    return true;
}

static enum wire_status_code keep_list_part(struct fetch *fetch, uint32_t part, const void *bytes,
                                            uint32_t length) {
    struct list_bytes *list = fetch->list;
    size_t offset = (size_t)part * WIRE_LIST_PART_BYTES;
    if (length < WIRE_LIST_PART_BYTES) fetch->parts = min_u32(fetch->parts, part + 1);
    if (length == 0) return WIRE_OK;
    size_t needed = fetch->parts < PARTS_MAX ? (size_t)fetch->parts * WIRE_LIST_PART_BYTES : 0;
    if (!extend_list(list, &fetch->transfer.transfers->requests->options,
                     max_u64(needed, offset + length)))
        return ENGINE_SYSTEM;
    memcpy(list->bytes + offset, bytes, length);
    list->length = max_u64(list->length, offset + length);
    return WIRE_OK;
}

static enum wire_status_code keep_part(struct fetch *fetch, uint32_t part, const void *bytes,
                                       uint32_t length) {
    if (fetch->list) return keep_list_part(fetch, part, bytes, length);
    uint32_t offset = part * WIRE_VALUE_MAX;
    if (length != min_u32(WIRE_VALUE_MAX, fetch->length - offset)) return WIRE_MISMATCH;
    memcpy(fetch->buffer + offset, bytes, length);
    return WIRE_OK;
}

static bool is_asked(const struct fetch *fetch, uint64_t part) {
    return part - fetch->first_missing < SPAN && fetch->states[part % SPAN] == PART_ASKED;
}

// After fork(), two processes may read the same list, and each frees parts that the other lacks.
static void take_frame(struct fetch *fetch, uint64_t part, const struct engine_result *frame) {
    if (frame->proof != 0) fetch->proof = frame->proof;
    if (fetch->failure != WIRE_OK || !is_asked(fetch, part) || frame->detail & WIRE_PART_LATER)
        return;
    fetch->states[part % SPAN] = PART_RECEIVED;
    fetch->failure = frame->detail & WIRE_PART_FREED
                         ? WIRE_COMPACTED
                         : keep_part(fetch, (uint32_t)part, frame->value, frame->value_length);
}

static struct engine_result result_of_frame(const struct wire_reply *reply) {
    return (struct engine_result){.value_length = reply->value_length,
                                  .detail = reply->detail,
                                  .proof = reply->proof,
                                  .value = wire_reply_value(reply)};
}

void fetch_take_frame(struct engine_request *request, const struct wire_reply *reply) {
    const struct engine_slot *slot = request->context;
    struct fetch *fetch = OBJECT_OF(slot->link.list, fetch, transfer.slots);
    const struct engine_result frame = result_of_frame(reply);
    if (reply->detail & WIRE_PART_MORE)
        take_frame(fetch, reply->part, &frame);
    else if (slot->label % WIRE_PART_FRAMES_MAX != 0)
        fetch->ended[fetch->ended_runs++ % RECENT_RUNS] = reply->sequence;
}

static bool has_asked(const struct fetch *fetch, const struct wire_reply *reply) {
    for (uint32_t i = 0; i < min_u32(fetch->ended_runs, RECENT_RUNS); i++)
        if (fetch->ended[i] == reply->sequence) return fetch->op == reply->op;
    return false;
}

// The frame was only overtaken, so the window need not have shrunk (RFC 4015). A transfer ends only
// with an answer, so one part stays missing if no request is open.
static void take_overtaken(struct fetch *fetch, const struct wire_reply *reply) {
    enum part_state *state = &fetch->states[reply->part % SPAN];
    const struct engine_result frame = result_of_frame(reply);
    if (reply->part - fetch->first_missing >= SPAN || reply->part >= fetch->parts ||
        *state == PART_RECEIVED)
        return;
    fetch->window = max_u32(fetch->window, fetch->window_before_loss);
    adapt_frames(fetch, 1, false);
    if (fetch->frames_asked == 0 && reply->part == fetch->first_missing) return;
    *state = PART_ASKED;
    take_frame(fetch, reply->part, &frame);
}

void fetch_take_late_frame(struct engine_transfers *transfers, const struct wire_reply *reply) {
    EACH(transfer, transfer, &transfers->all, by_deadline) {
        if (transfer->kind->next != fetch_next_request) continue;
        struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
        if (fetch->failure == WIRE_OK && has_asked(fetch, reply)) take_overtaken(fetch, reply);
    }
}

// The request has ended with the part `last`. What it has not brought is missing again.
static void end_run(struct fetch *fetch, uint32_t first, uint32_t frames, uint64_t last,
                    bool was_repeated) {
    uint32_t received = 0, lost = 0;
    for (uint32_t part = first; part < first + frames; part++) {
        bool is_missing = is_asked(fetch, part);
        if (is_missing) fetch->states[part % SPAN] = PART_MISSING;
        received += !is_missing;
        lost += is_missing && part < last;
    }
    fetch->frames_asked -= frames;
    fetch->transfer.transfers->requests->counters[ENGINE_COUNT_FEED_GAPS] += lost;
    adapt_frames(fetch, received, lost > 0 || (was_repeated && frames > 1));
    for (; fetch->states[fetch->first_missing % SPAN] == PART_RECEIVED; fetch->first_missing++)
        fetch->states[fetch->first_missing % SPAN] = PART_MISSING;
}

static bool take_part(struct transfer *transfer, uint32_t label,
                      const struct engine_result *answer) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
    if (answer->op == WIRE_OP_UPLOAD) return true;
    if (transfer->decided) return false;
    uint32_t first = label >> LABEL_SHIFT, frames = label % WIRE_PART_FRAMES_MAX + 1;
    struct engine_result result = *answer;
    if (result.status == WIRE_OK) {
        uint64_t last = frames > 1 ? answer->part : first;
        take_frame(fetch, last, answer);
        end_run(fetch, first, frames, last, answer->attempts > 1);
        result.status = fetch->failure;
        result.detail = 0;
        if (result.status == WIRE_OK && fetch->first_missing < fetch->parts) return false;
    }
    transfer_decide(transfer, &result);
    fetch->must_free = result.status == WIRE_OK && transfer->kind->op == WIRE_OP_UPLOAD;
    return !fetch->must_free;
}

// ---------------------------------------------------------------- starting

static struct fetch *create(struct engine_transfers *transfers, const struct transfer_kind *kind,
                            uint64_t id, struct transfer_parameters order) {
    struct fetch *fetch = transfer_create(transfers, kind, sizeof *fetch, order);
    if (!fetch) return NULL;
    fetch->id = id;
    fetch->window = FRAMES_FIRST;
    return fetch;
}

static enum wire_status_code start(struct engine_transfers *transfers,
                                   const struct transfer_kind *kind, const char *name,
                                   uint32_t name_length, struct wire_large large, void *buffer,
                                   struct transfer_parameters order) {
    if (large.upload == 0 || large.length == 0 || large.length > WIRE_LARGE_MAX)
        return WIRE_BAD_REQUEST;
    struct fetch *fetch = create(transfers, kind, large.upload, order);
    if (!fetch) return ENGINE_LIMIT;
    fetch->op = name_length > 0 ? WIRE_OP_READ_PART : WIRE_OP_READ_RESULTS;
    fetch->parts = wire_large_parts(large.length);
    fetch->length = large.length;
    fetch->buffer = buffer;
    name_set(&fetch->name, WIRE_SPACE_KEY, name, name_length);
    return WIRE_OK;
}

enum wire_status_code fetch_start(struct engine_transfers *transfers, const char *name,
                                  uint32_t name_length, struct wire_large large, void *buffer,
                                  struct transfer_parameters order) {
    static const struct transfer_kind kind = {fetch_next_request, take_part, WIRE_OP_READ_PART};
    if (name_length == 0 || name_length > WIRE_NAME_MAX) return WIRE_BAD_REQUEST;
    return start(transfers, &kind, name, name_length, large, buffer, order);
}

enum wire_status_code fetch_pinned_start(struct engine_transfers *transfers, const char *name,
                                         uint32_t name_length, struct wire_large large,
                                         void *buffer, struct transfer_parameters order) {
    // It counts as a change, so that a child process does not free what its parent reads.
    static const struct transfer_kind kind = {fetch_next_request, take_part, WIRE_OP_UPLOAD};
    return start(transfers, &kind, name, name_length, large, buffer, order);
}

enum wire_status_code fetch_list_start(struct engine_transfers *transfers,
                                       const struct wire_list_head *head, uint64_t proof,
                                       struct list_bytes *list, struct transfer_parameters order) {
    static const struct transfer_kind kind = {fetch_next_request, take_part, WIRE_OP_READ_LIST};
    struct fetch *fetch = create(transfers, &kind, head->id, order);
    if (!fetch) return ENGINE_LIMIT;
    fetch->op = WIRE_OP_READ_LIST;
    fetch->parts = min_u32(head->parts ?: PARTS_MAX, PARTS_MAX);
    fetch->proof = proof;
    fetch->list = list;
    return WIRE_OK;
}
