// Caches: clients that answer reads of a key from their memory, while they keep the lock with the
// key's name. They mark their claims (CLAIM_CACHES), and the key does not change while a marked
// claim has a living lease. The idea is that of Gray and Cheriton 1989, "Leases".
//
// Whatever would change the key recalls these claims instead, and does nothing else. Its client
// repeats it after WIRE_BUSY, and the leader repeats an expiry. A cache that has crashed delays it
// until the cache's lease runs out.
//
// Readers could mark new claims between two attempts for ever. So the state remembers the *waiting
// writers*, and refuses marks for their keys. The readers then ask the cluster for each read.
// Writers that share a place in that table, and names that share bits, only refuse more marks.
#include "machine/locks/locks.h"

// A writer that has not tried for this long has given up. Clients try at least twice a second.
#define WRITER_GONE_NS (2 * SECOND_NS)
#define REPEAT_NS      (50 * MS_NS) // between two notices that one writer causes for a cache
#define SEVERAL        1u           // stands for the writers of a shared place

static uint64_t bits_of(const struct label *label) {
    return 1ull << (label->hash >> 26) | 1ull << (label->hash >> 20 & 63);
}

static uint32_t place_of(uint64_t writer) {
    return (uint32_t)(writer >> 32) % WAITING_WRITERS;
}

static bool still_waits(const struct machine *m, const struct waiting_writer *one) {
    return one->writer != 0 && m->head.time_ns - one->asked_ns < WRITER_GONE_NS;
}

static void forget_writer(struct machine *m, uint32_t place) {
    m->writers.waiting[place] = (struct waiting_writer){0};
    m->writers.used &= ~(1ull << place);
}

void cache_forget_gone_writers(struct machine *m) {
    for (uint32_t place = 0; m->writers.used >> place != 0; place++)
        if (!still_waits(m, &m->writers.waiting[place])) forget_writer(m, place);
}

void cache_end_wait(struct machine *m, uint64_t writer) {
    if (m->writers.waiting[place_of(writer)].writer == writer) forget_writer(m, place_of(writer));
}

// True: caches that have been recalled already are to be told again.
static bool note_writer(struct machine *m, uint64_t writer, const struct label *label) {
    struct waiting_writer *one = &m->writers.waiting[place_of(writer)];
    if (!still_waits(m, one)) *one = (struct waiting_writer){writer, 0, m->head.time_ns};
    if (one->writer != writer) one->writer = SEVERAL;
    if (m->head.time_ns - one->asked_ns >= REPEAT_NS) one->asked_ns = m->head.time_ns;
    one->names |= bits_of(label);
    m->writers.used |= 1ull << place_of(writer);
    return one->asked_ns == m->head.time_ns;
}

static bool has_waiting_writer(const struct machine *m, const struct label *label) {
    for (uint32_t place = 0; m->writers.used >> place != 0; place++) {
        const struct waiting_writer *one = &m->writers.waiting[place];
        if (still_waits(m, one) && (one->names & bits_of(label)) == bits_of(label)) return true;
    }
    return false;
}

bool cache_writers_are_valid(const struct machine_writers *writers, uint64_t time_ns) {
    for (uint32_t place = 0; place < WAITING_WRITERS; place++) {
        const struct waiting_writer *one = &writers->waiting[place];
        if ((one->writer != 0) != (writers->used >> place & 1) || one->asked_ns > time_ns)
            return false;
    }
    return writers->used != 0 && writers->used >> WAITING_WRITERS == 0;
}

// ---------------------------------------------------------------- marks and recalls

void cache_mark(struct machine *m, const struct wire_request *request,
                struct machine_reply *reply) {
    uint32_t holder = lock_find_grant(m, request, reply);
    if (holder == 0) return;
    const struct claim *claim = claim_at(m, holder);
    if (!(claim->flags & CLAIM_LISTENS)) {
        reply->status = WIRE_MISMATCH;
    } else if (claim->flags & CLAIM_RECALLED ||
               has_waiting_writer(m, &lock_at(m, claim->lock)->label)) {
        reply->status = WIRE_WOULD_BLOCK;
    } else {
        claim_set_flags(m, holder, claim->flags | CLAIM_CACHES);
        lock_edit(m, claim->lock)->has_caches = true;
    }
}

static void recall_cache(struct machine *m, uint32_t slot, uint64_t writer, uint32_t spared_lease) {
    struct found_caches *found = &m->unfinished.caches;
    const struct claim *holder = claim_at(m, slot);
    if (!(holder->flags & CLAIM_CACHES)) return;
    found->marked = true;
    if (holder->lease == spared_lease || !claim_alive(m, slot, m->head.time_ns)) return;
    if (!found->waits) found->repeats = note_writer(m, writer, &lock_at(m, holder->lock)->label);
    found->waits = true;
    if (holder->flags & CLAIM_RECALLED && !found->repeats) return;
    claim_set_flags(m, slot, holder->flags | CLAIM_RECALLED);
    claim_notify(m, slot, WIRE_WANTED);
}

bool cache_recall(struct machine *m, uint64_t writer, const void *name, uint32_t length,
                  uint32_t spared_lease) {
    uint32_t slot = lock_find(m, WIRE_SPACE_LOCK, name, length), *at = &m->unfinished.held;
    if (slot == 0 || !lock_at(m, slot)->has_caches) return false;
    if (*at == 0) *at = lock_at(m, slot)->first_holder;
    for (; *at != 0; *at = claim_at(m, *at)->next, m->work++) {
        if (slice_has_ended(m)) return false;
        recall_cache(m, *at, writer, spared_lease);
    }
    const struct found_caches found = m->unfinished.caches;
    m->unfinished.caches = (struct found_caches){0};
    if (!found.marked) lock_edit(m, slot)->has_caches = false;
    return found.waits;
}
