// Answers LIST and READ_LIST (lists.h). See list_private.h.
#include "machine/apply/list_private.h"
#include "machine/format/hash.h"

#define INLINE_BYTES (WIRE_ANSWER_MAX - (uint32_t)sizeof(struct wire_list_head))

// Each call of list_copy() first searches for its place, so it writes some parts ahead.
static uint64_t bytes_ahead(const struct machine *m) {
    uint32_t parts =
        min_u32(m->head.agreed.keys / 1024, LIST_OWN_PARTS - WIRE_LIST_PARTS_AHEAD - 2);
    return (uint64_t)parts * WIRE_LIST_PART_BYTES;
}

static uint32_t write_head(const struct open_list *list, void *out) {
    *(struct wire_list_head *)out = (struct wire_list_head){
        .id = list->id,
        .revision = list->revision,
        .total = list->total,
        .parts = list->is_copying ? 0 : (uint32_t)(list->length / WIRE_LIST_PART_BYTES) + 1,
        .more = list->more};
    return sizeof(struct wire_list_head);
}

// A copy of the request finds the list that the first one has begun.
static struct open_list *find_begun(struct machine *m, const struct wire_request *request) {
    EACH_LIST(m, list) {
        if (list->nonce == request->nonce && list->stamp == request->head.flags &&
            list->first_part == 0)
            return list;
    }
    return NULL;
}

static bool copy_beginning(struct machine *m, struct open_list *list) {
    if (!(list->flags & WIRE_LISTING_PAGE)) return list_copy(m, list, bytes_ahead(m));
    if (!list_copy(m, list, WIRE_LIST_PARTS_AHEAD * WIRE_LIST_PART_BYTES)) return false;
    list->more |= list->is_copying;
    list_stop_copying(m, list);
    return true;
}

// No two leaders begin a list at the same revision, so the id names one stream. NULL: no room.
static struct open_list *keep_list(struct machine *m, struct open_list *begun, uint64_t nonce) {
    struct open_list *list = list_find_place(m, begun->stamp, begun->time_ns);
    if (list == NULL) {
        list_end(m, begun);
        return NULL;
    }
    *list = *begun;
    list->nonce = nonce;
    list->id = XXH3_64bits_withSeed(&nonce, sizeof nonce, list->revision) | 1;
    return copy_beginning(m, list) ? list : NULL;
}

// A short list needs no place in the table, so it is never refused.
uint32_t list_answer(const struct machine *machine, uint64_t time_ns,
                     const struct wire_request *request, struct machine_reply *reply, void *out) {
    struct machine *m = machine->lists.machine;
    struct open_list begun, *list = find_begun(m, request);
    if (list != NULL) return write_head(list, out);
    list_begin(m, &begun, request, time_ns);
    if (list_copy(m, &begun, INLINE_BYTES + 1)) {
        if (!begun.is_copying && begun.length <= INLINE_BYTES) {
            uint32_t bytes = write_head(&begun, out);
            bytes += list_read_part(m, &begun, 0, (uint8_t *)out + bytes);
            list_end(m, &begun);
            return bytes;
        }
        list = keep_list(m, &begun, request->nonce);
    }
    if (list != NULL) return write_head(list, out);
    reply->status = WIRE_BUSY;
    return 0;
}

// NULL: the reply says why the request can't be answered.
static struct open_list *find_asked(struct machine *m, uint64_t time_ns,
                                    const struct wire_request *request,
                                    struct machine_reply *reply) {
    struct open_list *list = list_find(m, request->list_id, request->head.flags);
    if (list != NULL && list_is_outdated(m, list, time_ns)) list_end(m, list);
    if (list == NULL || list->id == 0)
        reply->status = WIRE_COMPACTED;
    else if (request->first_part > list->length / WIRE_LIST_PART_BYTES ||
             request->count >= WIRE_LIST_PARTS_AHEAD)
        reply->status = WIRE_BAD_REQUEST;
    return reply->status == WIRE_OK ? list : NULL;
}

uint32_t list_answer_part(const struct machine *machine, uint64_t time_ns,
                          const struct wire_request *request, struct machine_reply *reply,
                          void *out) {
    struct machine *m = machine->lists.machine;
    struct open_list *list = find_asked(m, time_ns, request, reply);
    if (list == NULL) return 0;
    uint32_t part = (uint32_t)request->first_part + request->count;
    uint64_t end = (part + 1ull) * WIRE_LIST_PART_BYTES;
    list->used_ns = max_u64(list->used_ns, time_ns);
    list_free_before(m, list, (uint32_t)request->first_part);
    if (list->length < end && !list_copy(m, list, end + bytes_ahead(m) / 4))
        reply->status = WIRE_COMPACTED;
    else if (part < list->first_part)
        reply->detail = WIRE_PART_FREED;
    else if (list->length < end && list->is_copying)
        reply->detail = WIRE_PART_LATER;
    if (reply->status != WIRE_OK || reply->detail != 0) return 0;
    list->is_delivered |= list->length < end;
    return list_read_part(m, list, part, out);
}
