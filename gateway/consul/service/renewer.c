// A session with the check serfHealth lasts at most as long as its agent. So the session has a
// short lease, which its gateway renews with the user's credentials. For a session with a TTL, this
// happens only with the setting `host_check`. Then each gateway that has heard from the client
// renews the lease until the TTL is over.
#include "service.h"

#define RENEWAL_NS (2 * SECOND_NS)

struct consul_kept { // a session whose lease this gateway renews
    int64_t number;
    struct upstream *upstream;
    uint64_t due_ns; // UINT64_MAX: a renewal is open
    uint64_t end_ns; // no renewal need begin later. UINT64_MAX: the session has no TTL
    uint64_t asked_ns, answered_ns;
    bool is_over;
};

void consul_keep(struct consul *consul, struct upstream *upstream, int64_t number,
                 uint64_t lifetime_ns) {
    uint64_t now_ns = keyspace_now_ns(consul->keyspace);
    uint64_t end_ns = lifetime_ns != 0 ? now_ns + lifetime_ns - CONSUL_KEPT_MS * MS_NS : UINT64_MAX;
    struct consul_kept *kept = g_hash_table_lookup(consul->kept, &number);
    if (kept != NULL) {
        kept->end_ns = end_ns;
        kept->is_over = false;
        if (kept->due_ns == UINT64_MAX || kept->upstream == upstream) return;
        users_release(consul->users, kept->upstream); // the client has new credentials
        g_hash_table_remove(consul->kept, &number);
    }
    kept = g_new(struct consul_kept, 1);
    *kept =
        (struct consul_kept){number, upstream, now_ns + RENEWAL_NS, end_ns, .answered_ns = now_ns};
    users_keep(consul->users, upstream);
    g_hash_table_insert(consul->kept, &kept->number, kept);
}

// The gateway can get new credentials, but a user that the cluster refuses cannot.
static void on_renewal(void *context, enum wire_status_code status, int64_t number,
                       uint64_t ttl_ms) {
    struct consul_kept *kept = context;
    bool is_user_gone = upstream_is_shut_out(kept->upstream);
    uint64_t now_ns = upstream_now_ns(kept->upstream), gap_ns = now_ns - kept->answered_ns;
    // The client could not renew either, if the cluster or this gateway has stalled.
    if (kept->end_ns != UINT64_MAX && (status != WIRE_OK || gap_ns > 2 * RENEWAL_NS))
        kept->end_ns += gap_ns;
    kept->is_over = lease_is_gone(status) || is_user_gone ||
                    (status == WIRE_OK && kept->asked_ns >= kept->end_ns);
    kept->answered_ns = now_ns;
    kept->due_ns = now_ns + RENEWAL_NS;
}

static gboolean forget_if_over(gpointer number, gpointer value, gpointer consul) {
    const struct consul_kept *kept = value;
    if (kept->is_over) users_release(((struct consul *)consul)->users, kept->upstream);
    return kept->is_over;
}

void consul_renewer_review(struct consul *consul, uint64_t now_ns) {
    GHashTableIter each;
    g_hash_table_foreach_remove(consul->kept, forget_if_over, consul);
    metrics[GAUGE_CONSUL_KEPT] = g_hash_table_size(consul->kept);
    g_hash_table_iter_init(&each, consul->kept);
    for (gpointer value; g_hash_table_iter_next(&each, NULL, &value);) {
        struct consul_kept *kept = value;
        if (now_ns < kept->due_ns) continue;
        kept->due_ns = UINT64_MAX;
        kept->asked_ns = now_ns;
        renewals_start(consul->keyspace->renewals, kept->upstream,
                       consul_name_of_session(&consul->layout, kept->number), on_renewal, kept);
    }
}

void consul_renewer_clear(struct consul *consul) {
    GHashTableIter each;
    g_hash_table_iter_init(&each, consul->kept);
    for (gpointer kept; g_hash_table_iter_next(&each, NULL, &kept); g_hash_table_iter_remove(&each))
        users_release(consul->users, ((struct consul_kept *)kept)->upstream);
}
