// Keeps the *questions* of watches, and answers them from the history of events. A question is a
// long poll for the events from a *place* on: a revision and an event number. See watch_table.h.
#include "watch_table.h"

#include "address.h"
#include "containers/carve.h"

struct waiting_question {
    uint64_t endpoint;
    uint64_t sequence;
    uint64_t offset;            // of `place` in the history. 0: not known yet
    struct journal_place place; // all events before it have been looked at
    uint64_t from_revision;     // FEED: where its next frame begins
    uint32_t from_number;
    uint32_t prev, next; // in its list
    uint32_t list;
    uint32_t subject; // 0: it is a mirror's
    uint32_t stamp;
    uint32_t revocations; // machine_revocations_seen() when it was stamped
    uint8_t mode;
    uint8_t name_length;
    bool due;           // answer now, even without events
    uint8_t feed_flags; // of wire_feed_question
    uint8_t frames;     // that it may get. 0: it is a WATCH
    uint8_t frames_sent;
    bool has_hidden; // since its last frame: see WIRE_FEED_HIDDEN
    uint8_t name[WIRE_NAME_MAX];
};
static_assert(sizeof(struct waiting_question) == 344,
              "docs/reference/settings.md counts with this size");
static_assert(WIRE_FEED_FRAMES_MAX <= UINT8_MAX, "frames are counted in a byte");

// The lists after the buckets.
enum { RUNNING = 1, MIRRORING, AHEAD, FREE };

static struct waiting_question *question_at(const struct watch_table *t, uint32_t slot) {
    return &t->questions[slot];
}

static struct journal_place later(struct journal_place a, struct journal_place b) {
    return journal_before(a, b) ? b : a;
}

// False: the budget has less than that, and is empty now.
static bool spend(uint32_t *budget, uint32_t steps) {
    bool enough = *budget >= steps;
    *budget = enough ? *budget - steps : 0;
    return enough;
}

// ---------------------------------------------------------------- memory

// At least one for each question, and a power of two.
static uint32_t buckets_of(uint32_t capacity) {
    uint32_t buckets = 64;
    while (buckets < capacity) buckets *= 2;
    return buckets;
}

size_t watch_table_bytes(uint32_t capacity) {
    return carve_bytes(((size_t)capacity + 1) * sizeof(struct waiting_question)) +
           carve_bytes(((size_t)buckets_of(capacity) + FREE) * sizeof(struct watch_list)) +
           index_bytes(capacity) + 2 * wheel_bytes(capacity) +
           watch_index_bytes(buckets_of(capacity)) + watch_subjects_bytes(capacity);
}

static void keep_up(void *table);

void watch_table_create(struct watch_table *t, uint32_t capacity, struct journal *journal,
                        uint8_t **memory) {
    uint32_t buckets = buckets_of(capacity);
    *t = (struct watch_table){.journal = journal, .capacity = capacity, .mask = buckets - 1};
    t->questions = carve(memory, ((size_t)capacity + 1) * sizeof *t->questions);
    t->lists = carve(memory, ((size_t)buckets + FREE) * sizeof *t->lists);
    index_create(&t->askers, capacity, memory);
    wheel_create(&t->deadlines, capacity, memory);
    wheel_create(&t->revisions, capacity, memory);
    watch_index_create(&t->events, buckets, memory);
    watch_subjects_create(&t->subjects, capacity, memory);
    t->gap_bucket = buckets;
    journal->before_block = keep_up;
    journal->context = t;
}

// ---------------------------------------------------------------- lists

static void list_append(struct watch_table *t, uint32_t slot, uint32_t number) {
    struct watch_list *list = &t->lists[number];
    struct waiting_question *q = question_at(t, slot);
    q->list = number;
    q->next = 0;
    q->prev = list->last;
    if (list->last != 0)
        question_at(t, list->last)->next = slot;
    else
        list->first = slot;
    list->last = slot;
}

