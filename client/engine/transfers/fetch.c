// Reads the parts of a large value, or of the stored results of a commit. An upload never changes,
// so they may arrive in any order.
#include "private.h"

struct fetch {
    struct transfer transfer;
    struct wire_large large;
    uint8_t *buffer;
    uint32_t asked, received; // parts
    bool must_free;           // all has been read, and the cluster keeps it for this client
    struct engine_name name;  // empty for results
};
static_assert(sizeof(struct fetch) <= WIRE_VALUE_MAX, "it is stored in a block");

static bool fetch_next_request(struct transfer *transfer, struct engine_call *call, uint32_t *part,
                               void *room) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
    if (fetch->must_free) {
        fetch->must_free = false;
        *call = (struct engine_call){.op = WIRE_OP_UPLOAD,
                                     .mode = fetch->name.length > 0 ? WIRE_UPLOAD_UNPIN
                                                                    : WIRE_UPLOAD_DROP,
                                     .upload = fetch->large.upload};
        return true;
    }
    if (fetch->asked == wire_large_parts(fetch->large.length)) return false;
    *part = fetch->asked++;
    *call = (struct engine_call){.op = fetch->name.length > 0 ? WIRE_OP_READ_PART
                                                              : WIRE_OP_READ_RESULTS,
                                 .name = fetch->name.text,
                                 .name_length = fetch->name.length,
                                 .upload = fetch->large.upload,
                                 .count = (uint16_t)*part};
    return true;
}

static bool take_part(struct transfer *transfer, uint32_t part,
                      const struct engine_result *answer) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
    if (answer->op == WIRE_OP_UPLOAD) return true;
    uint32_t offset = part * WIRE_VALUE_MAX;
    struct engine_result result = *answer;
    if (result.status == WIRE_OK &&
        result.value_length != min_u32(WIRE_VALUE_MAX, fetch->large.length - offset))
        result.status = WIRE_MISMATCH;
    if (result.status == WIRE_OK) {
        memcpy(fetch->buffer + offset, result.value, result.value_length);
        if (++fetch->received < wire_large_parts(fetch->large.length)) return false;
    }
    transfer_decide(transfer, &result);
    fetch->must_free = result.status == WIRE_OK && transfer->kind->op == WIRE_OP_UPLOAD;
    return !fetch->must_free;
}

static enum wire_status_code start(struct engine_transfers *transfers,
                                   const struct transfer_kind *kind, const char *name,
                                   uint32_t name_length, struct wire_large large, void *buffer,
                                   struct transfer_parameters order) {
    if (large.upload == 0 || large.length == 0 || large.length > WIRE_LARGE_MAX)
        return WIRE_BAD_REQUEST;
    struct fetch *fetch = transfer_create(transfers, kind, sizeof *fetch, order);
    if (!fetch) return ENGINE_LIMIT;
    fetch->large = large;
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
