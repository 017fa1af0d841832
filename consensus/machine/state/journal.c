// The ring of the newest events, see journal.h.
#include "machine/journal.h"

#include "machine/state/state.h"

#define BLOCK       JOURNAL_BLOCK_BYTES
#define AHEAD_BYTES 1024u

// journal_write() always copies LABEL_INLINE bytes of a name, even if the name is shorter. A fixed
// length is faster. So after the last event of a block there must be room for these bytes.
#define SPARE LABEL_INLINE
static_assert(sizeof(struct journal_place) + 3 * JOURNAL_EVENT_MAX + SPARE <= BLOCK,
              "a block has room for three of the largest events");

void journal_create(struct journal *j, void *memory, size_t bytes) {
    assert(bytes >= JOURNAL_BYTES_MIN && (bytes & (bytes - 1)) == 0);
    *j = (struct journal){.bytes = memory, .mask = bytes - 1};
    journal_clear(j, (struct journal_place){0});
}

void journal_set_overflow(struct journal *j, void *memory, size_t bytes) {
    assert(bytes >= JOURNAL_BYTES_MIN && (bytes & (bytes - 1)) == 0 && j->first == j->last);
    j->overflow = (struct journal_overflow){.bytes = memory, .capacity = bytes};
}

void journal_clear(struct journal *j, struct journal_place from) {
    j->first = j->last = (j->last / BLOCK + 1) * BLOCK;
    j->next = from;
    j->overflow.allowed = j->overflow.revision = 0;
}

static void *journal_at(const struct journal *j, uint64_t offset) {
    return j->bytes + (offset & j->mask);
}

static void *overflow_at(const struct journal *j, uint64_t offset) {
    return j->overflow.bytes + (offset & (j->overflow.capacity - 1));
}

static const void *stored_at(const struct journal *j, uint64_t offset) {
    return offset >= j->in_ring ? journal_at(j, offset) : overflow_at(j, offset);
}

static const struct journal_place *block_place(const struct journal *j, uint64_t block) {
    return stored_at(j, block);
}

struct journal_place journal_floor(const struct journal *j) {
    return j->first == j->last ? j->next : *block_place(j, j->first);
}

uint64_t journal_newest(const struct journal *j, uint64_t bytes, struct journal_place *from) {
    uint64_t wanted = j->last > bytes ? (j->last - bytes + BLOCK - 1) / BLOCK * BLOCK : 0;
    uint64_t offset = wanted > j->first && wanted < j->last ? wanted : j->first;
    *from = offset == j->last ? j->next : *block_place(j, offset);
    return offset;
}

// ---------------------------------------------------------------- adding

// Large entries come in series, as when the leases of a dead client end. After the first one, each
// counts for less, so that the series does not fill the ring.
static void allow_overflow(struct journal *j, uint64_t revision) {
    struct journal_overflow *overflow = &j->overflow;
    if (j->first >= overflow->end) overflow->allowed = 0;
    if (revision != overflow->revision) {
        overflow->revision = revision;
        overflow->since = j->last;
    }
    if (j->last - overflow->since <= j->mask / (overflow->allowed == 0 ? 2 : 16)) return;
    overflow->allowed = min_u64(overflow->allowed + BLOCK, overflow->capacity);
    overflow->end = j->last + BLOCK;
}

// For the block at j->last, in a full ring.
static void make_room(struct journal *j) {
    uint64_t oldest = j->last - (j->mask + 1);
    j->in_ring = oldest + BLOCK;
    if (j->in_ring - j->first > j->overflow.allowed) j->first = j->in_ring - j->overflow.allowed;
    if (j->first <= oldest) memcpy(overflow_at(j, oldest), journal_at(j, oldest), BLOCK);
}

static void begin_block(struct journal *j, uint64_t revision) {
    if (j->before_block != NULL) j->before_block(j->context);
    uint64_t used = j->last % BLOCK;
    if (used != 0) {
        memset(journal_at(j, j->last), 0,
               sizeof(uint64_t)); // no revision: the rest of the block is empty
        j->last += BLOCK - used;
    }
    allow_overflow(j, revision);
    if (j->last - j->first > j->mask) make_room(j);
    memcpy(journal_at(j, j->last), &j->next, sizeof j->next);
    j->last += sizeof j->next;
}

// Reserves room for an event of this revision and sets its padding. Its number is j->next.number.
static inline struct wire_happened *reserve_event(struct journal *j, uint64_t revision,
                                                  uint32_t bytes) {
    assert(revision >= j->next.revision);
    uint64_t used = j->last % BLOCK;
    if (used == 0 || used + bytes + SPARE > BLOCK) begin_block(j, revision);
    if (revision > j->next.revision) j->next = (struct journal_place){.revision = revision};
    struct wire_happened *event = journal_at(j, j->last);
    memset((uint8_t *)event + bytes - sizeof(uint64_t), 0, sizeof(uint64_t));
    j->last += bytes;
    // The ring is larger than the cache, and a write that misses it holds up the next command. This gives 7 % more
    // acquires and releases per second in memory. A prefetch beyond the end of the ring is harmless.
    __builtin_prefetch((uint8_t *)event + AHEAD_BYTES, 1);
    __builtin_prefetch((uint8_t *)event + AHEAD_BYTES + CACHE_LINE_BYTES, 1);
    return event;
}