static void list_remove(struct watch_table *t, uint32_t slot) {
    const struct waiting_question *q = question_at(t, slot);
    struct watch_list *list = &t->lists[q->list];
    if (q->prev != 0)
        question_at(t, q->prev)->next = q->next;
    else
        list->first = q->next;
    if (q->next != 0)
        question_at(t, q->next)->prev = q->prev;
    else
        list->last = q->prev;
}

static bool is_waiting(const struct watch_table *t, const struct waiting_question *q) {
    return q->list <= t->mask;
}

static void leave_list(struct watch_table *t, uint32_t slot) {
    if (is_waiting(t, question_at(t, slot))) t->waiting--;
    list_remove(t, slot);
}

// ---------------------------------------------------------------- waiting

static bool is_mirror(const struct waiting_question *q) {
    return (q->feed_flags & WIRE_FEED_MIRROR) != 0;
}

static bool event_matches(const struct waiting_question *q, const struct wire_happened *event) {
    if (event->space == WIRE_SPACE_INTERNAL) return is_mirror(q);
    if ((event->what == WIRE_WHAT_PART || event->what == WIRE_WHAT_DROPPED) &&
        !(q->feed_flags & WIRE_FEED_PARTS))
        return false;
    bool prefix = (q->mode & WIRE_WATCH_PREFIX) != 0;
    return event->space == (q->mode & ~WIRE_WATCH_PREFIX) &&
           (prefix ? event->name_length >= q->name_length : event->name_length == q->name_length) &&
           memcmp(event + 1, q->name, q->name_length) == 0;
}

// The question has looked at all events. Buckets are sorted: later questions have looked at more.
static void begin_waiting(struct watch_table *t, uint32_t slot) {
    struct waiting_question *q = question_at(t, slot);
    q->offset = t->journal->last;
    if (is_mirror(q)) {
        list_append(t, slot, t->mask + MIRRORING);
        return;
    }
    t->waiting++;
    list_append(t, slot, q->subject - 1);
}

// From waiting to running. The question continues after the last event that was compared with it.
static void wake_question(struct watch_table *t, uint32_t slot) {
    struct waiting_question *q = question_at(t, slot);
    leave_list(t, slot);
    if (q->offset < t->gap_offset) {
        q->place = later(q->place, t->gap);
    } else if (q->offset <= t->shown_offset) {
        q->place = later(q->place, t->shown);
        q->offset = t->shown_offset;
    }
    list_append(t, slot, t->mask + RUNNING);
}

// ---------------------------------------------------------------- asking

static uint32_t asker_hash(uint64_t endpoint, uint64_t sequence) {
    return (uint32_t)index_hash(index_hash(endpoint) + sequence);
}

static void remove_question(struct watch_table *t, uint32_t slot) {
    const struct waiting_question *q = question_at(t, slot);
    leave_list(t, slot);
    if (q->subject != 0) watch_subjects_release(&t->subjects, q->subject);
    wheel_remove(&t->deadlines, slot);
    wheel_remove(&t->revisions, slot);
    index_remove(&t->askers, asker_hash(q->endpoint, q->sequence), slot);
    list_append(t, slot, t->mask + FREE);
    t->count--;
    t->of_owner[wire_stamp_owner(q->stamp)]--;
}

static uint32_t find_question(const struct watch_table *t, uint64_t endpoint, uint64_t sequence) {
    uint32_t hash = asker_hash(endpoint, sequence);
    for (struct index_at found = index_first(&t->askers, hash); found.slot != 0;
         found = index_next(&t->askers, hash, found)) {
        const struct waiting_question *q = question_at(t, found.slot);
        if (q->endpoint == endpoint && q->sequence == sequence) return found.slot;
    }
    return 0;
}

static uint32_t take_slot(struct watch_table *t) {
    uint32_t slot = t->lists[t->mask + FREE].first;
    if (slot != 0)
        list_remove(t, slot);
    else if (t->used < t->capacity)
        slot = ++t->used;
    return slot;
}

