// *Settles* (releases or deletes) the entries whose session has ended, and deletes records that
// have lost their key. It uses the gateway's own identity, but the entries and their lock-delays
// count for their owners. All gateways do that, and the guards let one of them win. A gateway for
// one application settles only the entries that it may write.
#include "logging.h"
#include "service.h"

#define NAMES_MAX 1024u // of one commit. Each takes up to five steps
#define BYTES_MAX MIB
#define PAUSE_NS  (200 * MS_NS)    // after a commit for a single entry has failed
#define DENIED_NS (60 * SECOND_NS) // until it asks as a gateway again. Each denial is audited

struct consul_holder { // a session that has had a lock
    int64_t number;
    GHashTable *names;  // of the records that name it, as they are stored
    uint64_t locked_ns; // when the mirror got the last of them
    bool has_ended;
};

struct consul_sweep {
    struct job job;
    struct consul *consul;
    struct consul_sweeper *sweeper; // NULL: that has ended meanwhile
    struct consul_writer writer;
    GPtrArray *names;
    guint planned;   // of these
    bool is_partial; // it leaves out those that it may not write
    bool saves_room; // it stores no lock-delays, because the cluster is full
    bool is_early;   // for one of its entries, whose lock-delay is not over
};

struct consul_sweeper {
    struct consul *consul;
    GHashTable *holders;        // by number
    GQueue due;                 // the stored names of records
    struct consul_sweep *sweep; // that is open, or NULL
    guint most;                 // names for the next one
    uint64_t pause_ns;          // until then it begins none
    uint64_t denied_ns;         // until then it does not ask for what only gateways may do
    bool lacks_room;            // the cluster is too full even for one lock-delay
    bool has_warned;            // that the nodes do not know the identity as a gateway
    uint64_t rights_change;     // of the gateway, when it last looked at all ended sessions
};

static const struct mirror *mirror_of(const struct consul_sweeper *sweeper) {
    return sweeper->consul->layout.mirror;
}

// Only the key knows the whole of a long name. Without the key, the stored name is as good.
static struct bytes whole_name(const struct mirror *mirror, struct bytes stored) {
    const struct bytes *whole =
        stored.length == WIRE_NAME_MAX ? mirror_whole_name(mirror, stored) : NULL;
    return whole != NULL ? *whole : bytes_after(stored, mirror_prefix(mirror).length);
}

// ---------------------------------------------------------------- who holds what

static void free_holder(void *holder) {
    g_hash_table_unref(((struct consul_holder *)holder)->names);
    g_free(holder);
}

static void add_due(struct consul_sweeper *sweeper, struct bytes stored) {
    g_queue_push_tail(&sweeper->due, bytes_copy(stored));
    metrics[GAUGE_CONSUL_UNSWEPT]++;
}

static void forget_if_done(struct consul_sweeper *sweeper, const struct consul_holder *holder) {
    int64_t number = holder->number;
    if (!holder->has_ended || g_hash_table_size(holder->names) > 0) return;
    g_hash_table_remove(sweeper->holders, &number);
    consul_wake_for_session(sweeper->consul, number);
}

static void add_lock(struct consul_sweeper *sweeper, struct bytes stored, struct consul_id id) {
    struct consul_holder *holder = g_hash_table_lookup(sweeper->holders, &id.number);
    if (holder == NULL) {
        holder = g_new(struct consul_holder, 1);
        *holder = (struct consul_holder){id.number, table_of_bytes(g_free)};
        holder->has_ended =
            !consul_session_find(&sweeper->consul->layout, id, &(struct consul_session){0});
        g_hash_table_insert(sweeper->holders, &holder->number, holder);
    }
    holder->locked_ns = keyspace_now_ns(sweeper->consul->keyspace);
    g_hash_table_add(holder->names, bytes_copy(stored));
    if (holder->has_ended) add_due(sweeper, stored);
}

static void remove_lock(struct consul_sweeper *sweeper, struct bytes stored, int64_t number) {
    struct consul_holder *holder = g_hash_table_lookup(sweeper->holders, &number);
    if (holder != NULL && g_hash_table_remove(holder->names, &stored))
        forget_if_done(sweeper, holder);
}

bool consul_sweeper_knows_locks(const struct consul_sweeper *sweeper, int64_t session) {
    return g_hash_table_contains(sweeper->holders, &session);
}

// ---------------------------------------------------------------- the mirror

// All zeros if the version is NULL, or is no record of this service.
static struct consul_record record_in(const struct consul_sweeper *sweeper,
                                      const struct version *version) {
    struct bytes outer = mirror_prefix(mirror_of(sweeper));
    bool is_own = version != NULL && bytes_begin_with(version->key->name, outer) &&
                  bytes_begin_with(bytes_after(version->key->name, outer.length),
                                   sweeper->consul->layout.prefix);
    return consul_record_read(is_own ? version_value(version) : (struct bytes){0});
}

