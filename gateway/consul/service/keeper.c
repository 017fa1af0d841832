// A session with the check serfHealth and no TTL lasts as long as its agent. So the gateway that
// has made it renews it, with the credentials of its user.
#include "commit/renewals.h"
#include "service.h"

#define RENEWAL_NS (2 * SECOND_NS)

struct consul_kept {
    int64_t number;
    struct upstream *upstream;
    uint64_t due_ns; // UINT64_MAX: a renewal is open
    bool is_over;
};

void consul_keep(struct consul *consul, struct upstream *upstream, int64_t number) {
    struct consul_kept *kept = g_new(struct consul_kept, 1);
    *kept = (struct consul_kept){number, upstream, consul_now_ns(consul) + RENEWAL_NS};
    users_keep(consul->users, upstream);
    g_hash_table_insert(consul->kept, &kept->number, kept);
}

// The gateway can get new credentials, but a user that the cluster refuses cannot.
static void take_renewal(void *context, uint16_t status, int64_t number, uint64_t ttl_ms) {
    struct consul_kept *kept = context;
    bool is_user_gone =
        kept->upstream->is_refused && kept->upstream != kept->upstream->keyspace->own;
    kept->is_over = lease_is_gone(status) || is_user_gone;
    kept->due_ns = upstream_now_ns(kept->upstream) + RENEWAL_NS;
}

static gboolean forget_if_over(gpointer number, gpointer value, gpointer consul) {
    const struct consul_kept *kept = value;
    if (kept->is_over) users_release(((struct consul *)consul)->users, kept->upstream);
    return kept->is_over;
}

void consul_keeper_review(struct consul *consul, uint64_t now_ns) {
    GHashTableIter each;
    g_hash_table_foreach_remove(consul->kept, forget_if_over, consul);
    metrics[GAUGE_CONSUL_KEPT] = g_hash_table_size(consul->kept);
    g_hash_table_iter_init(&each, consul->kept);
    for (gpointer value; g_hash_table_iter_next(&each, NULL, &value);) {
        struct consul_kept *kept = value;
        if (now_ns < kept->due_ns) continue;
        kept->due_ns = UINT64_MAX;
        renewals_start(consul->keyspace->renewals, kept->upstream,
                       consul_name_of_session(&consul->layout, kept->number), take_renewal, kept);
    }
}

void consul_keeper_clear(struct consul *consul) {
    GHashTableIter each;
    g_hash_table_iter_init(&each, consul->kept);
    for (gpointer kept; g_hash_table_iter_next(&each, NULL, &kept); g_hash_table_iter_remove(&each))
        users_release(consul->users, ((struct consul_kept *)kept)->upstream);
}
