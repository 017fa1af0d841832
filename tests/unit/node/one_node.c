// See one_node.h.
#include "one_node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "disk_memory.h"
#include "port/port.h"

#define FRAMES 4096u
#define SENT   16384u

struct frame {
    uint64_t from;
    uint16_t length;
    _Alignas(8) uint8_t data[WIRE_FRAME_MAX];
};

struct sent {
    uint64_t to;
    _Alignas(8) uint8_t message[WIRE_FRAME_MAX];
};

static struct {
    struct port port;
    struct disk *disk;
    struct node *node;
    uint64_t now_ns;
    uint64_t held_up_ns;
    uint32_t nodes;
    uint32_t log_entries;
    uint64_t scrub_ns;
    uint64_t date_offset_ns; // 0: the node has no date
    bool never_founds;
    uint32_t voters; // nodes that vote. Together with this node, they are a majority
    bool hold, may_fail;
    bool silent, keep_hellos;
    uint32_t silent_one, old_one;
    uint8_t old_level;
    struct wire_hello hello; // the answer of all other nodes
    uint64_t saying;         // endpoint of the frame that is being filled. 0: none
    struct wire_writer writer;
    struct frame in[FRAMES];
    uint32_t in_first, in_last;
    struct sent *sent;
    uint32_t sent_count;
    uint64_t applied_at_burst;
} f;

uint64_t one_who(uint32_t number) {
    return wire_endpoint_encode(0x0a000000u + number, 7100);
}

// ---------------------------------------------------------------- the port

static uint32_t rx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    uint32_t got = 0;
    for (; got < count && f.in_first != f.in_last; got++) {
        const struct frame *frame = &f.in[f.in_first++ % FRAMES];
        packets[got]->endpoint = frame->from;
        packets[got]->length = frame->length;
        memcpy(packets[got]->data, frame->data, frame->length);
    }
    return got;
}

static void send_off(void) {
    if (f.saying == 0) return;
    struct frame *frame = &f.in[f.in_last % FRAMES];
    frame->from = f.saying;
    frame->length = (uint16_t)wire_finish(&f.writer);
    f.in_last++;
    f.saying = 0;
}

// Answers hello exchanges at once, as one_others_are() has set.
static void answer_hello(uint64_t to, const struct wire_hello *asked) {
    if (f.silent || asked->head.flags & WIRE_HELLO_ANSWER) return;
    for (uint32_t who = 2; who <= f.nodes; who++) {
        if (one_who(who) != to || f.silent_one == who) continue;
        send_off();
        struct wire_hello *out = one_say(who, WIRE_HELLO, WIRE_HELLO_ANSWER, sizeof *out);
        struct wire_head head = out->head;
        *out = f.hello;
        out->head = head;
        out->head.flags |= f.hello.head.flags;
        out->nonce = asked->nonce;
        if (out->level == 0) out->level = FEATURE_LEVEL_NEWEST;
        if (who == f.old_one) out->level = f.old_level;
        if (out->members == 0) out->members = asked->members;
        send_off();
    }
}

static uint32_t tx_burst(struct port *port, uint64_t now_ns, struct packet *const *packets,
                         uint32_t count) {
    f.applied_at_burst = machine_applied(node_machine(f.node));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t offset = 0;
        const struct wire_head *head;
        assert_int_equal(wire_check(packets[i]->data, packets[i]->length), WIRE_VALID);
        while ((head = wire_next(packets[i]->data, &offset)) != NULL) {
            if (head->type == WIRE_HELLO) {
                answer_hello(packets[i]->endpoint, (const struct wire_hello *)head);
                if (!f.keep_hellos) continue;
            }
            assert_true(f.sent_count < SENT);
            f.sent[f.sent_count].to = packets[i]->endpoint;
            memcpy(f.sent[f.sent_count++].message, head, head->length);
        }
    }
    return count;
}

static int no_fd(struct port *port) {
    return -1;
}
static void no_close(struct port *port) {}
static const struct port_ops port_ops = {rx_burst, tx_burst, no_fd, no_close};

void *one_say(uint32_t who, uint16_t type, uint32_t flags, uint32_t length) {
    if (f.saying != one_who(who)) send_off();
    for (;;) {
        if (f.saying == 0) {
            assert_true(f.in_last - f.in_first < FRAMES);
            uint16_t source = who < ONE_CLIENT ? (uint16_t)who : 0;
            wire_begin(&f.writer, f.in[f.in_last % FRAMES].data, WIRE_FRAME_MAX, ONE_CLUSTER, 0,
                       source);
            f.saying = one_who(who);
        }
        void *message = wire_add(&f.writer, type, flags, length);
        if (message != NULL) return message;
        send_off();
    }
}

uint32_t one_count(uint32_t who, uint16_t type) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < f.sent_count; i++)
        count += f.sent[i].to == one_who(who) &&
                 ((const struct wire_head *)(const void *)f.sent[i].message)->type == type;
    return count;
}

