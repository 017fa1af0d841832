// The gateway's lease, and its entry under that lease.
//
// The lease is pausable, so an outage changes neither the members nor their order. The gateway
// relies on it only as on an ordinary lease: for a TTL from when it first sent the last renewal.
#include "commit/leases.h"
#include "registrar.h"

#define RENEWALS   5u               // in one TTL
#define MARGIN     10u              // the last of so many parts of the TTL does not count
#define REWRITE_NS (10 * SECOND_NS) // between two entries that differ only a little
#define LEAVE_NS   (20 * MS_NS)     // for its protocols to end what the lease stands for
#define DENIED_NS  (60 * SECOND_NS) // until it asks again. Each denial is in the audit log

static bool may_try(const struct keyspace *keyspace) { // to register
    return upstream_may(keyspace->own, WIRE_MAY_READ, (struct range){0});
}

enum registry_membership registry_membership(const struct registrar *registrar) {
    const struct registry_listing *listing = &registrar->listing;
    if (listing->is_refused || !may_try(registrar->keyspace)) return REGISTRY_BARRED;
    if (registry_lease(registrar) != 0) return REGISTRY_LISTED;
    return listing->has_no_room ? REGISTRY_NO_ROOM : REGISTRY_JOINING;
}

uint64_t registry_lease(const struct registrar *registrar) {
    const struct registry_listing *listing = &registrar->listing;
    bool is_certain = listing->is_written && listing->leave_ns == 0 &&
                      keyspace_now_ns(registrar->keyspace) < listing->certain_ns;
    return is_certain ? listing->lease : 0;
}

static void note_failure(struct registrar *registrar, enum wire_status_code status) {
    struct registry_listing *listing = &registrar->listing;
    bool is_refusal = status == WIRE_FULL || status == WIRE_DENIED || status == WIRE_BAD_REQUEST;
    metrics[COUNT_REGISTRY_FAILURES]++;
    listing->retry_ns = keyspace_now_ns(registrar->keyspace) + (is_refusal ? PAUSE_NS : RETRY_NS);
    if (status != WIRE_FULL || listing->is_written || listing->has_no_room) return;
    listing->has_no_room = true;
    log_line(LEVEL_WARNING,
             "the gateway cannot register, because the cluster is full or its identity has reached "
             "a quota. It serves clients, but the other gateways do not know it. Make room for a "
             "lease and a few keys");
}

// ---------------------------------------------------------------- the lease

static void call(struct registrar *registrar, struct engine_call request, engine_done_fn done) {
    g_assert(!registrar->listing.is_calling);
    registrar->listing.is_calling = true;
    request.urgent = true;
    enum wire_status_code status =
        upstream_call(registrar->keyspace->own, &request, done, registrar);
    if (status != WIRE_OK)
        done(registrar, &(struct engine_result){.status = status, .lease = request.lease});
}

static void end_call(struct registrar *registrar) {
    registrar->listing.is_calling = false;
    registrar->work_ns = 0;
}

static void forget_lease(struct registrar *registrar) {
    struct registry_listing *listing = &registrar->listing;
    listing->lease = listing->certain_ns = 0;
    listing->is_created = listing->is_written = false;
    registrar->roster.is_stale = true;
}

static void record_renewal(struct registrar *registrar, uint64_t sent_ns) {
    uint64_t ttl_ns = registrar->options->ttl_ns;
    registrar->listing.certain_ns = sent_ns + ttl_ns - ttl_ns / MARGIN;
    registrar->listing.renew_ns = sent_ns + ttl_ns / RENEWALS;
}

static void on_grant(void *context, const struct engine_result *result) {
    struct registrar *registrar = context;
    end_call(registrar);
    if (result->status != WIRE_OK) {
        note_failure(registrar, result->status);
        return;
    }
    g_assert(registrar->listing.lease == 0 && !registrar->listing.is_written);
    registrar->listing.lease = result->new_lease;
    record_renewal(registrar, result->first_sent_ns);
}

static void grant(struct registrar *registrar) {
    g_autofree char *note = g_strconcat(WIRE_GATEWAY_NOTE, registrar->options->entry.name, NULL);
    registrar->listing.cluster_uid = registrar->keyspace->cluster_uid;
    call(registrar,
         (struct engine_call){.op = WIRE_OP_LEASE_GRANT,
                              .mode = WIRE_LEASE_PAUSABLE | WIRE_LEASE_FOR_SHARED,
                              .value = note,
                              .value_length = (uint16_t)strlen(note),
                              .ttl_ms = registrar->options->ttl_ns / MS_NS},
         on_grant);
}