// Converts a revision into a time for the wheel of revisions. 64 revisions share the smallest step
// of the wheel. So all revisions fit, even if they begin at WIRE_FIRST_NUMBER_MAX.
static uint64_t wheel_time(uint64_t revision) {
    uint32_t shift = WHEEL_TICK_SHIFT - 6;
    uint64_t most = UINT64_MAX >> shift;
    return (revision < most ? revision : most) << shift;
}

static uint32_t take_subject(struct watch_table *t, const struct wire_request *request,
                             uint64_t until_ns) {
    if (t->subjects.count == 0) { // older events concern none
        t->shown_offset = t->journal->last;
        t->shown = t->unbroken = t->journal->next;
        t->gap_bucket = t->mask + 1;
        t->gap_offset = 0;
    }
    struct journal_place next = t->shown_offset == t->journal->last ? t->journal->next : t->shown;
    return watch_subjects_take(&t->subjects, request, next, until_ns);
}

bool watch_table_exceeds(const struct watch_table *t, uint64_t endpoint,
                         const struct wire_request *request, uint64_t quota) {
    return t->of_owner[wire_stamp_owner(request->head.flags)] >= quota &&
           find_question(t, endpoint, request->sequence) == 0;
}

bool watch_table_ask(struct watch_table *t, uint64_t endpoint, const struct wire_request *request,
                     uint64_t applied, uint64_t until_ns) {
    uint32_t older = find_question(t, endpoint, request->sequence);
    if (older != 0) remove_question(t, older);
    uint32_t slot = take_slot(t);
    if (slot == 0) return false;
    struct waiting_question *q = question_at(t, slot);
    q->endpoint = endpoint;
    q->sequence = request->sequence;
    q->offset = 0;
    q->place = (struct journal_place){request->revision, request->first_event};
    q->from_revision = request->revision;
    q->from_number = (uint32_t)request->first_event;
    q->feed_flags = request->op == WIRE_OP_FEED ? (uint8_t)wire_feed_question_of(request).flags : 0;
    q->frames = (uint8_t)request->count;
    q->frames_sent = 0;
    q->has_hidden = false;
    q->mode = request->mode;
    q->name_length = request->name_length;
    q->subject = is_mirror(q) ? 0 : take_subject(t, request, until_ns);
    // A client that does not know the newest revision yet gets it at once.
    q->due = request->revision == 0;
    if (q->due) q->place = (struct journal_place){.revision = applied + 1};
    memcpy(q->name, request + 1, request->name_length);
    t->count++;
    q->stamp = request->head.flags;
    q->revocations = t->machine != NULL ? machine_revocations_seen(t->machine) : 0;
    t->of_owner[wire_stamp_owner(q->stamp)]++;
    index_add(&t->askers, asker_hash(endpoint, request->sequence), slot);
    wheel_put(&t->deadlines, slot, until_ns);
    uint64_t needed = q->place.number == 0 ? q->place.revision - 1 : q->place.revision;
    bool ahead = needed > applied;
    if (ahead) wheel_put(&t->revisions, slot, wheel_time(needed));
    list_append(t, slot, t->mask + (ahead ? AHEAD : RUNNING));
    return true;
}

// ---------------------------------------------------------------- looking

static uint32_t pop_due(struct wheel *wheel, uint64_t until, uint32_t *budget) {
    uint32_t moves = *budget / WATCH_STEPS_LOOKUP, left = moves;
    uint32_t slot = wheel_pop(wheel, until, &left);
    (void)spend(budget, (moves - left) * WATCH_STEPS_LOOKUP);
    return slot;
}

static void start_running(struct watch_table *t, uint32_t slot) {
    wheel_remove(&t->revisions, slot);
    leave_list(t, slot);
    list_append(t, slot, t->mask + RUNNING);
}

