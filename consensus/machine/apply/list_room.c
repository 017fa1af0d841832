// The table of lists, and the blocks that hold their streams. See list_private.h.
//
// A stream grows beyond LIST_OWN_PARTS only through large values, or if writers change records
// faster than its client reads them. The oldest such list can grow until it has all records. The
// others share a limited room, and the youngest ends if that is full.
#include "machine/apply/list_private.h"

// A client repeats a request at least once a second. After this time its list may give way.
#define ABANDONED_NS (2 * SECOND_NS)

// ---------------------------------------------------------------- the table

struct open_list *list_find(struct machine *m, uint64_t id, uint32_t stamp) {
    EACH_LIST(m, list) {
        if (list->id == id && list->stamp == stamp) return list;
    }
    return NULL;
}

void list_stop_copying(struct machine *m, struct open_list *list) {
    m->lists.copying[list_table_of(list)] -= list->is_copying;
    list->is_copying = false;
}

void list_end(struct machine *m, struct open_list *list) {
    struct list_table *lists = &m->lists;
    list_stop_copying(m, list);
    if (list->blocks > 0) {
        lists->next_block[list->last_block] = lists->free_block;
        lists->free_block = list->first_block;
    }
    list->id = list->blocks = 0;
    while (lists->high > 0 && lists->all[lists->high - 1].id == 0) lists->high--;
}

static bool is_abandoned(const struct open_list *list, uint64_t time_ns) {
    return time_ns > list->used_ns + ABANDONED_NS;
}

// One identity must not keep the others from listing. Returns the list that its client has used
// least recently, among those of an identity that has more lists than its share.
static struct open_list *find_greedy(struct machine *m, uint32_t stamp) {
    uint16_t counts[1u << WIRE_OWNER_BITS] = {};
    uint32_t most = wire_stamp_owner(stamp);
    EACH_LIST(m, list) {
        if (++counts[wire_stamp_owner(list->stamp)] > counts[most])
            most = wire_stamp_owner(list->stamp);
    }
    if (counts[most] <= counts[wire_stamp_owner(stamp)] + 1) return NULL;
    struct open_list *found = NULL;
    EACH_LIST(m, list) {
        if (wire_stamp_owner(list->stamp) == most && (!found || list->used_ns < found->used_ns))
            found = list;
    }
    return found;
}

// Clients don't say when they have all parts. So a delivered list stays, in case that one is lost.
struct open_list *list_find_place(struct machine *m, uint32_t stamp, uint64_t time_ns) {
    struct list_table *lists = &m->lists;
    struct open_list *place = NULL;
    EACH_LIST(m, list) {
        bool is_unused = is_abandoned(list, time_ns);
        if (list_is_outdated(m, list, time_ns) || (is_unused && list->is_delivered))
            list_end(m, list);
        else if ((is_unused || list->is_delivered) && (!place || list->used_ns < place->used_ns))
            place = list;
    }
    uint32_t free = 0;
    while (free < lists->high && lists->all[free].id != 0) free++;
    if (free == lists->capacity) {
        if (place == NULL && (place = find_greedy(m, stamp)) == NULL) return NULL;
        list_end(m, place);
        free = (uint32_t)(place - lists->all);
    }
    lists->high = max_u32(lists->high, free + 1);
    return &lists->all[free];
}

// ---------------------------------------------------------------- room for streams

static uint32_t surplus_of(const struct list_table *lists, uint32_t blocks) {
    return blocks - min_u32(blocks, lists->own_blocks);
}

static bool gives_way_to(const struct open_list *list, const struct open_list *other) {
    if (list->is_delivered != other->is_delivered) return list->is_delivered;
    return list->revision >= other->revision;
}

// The list that must end before `asking` can have so many blocks. NULL: none must.
static struct open_list *find_excess(struct machine *m, struct open_list *asking, uint32_t blocks) {
    const struct list_table *lists = &m->lists;
    struct open_list *oldest = asking, *youngest = asking;
    uint32_t surplus = surplus_of(lists, blocks), of_oldest = surplus;
    EACH_LIST(m, list) {
        if (list == asking || surplus_of(lists, list->blocks) == 0) continue;
        surplus += surplus_of(lists, list->blocks);
        if (!gives_way_to(youngest, list)) youngest = list;
        if (!gives_way_to(oldest, list)) continue;
        oldest = list;
        of_oldest = surplus_of(lists, list->blocks);
    }
    bool fits = surplus - of_oldest <= lists->shared_blocks &&
                surplus <= lists->block_count - (lists->capacity + 1) * lists->own_blocks;
    return fits ? NULL : youngest;
}

bool list_reserve(struct machine *m, struct open_list *list, uint32_t bytes) {
    uint64_t parts = (list->length + bytes + WIRE_LIST_PART_BYTES - 1) / WIRE_LIST_PART_BYTES;
    uint32_t blocks = (uint32_t)(parts - list->first_part);
    if (blocks <= max_u32(list->blocks, m->lists.own_blocks)) return true;
    for (struct open_list *excess; (excess = find_excess(m, list, blocks)) != NULL;) {
        list_end(m, excess);
        if (excess == list) return false;
    }
    return true;
}

static void add_block(struct list_table *lists, struct open_list *list) {
    uint32_t block = lists->free_block;
    if (block != 0)
        lists->free_block = lists->next_block[block];
    else
        block = ++lists->blocks_high;
    assert(block <= lists->block_count && "list_reserve() has found room");
    if (list->blocks++ == 0)
        list->first_block = block;
    else
        lists->next_block[list->last_block] = block;
    list->last_block = block;
}

void list_append(struct machine *m, struct open_list *list, const void *bytes, uint32_t length) {
    for (uint32_t done = 0; done < length;) {
        uint32_t at = (uint32_t)(list->length % WIRE_LIST_PART_BYTES);
        uint32_t more = min_u32(length - done, WIRE_LIST_PART_BYTES - at);
        if (at == 0) add_block(&m->lists, list);
        memcpy(m->lists.blocks[list->last_block - 1] + at, (const uint8_t *)bytes + done, more);
        list->length += more;
        done += more;
    }
}

void list_free_before(struct machine *m, struct open_list *list, uint32_t part) {
    struct list_table *lists = &m->lists;
    assert(part <= list->length / WIRE_LIST_PART_BYTES && "only full parts are freed");
    for (; list->first_part < part; list->first_part++) {
        uint32_t block = list->first_block;
        list->first_block = lists->next_block[block];
        lists->next_block[block] = lists->free_block;
        lists->free_block = block;
        list->blocks--;
    }
}

uint32_t list_read_part(const struct machine *m, const struct open_list *list, uint32_t part,
                        void *out) {
    uint64_t offset = (uint64_t)part * WIRE_LIST_PART_BYTES;
    if (offset >= list->length) return 0;
    uint32_t block = list->first_block;
    for (uint32_t at = list->first_part; at < part; at++) block = m->lists.next_block[block];
    uint32_t length = (uint32_t)min_u64(list->length - offset, WIRE_LIST_PART_BYTES);
    memcpy(out, m->lists.blocks[block - 1], length);
    return length;
}