struct wire_happened *journal_add(struct journal *j, uint64_t revision, uint32_t name_length,
                                  uint32_t value_length) {
    struct wire_happened *event =
        reserve_event(j, revision, journal_event_bytes(name_length, value_length));
    *event = (struct wire_happened){
        .revision = revision,
        .number = (uint32_t)j->next.number++,
        .name_length = (uint8_t)name_length,
        .value_length = (uint16_t)value_length,
    };
    return event;
}

struct wire_happened *journal_last(struct journal *j, uint32_t name_length, uint32_t value_length) {
    return journal_at(j, j->last - journal_event_bytes(name_length, value_length));
}

void journal_write(struct machine *m, enum wire_what what, const struct label *label,
                   uint64_t lease, uint64_t token, uint32_t value, uint32_t value_length) {
    struct journal *j = m->journal;
    if (j == NULL) return;
    struct wire_happened *event =
        reserve_event(j, m->number, journal_event_bytes(label->length, value_length));
    *event = (struct wire_happened){
        .revision = m->number,
        .lease = lease,
        .token = token,
        .number = (uint32_t)j->next.number++,
        .what = (uint8_t)what,
        .space = label->space,
        .name_length = label->length,
        .value_length = (uint16_t)value_length,
    };
    uint8_t *text = (uint8_t *)(event + 1);
    memcpy(text, label->bytes, LABEL_INLINE); // after a shorter name, the label contains zeros
    if (label->more != 0)
        text_copy(m, label->more, text + LABEL_INLINE, label->length - LABEL_INLINE);
    if (value_length > 0) text_copy(m, value, text + label->length, value_length);
}

static bool form_is_valid(const struct wire_happened *event) {
    if (event->what != WIRE_WHAT_PUT) return event->form == 0;
    return (event->form & ~(WIRE_FORM_TAG | WIRE_FORM_LARGE | WIRE_FORM_EXPIRES)) == 0 &&
           (!(event->form & WIRE_FORM_LARGE) || event->value_length == sizeof(struct wire_large));
}

static bool event_is_valid(const struct wire_happened *event, uint32_t bytes) {
    if (bytes != journal_event_bytes(event->name_length, event->value_length)) return false;
    const uint8_t *text = (const uint8_t *)(event + 1);
    for (uint32_t i = event->name_length + event->value_length; sizeof *event + i < bytes; i++)
        if (text[i] != 0) return false;
    return event->what > 0 && event->what < WIRE_WHATS &&
           (event->space < WIRE_SPACES || event->space == WIRE_SPACE_INTERNAL) &&
           event->name_length > 0 && event->value_length <= WIRE_VALUE_MAX &&
           form_is_valid(event) && event->reserved16 == 0 && event->reserved == 0;
}

bool journal_restore(struct journal *j, uint64_t applied, const struct wire_happened *event,
                     uint32_t bytes) {
    bool same = event->revision == j->next.revision;
    if (!event_is_valid(event, bytes) || event->revision == 0 || event->revision > applied ||
        event->revision < j->next.revision || event->number != (same ? j->next.number : 0))
        return false;
    memcpy(journal_add(j, event->revision, event->name_length, event->value_length), event, bytes);
    return true;
}

// ---------------------------------------------------------------- reading

const struct wire_happened *journal_next(const struct journal *j, uint64_t *offset) {
    while (*offset < j->last) {
        if (*offset % BLOCK == 0) *offset += sizeof(struct journal_place);
        const struct wire_happened *event = stored_at(j, *offset);
        if (event->revision != 0) {
            *offset += journal_event_bytes(event->name_length, event->value_length);
            return event;
        }
        *offset += BLOCK - *offset % BLOCK;
    }
    return NULL;
}

// The newest block whose first place is not after this one.
static uint64_t find_block(const struct journal *j, struct journal_place place) {
    uint64_t low = j->first / BLOCK, high = (j->last - 1) / BLOCK;
    while (low < high) {
        uint64_t middle = low + (high - low + 1) / 2;
        if (journal_before(place, *block_place(j, middle * BLOCK)))
            high = middle - 1;
        else
            low = middle;
    }
    return low * BLOCK;
}

uint64_t journal_seek(const struct journal *j, struct journal_place place) {
    assert(!journal_before(place, journal_floor(j)));
    if (!journal_before(place, j->next)) return j->last; // the usual case: nothing has happened
    uint64_t offset = find_block(j, place), here;
    const struct wire_happened *event;
    do {
        here = offset;
        event = journal_next(j, &offset);
    } while (event != NULL &&
             journal_before((struct journal_place){event->revision, event->number}, place));
    return here;
}