static void wake_due(struct watch_table *t, uint64_t applied, uint64_t now_ns, uint32_t *budget) {
    uint32_t slot;
    while ((slot = pop_due(&t->revisions, wheel_time(applied), budget)) != 0)
        start_running(t, slot);
    while ((slot = pop_due(&t->deadlines, now_ns, budget)) != 0) {
        question_at(t, slot)->due = true;
        if (is_waiting(t, question_at(t, slot)))
            wake_question(t, slot);
        else if (question_at(t, slot)->list != t->mask + RUNNING)
            start_running(t, slot);
    }
}

// The list is sorted by age, so news for any mirror is also news for the first one.
static bool mirror_has_news(const struct watch_table *t) {
    uint32_t slot = t->lists[t->mask + MIRRORING].first;
    return slot != 0 && (question_at(t, slot)->offset < t->journal->last ||
                         question_at(t, slot)->place.revision <= t->touched);
}

static void wake_mirrors(struct watch_table *t, uint32_t *budget) {
    while (mirror_has_news(t) && spend(budget, WATCH_STEPS_WAKE))
        start_running(t, t->lists[t->mask + MIRRORING].first);
}

// Wakes the questions in a bucket that the event concerns. False: the budget was used up before the
// end.
static bool show_to_bucket(struct watch_table *t, uint32_t number,
                           const struct wire_happened *event, uint32_t *budget) {
    for (uint32_t slot = t->lists[number].first, next; slot != 0; slot = next) {
        const struct waiting_question *q = question_at(t, slot);
        next = q->next;
        // This question and all after it have already looked at the event.
        if (q->offset > t->shown_offset) return true;
        if (!event_matches(q, event)) continue;
        if (!spend(budget, WATCH_STEPS_WAKE)) return false;
        wake_question(t, slot);
    }
    return true;
}

static bool show_event(struct watch_table *t, const struct wire_happened *event, uint32_t *budget) {
    uint32_t subjects[WATCH_SUBJECTS_OF_EVENT];
    uint32_t count = watch_subjects_compare(&t->subjects, event, subjects);
    for (uint32_t i = 0; i < count; i++)
        if (!show_to_bucket(t, subjects[i] - 1, event, budget)) return false;
    return true;
}

// Compares the events before the offset `end`. False: the budget was used up, and the next call
// continues with the same event.
static bool show_until(struct watch_table *t, uint64_t end, uint32_t *budget) {
    while (t->shown_offset < end) {
        uint64_t behind = t->shown_offset;
        const struct wire_happened *event = journal_next(t->journal, &behind);
        assert(event != NULL); // the history ends with an event
        if (!show_event(t, event, budget)) return false;
        t->shown_offset = behind;
        t->shown = (struct journal_place){event->revision, event->number + 1ull};
    }
    return true;
}

static bool history_was_replaced(const struct watch_table *t) {
    return t->shown_offset < t->journal->first;
}

// One entry can have more events than the history holds. This wakes each question at most once.
static void keep_up(void *table) {
    struct watch_table *t = table;
    uint64_t last = t->journal->last;
    if (t->subjects.count == 0 || history_was_replaced(t) || last < WATCH_LAG_BYTES) return;
    (void)show_until(t, last - WATCH_LAG_BYTES, &(uint32_t){UINT32_MAX});
}

// The events of the new history are not compared, because they may be many. The questions read them.
static void open_gap(struct watch_table *t) {
    if (t->gap_bucket > t->mask) t->gap = t->shown; // otherwise an older gap is still open
    t->gap_offset = t->shown_offset = t->journal->last;
    t->shown = t->unbroken = t->journal->next;
    t->gap_bucket = 0;
}

static void wake_behind_gap(struct watch_table *t, uint32_t *budget) {
    while (t->gap_bucket <= t->mask && spend(budget, 1)) {
        uint32_t slot = t->lists[t->gap_bucket].first;
        if (slot == 0 || question_at(t, slot)->offset >= t->gap_offset)
            t->gap_bucket++;
        else if (spend(budget, WATCH_STEPS_WAKE))
            wake_question(t, slot);
    }
}