const void *one_newest(uint32_t who, uint16_t type) {
    for (uint32_t i = f.sent_count; i > 0; i--) {
        const void *message = f.sent[i - 1].message;
        if (f.sent[i - 1].to == one_who(who) && ((const struct wire_head *)message)->type == type)
            return message;
    }
    return NULL;
}

uint64_t one_applied_at_last_burst(void) {
    return f.applied_at_burst;
}

void one_forget(void) {
    f.sent_count = 0;
}

// ---------------------------------------------------------------- the node

struct machine_limits one_limits(void) {
    return (struct machine_limits){
        .sessions = 128, .leases = 64, .locks = 64, .claims = 64, .keys = 64, .pieces = 8192};
}

// The counter for traces: virtual time, at another rate than the clock.
static uint64_t ticks(void) {
    return 3 * f.now_ns;
}

static uint64_t look_again(void *context) {
    (void)context;
    f.now_ns += f.held_up_ns;
    f.held_up_ns = 0;
    return f.now_ns;
}

void one_hold_up(uint64_t ns) {
    f.held_up_ns = ns;
}

uint64_t one_date_ns(void) {
    return f.now_ns + f.date_offset_ns;
}

void one_forbid_founding(void) {
    f.never_founds = true;
}

void one_set_date(uint64_t date_ns) {
    f.date_offset_ns = date_ns - f.now_ns;
}

static bool try_boot(char error[256]) {
    struct node_options options = {.cluster = ONE_CLUSTER,
                                   .id = ONE_ID,
                                   .node_count = (uint16_t)f.nodes,
                                   .election_ns = 100 * ONE_MS,
                                   .heartbeat_ns = 20 * ONE_MS,
                                   .log_entries = f.log_entries,
                                   .log_bytes = 1u << 17,
                                   .window_entries = 64,
                                   .limits = one_limits(),
                                   .history_bytes = JOURNAL_BYTES_MIN,
                                   .watches = ONE_WATCHES,
                                   .segment_bytes = 1u << 20,
                                   .segment_count = 3,
                                   .snapshot_percent = 40,
                                   .keep_percent = 5,
                                   .scrub_ns = f.scrub_ns,
                                   .scrub_step_ns = f.scrub_ns,
                                   .seed = 1,
                                   .ticks = ticks,
                                   .never_founds = f.never_founds,
                                   .date_ns = f.date_offset_ns != 0 ? one_date_ns : NULL,
                                   .clock = look_again,
                                   .port = &f.port,
                                   .disk = f.disk};
    for (uint32_t i = 0; i < f.nodes; i++)
        options.nodes[i] = (struct node_peer){.id = (uint16_t)(i + 1), .endpoint = one_who(i + 1)};
    f.node = node_open(&options, f.now_ns, error);
    return f.node != NULL;
}

static void boot(void) {
    char error[256] = "";
    if (!try_boot(error)) fail_msg("%s", error);
}

void one_open(uint32_t nodes) {
    one_open_long(nodes, 256);
}

void one_open_long(uint32_t nodes, uint32_t log_entries) {
    memset(&f, 0, sizeof f);
    f.sent = calloc(SENT, sizeof *f.sent);
    f.disk = disk_memory_create();
    f.port.ops = &port_ops;
    f.port.endpoint = one_who(ONE_ID);
    f.nodes = nodes;
    f.log_entries = log_entries;
    f.voters = nodes / 2;
    f.now_ns = 1000 * ONE_MS;
    f.hello.state = WIRE_DISK_BLANK;
    boot();
    one_run(5); // all nodes have answered, so this is the first start of the cluster
}

void one_others_are(const struct wire_hello *hello, bool keep) {
    f.silent = hello == NULL;
    f.keep_hellos = keep;
    if (hello != NULL) f.hello = *hello;
}

void one_is_silent(uint32_t who) {
    f.silent_one = who;
}

void one_is_old(uint32_t who, uint8_t level) {
    f.old_one = who;
    f.old_level = level;
}

void one_replace_disk(void) {
    node_close(f.node);
    disk_memory_destroy(f.disk);
    f.disk = disk_memory_create();
    one_forget();
    boot();
}

const char *one_restart_refused(void) {
    static char error[256];
    disk_memory_crash(f.disk);
    node_close(f.node);
    assert_false(try_boot(error));
    disk_memory_destroy(f.disk);
    f.disk = disk_memory_create();
    boot();
    return error;
}

void one_restart(void) {
    one_restart_after(NULL);
}

void one_restart_with_scrub(void) {
    f.scrub_ns = ONE_MS / 10;
    one_restart();
}

void one_restart_after(void (*meanwhile)(struct disk *disk)) {
    disk_memory_crash(f.disk);
    node_close(f.node);
    if (meanwhile != NULL) meanwhile(f.disk);
    one_forget();
    boot();
}

void one_close(void) {
    node_close(f.node);
    disk_memory_destroy(f.disk);
    free(f.sent);
}

