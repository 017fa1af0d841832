// The names and prefixes that were watched lately. See watch_subjects.h.
#include "watch_subjects.h"

size_t watch_subjects_bytes(uint32_t capacity) {
    return carve_bytes(((size_t)capacity + 1) * sizeof(struct watch_subject)) +
           index_bytes(capacity);
}

void watch_subjects_create(struct watch_subjects *all, uint32_t capacity, uint8_t **memory) {
    *all = (struct watch_subjects){.capacity = capacity};
    all->slots = carve(memory, ((size_t)capacity + 1) * sizeof *all->slots);
    index_create(&all->index, capacity, memory);
}

static uint8_t space_of(uint8_t mode) {
    return mode & (uint8_t)~WIRE_WATCH_PREFIX;
}

static uint32_t hash_in_index(uint64_t hash, uint8_t mode) {
    return (uint32_t)index_hash(hash + mode);
}

static uint32_t find(const struct watch_subjects *all, uint64_t hash, uint8_t mode,
                     uint32_t length) {
    uint32_t key = hash_in_index(hash, mode);
    for (struct index_at at = index_first(&all->index, key); at.slot != 0;
         at = index_next(&all->index, key, at)) {
        const struct watch_subject *subject = &all->slots[at.slot];
        if (subject->hash == hash && subject->mode == mode && subject->length == length)
            return at.slot;
    }
    return 0;
}

static void count(struct watch_subjects *all, const struct watch_subject *subject, int32_t sign) {
    all->count += (uint32_t)sign;
    all->in_space[space_of(subject->mode)] += (uint32_t)sign;
    all->of_length[(subject->mode & WIRE_WATCH_PREFIX) != 0][subject->length] += (uint32_t)sign;
}

static void leave_ring(struct watch_subjects *all, const struct watch_subject *subject) {
    all->slots[subject->older].newer = subject->newer;
    all->slots[subject->newer].older = subject->older;
}

// The one that has been without questions for longest.
static void forget_oldest(struct watch_subjects *all) {
    uint32_t slot = all->slots[0].newer;
    struct watch_subject *subject = &all->slots[slot];
    assert(slot != 0 && subject->questions == 0);
    leave_ring(all, subject);
    index_remove(&all->index, hash_in_index(subject->hash, subject->mode), slot);
    count(all, subject, -1);
    subject->newer = all->free;
    all->free = slot;
}

static uint32_t add(struct watch_subjects *all, struct watch_subject subject) {
    if (all->count == all->capacity) forget_oldest(all);
    uint32_t slot = all->free != 0 ? all->free : ++all->used;
    all->free = all->slots[slot].newer;
    all->slots[slot] = subject;
    index_add(&all->index, hash_in_index(subject.hash, subject.mode), slot);
    count(all, &subject, 1);
    return slot;
}

uint32_t watch_subjects_take(struct watch_subjects *all, const struct wire_request *question,
                             struct journal_place compared, uint64_t until_ns) {
    uint8_t mode = question->mode, length = question->name_length;
    assert(space_of(mode) < WIRE_SPACES);
    uint64_t hash = watch_hash(space_of(mode), (const uint8_t *)(question + 1), length);
    uint32_t slot = find(all, hash, mode, length);
    if (slot == 0)
        slot = add(all, (struct watch_subject){hash, compared, .mode = mode, .length = length});
    else if (all->slots[slot].questions == 0)
        leave_ring(all, &all->slots[slot]);
    struct watch_subject *subject = &all->slots[slot];
    subject->questions++;
    subject->until_ns = max_u64(subject->until_ns, until_ns + WATCH_SUBJECT_NS);
    return slot;
}

void watch_subjects_release(struct watch_subjects *all, uint32_t slot) {
    struct watch_subject *subject = &all->slots[slot], *head = &all->slots[0];
    if (--subject->questions > 0) return;
    subject->older = head->older;
    subject->newer = 0;
    all->slots[head->older].newer = slot;
    head->older = slot;
}

bool watch_subjects_expire(struct watch_subjects *all, uint64_t now_ns) {
    uint32_t slot = all->slots[0].newer;
    if (slot == 0 || all->slots[slot].until_ns > now_ns) return false;
    forget_oldest(all);
    return true;
}

uint32_t watch_subjects_compare(struct watch_subjects *all, const struct wire_happened *event,
                                uint32_t slots[WATCH_SUBJECTS_OF_EVENT]) {
    if (event->space >= WIRE_SPACES || all->in_space[event->space] == 0) return 0;
    const uint8_t *name = (const uint8_t *)(event + 1);
    uint64_t hash = watch_hash(event->space, name, 0);
    uint32_t found = 0, length = 0;
    for (;; hash = watch_hash_more(hash, name[length++])) {
        if (all->of_length[true][length] > 0)
            found +=
                (slots[found] = find(all, hash, event->space | WIRE_WATCH_PREFIX, length)) != 0;
        if (length == event->name_length) break;
    }
    if (all->of_length[false][length] > 0)
        found += (slots[found] = find(all, hash, event->space, length)) != 0;
    for (uint32_t i = 0; i < found; i++)
        all->slots[slots[i]].quiet = (struct journal_place){event->revision, event->number + 1ull};
    return found;
}