static bool has_events_to_show(const struct watch_table *t) {
    return t->subjects.count > 0 && t->shown_offset < t->journal->last;
}

static void show_new(struct watch_table *t, uint64_t applied, uint64_t now_ns, uint32_t *budget) {
    if (t->subjects.count == 0) return;
    if (history_was_replaced(t)) open_gap(t);
    wake_behind_gap(t, budget);
    bool has_events = has_events_to_show(t);
    if (!show_until(t, t->journal->last, budget)) return;
    t->shown = later(t->shown, (struct journal_place){.revision = applied + 1});
    // Without events, a subject costs nothing. So its end needs no timer.
    while (has_events && *budget > 0 && watch_subjects_expire(&t->subjects, now_ns))
        (void)spend(budget, WATCH_STEPS_WAKE);
}

uint32_t watch_table_look(struct watch_table *t, uint64_t applied, uint64_t now_ns) {
    uint32_t budget = WATCH_BUDGET;
    wake_due(t, applied, now_ns, &budget);
    wake_mirrors(t, &budget);
    show_new(t, applied, now_ns, &budget);
    return WATCH_BUDGET - budget;
}

// ---------------------------------------------------------------- answering

static uint32_t bucket_of_name(const struct watch_table *t, uint8_t space, const uint8_t *name,
                               uint32_t length) {
    return (uint32_t)index_hash(watch_hash(space, name, length)) & t->mask;
}

// Adds a slice of events to the index.
static void extend_index(struct watch_table *t, uint32_t *budget) {
    if (watch_index_end(&t->events) < t->journal->first)
        watch_index_restart(&t->events, t->journal->first);
    uint64_t end = watch_index_end(&t->events);
    for (uint32_t i = 0; i<WATCH_SLICE && * budget> 0; i++) {
        const struct wire_happened *event = journal_next(t->journal, &end);
        if (event == NULL) return;
        (void)spend(budget, 1u + event->name_length / 8u);
        const uint8_t *name = (const uint8_t *)(event + 1);
        watch_index_add(&t->events, bucket_of_name(t, event->space, name, event->name_length), end);
    }
}

// Follows at most *steps links of the index. The event that is read next updates the place.
static void skip_other_names(const struct watch_table *t, struct waiting_question *q,
                             uint32_t number, uint32_t *steps, uint32_t *budget) {
    uint32_t before = *steps;
    q->offset = watch_index_skip(&t->events, number, q->offset, steps);
    (void)spend(budget, before - *steps);
}

static bool is_asked_for(const struct watch_table *t, struct waiting_question *q,
                         const struct wire_happened *event) {
    if (!event_matches(q, event)) return false;
    if (q->stamp == 0 ||
        machine_may_read(t->machine, q->stamp, event->space, event + 1, event->name_length))
        return true;
    q->has_hidden |= is_mirror(q) && event->space == WIRE_SPACE_KEY;
    return false;
}

// Returns the new length of the copy.
static uint32_t hide_grantor(const struct watch_table *t, uint32_t stamp,
                             struct wire_happened *copy) {
    uint8_t *name = (uint8_t *)(copy + 1);
    copy->value_length = (uint16_t)machine_hide_grantor(
        t->machine, stamp, name, copy->name_length, name + copy->name_length, copy->value_length);
    return journal_event_bytes(copy->name_length, copy->value_length);
}