static void on_renewal(void *context, const struct engine_result *result) {
    struct registrar *registrar = context;
    struct registry_listing *listing = &registrar->listing;
    end_call(registrar);
    if (result->status == WIRE_OK) {
        record_renewal(registrar, result->first_sent_ns);
    } else if (lease_is_gone(result->status)) {
        metrics[COUNT_REGISTRATIONS_LOST]++;
        log_line(LEVEL_WARNING, "the gateway's lease has ended, so it registers again. If it was "
                                "only slow, raise [service] ttl");
        forget_lease(registrar);
    } else {
        metrics[COUNT_REGISTRY_FAILURES]++;
        listing->renew_ns = keyspace_now_ns(registrar->keyspace) + RETRY_NS;
    }
}

// An answer to a fresh renewal is worth more than a late one, so it does not wait for long.
static void renew(struct registrar *registrar) {
    call(registrar,
         (struct engine_call){.op = WIRE_OP_LEASE_KEEPALIVE,
                              .lease = registrar->listing.lease,
                              .timeout_ns = 2 * registrar->options->ttl_ns / RENEWALS},
         on_renewal);
}

// If the request gets lost, the lease runs out.
void listing_revoke(struct registrar *registrar, uint64_t lease) {
    const struct engine_call revoke = {.op = WIRE_OP_LEASE_REVOKE, .lease = lease};
    (void)upstream_call(registrar->keyspace->own, &revoke, NULL, NULL);
}

// ---------------------------------------------------------------- the entry

static void plan_entry(struct job *job) {
    const struct registry_listing *listing = OBJECT_OF(job, registry_listing, job);
    struct bytes prefix = mirror_prefix(job->plan.mirror);
    struct registry_name name =
        registry_name_of_entry(prefix.data, prefix.length, listing->planned_lease);
    uint8_t value[REGISTRY_VALUE_BYTES];
    size_t length = registry_write_entry(&listing->entry, value);
    plan_put(&job->plan, registrar_name(&name), (struct bytes){value, length},
             listing->planned_lease, CONCLAVE_STEP_INTERNAL);
}

static void note_refusal(struct registrar *registrar) {
    struct registry_listing *listing = &registrar->listing;
    if (!listing->is_refused)
        log_line(LEVEL_WARNING,
                 "the nodes do not let this identity register, so the gateway works as if it were "
                 "the only one. Check its credentials. With several gateways, add it to the nodes' "
                 "[security] gateways");
    listing->is_refused = true;
    listing->retry_ns = keyspace_now_ns(registrar->keyspace) + DENIED_NS;
}

static void finish_entry(struct job *job, enum wire_status_code status) {
    struct registrar *registrar = OBJECT_OF(job, registrar, listing.job);
    struct registry_listing *listing = &registrar->listing;
    listing->is_writing = false;
    listing->written_ns = status == WIRE_OK ? keyspace_now_ns(registrar->keyspace) : 0;
    registrar->work_ns = 0;
    if (status != WIRE_OK) {
        note_failure(registrar, status);
        if (status == WIRE_DENIED) note_refusal(registrar);
        if (lease_is_gone(status)) listing->renew_ns = 0;
    } else if (listing->planned_lease == listing->lease) {
        listing->is_written = listing->is_created;
        listing->is_created = true;
        listing->has_no_room = listing->is_refused = false;
    }
}

// An operator can revoke the lease. The other gateways then stop counting this one at once.
void listing_note_deletion(struct registrar *registrar, uint64_t lease) {
    struct registry_listing *listing = &registrar->listing;
    if (lease == listing->lease) listing->is_created = listing->is_written = false;
}

// False: the entry in the cluster is good enough.
static bool update_entry(struct registrar *registrar, uint64_t now_ns) {
    struct registry_listing *listing = &registrar->listing;
    struct registry_entry *entry = &listing->entry;
    uint64_t horizon = mirror_state(registrar->keyspace->mirror)->horizon;
    int64_t skew_ns = clock_skew_ns(registrar);
    int64_t skew_ms = CLAMP(skew_ns / (int64_t)MS_NS, -REGISTRY_SKEW_MS_MAX, REGISTRY_SKEW_MS_MAX);
    bool has_jumped = day_has_jumped(registrar->time.baseline, registrar->time.epoch, skew_ns);
    bool is_urgent = !listing->is_written || listing->written_ns == 0 ||
                     entry->has_time != registrar->time.has_time ||
                     ABS(entry->skew_ms - skew_ms) > 1000 || entry->has_jumped != has_jumped ||
                     entry->certificate_end_s != metrics[GAUGE_TLS_EXPIRY] ||
                     entry->credentials_end_s != metrics[GAUGE_CREDENTIALS_EXPIRY] ||
                     entry->warnings != metrics[GAUGE_WARNINGS];
    bool differs = entry->horizon != horizon || ABS(entry->skew_ms - skew_ms) > 20;
    if (!is_urgent && !(differs && now_ns >= listing->written_ns + REWRITE_NS)) return false;
    *entry = registrar->options->entry;
    entry->sees_small_leaps = 1; // commit/job.c
    entry->horizon = horizon;
    entry->has_time = registrar->time.has_time;
    entry->skew_ms = skew_ms;
    entry->has_jumped = has_jumped;
    entry->certificate_end_s = metrics[GAUGE_TLS_EXPIRY];
    entry->credentials_end_s = metrics[GAUGE_CREDENTIALS_EXPIRY];
    entry->certificate_begin_s = metrics[GAUGE_TLS_BEGIN];
    entry->credentials_begin_s = metrics[GAUGE_CREDENTIALS_BEGIN];
    entry->warnings = metrics[GAUGE_WARNINGS];
    return true;
}

