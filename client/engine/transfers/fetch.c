// Reads the parts of a large value. An upload never changes, so they may arrive in any order.
#include "transfer.h"

struct fetch {
    struct transfer transfer;
    struct wire_large large;
    uint8_t *buffer;
    uint32_t asked, received; // parts
    struct engine_name name;
};
static_assert(sizeof(struct fetch) <= WIRE_VALUE_MAX, "it is stored in a block");

static bool next_request(struct transfer *transfer, struct engine_call *call, uint32_t *part,
                         void *room) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
    if (fetch->asked == wire_large_parts(fetch->large.length)) return false;
    *part = fetch->asked++;
    *call = (struct engine_call){.op = WIRE_OP_READ_PART,
                                 .name = fetch->name.text,
                                 .name_length = fetch->name.length,
                                 .upload = fetch->large.upload,
                                 .count = (uint16_t)*part};
    return true;
}

static bool take_part(struct transfer *transfer, uint32_t part,
                      const struct engine_result *answer) {
    struct fetch *fetch = OBJECT_OF(transfer, fetch, transfer);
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
    return true;
}

uint16_t fetch_start(struct engine_transfers *transfers, const char *name, uint32_t name_length,
                     struct wire_large large, void *buffer, engine_done_fn done, void *context) {
    static const struct transfer_kind kind = {next_request, take_part, WIRE_OP_READ_PART};
    if (name_length == 0 || name_length > WIRE_NAME_MAX || large.upload == 0 || large.length == 0 ||
        large.length > WIRE_LARGE_MAX)
        return WIRE_BAD_REQUEST;
    struct fetch *fetch = transfer_create(transfers, &kind, sizeof *fetch, done, context);
    if (!fetch) return ENGINE_LIMIT;
    fetch->large = large;
    fetch->buffer = buffer;
    name_set(&fetch->name, WIRE_SPACE_KEY, name, name_length);
    return WIRE_OK;
}