// False: the answer ends before this event. Clients of WATCH know no forms: they would take a deadline for a
// lease, and a wire_large for the value.
static bool add_event(const struct watch_table *t, const struct waiting_question *q,
                      const struct wire_happened *event, struct watch_answer *answer) {
    uint32_t bytes = journal_event_bytes(event->name_length, event->value_length);
    if (answer->bytes + bytes > sizeof answer->value) return false;
    if (q->frames == 0 && event->form & WIRE_FORM_LARGE) {
        if (answer->bytes == 0) answer->status = WIRE_TOO_LARGE;
        return false;
    }
    struct wire_happened *copy = memcpy(answer->value + answer->bytes, event, bytes);
    if (q->stamp != 0 && event->space == WIRE_SPACE_INTERNAL)
        bytes = hide_grantor(t, q->stamp, copy);
    answer->bytes = (uint16_t)(answer->bytes + bytes);
    if (q->frames > 0) return true;
    if (copy->form & WIRE_FORM_EXPIRES) copy->lease = 0;
    copy->form = 0;
    return true;
}

// Looks at the next events, and adds the matching ones to the answer, until the slice or the answer
// is full. True: the question has looked at all events.
static bool read_events(struct watch_table *t, struct waiting_question *q, uint32_t *budget,
                        struct watch_answer *answer) {
    uint32_t steps = 0, number = 0;
    if (!(q->mode & WIRE_WATCH_PREFIX) && !is_mirror(q) &&
        t->journal->last > q->offset + JOURNAL_BLOCK_BYTES) {
        extend_index(t, budget);
        steps = WATCH_SLICE;
        number = bucket_of_name(t, q->mode, q->name, q->name_length);
    }
    for (uint32_t i = 0; i < WATCH_SLICE; i++) {
        if (steps > 0) skip_other_names(t, q, number, &steps, budget);
        uint64_t behind = q->offset;
        const struct wire_happened *event = journal_next(t->journal, &behind);
        if (event == NULL) return true;
        (void)spend(budget, 1);
        if (is_asked_for(t, q, event) && !add_event(t, q, event, answer)) return false;
        q->offset = behind;
        q->place = (struct journal_place){event->revision, event->number + 1ull};
    }
    return false;
}

// Moves the question behind the compared events, if none from its place on has concerned it.
static void skip_quiet(const struct watch_table *t, struct waiting_question *q) {
    if (q->subject == 0 || !journal_before(q->place, t->shown) ||
        journal_before(q->place, later(t->subjects.slots[q->subject].quiet, t->unbroken)))
        return;
    q->place = t->shown;
    q->offset = t->shown_offset;
}

// Finds the question's place in the history, which may have moved on or been replaced. False: it is
// gone.
static bool find_place(const struct watch_table *t, struct waiting_question *q, uint32_t *budget) {
    skip_quiet(t, q);
    if (q->offset >= t->journal->first) return true;
    if (journal_before(q->place, journal_floor(t->journal))) return false;
    (void)spend(budget, WATCH_STEPS_ANSWER);
    q->offset = journal_seek(t->journal, q->place);
    return true;
}

// A revocation does not change an administrator's stamp. A node that has not applied any roles yet gives none.
static bool needs_new_stamp(const struct watch_table *t, const struct waiting_question *q) {
    if (t->machine == NULL || (q->stamp == 0 && !endpoint_is_channel(q->endpoint))) return false;
    if (q->stamp == 0 || wire_stamp_owner(q->stamp) == WIRE_OWNER_ADMINISTRATOR)
        return q->revocations != machine_revocations_seen(t->machine);
    return !machine_may_watch(t->machine, q->stamp, q->mode, q->name, q->name_length);
}

// True: the question cannot go on, and the answer says why.
static bool refuse_question(const struct watch_table *t, struct waiting_question *q,
                            uint32_t *budget, struct watch_answer *answer) {
    if (needs_new_stamp(t, q)) {
        answer->status = WIRE_BUSY;
        answer->next = (struct journal_place){0};
        return true;
    }
    if (find_place(t, q, budget)) return false;
    struct journal_place floor = journal_floor(t->journal);
    answer->status = WIRE_COMPACTED;
    answer->next = (struct journal_place){floor.number == 0 ? floor.revision : floor.revision + 1};
    return true;
}

