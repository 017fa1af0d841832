// The state of a new cluster that an operator starts from a backup, or from one node's disk.
//
// Clients of the old cluster may still run. They may have acquired, released and renewed things that
// this state does not know, so none of them may keep a lease. But until its lease runs out, such a
// client may rightly believe that it holds its locks. So each lease gets a new id, which its client
// does not know, and a whole TTL.
#include "machine/access/access.h"
#include "machine/apply/apply.h"
#include "machine/sessions/sessions.h"
#include "members.h"

// The new ids are the last of the skipped numbers, which no cluster has given out.
static void disown_leases(struct machine *m) {
    const struct pool *pool = &m->pools[TABLE_LEASE];
    uint64_t id = m->number - pool->used;
    for (uint32_t slot = 1; slot <= pool->high; slot++) {
        if (!pool_is_live(pool, slot)) continue;
        struct lease *lease = lease_edit(m, slot);
        index_remove(&m->leases, index_hash_id(&m->leases, lease->id), slot);
        lease->id = ++id;
        index_add(&m->leases, index_hash_id(&m->leases, lease->id), slot);
        if (lease_alive(m, lease, m->head.time_ns))
            lease->deadline_ns = lease_deadline(m->head.time_ns, lease_ttl_ms(lease));
        if (lease_is_pausable(m, lease)) lease_mark_pausable(m, lease);
    }
}

static void forget_members(struct machine *m) {
    uint32_t highest = max_u32(m->former_nodes, m->members.retired);
    for (uint32_t i = 0; i < m->members.count; i++)
        if (!member_is_unheard(&m->members.list[i]))
            highest = max_u32(highest, m->members.list[i].id);
    if (machine_has(m, FEATURE_FINAL_REVOCATION)) m->former_nodes = (uint16_t)highest;
    m->members = (struct wire_members){0};
}

void machine_rebuild_cluster(struct machine *m, const struct machine_rebuild *rebuild) {
    struct machine_cluster *cluster = &m->cluster;
    uint32_t level = rebuild->closed_ms != 0 ? FEATURE_CLOSED_LOCKS : FEATURE_CLUSTER_UID;
    assert(rebuild->skip > m->pools[TABLE_LEASE].used &&
           rebuild->closed_ms <= MACHINE_CLOSED_MS_MAX);
    if (rebuild->closed_ms > MACHINE_CLOSED_MS_MAX_14) level_reach(m, FEATURE_OPEN_LOCKS);
    level_reach(m, rebuild->revoked_s != 0 ? FEATURE_FINAL_REVOCATION : level);
    if (rebuild->revoked_s != 0) revocation_cover_all_names(m, rebuild->revoked_s);
    if (m->in.labelled || machine_is_uniform(m)) m->head.time_ns += MACHINE_GRACE_NS;

    cluster->cluster_uid = rebuild->cluster_uid;
    memset(cluster->seen, 0, sizeof cluster->seen);
    forget_members(m);
    cluster->room_kib = m->log_size = 0;
    if (rebuild->backup_s != 0 && machine_has(m, FEATURE_BACKUP_DATE))
        m->last_backup_s = rebuild->backup_s;
    level_skip_numbers(m, rebuild->skip, m->number + rebuild->skip + 1);
    disown_leases(m);
    // The delay of an earlier restore ends now, but its waiters are still due when the locks open.
    if (rebuild->closed_ms != 0 || m->closed_until_ns > m->head.time_ns)
        m->closed_until_ns = lease_deadline(m->head.time_ns, rebuild->closed_ms) + 1;
}

void machine_drop_leases(struct machine *m) {
    const struct pool *pool = &m->pools[TABLE_LEASE];
    m->slice_end = SLICE_ENDLESS;
    for (uint32_t slot = 1; slot <= pool->high; slot++)
        if (pool_is_live(pool, slot)) (void)lease_end(m, slot, WIRE_NO_LEASE, 0);
}