static void add_if_void(struct consul_sweeper *sweeper, const struct version *record) {
    const struct mirror *mirror = mirror_of(sweeper);
    const struct consul_record content = record_in(sweeper, record);
    if (consul_record_is_empty(&content)) return;
    const struct version *key =
        mirror_get(mirror, whole_name(mirror, record->key->name), mirror_state(mirror)->complete);
    if (key == NULL || record->modified < key->created) add_due(sweeper, record->key->name);
}

static void take_record(struct consul_sweeper *sweeper, const struct version *record) {
    const struct consul_id holder = record_in(sweeper, record).session;
    if (holder.number != 0) add_lock(sweeper, record->key->name, holder);
    add_if_void(sweeper, record);
}

void consul_sweeper_on_record(struct consul_sweeper *sweeper, const struct version *event) {
    int64_t before = record_in(sweeper, event->older).session.number;
    if (before != record_in(sweeper, event).session.number)
        remove_lock(sweeper, event->key->name, before);
    take_record(sweeper, event);
}

void consul_sweeper_on_key(struct consul_sweeper *sweeper, const struct version *event) {
    const struct mirror *mirror = mirror_of(sweeper);
    if (event->number > 1 || !bytes_begin_with(event->key->name, sweeper->consul->layout.prefix))
        return;
    const struct stored_name stored = names_store(mirror_prefix(mirror), event->key->name);
    add_if_void(sweeper, mirror_get_internal_at(mirror, stored_bytes(&stored),
                                                mirror_state(mirror)->complete));
}

static void add_locks_if_ended(gpointer number, gpointer value, gpointer sweeper) {
    const struct consul_holder *holder = value;
    GHashTableIter each;
    g_hash_table_iter_init(&each, holder->names);
    for (gpointer name; holder->has_ended && g_hash_table_iter_next(&each, &name, NULL);)
        add_due(sweeper, *(struct bytes *)name);
}

void consul_sweeper_on_session_end(struct consul_sweeper *sweeper, int64_t session) {
    struct consul_holder *holder = g_hash_table_lookup(sweeper->holders, &session);
    if (holder == NULL) return;
    holder->has_ended = true;
    add_locks_if_ended(NULL, holder, sweeper);
    forget_if_done(sweeper, holder);
}

// With other rights, it may be able to write the entries that it has left out.
static void review_rights(struct consul_sweeper *sweeper) {
    uint64_t change = sweeper->consul->keyspace->own->rights_change;
    if (change != sweeper->rights_change)
        g_hash_table_foreach(sweeper->holders, add_locks_if_ended, sweeper);
    sweeper->rights_change = change;
}

// ---------------------------------------------------------------- commits

static uint64_t locked_ms(const struct consul_sweeper *sweeper, struct bytes stored) {
    const struct mirror *mirror = mirror_of(sweeper);
    int64_t number =
        record_in(sweeper, mirror_get_internal_at(mirror, stored, mirror_state(mirror)->complete))
            .session.number;
    const struct consul_holder *holder = g_hash_table_lookup(sweeper->holders, &number);
    return holder != NULL ? (keyspace_now_ns(sweeper->consul->keyspace) - holder->locked_ns) / MS_NS
                          : 0;
}

static void settle(struct consul_sweep *sweep, struct bytes stored) {
    struct bytes name = whole_name(sweep->job.plan.mirror, stored);
    if (sweep->is_partial && !store_may(sweep->job.upstream, WIRE_MAY_WRITE, name)) return;
    if (sweep->saves_room && sweep->sweeper != NULL)
        sweep->is_early |=
            !consul_settle_without_room(&sweep->writer, name, locked_ms(sweep->sweeper, stored));
    else
        consul_settle(&sweep->writer, name);
}

static void plan_sweep(struct job *job) {
    struct consul_sweep *sweep = (struct consul_sweep *)job;
    struct key_store *store = &sweep->writer.store;
    consul_writer_close(&sweep->writer);
    consul_writer_open(&sweep->writer, &sweep->consul->layout, job->upstream);
    sweep->is_partial = consul_sweeps_part(sweep->consul);
    store->is_of_gateway = !sweep->is_partial && sweep->sweeper != NULL &&
                           keyspace_now_ns(sweep->consul->keyspace) >= sweep->sweeper->denied_ns;
    for (sweep->planned = 0; sweep->planned < sweep->names->len && store->totals.bytes < BYTES_MAX;
         sweep->planned++)
        settle(sweep, *(struct bytes *)sweep->names->pdata[sweep->planned]);
    store_check(store);
    if (store->failure == STORE_GOOD) consul_writer_plan(&sweep->writer, &job->plan);
}

// One entry may be to blame, so the next commits have fewer.
static void back_off(struct consul_sweeper *sweeper, guint names, enum wire_status_code status) {
    metrics[COUNT_CONSUL_SWEEPS_FAILED]++;
    sweeper->most = MAX(names / 2, 1);
    if (names > 1) return;
    sweeper->pause_ns = keyspace_now_ns(sweeper->consul->keyspace) + PAUSE_NS;
    if (status == WIRE_DENIED || status == WIRE_FULL)
        server_warn(sweeper->consul->server,
                    "cannot release the lock of an ended Consul session: %s",
                    status == WIRE_FULL
                        ? "the cluster is full, or a quota is reached. Delete some keys"
                        : "the gateway's identity needs read and write for [consul] prefix");
}