enum slice_result { SLICE_SILENT, SLICE_FRAME, SLICE_LAST }; // what there is to send

// Completes the frame, if there is reason for one. `all`: the question has looked at all events.
static enum slice_result finish_frame(const struct watch_table *t, struct waiting_question *q,
                                      bool all, uint64_t applied, struct watch_answer *answer) {
    bool has_events = answer->bytes > sizeof(struct wire_feed);
    bool ends = all && (q->due || (!is_mirror(q) && (has_events || q->frames_sent > 0)));
    bool advanced = all && is_mirror(q) && q->from_revision <= t->touched;
    if (!has_events && !ends && !advanced) return SLICE_SILENT;
    bool first = q->frames_sent++ == 0, last = ends || q->frames_sent == q->frames;
    bool newest = all && q->place.revision == applied + 1 && q->place.number == 0;
    const struct wire_feed frame = {
        .from_revision = q->from_revision,
        .from_number = q->from_number,
        .flags = (first ? WIRE_FEED_FIRST : 0) | (last ? WIRE_FEED_LAST : 0) |
                 (newest ? WIRE_FEED_NEWEST : 0) | (q->has_hidden ? WIRE_FEED_HIDDEN : 0)};
    q->has_hidden = false;
    memcpy(answer->value, &frame, sizeof frame);
    q->from_revision = q->place.revision;
    q->from_number = (uint32_t)q->place.number;
    return last ? SLICE_LAST : SLICE_FRAME;
}

// Runs a question for one slice. The question stays in the table, unless the result is SLICE_LAST.
static enum slice_result run_question(struct watch_table *t, uint32_t slot, uint64_t applied,
                                      uint32_t *budget, struct watch_answer *answer) {
    struct waiting_question *q = question_at(t, slot);
    answer->status = WIRE_OK;
    answer->bytes = 0;
    if (refuse_question(t, q, budget, answer)) return SLICE_LAST;
    if (q->frames > 0) answer->bytes = sizeof(struct wire_feed);
    bool all = read_events(t, q, budget, answer);
    if (all) q->place = later(q->place, (struct journal_place){.revision = applied + 1});
    answer->next = q->place;
    enum slice_result result = SLICE_SILENT;
    if (q->frames > 0)
        result = finish_frame(t, q, all, applied, answer);
    else if (answer->bytes > 0 || answer->status != WIRE_OK || (all && q->due))
        result = SLICE_LAST;
    if (result == SLICE_LAST) return result;
    leave_list(t, slot);
    if (all)
        begin_waiting(t, slot);
    else
        list_append(t, slot, t->mask + RUNNING);
    return result;
}

bool watch_table_answer(struct watch_table *t, uint64_t applied, uint32_t *budget,
                        struct watch_answer *answer) {
    uint32_t slot;
    while ((slot = t->lists[t->mask + RUNNING].first) != 0 && spend(budget, WATCH_STEPS_WAKE)) {
        enum slice_result result = run_question(t, slot, applied, budget, answer);
        if (result == SLICE_SILENT) continue;
        (void)spend(budget, WATCH_STEPS_ANSWER);
        const struct waiting_question *q = question_at(t, slot);
        answer->endpoint = q->endpoint;
        answer->sequence = q->sequence;
        answer->op = q->frames > 0 ? WIRE_OP_FEED : WIRE_OP_WATCH;
        if (result == SLICE_LAST) remove_question(t, slot);
        return true;
    }
    return false;
}

uint64_t watch_table_wake_ns(const struct watch_table *t, uint64_t applied) {
    if (has_events_to_show(t)) return 0;
    if (watch_table_is_empty(t)) return UINT64_MAX;
    if (t->lists[t->mask + RUNNING].first != 0 ||
        wheel_next(&t->revisions) <= wheel_time(applied) || mirror_has_news(t))
        return 0;
    if (t->subjects.count > 0 && t->gap_bucket <= t->mask) return 0;
    return wheel_next(&t->deadlines);
}