struct node *one_node(void) {
    return f.node;
}
struct disk *one_disk(void) {
    return f.disk;
}
void one_hold_disk(bool hold) {
    f.hold = hold;
}
void one_may_fail(void) {
    f.may_fail = true;
}
uint64_t one_counter(const char *name) {
    struct wire_counter all[256];
    uint32_t count = counters_read(node_counters(f.node), 0, all, 256);
    for (uint32_t i = 0; i < count; i++)
        if (strncmp(all[i].name, name, sizeof all[i].name) == 0) return all[i].value;
    fail_msg("no counter %s", name);
    return 0;
}
uint64_t one_now(void) {
    return f.now_ns;
}

static void round_once(uint64_t ns) {
    f.now_ns += ns;
    node_poll_port(f.node, f.now_ns);
    node_poll_consensus(f.node, f.now_ns);
    node_poll_wal(f.node, f.now_ns);
    if (node_broken_invariant(f.node) != NULL) fail_msg("%s", node_broken_invariant(f.node));
    if (!f.hold) disk_memory_land_all(f.disk);
    if (node_failure(f.node) != NULL && !f.may_fail) fail_msg("%s", node_failure(f.node));
}

void one_run(uint32_t rounds) {
    send_off();
    while (rounds-- > 0) round_once(20000);
}

void one_wait(uint64_t ms) {
    send_off();
    for (uint64_t i = 0; i < 2 * ms; i++) round_once(ONE_MS / 2);
}

// ---------------------------------------------------------------- the other nodes

void one_append(uint32_t who, uint64_t term, uint64_t prev, uint64_t prev_term, uint64_t commit,
                const struct raft_entry *entry) {
    uint32_t length = (uint32_t)sizeof(struct wire_append);
    if (entry != NULL) length += (uint32_t)sizeof(struct wire_entry) + PADDED(entry->length);
    struct wire_append *append = one_say(who, WIRE_APPEND, 0, length);
    static uint64_t context;
    append->term = term;
    append->prev_index = prev;
    append->prev_term = prev_term;
    append->commit = commit;
    append->context = ++context;
    if (entry == NULL) return;
    append->count = 1;
    struct wire_entry *out = (struct wire_entry *)(append + 1);
    out->term = entry->term;
    out->time_ns = entry->time_ns;
    out->length = entry->length;
    out->type = entry->type;
    memcpy(out + 1, entry->data, entry->length);
}

void one_ack(uint32_t who, uint64_t term, uint64_t match) {
    const struct wire_append *append = one_newest(who, WIRE_APPEND);
    assert_non_null(append);
    uint64_t context = append->context, prev = append->prev_index;
    struct wire_append_reply *reply = one_say(who, WIRE_APPEND_REPLY, 0, sizeof *reply);
    reply->term = term;
    reply->match = match;
    reply->hint = match;
    reply->prev = prev;
    reply->context = context;
}

static void give_votes(void) {
    for (uint32_t who = 2; who < 2 + f.voters; who++) {
        const struct wire_vote *vote = one_newest(who, WIRE_VOTE);
        if (vote == NULL) continue;
        uint64_t term = vote->term;
        uint32_t flags = (vote->head.flags & WIRE_VOTE_PREVOTE) | WIRE_VOTE_GRANTED;
        struct wire_vote_reply *reply = one_say(who, WIRE_VOTE_REPLY, flags, sizeof *reply);
        reply->term = term;
    }
    one_forget();
}

void one_ack_all(uint64_t term) {
    for (uint32_t who = 2; who < 2 + f.voters; who++)
        one_ack(who, term, raft_last(node_raft(f.node)));
}

void one_win(uint64_t *term) {
    const struct raft *raft = node_raft(f.node);
    for (uint32_t i = 0; i < 1000 && raft_role(raft) != WIRE_ROLE_LEADER; i++) {
        one_wait(1);
        if (raft_role(raft) != WIRE_ROLE_LEADER) give_votes();
    }
    assert_int_equal(raft_role(raft), WIRE_ROLE_LEADER);
    *term = raft_term(raft);
    one_run(3);
    one_ack_all(*term);
    one_run(3);
    assert_true(raft_leader_ready(raft));
}

void one_lead(uint64_t *term) {
    one_win(term);
    for (uint32_t i = 0; i < 10 && !machine_is_served(node_machine(f.node)); i++) {
        one_ack_all(*term);
        one_run(3);
    }
    assert_true(machine_is_served(node_machine(f.node)));
    for (uint32_t i = 0; i < 3; i++) { // its first tick, and the table of members
        one_ack_all(*term);
        one_run(3);
    }
}

void one_request(const struct wire_request *request, const char *name) {
    uint8_t length = name != NULL ? (uint8_t)strlen(name) : 0;
    struct wire_request *out = one_say(ONE_CLIENT, WIRE_REQUEST, 0, (uint32_t)sizeof *out + length);
    struct wire_head head = out->head;
    *out = *request;
    out->head = head;
    out->name_length = length;
    if (length > 0) memcpy(out + 1, name, length);
}
