// Exchanges monitoring reports between nodes, so that each can show the cluster. See reports.h.
#include "reports.h"

#include "members.h"

bool reports_open(struct reports *reports, struct core *core, struct comms *comms,
                  struct service *service, const struct machine *machine, char error[256]) {
    *reports = (struct reports){core, comms, service, machine, .due_ns = UINT64_MAX};
    if (!core->options.monitored) return true;
    struct {
        struct member_reports known;
        _Atomic uint64_t published[PUBLISHED_WORDS(struct member_reports)];
        struct key_copier copier;
    } *memory = core_take(core, sizeof *memory, error);
    if (memory == NULL) return false;
    reports->due_ns = 0;
    reports->known = &memory->known;
    reports->published = memory->published;
    reports->copier = &memory->copier;
    return true;
}

static const char *own_settings(const struct reports *reports) {
    return reports->core->options.settings != NULL ? reports->core->options.settings : "";
}

// ---------------------------------------------------------------- messages

// Each message has its own frame.
static void send_part(struct reports *reports, const struct peer *peer, uint32_t flags,
                      const void *body, uint32_t bytes) {
    comms_flush(reports->comms);
    struct wire_head *head = comms_node_message(reports->comms, peer_route(peer), WIRE_REPORT,
                                                flags, (uint32_t)sizeof *head + PADDED(bytes));
    if (head == NULL) return;
    memset(head + 1, 0, PADDED(bytes));
    memcpy(head + 1, body, bytes);
    comms_flush(reports->comms);
}

// The report comes last, so that whoever has it has the texts too.
static void answer_question(struct reports *reports, const struct peer *peer) {
    struct wire_report report;
    char links[PORT_LINKS_TEXT_MAX] = "";
    const char *settings = own_settings(reports);
    service_report(reports->service, &report);
    send_part(reports, peer, WIRE_REPORT_SETTINGS, settings, (uint32_t)strlen(settings));
    send_part(reports, peer, WIRE_REPORT_LINKS, links,
              port_links_text(reports->core->options.port, links));
    send_part(reports, peer, 0, &report, sizeof report);
}

static struct member_report *find_other(struct member_reports *known, uint16_t id) {
    for (uint32_t i = 1; known != NULL && i < known->count; i++)
        if (known->list[i].id == id) return &known->list[i];
    return NULL;
}

static void take_text(char *text, size_t room, const void *bytes, size_t length) {
    length = min_u64(length, room - 1);
    memcpy(text, bytes, length);
    text[length] = 0;
}

void reports_on_message(struct reports *reports, struct peer *peer, const struct wire_head *head) {
    struct member_report *from = find_other(reports->known, peer->id);
    size_t bytes = head->length - sizeof *head;
    if (head->flags == WIRE_REPORT_ASK)
        answer_question(reports, peer);
    else if (from != NULL && head->flags == WIRE_REPORT_SETTINGS)
        take_text(from->settings, sizeof from->settings, head + 1, bytes);
    else if (from != NULL && head->flags == WIRE_REPORT_LINKS)
        take_text(from->links, sizeof from->links, head + 1, bytes);
    else if (from != NULL && head->flags == 0 && wire_report_read(&from->report, head + 1, bytes))
        from->reported_ns = reports->core->now_ns;
    else
        core_count(reports->core, CONSENSUS_COUNT_DROP_TYPE, 1);
}

// ---------------------------------------------------------------- asking and publishing

static void note_own(struct reports *reports) {
    struct member_report *own = &reports->known->list[0];
    const char *settings = own_settings(reports);
    own->id = reports->core->options.id;
    own->endpoint = comms_own_endpoint(reports->comms);
    own->heard_ns = own->reported_ns = reports->core->now_ns;
    service_report(reports->service, &own->report);
    take_text(own->settings, sizeof own->settings, settings, strlen(settings));
    own->links[port_links_text(reports->core->options.port, own->links)] = 0;
    reports->known->count = max_u64(reports->known->count, 1);
}

static void forget_former_members(struct member_reports *known, const struct wire_members *table) {
    for (uint64_t i = known->count - 1; i > 0; i--)
        if (members_find(table, (uint16_t)known->list[i].id) == NULL && i != --known->count)
            known->list[i] = known->list[known->count];
}

static void ask_member(struct reports *reports, const struct peer *peer) {
    struct member_reports *known = reports->known;
    struct member_report *other = find_other(known, peer->id);
    if (other == NULL) {
        other = &known->list[known->count++];
        *other = (struct member_report){.id = peer->id};
    }
    other->endpoint = peer->endpoint;
    other->heard_ns = peer->heard_ns;
    send_part(reports, peer, WIRE_REPORT_ASK, "", 0);
}

static void note_commits(struct reports *reports) {
    struct member_reports *known = reports->known;
    uint64_t *oldest =
        &reports->commits[reports->steps++ % (sizeof reports->commits / sizeof *oldest)];
    known->due = *oldest;
    *oldest = 0;
    for (uint32_t i = 0; i < known->count; i++)
        if (reports->core->now_ns - known->list[i].reported_ns < REPORTS_FRESH_NS)
            *oldest = max_u64(*oldest, known->list[i].report.status.commit);
}

void reports_step(struct reports *reports) {
    struct member_reports *known = reports->known;
    const struct wire_members *table = &known->list[0].report.members;
    reports->due_ns = reports->core->now_ns + REPORTS_EVERY_NS;
    note_own(reports);
    forget_former_members(known, table);
    EACH_MEMBER(reports->comms, table, member, peer) {
        ask_member(reports, peer);
    }
    note_commits(reports);
    if (!reports->core->restoring && !machine_is_unfinished(reports->machine))
        key_copier_step(reports->copier, reports->machine);
    known->made_ns = reports->core->now_ns;
    known->waits = *service_waits(reports->service);
    published_write(reports->published, known,
                    offsetof(struct member_reports, list) + known->count * sizeof *known->list);
}

void reports_read(const struct reports *reports, struct member_reports *copy) {
    published_read(reports->published, copy, sizeof *copy);
}
