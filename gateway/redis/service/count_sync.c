// Lets the other gateways count this one's subscribers (subscriber_count.h). Some locks rely on
// that: their holder is a channel's only subscriber. These rules keep them exclusive.
//
//   1. A subscription is confirmed only while the gateway is in the registry. If its *mark* (a key)
//      may say that its counts are complete, the subscription's count must be committed first.
//   2. A client gets a total behind a barrier, and only if all other marks say "complete".
//   3. The gateway closes its subscribers before its lease can end, and its counts with it.
//
// So a gateway writes no counts until it meets another gateway. If the cluster is full, it
// withdraws its mark: subscriptions still work then, but totals do not.
//
// Half of each commit is for the oldest changes. In the other half the identities take turns. So an
// identity that subscribes to thousands of channels does not hold up the confirmations of the
// others.
#include "logging.h"
#include "service.h"

#define TOPICS_MAX 200u // of one commit
#define POLL_NS    (50 * MS_NS)
#define PAUSE_NS   (5 * SECOND_NS) // after a refusal

struct own_count { // this gateway's subscribers for one channel or pattern
    struct bytes *name;
    enum topic_kind kind;
    uint32_t count;
    bool may_be_stored, is_sent;
    uint64_t since; // the first change that the cluster may lack. 0: the count is not in `changed`
    uint64_t told;  // the cluster has its changes up to this one
    GList link, in_line;
    GQueue *line; // of `by_identity`, or NULL
};

enum count_sync_mode {
    COUNT_SYNC_SILENT,      // the mark does not say "complete"
    COUNT_SYNC_TELLING,     // the gateway commits its counts
    COUNT_SYNC_WITHDRAWING, // the cluster has refused them, so "complete" is being taken back
};

struct count_sync {
    struct job job;
    struct redis *redis;
    uint64_t lease; // the last one under which the gateway was listed
    bool is_listed;
    enum count_sync_mode mode;
    bool is_marked, has_warned; // is_marked: the committed mark says "complete"
    GHashTable *counts[2];
    GQueue changed;                // ordered by `since`
    struct fair_queue by_identity; // most of the changed counts once more
    uint64_t changes;

    bool is_busy, marks; // a commit is open; it sets the mark to "complete"
    GPtrArray *sent;     // the counts in that commit
    uint64_t sent_since, sent_until, sent_lease;
    uint64_t guarded; // the revision of the mark that the last commit has guarded
    uint64_t retry_ns, poll_ns;
    GQueue waiting; // sessions
};

static void free_count(gpointer pointer) {
    struct own_count *own = pointer;
    g_free(own->name);
    g_free(own);
}

struct count_sync *count_sync_create(struct redis *redis) {
    struct count_sync *count_sync = g_new(struct count_sync, 1);
    *count_sync = (struct count_sync){.redis = redis,
                                      .counts = {table_of_bytes_with_values(NULL, free_count),
                                                 table_of_bytes_with_values(NULL, free_count)},
                                      .sent = g_ptr_array_new()};
    return count_sync;
}

void count_sync_free(struct count_sync *count_sync) {
    g_assert(!count_sync->is_busy && count_sync->waiting.length == 0);
    g_hash_table_unref(count_sync->counts[TOPIC_CHANNEL]);
    g_hash_table_unref(count_sync->counts[TOPIC_PATTERN]);
    g_ptr_array_unref(count_sync->sent);
    fair_clear(&count_sync->by_identity);
    g_free(count_sync);
}

// ---------------------------------------------------------------- changes

static void unqueue(struct count_sync *count_sync, struct own_count *own) {
    if (own->since != 0) g_queue_unlink(&count_sync->changed, &own->link);
    if (own->line != NULL) g_queue_unlink(own->line, &own->in_line);
    own->since = 0;
    own->line = NULL;
}

static void line_up(struct own_count *own, GQueue *line) { // prefers the shorter line
    if (own->line != NULL && own->line->length <= line->length) return;
    if (own->line != NULL) g_queue_unlink(own->line, &own->in_line);
    own->line = line;
    g_queue_push_tail_link(line, &own->in_line);
}

static bool is_needless(const struct own_count *own) {
    return own->count == 0 && !own->may_be_stored && !own->is_sent;
}

void count_sync_note(struct count_sync *count_sync, enum topic_kind kind, const struct topic *topic,
                     const struct share *share) {
    struct own_count *own = g_hash_table_lookup(count_sync->counts[kind], topic->name);
    if (own == NULL) {
        own = g_new(struct own_count, 1);
        *own = (struct own_count){bytes_copy(*topic->name), kind, .link.data = own,
                                  .in_line.data = own};
        g_hash_table_insert(count_sync->counts[kind], own->name, own);
    }
    own->count = topic->subscriptions.length;
    count_sync->changes++;
    if (is_needless(own)) {
        unqueue(count_sync, own);
        g_hash_table_remove(count_sync->counts[kind], own->name);
        return;
    }
    line_up(own, fair_line(&count_sync->by_identity, share));
    if (own->since != 0) return;
    own->since = count_sync->changes;
    g_queue_push_tail_link(&count_sync->changed, &own->link);
}