static void write_entry(struct registrar *registrar) {
    struct registry_listing *listing = &registrar->listing;
    g_assert(listing->lease != 0 && !listing->is_writing);
    listing->is_writing = true;
    listing->planned_lease = listing->lease;
    listing->job = (struct job){registrar->keyspace->own, plan_entry, finish_entry, .is_own = true};
    job_run(&listing->job);
}

// ---------------------------------------------------------------- leaving

static void on_revocation(void *context, const struct engine_result *result) {
    end_call(context);
    forget_lease(context);
}

// Also deletes the marker, a key by which the health check would report this gateway as gone.
void registry_leave(struct registrar *registrar) {
    if (registrar->listing.leave_ns == 0)
        registrar->listing.leave_ns = keyspace_now_ns(registrar->keyspace) + LEAVE_NS;
    registrar->work_ns = 0;
    marker_work(registrar, keyspace_now_ns(registrar->keyspace));
}

bool registry_has_left(const struct registrar *registrar) {
    const struct registry_listing *listing = &registrar->listing;
    bool has_marker = !registrar->marker.is_given_up || registrar->marker.is_writing;
    return (listing->lease == 0 && !listing->is_calling && !has_marker) ||
           !keyspace_has_leader(registrar->keyspace) ||
           keyspace_now_ns(registrar->keyspace) >=
               listing->leave_ns + registrar->options->ttl_ns / RENEWALS;
}

static void leave(struct registrar *registrar, uint64_t now_ns) {
    const struct registry_listing *listing = &registrar->listing;
    registrar->work_ns = 0;
    if (now_ns >= listing->leave_ns && listing->lease != 0 && !listing->is_calling)
        call(registrar, (struct engine_call){.op = WIRE_OP_LEASE_REVOKE, .lease = listing->lease},
             on_revocation);
}

// ---------------------------------------------------------------- work

static void log_barred(struct registrar *registrar) {
    if (registrar->listing.has_logged_barred) return;
    registrar->listing.has_logged_barred = true;
    log_line(LEVEL_WARNING,
             "the gateway may read only a part of its prefix, so it cannot register, and works as "
             "if it were the only one. With several gateways, set [mirror] prefix to what it may "
             "read");
}

// A denial that came from bad credentials says nothing about good ones.
static void notice_good_credentials(struct registry_listing *listing) {
    bool is_shut_out = metrics[GAUGE_CREDENTIALS_REFUSED] != 0;
    if (listing->was_shut_out && !is_shut_out) listing->retry_ns = 0;
    listing->was_shut_out = is_shut_out;
}

// A gateway that loads its keys again cannot serve. So it leaves, and comes back as the youngest.
void listing_work(struct registrar *registrar, uint64_t now_ns) {
    struct registry_listing *listing = &registrar->listing;
    const struct keyspace *keyspace = registrar->keyspace;
    notice_good_credentials(listing);
    bool is_open = mirror_state(keyspace->mirror)->open;
    bool is_barred = !may_try(keyspace);
    bool is_useless = !is_open || is_barred || (listing->is_refused && now_ns < listing->retry_ns);
    bool is_same_cluster = listing->cluster_uid == keyspace->barrier.cluster_uid;
    if (listing->lease != 0 && !listing->is_calling && (is_useless || !is_same_cluster)) {
        if (is_same_cluster) listing_revoke(registrar, listing->lease);
        forget_lease(registrar);
    }
    if (listing->leave_ns != 0) {
        leave(registrar, now_ns);
        return;
    }
    if (is_open && is_barred) log_barred(registrar);
    if (is_useless || keyspace->cluster_uid != keyspace->barrier.cluster_uid) return;
    if (listing->lease != 0 && !listing->is_calling && now_ns >= listing->renew_ns)
        renew(registrar);
    if (now_ns < listing->retry_ns) return;
    if (listing->lease == 0 && !listing->is_calling) grant(registrar);
    if (listing->lease != 0 && !listing->is_writing && update_entry(registrar, now_ns))
        write_entry(registrar);
}
