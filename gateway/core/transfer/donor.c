// Sends this gateway's keys and their history to another gateway, the *joiner*. See donor.h.
#include "donor.h"

#include "cluster/handles.h"
#include "commit/job.h"
#include "serve/connection.h"
#include "state_transfer.h"

#define LOOK_NS (100 * MS_NS) // between checks of a state transfer whose socket may be full

struct donor {
    struct cluster *cluster;
    struct keyspace *keyspace;
    struct registrar *registrar;
    struct mirror_listener listener;
    GHashTable *awaited; // state transfers, by the name of the receipt that they wait for
};

enum step { LISTENS, AWAITS, HAS_HEARD, CONFIRMS, SENDS, HAS_SENT };

struct donor_transfer {
    struct job job; // first. The job confirms the receipt
    struct donor *donor;
    struct connection *connection; // NULL: closed, so the job frees the state transfer
    enum step step;
    struct transfer_receipt receipt;
    struct bytes name; // of the receipt
    struct image_writer *writer;
    uint64_t generation; // of the writer's mirror
    struct event *look;
};

static struct mirror *mirror_of(const struct donor_transfer *transfer) {
    return transfer->donor->keyspace->mirror;
}

static void refuse(struct donor_transfer *transfer) {
    metrics[COUNT_TRANSFERS_REFUSED]++;
    connection_break(transfer->connection);
}

// ---------------------------------------------------------------- sending

static bool may_go_on(struct donor_transfer *transfer) {
    if (mirror_check(mirror_of(transfer), transfer->generation) == WIRE_OK &&
        !image_lags_too_far(transfer->writer))
        return true;
    (void)event_del(transfer->look);
    refuse(transfer);
    return false;
}

static void look(evutil_socket_t fd, short what, void *transfer) {
    if (may_go_on(transfer)) timer_start(((struct donor_transfer *)transfer)->look, LOOK_NS);
}

static void begin_sending(struct donor_transfer *transfer) {
    transfer->step = SENDS;
    transfer->writer = image_begin(mirror_of(transfer), cluster_origin(transfer->donor->cluster));
    transfer->generation = mirror_state(mirror_of(transfer))->generation;
    transfer->look = evtimer_new(transfer->connection->server->loop, look, transfer);
    timer_start(transfer->look, LOOK_NS);
    connection_touch(transfer->connection);
}

static void end_sending(struct donor_transfer *transfer) {
    g_clear_pointer(&transfer->writer, image_end);
    g_clear_pointer(&transfer->look, event_free);
}

// The handshake timeout starts again with each part, so it disconnects a joiner that has stalled.
static void send_part(struct donor_transfer *transfer) {
    struct connection *connection = transfer->connection;
    if (buffer_length(&connection->output) >= CONNECTION_WRITE_BYTES || !may_go_on(transfer))
        return;
    g_autoptr(GByteArray) part = g_byte_array_sized_new(2 * CONNECTION_WRITE_BYTES);
    bool is_last = image_write(transfer->writer, part, CONNECTION_WRITE_BYTES);
    buffer_add(&connection->output, (struct bytes){part->data, part->len});
    connection_set_waiting(connection, false);
    connection_set_waiting(connection, true);
    connection_touch(connection); // a short part can be followed by more
    if (!is_last) return;
    metrics[COUNT_TRANSFERS_GIVEN]++;
    end_sending(transfer);
    transfer->step = HAS_SENT;
    connection->is_ending = true;
}

// ---------------------------------------------------------------- the receipt

static void plan_confirmation(struct job *job) {
    const struct donor_transfer *transfer = (struct donor_transfer *)job;
    struct bytes value = transfer_receipt_value(&transfer->receipt);
    const struct version *receipt = plan_read_internal(&job->plan, transfer->name);
    if (receipt == NULL || !bytes_equal(version_value(receipt), value)) return;
    plan_put_as(
        &job->plan, transfer->name, value,
        (struct conclave_step){.flags = CONCLAVE_STEP_INTERNAL, .ttl_ms = TRANSFER_RECEIPT_MS});
}

static void finish_confirmation(struct job *job, enum wire_status_code status) {
    struct donor_transfer *transfer = (struct donor_transfer *)job;
    transfer->step = LISTENS;
    if (transfer->connection == NULL)
        g_free(transfer);
    else if (status == WIRE_OK && job->committed && mirror_state(mirror_of(transfer))->open)
        begin_sending(transfer);
    else
        refuse(transfer);
}