uint64_t count_sync_changes(const struct count_sync *count_sync) {
    return count_sync->changes;
}

static bool has_committed(const struct count_sync *count_sync, uint64_t change) {
    const GList *first = count_sync->changed.head;
    return (count_sync->sent->len == 0 || count_sync->sent_since > change) &&
           (first == NULL || ((const struct own_count *)first->data)->since > change);
}

// ---------------------------------------------------------------- commits

static void plan_counts(struct job *job) {
    struct count_sync *count_sync = (struct count_sync *)job;
    count_sync->guarded = subscriber_count_mark_revision(job->plan.mirror, count_sync->sent_lease);
    if (count_sync->marks || count_sync->sent->len > 0 || count_sync->guarded != 0)
        subscriber_count_plan_mark(&job->plan, count_sync->sent_lease, count_sync->marks);
    for (guint i = 0; i < count_sync->sent->len; i++) {
        const struct own_count *own = count_sync->sent->pdata[i];
        subscriber_count_plan(&job->plan, count_sync->sent_lease, own->kind, *own->name,
                              own->count);
    }
}

// After the commit that had this count. If that has failed, the count is the next to be sent.
static void settle(struct count_sync *count_sync, struct own_count *own, bool is_committed) {
    g_assert(own->is_sent && own->may_be_stored);
    own->is_sent = false;
    if (is_committed) own->told = count_sync->sent_until;
    if (!is_committed) {
        unqueue(count_sync, own);
        own->since = count_sync->sent_since;
        g_queue_push_head_link(&count_sync->changed, &own->link);
    } else if (own->since == 0 && own->count == 0) {
        g_hash_table_remove(count_sync->counts[own->kind], own->name);
    }
}

static void give_up_telling(struct count_sync *count_sync) {
    count_sync->mode = COUNT_SYNC_WITHDRAWING;
    if (count_sync->has_warned) return;
    count_sync->has_warned = true;
    log_line(LEVEL_WARNING,
             "the cluster has no room for this gateway's subscriptions, so PUBSUB fails at the "
             "other gateways. Raise the nodes' [limits] keys, or the quota `keys` of its identity");
}

static void finish_commit(struct job *job, enum wire_status_code status) {
    struct count_sync *count_sync = (struct count_sync *)job;
    bool is_refused = status == WIRE_FULL || status == WIRE_DENIED;
    count_sync->is_busy = false;
    count_sync->poll_ns = 0;
    for (guint i = count_sync->sent->len; i-- > 0;)
        settle(count_sync, count_sync->sent->pdata[i], status == WIRE_OK);
    g_ptr_array_set_size(count_sync->sent, 0);
    metrics[COUNT_REDIS_COUNT_FAILURES] += status != WIRE_OK;
    if (status == WIRE_OK) count_sync->is_marked = count_sync->marks;
    if (status == WIRE_OK && count_sync->marks) count_sync->has_warned = false;
    if (status == WIRE_OK && count_sync->mode == COUNT_SYNC_WITHDRAWING) {
        count_sync->mode = COUNT_SYNC_SILENT;
        count_sync->retry_ns = node_clock_ns() + PAUSE_NS;
    } else if (is_refused && count_sync->mode == COUNT_SYNC_TELLING) {
        give_up_telling(count_sync);
    } else if (status != WIRE_OK) {
        count_sync->retry_ns = node_clock_ns() + POLL_NS;
    }
}

static void begin_commit(struct count_sync *count_sync) {
    g_assert(count_sync->mode != COUNT_SYNC_SILENT && !count_sync->is_busy &&
             count_sync->sent->len == 0);
    bool tells = count_sync->mode == COUNT_SYNC_TELLING;
    while (tells && count_sync->changed.length > 0 && count_sync->sent->len < TOPICS_MAX) {
        bool is_fair = count_sync->is_marked && count_sync->sent->len % 2 == 1;
        GQueue *line = is_fair ? fair_next(&count_sync->by_identity) : NULL;
        struct own_count *own = (line != NULL ? line : &count_sync->changed)->head->data;
        if (count_sync->sent->len == 0) count_sync->sent_since = own->since;
        unqueue(count_sync, own);
        own->is_sent = own->may_be_stored = true;
        g_ptr_array_add(count_sync->sent, own);
    }
    count_sync->marks = tells && (count_sync->is_marked || count_sync->changed.length == 0);
    count_sync->is_busy = true;
    count_sync->sent_until = count_sync->changes;
    count_sync->sent_lease = count_sync->lease;
    count_sync->job =
        (struct job){count_sync->redis->keyspace->own, plan_counts, finish_commit, .is_own = true};
    job_run(&count_sync->job);
}

// Deletions come first, because the other counts may need their room.
static void begin_telling(struct count_sync *count_sync) {
    count_sync->mode = COUNT_SYNC_TELLING;
    for (GList *link = count_sync->changed.head, *next; link != NULL; link = next) {
        struct own_count *own = link->data;
        next = link->next;
        own->since = 1;
        if (own->count > 0) continue;
        g_queue_unlink(&count_sync->changed, link);
        g_queue_push_head_link(&count_sync->changed, link);
    }
}

