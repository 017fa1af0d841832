// What a node answers about itself: its status, members, settings and counters.
#include "members.h"
#include "port/port.h"
#include "serve_internal.h"

void service_status(const struct service *service, struct wire_status *status) {
    const struct replica *replica = &service->core->replica;
    struct machine_sizes sizes = machine_sizes(service->machine);
    *status = (struct wire_status){
        .cluster = service->core->options.cluster,
        .node = service->core->options.id,
        .leader = replica_leader(replica),
        .role = (uint8_t)replica_role(replica),
        .flags = service->hooks->status_flags,
        .nodes = (uint16_t)members_voters(replica_members(replica)),
        .leader_endpoint = comms_endpoint_of(service->comms, replica_leader(replica)),
        .term = replica_term(replica),
        .commit = replica_commit(replica),
        .applied = machine_applied(service->machine),
        .durable = replica_durable(replica),
        .first = replica_first(replica),
        .snapshot = snapshots_newest_index(service->snapshots),
        .uptime_ms = (service->core->now_ns - service->core->started_ns) / MS_NS,
        .sessions = sizes.sessions,
        .leases = sizes.leases,
        .locks = sizes.locks,
        .claims = sizes.claims,
        .keys = sizes.keys,
        .watches = watches_count(service->watches),
        .state_hash = machine_hash(service->machine),
    };
    if (service->core->options.memory) status->flags |= WIRE_STATUS_MEMORY;
    if (service->core->options.security.handshakes != NULL)
        status->flags |=
            WIRE_STATUS_SEALS |
            (service->core->options.security.accepts_open ? 0 : WIRE_STATUS_ONLY_SEALED);
    if (replica_recovering(replica)) status->flags |= WIRE_STATUS_RECOVERING;
    if (machine_has_spare(service->machine)) status->flags |= WIRE_STATUS_SPARE;
    if (snapshots_disk_is_full(service->snapshots)) status->flags |= WIRE_STATUS_DISK_FULL;
    if (snapshots_error(service->snapshots) != 0) status->flags |= WIRE_STATUS_UNWRITABLE;
}

void service_health(const struct service *service, struct wire_health *health) {
    service->hooks->health(service->context, health);
    if (health->wait == WIRE_WAIT_FIRST_START && health->state == WIRE_DISK_BLANK &&
        service->core->options.never_founds)
        health->wait = WIRE_WAIT_BOOTSTRAP;
}

struct wire_release service_version(const struct service *service) {
    return service->hooks->release(service->context);
}

static uint32_t write_status(const struct service *service, void *value) {
    struct wire_status *status = value;
    struct wire_health *health = (struct wire_health *)(status + 1);
    service_status(service, status);
    service_health(service, health);
    struct wire_certificate *certificate = (struct wire_certificate *)(health + 1);
    *certificate = (struct wire_certificate){service->core->certificate_begin_s,
                                             service->core->certificate_end_s};
    static_assert(sizeof *status + sizeof *health + sizeof *certificate + PORT_LINKS_TEXT_MAX <=
                      WIRE_VALUE_MAX,
                  "all links fit");
    uint32_t links = port_links_text(service->core->options.port, (char *)(certificate + 1));
    if (links > 0 && certificate->end_s == 0) certificate->end_s = WIRE_NO_CERTIFICATE;
    return sizeof *status + sizeof *health +
           (certificate->end_s != 0 ? sizeof *certificate + links : 0);
}

static uint32_t write_members(const struct service *service, struct machine_reply *reply,
                              void *value) {
    const struct wire_members *table = service->hooks->members(service->context);
    if (table->version == 0) reply->status = WIRE_NOT_FOUND;
    *(struct wire_members *)value = members_for_clients(table);
    return table->version != 0 ? sizeof *table : 0;
}

static uint32_t write_counters(const struct service *service, uint64_t skip, void *value) {
    uint32_t max = WIRE_VALUE_MAX / sizeof(struct wire_counter);
    uint32_t first = skip > UINT32_MAX ? UINT32_MAX : (uint32_t)skip;
    return (uint32_t)sizeof(struct wire_counter) *
           counters_read(service->counters, first, value, max);
}

static uint32_t write_card(const struct service *service, uint64_t position,
                           struct machine_reply *reply, void *value) {
    const struct port *port = service->core->options.port;
    uint32_t bytes = port_card_page(port, position, value);
    if (bytes == 0)
        reply->status = WIRE_NOT_FOUND;
    else
        reply->total = port->link_count;
    return bytes;
}

static void answer_question(struct service *service, uint64_t endpoint,
                            const struct wire_request *request) {
    _Alignas(8) uint8_t value[WIRE_VALUE_MAX];
    struct machine_reply reply = {
        .session = request->session, .sequence = request->sequence, .op = request->op};
    uint32_t bytes;
    if (request->op == WIRE_OP_STATUS) {
        struct wire_release release = service_version(service);
        memcpy(&reply.amount, &release, sizeof release);
        bytes = write_status(service, value);
    } else if (request->op == WIRE_OP_MEMBERS) {
        bytes = write_members(service, &reply, value);
    } else if (request->op == WIRE_OP_SETTINGS) {
        const char *settings =
            service->core->options.settings != NULL ? service->core->options.settings : "";
        bytes = (uint32_t)strlen(settings);
        memcpy(value, settings, bytes);
    } else if (request->op == WIRE_OP_REPORT) {
        service_report(service, (struct wire_report *)value);
        bytes = sizeof(struct wire_report);
    } else if (request->op == WIRE_OP_WAITS) {
        bytes = service_write_waits(service, request->head.flags, value);
    } else if (request->op == WIRE_OP_CARD) {
        bytes = write_card(service, request->skip, &reply, value);
    } else {
        assert(request->op == WIRE_OP_COUNTERS && "each operation that is BY_NODE needs a branch");
        reply.total = counters_total(service->counters);
        bytes = write_counters(service, request->skip, value);
    }
    comms_send_reply(service->comms, endpoint, &reply, 0, value, bytes);
}

// An order that waited for a silent member could outlast that member's data, so none is kept.
static void answer_init(struct service *service, uint64_t endpoint,
                        const struct wire_request *request) {
    struct wire_health health = {0};
    service_health(service, &health);
    if (health.wait != WIRE_WAIT_BOOTSTRAP ||
        (health.on[0] != 0 && !service->core->options.all_new)) {
        service_refuse(service, endpoint, request, WIRE_MISMATCH, CONSENSUS_COUNT_INITS_REFUSED);
        return;
    }
    const struct machine_reply reply = {.sequence = request->sequence, .op = request->op};
    service->hooks->order_founding(service->context);
    audit_change(service->audit, endpoint, request);
    comms_send_reply(service->comms, endpoint, &reply, 0, NULL, 0);
}

void service_answer_locally(struct service *service, uint64_t endpoint,
                            const struct wire_request *request) {
    if (request->op == WIRE_OP_ACKNOWLEDGE)
        events_acknowledge(service, endpoint, request);
    else if (request->op == WIRE_OP_SUBSCRIBE)
        subscribers_add(service, endpoint, request);
    else if (request->op == WIRE_OP_LOCAL_BACKUP)
        service_answer_backup(service, endpoint, request);
    else if (request->op == WIRE_OP_INIT)
        answer_init(service, endpoint, request);
    else
        answer_question(service, endpoint, request);
}