// Only a denial tells that the nodes do not know the identity as a gateway's. That is the cause if
// the commit then succeeds without what only gateways may do.
static void warn_of_denial(struct consul_sweeper *sweeper) {
    if (sweeper->has_warned) return;
    sweeper->has_warned = true;
    log_line(LEVEL_WARNING,
             "the nodes do not know this identity as a gateway's, so Consul's lock-delays count "
             "for its own quotas. Add it to [security] gateways on all nodes");
}

static void finish_sweep(struct job *job, enum wire_status_code status) {
    g_autofree struct consul_sweep *sweep = (struct consul_sweep *)job;
    g_autoptr(GPtrArray) names = sweep->names;
    struct consul_sweeper *sweeper = sweep->sweeper;
    enum store_failure failure = sweep->writer.store.failure;
    bool asked_as_gateway = sweep->writer.store.is_of_gateway;
    if (status == WIRE_OK && failure != STORE_GOOD)
        status = failure == STORE_DENIED ? WIRE_DENIED : WIRE_TOO_LARGE;
    consul_writer_close(&sweep->writer);
    if (sweeper == NULL) return;
    sweeper->sweep = NULL;
    sweeper->most = NAMES_MAX;
    metrics[COUNT_CONSUL_SWEEPS] += job->committed;
    metrics[GAUGE_CONSUL_UNSWEPT] -= names->len;
    if (job->committed && !asked_as_gateway && !sweep->is_partial) warn_of_denial(sweeper);
    sweeper->lacks_room = status == WIRE_FULL && (names->len == 1 || sweep->saves_room);
    if (sweeper->lacks_room && !sweep->saves_room)
        metrics[COUNT_CONSUL_SWEEPS_FAILED]++;
    else if (status == WIRE_DENIED && failure == STORE_GOOD && asked_as_gateway)
        sweeper->denied_ns = keyspace_now_ns(sweeper->consul->keyspace) + DENIED_NS;
    else if (status != WIRE_OK)
        back_off(sweeper, names->len, status);
    if (sweep->is_early) sweeper->pause_ns = keyspace_now_ns(sweeper->consul->keyspace) + PAUSE_NS;
    for (guint i = status == WIRE_OK && !sweep->is_early ? sweep->planned : 0; i < names->len; i++)
        add_due(sweeper, *(struct bytes *)names->pdata[i]);
}

bool consul_sweeper_has_work(const struct consul_sweeper *sweeper) {
    return sweeper->due.length > 0 && sweeper->sweep == NULL &&
           keyspace_now_ns(sweeper->consul->keyspace) >= sweeper->pause_ns;
}

// It needs no barrier, because the mirror reports each later change.
void consul_sweeper_work(struct consul_sweeper *sweeper) {
    review_rights(sweeper);
    if (!consul_sweeper_has_work(sweeper)) return;
    struct consul_sweep *sweep = sweeper->sweep = g_new(struct consul_sweep, 1);
    *sweep = (struct consul_sweep){{sweeper->consul->keyspace->own, plan_sweep, finish_sweep,
                                    .serializable = true, .is_own = true},
                                   sweeper->consul,
                                   sweeper,
                                   .names = g_ptr_array_new_with_free_func(g_free),
                                   .saves_room = sweeper->lacks_room};
    while (sweeper->due.length > 0 && sweep->names->len < sweeper->most)
        g_ptr_array_add(sweep->names, g_queue_pop_head(&sweeper->due));
    job_run(&sweep->job);
}

// ---------------------------------------------------------------- beginning and end

void consul_sweeper_begin(struct consul *consul) {
    const struct mirror *mirror = consul->layout.mirror;
    uint8_t both[NAMES_PREFIX_MAX + CONSUL_PREFIX_MAX], end[sizeof both];
    struct bytes prefix =
        names_join(mirror_prefix(mirror), consul->layout.prefix, both, sizeof both);
    struct cursor cursor = mirror_cursor(mirror, range_of_prefix(prefix, end), true);
    consul->sweeper = g_new(struct consul_sweeper, 1);
    *consul->sweeper =
        (struct consul_sweeper){consul, table_of_numbers(free_holder), .most = NAMES_MAX,
                                .rights_change = consul->keyspace->own->rights_change};
    for (const struct version *record;
         (record = cursor_next(&cursor, mirror_state(mirror)->complete));)
        take_record(consul->sweeper, record);
}

void consul_sweeper_end(struct consul *consul) {
    g_autofree struct consul_sweeper *sweeper = g_steal_pointer(&consul->sweeper);
    if (sweeper == NULL) return;
    if (sweeper->sweep != NULL) sweeper->sweep->sweeper = NULL;
    g_hash_table_unref(sweeper->holders);
    g_queue_clear_full(&sweeper->due, g_free);
    metrics[GAUGE_CONSUL_UNSWEPT] = 0;
}