static void confirm(struct donor_transfer *transfer) {
    transfer->step = CONFIRMS;
    transfer->job = (struct job){transfer->donor->keyspace->own, plan_confirmation,
                                 finish_confirmation, .is_own = true};
    job_run(&transfer->job);
}

static void on_internal_event(void *context, const struct version *event) {
    struct donor *donor = context;
    if (g_hash_table_size(donor->awaited) == 0) return;
    struct donor_transfer *transfer = g_hash_table_lookup(donor->awaited, &event->key->name);
    if (transfer == NULL) return;
    g_hash_table_remove(donor->awaited, &transfer->name);
    transfer->step = HAS_HEARD;
    connection_touch(transfer->connection);
}

// The mirror may miss the awaited receipts, and then their joiners would wait in vain.
static void miss(void *context) {
    GHashTableIter each;
    g_hash_table_iter_init(&each, ((struct donor *)context)->awaited);
    for (gpointer transfer; g_hash_table_iter_next(&each, NULL, &transfer);) refuse(transfer);
}

// ---------------------------------------------------------------- the protocol

static void open_transfer(struct connection *connection) {
    struct donor_transfer *transfer = connection->session = g_new(struct donor_transfer, 1);
    *transfer = (struct donor_transfer){.donor = connection->context, .connection = connection};
}

static bool answer_greeting(struct donor_transfer *transfer, struct bytes greeting) {
    struct donor *donor = transfer->donor;
    struct state_transfer_terms terms = {.lease = registry_lease(donor->registrar)};
    if (!bytes_begin_with(greeting, bytes_of_text(SERVER_PEER_NAME)) || terms.lease == 0 ||
        !mirror_state(mirror_of(transfer))->open)
        return false;
    memcpy(terms.joiner, greeting.data + strlen(SERVER_PEER_NAME), TRANSFER_NONCE_BYTES);
    transfer_draw_nonce(terms.donor);
    if (!transfer_make_receipt(mirror_prefix(mirror_of(transfer)), &terms,
                               transfer->connection->tls, &transfer->receipt))
        return false;
    transfer->name = transfer_receipt_name(&transfer->receipt);
    if (g_hash_table_contains(donor->awaited, &transfer->name)) return false;
    g_hash_table_insert(donor->awaited, &transfer->name, transfer);
    transfer->step = AWAITS;
    buffer_add(&transfer->connection->output, (struct bytes){terms.donor, TRANSFER_NONCE_BYTES});
    return true;
}

static size_t receive(struct connection *connection, struct bytes bytes) {
    struct donor_transfer *transfer = connection->session;
    if (transfer->step == LISTENS && bytes.length < TRANSFER_GREETING_BYTES) return 0;
    if (transfer->step != LISTENS || bytes.length > TRANSFER_GREETING_BYTES ||
        !answer_greeting(transfer, bytes))
        refuse(transfer);
    return bytes.length;
}

static void produce(struct connection *connection) {
    struct donor_transfer *transfer = connection->session;
    if (transfer->step == HAS_HEARD) confirm(transfer);
    if (transfer->step == SENDS) send_part(transfer);
}

// In a rolling restart, the joiner is the one that will have the history.
static void stop(struct connection *connection) {
    struct donor_transfer *transfer = connection->session;
    if (transfer->step < SENDS) refuse(transfer);
}

static void close_transfer(struct connection *connection) {
    struct donor_transfer *transfer = connection->session;
    if (transfer->step == AWAITS) g_hash_table_remove(transfer->donor->awaited, &transfer->name);
    end_sending(transfer);
    transfer->connection = NULL;
    if (transfer->step != CONFIRMS) g_free(transfer);
}

struct donor *donor_create(struct server *server, struct cluster *cluster,
                           struct registrar *registrar) {
    static const struct connection_protocol protocol = {open_transfer, receive, produce,
                                                        .stop = stop, .close = close_transfer};
    struct donor *donor = g_new(struct donor, 1);
    *donor = (struct donor){cluster,
                            cluster_keyspace(cluster),
                            registrar,
                            {on_internal_event, miss, donor},
                            table_of_bytes(NULL)};
    mirror_listen(donor->keyspace->mirror, &donor->listener);
    server_admit_peers(server, &protocol, donor);
    return donor;
}

void donor_free(struct donor *donor) {
    g_assert(g_hash_table_size(donor->awaited) == 0);
    mirror_unlisten(donor->keyspace->mirror, &donor->listener);
    g_hash_table_unref(donor->awaited);
    g_free(donor);
}