// ---------------------------------------------------------------- the lease

static gboolean reset_for_new_lease(gpointer name, gpointer value, gpointer context) {
    struct own_count *own = value;
    struct count_sync *count_sync = context;
    own->may_be_stored = false;
    own->told = 0;
    unqueue(count_sync, own);
    if (is_needless(own)) return true;
    own->since = 1;
    g_queue_push_head_link(&count_sync->changed, &own->link);
    return false;
}

static void use_lease(struct count_sync *count_sync, uint64_t lease) {
    count_sync->lease = lease;
    count_sync->mode = COUNT_SYNC_SILENT;
    count_sync->is_marked = false;
    count_sync->retry_ns = 0;
    for (enum topic_kind kind = TOPIC_CHANNEL; kind <= TOPIC_PATTERN; kind++)
        g_hash_table_foreach_remove(count_sync->counts[kind], reset_for_new_lease, count_sync);
    remote_forget(&count_sync->redis->remote, lease);
}

void count_sync_check_lease(struct count_sync *count_sync) {
    uint64_t lease = registry_lease(count_sync->redis->registrar);
    if (count_sync->is_listed && lease != count_sync->lease) {
        count_sync->is_listed = false;
        delivery_drop_all(count_sync->redis);
    }
    if (lease != 0 && lease != count_sync->lease && !count_sync->is_busy)
        use_lease(count_sync, lease);
    count_sync->is_listed = lease != 0 && lease == count_sync->lease;
}

// The guard of the next commit would fail before the mirror has the last commit.
static bool can_commit(const struct count_sync *count_sync) {
    const struct mirror *mirror = count_sync->redis->keyspace->mirror;
    return count_sync->is_listed && !count_sync->is_busy &&
           node_clock_ns() >= count_sync->retry_ns &&
           !(count_sync->job.committed && count_sync->sent_lease == count_sync->lease &&
             subscriber_count_mark_revision(mirror, count_sync->lease) == count_sync->guarded);
}

void count_sync_work(struct count_sync *count_sync) {
    count_sync_check_lease(count_sync);
    bool is_silent = count_sync->mode == COUNT_SYNC_SILENT;
    bool is_due = is_silent ? registry_has_others(count_sync->redis->registrar, REGISTRY_REDIS)
                            : count_sync->mode == COUNT_SYNC_WITHDRAWING ||
                                  !count_sync->is_marked || count_sync->changed.length > 0;
    if (is_due && can_commit(count_sync)) {
        if (is_silent) begin_telling(count_sync);
        begin_commit(count_sync);
    }
    if (count_sync->waiting.length == 0 || node_clock_ns() < count_sync->poll_ns) return;
    count_sync->poll_ns = node_clock_ns() + POLL_NS;
    while (count_sync->waiting.length > 0) session_resume(count_sync->waiting.head->data);
}

// ---------------------------------------------------------------- questions

bool count_sync_may_confirm(struct count_sync *count_sync, uint64_t change) {
    count_sync_check_lease(count_sync);
    if (!count_sync->is_listed) {
        enum registry_membership membership = registry_membership(count_sync->redis->registrar);
        return membership == REGISTRY_BARRED || membership == REGISTRY_NO_ROOM;
    }
    g_assert(count_sync->mode != COUNT_SYNC_SILENT || !count_sync->is_marked); // rule 1
    return count_sync->mode == COUNT_SYNC_SILENT || has_committed(count_sync, change);
}

bool count_sync_has_told(const struct count_sync *count_sync, enum topic_kind kind,
                         const struct bytes *name, uint64_t change) {
    const struct own_count *own = g_hash_table_lookup(count_sync->counts[kind], name);
    return count_sync->is_listed &&
           (own == NULL || own->told >= change || (own->since == 0 && !own->is_sent));
}

bool count_sync_is_listed(const struct count_sync *count_sync) {
    return count_sync->is_listed;
}

bool count_sync_is_complete(const struct count_sync *count_sync) {
    const struct redis *redis = count_sync->redis;
    enum registry_membership membership = registry_membership(redis->registrar);
    if (membership == REGISTRY_BARRED) return true;
    if (!mirror_state(redis->keyspace->mirror)->open) return false;
    const GPtrArray *roster = registry_roster(redis->registrar);
    for (guint i = 0; i < roster->len; i++) {
        const struct registry_member *member = roster->pdata[i];
        if (!member->is_own && (member->entry.protocols >> REGISTRY_REDIS & 1) &&
            (membership != REGISTRY_LISTED ||
             !subscriber_count_is_complete(redis->keyspace->mirror, member->lease)))
            return false;
    }
    return true;
}

bool count_sync_wait(struct run *run) {
    struct redis_session *session = run->session;
    struct request *request = session_head(session);
    if (request->wait_limit_ns == 0)
        request->wait_limit_ns = node_clock_ns() + session->redis->keyspace->timeout_ns;
    if (node_clock_ns() >= request->wait_limit_ns) return false;
    run->outcome = RUN_UNFINISHED;
    session_wait_in(session, &session->redis->count_sync->waiting);
    return true;
}
