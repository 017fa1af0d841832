// Ciphers, channels and tickets.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "parties.h"
#include "suite.h"
#include "wire.h"

#define ADDRESS 0x200u
#define NOW     SECOND_NS

static struct acceptor *node;
static struct dialer *client;

static int set_up(void **state) {
    node = parties_node(&parties_secrets, PARTIES_CLUSTER, 1);
    client = parties_client(node, "alice", 86400, 1);
    return 0;
}

static int tear_down(void **state) {
    free(node);
    free(client);
    return 0;
}

static struct accepted *arrive_at(uint64_t now_ns, uint64_t from, struct datagram frame) {
    if (sealed_kind_of(frame.bytes, frame.length) == 0) return NULL;
    return acceptor_on_frame(node, now_ns, from, frame.bytes, frame.length);
}

static struct accepted *arrive(struct datagram frame) {
    return arrive_at(NOW, ADDRESS, frame);
}

static struct datagram seal(uint64_t now_ns, uint64_t number) {
    struct datagram frame = parties_frame(number);
    assert_int_equal(
        dialer_seal(client, now_ns, PARTIES_ANY_NODE, frame.bytes, frame.length, frame.bytes),
        DIALER_SEALED);
    return frame;
}

static enum sealed_kind last_kind(void) {
    return sealed_kind_of(parties_sent.bytes, parties_sent.length);
}

// ---------------------------------------------------------------- ciphers

// Test case 2 of the specification of GCM, and then all lengths against the other implementation.
static void both_ciphers_agree(void **state) {
    char error[256];
    struct cipher *ciphers[] = {cipher_create(CIPHER_FASTEST, error),
                                cipher_create(CIPHER_OPENSSL, error)};
    static struct cipher_key keys[2];
    static uint8_t plain[WIRE_FRAME_MAX], text[WIRE_FRAME_MAX];
    uint8_t tag[16], iv[CIPHER_IV_BYTES] = {0};
    for (int i = 0; i < 2; i++) {
        cipher_set_key(ciphers[i], &keys[i], plain);
        cipher_seal(ciphers[i], &keys[i], &(struct cipher_text){iv, plain, 0, plain, text, 16},
                    tag);
        assert_memory_equal(text,
                            "\x03\x88\xda\xce\x60\xb6\xa3\x92\xf3\x28\xc2\xb9\x71\xb2\xfe\x78", 16);
        assert_memory_equal(tag, "\xab\x6e\x47\xd4\x2c\xec\x13\xbd\xf5\x3a\x67\xb2\x12\x57\xbd\xdf",
                            16);
    }
    for (uint32_t bytes = 0; bytes < WIRE_FRAME_MAX; bytes++) {
        uint32_t i = bytes / 8 % 2;
        iv[bytes % sizeof iv] = plain[bytes] = (uint8_t)(bytes * 37);
        cipher_seal(ciphers[i], &keys[i], &(struct cipher_text){iv, plain, 32, plain, text, bytes},
                    tag);
        const struct cipher_text back = {iv, plain, 32, text, text, bytes};
        tag[bytes % 16] ^= bytes % 5 == 0;
        assert_int_equal(cipher_open(ciphers[!i], &keys[!i], &back, tag), bytes % 5 != 0);
        if (bytes % 5 != 0) assert_memory_equal(text, plain, bytes);
    }
    cipher_destroy(ciphers[0]);
    cipher_destroy(ciphers[1]);
}

// ---------------------------------------------------------------- frames

static void frames_travel_in_both_directions(void **state) {
    struct datagram frame = parties_connect(node, client, ADDRESS, NOW), plain = parties_frame(1);
    const size_t head = sizeof(struct wire_frame);
    assert_int_equal(frame.length, plain.length);
    assert_memory_not_equal(frame.bytes + head, plain.bytes + head, 16);
    struct datagram inward = frame;
    const struct accepted *one = acceptor_on_frame(node, NOW, ADDRESS, frame.bytes, frame.length);
    assert_memory_equal(one->identity.name, "alice", 5);
    assert_int_equal(wire_check_as(frame.bytes, frame.length, true), WIRE_VALID);
    assert_memory_equal(frame.bytes + head, plain.bytes + head, plain.length - head);
    assert_int_equal(acceptor_seal(node, one->id, frame.bytes, frame.length), ADDRESS);
    // The same text with the same sequence: each direction needs its own key or IV.
    assert_memory_not_equal(frame.bytes + head, inward.bytes + head, 16);
    assert_true(dialer_receive(client, NOW, PARTIES_NODE, frame.bytes, frame.length));
    assert_memory_equal(frame.bytes + head, plain.bytes + head, plain.length - head);
}

static void channels_go_on_in_larger_memory(void **state) {
    const struct accepted *before = arrive(parties_connect(node, client, ADDRESS, NOW));
    struct datagram replayed = seal(NOW, 2);
    assert_non_null(arrive(replayed));
    size_t bytes = ROUND_UP(acceptor_bytes(32 * PARTIES_CHANNELS), 64);
    void *memory = memset(aligned_alloc(64, bytes), 0, bytes);
    acceptor_move(node, memory, 32 * PARTIES_CHANNELS);
    assert_null(arrive(replayed));
    const struct accepted *after = arrive(seal(NOW, 3));
    assert_true(after != NULL && after != before && after->id == before->id);
    assert_int_equal(acceptor_address_of(node, after->id), ADDRESS);
    for (uint8_t seed = 2; seed < 2 * PARTIES_CHANNELS; seed++) {
        struct dialer *other = parties_client(node, "alice", 86400, seed);
        struct datagram first = parties_connect(node, other, ADDRESS + seed, NOW);
        assert_ptr_equal(arrive_at(NOW, ADDRESS + seed, first)->account, after->account);
        free(other);
    }
    assert_int_equal(node->counters[ACCEPTOR_COUNT_EVICTED], 0);
    free(memory);
}

static void a_client_cannot_pass_for_a_node(void **state) {
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    struct datagram frame = parties_frame(2);
    ((struct wire_frame *)frame.bytes)->source = 2;
    (void)dialer_seal(client, NOW, PARTIES_ANY_NODE, frame.bytes, frame.length, frame.bytes);
    assert_non_null(acceptor_on_frame(node, NOW, ADDRESS, frame.bytes, frame.length));
    assert_int_equal(((struct wire_frame *)frame.bytes)->source, 0);
}

static void no_changed_bit_is_accepted_or_does_harm(void **state) {
    const struct datagram frame = parties_connect(node, client, ADDRESS, NOW);
    for (uint32_t bit = 0; bit < frame.length * 8; bit++) {
        struct datagram changed = frame;
        changed.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_null(arrive(changed));
    }
    assert_null(arrive_at(NOW, ADDRESS + 1, frame));
    assert_non_null(arrive(frame));
    assert_null(arrive(frame));
}

static void the_window_takes_each_frame_once(void **state) {
    enum { FRAMES = 5 * CHANNEL_WINDOW };
    struct datagram *frames = calloc(FRAMES, sizeof *frames);
    bool taken[FRAMES] = {0};
    uint32_t highest = 0, random = 1;
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    for (uint32_t i = 0; i < FRAMES; i++) frames[i] = seal(NOW, i);
    for (uint32_t step = 0; step < 4 * FRAMES; step++) {
        random = random * 1103515245 + 12345;
        uint32_t ahead = step / 4 + (step % 3001 == 0 ? 2 * CHANNEL_WINDOW : 0),
                 back = (random >> 16) % (CHANNEL_WINDOW + 200);
        uint32_t i = (ahead > back ? ahead - back : 0) % FRAMES;
        bool expected = !taken[i] && i + CHANNEL_WINDOW > highest;
        assert_int_equal(arrive(frames[i]) != NULL, expected);
        taken[i] = true;
        if (i > highest) highest = i;
    }
    free(frames);
}

// ---------------------------------------------------------------- opening

static void a_replayed_open_gives_other_keys(void **state) {
    struct datagram open = parties_frame(1);
    (void)dialer_seal(client, NOW, PARTIES_ANY_NODE, open.bytes, open.length, open.bytes);
    open = parties_sent;
    assert_true(acceptor_on_open(node, NOW, ADDRESS, (void *)open.bytes));
    struct datagram accept = parties_sent;
    (void)dialer_receive(client, NOW, PARTIES_NODE, accept.bytes, accept.length);
    const struct channel *real = &arrive(parties_sent)->channel;
    for (uint32_t i = 0; i < 4 * PARTIES_CHANNELS; i++) {
        assert_true(acceptor_on_open(node, NOW, ADDRESS, (void *)open.bytes));
        const struct channel *replayed = &node->slots[node->tentative.last].channel;
        assert_memory_not_equal(replayed->send.schedule, real->send.schedule, 16);
        assert_memory_not_equal(replayed->receive.schedule, real->receive.schedule, 16);
    }
    assert_non_null(arrive(seal(NOW, 2))); // and the real channel has kept its place
}

static void assert_answer(struct acceptor *other, enum sealed_kind kind) {
    struct datagram frame = parties_frame(1);
    dialer_forget_links(client);
    (void)dialer_seal(client, NOW, PARTIES_ANY_NODE, frame.bytes, frame.length, frame.bytes);
    frame = parties_sent;
    (void)acceptor_on_open(other, NOW, ADDRESS, (void *)frame.bytes);
    assert_int_equal(last_kind(), kind);
    free(other);
}

static void a_ticket_is_for_all_nodes_of_its_cluster_and_for_its_time(void **state) {
    struct secrets next = {1, {"another secret"}}, both = next;
    memcpy(both.list[both.count++], parties_secrets.list[0], CIPHER_SECRET_BYTES);
    assert_answer(parties_node(&parties_secrets, PARTIES_CLUSTER, 2), SEALED_ACCEPT);
    assert_answer(parties_node(&both, PARTIES_CLUSTER, 2), SEALED_ACCEPT);
    assert_answer(parties_node(&next, PARTIES_CLUSTER, 2), SEALED_REFUSE);
    assert_answer(parties_node(&parties_secrets, PARTIES_CLUSTER + 1, 2), SEALED_REFUSE);
    struct acceptor *later = parties_node(&parties_secrets, PARTIES_CLUSTER, 2);
    later->wall_s += 86400;
    assert_answer(later, SEALED_REFUSE);
    client->held_ticket.secret[0] ^= 1; // an overheard ticket gets no answer
    assert_answer(parties_node(&parties_secrets, PARTIES_CLUSTER, 2), SEALED_OPEN);
}

// Passes the last OPEN to this node, and its answer back, whichever address the OPEN was for.
static void answer_open(struct acceptor *by, uint64_t now_ns) {
    struct datagram step = parties_sent;
    assert_int_equal(last_kind(), SEALED_OPEN);
    assert_true(acceptor_on_open(by, now_ns, ADDRESS, (void *)step.bytes));
    step = parties_sent;
    (void)dialer_receive(client, now_ns, PARTIES_NODE, step.bytes, step.length);
}

static enum dialer_way send_to(uint16_t id, uint64_t now_ns) {
    struct datagram frame = parties_frame(1);
    return dialer_seal(client, now_ns, (struct dialer_peer){PARTIES_NODE, id}, frame.bytes,
                       frame.length, frame.bytes);
}

static void a_channel_ends_at_the_node_that_was_meant(void **state) {
    assert_int_equal(send_to(2, NOW), DIALER_TAKEN);
    answer_open(node, NOW);
    assert_int_equal(client->counters[DIALER_COUNT_OTHER_NODE], 1);
    assert_int_equal(last_kind(), SEALED_ACCEPT); // and no frame after it
    assert_int_equal(send_to(1, NOW), DIALER_TAKEN);
    answer_open(node, NOW);
    assert_non_null(arrive(parties_sent));
    assert_int_equal(send_to(1, NOW), DIALER_SEALED);
    assert_int_equal(send_to(2, NOW), DIALER_TAKEN); // at the same address
}

// The library reads the clock once for several bursts, and again for what it sends between them.
static void a_frame_that_is_newer_than_its_accept_has_not_expired(void **state) {
    assert_int_equal(send_to(0, NOW + 1), DIALER_TAKEN);
    answer_open(node, NOW);
    assert_int_equal(last_kind(), SEALED_INWARD);
}

static struct dialer_peer wanted;
static void note_wanted(void *context, struct dialer_peer peer) {
    wanted = peer;
}

static void a_node_has_a_pass_for_each_link(void **state) {
    client->has_ticket = false;
    client->want_ticket = note_wanted;
    assert_int_equal(send_to(1, NOW), DIALER_TAKEN);
    assert_int_equal(wanted.node, 1);
    dialer_set_link_ticket(client, NOW, wanted, &client->held_ticket);
    answer_open(node, NOW);
    assert_non_null(arrive(parties_sent));
    assert_int_equal(send_to(2, NOW), DIALER_TAKEN);
    assert_int_equal(wanted.node, 2);
    assert_int_equal(last_kind(), SEALED_INWARD); // and no OPEN
}

static void a_channel_to_another_group_is_replaced(void **state) {
    struct acceptor *other = parties_node(&parties_secrets, PARTIES_CLUSTER, 2);
    other->options.group = wire_group_encode(1, 2);
    assert_int_equal(send_to(0, NOW), DIALER_TAKEN);
    answer_open(other, NOW);
    assert_int_equal(send_to(0, NOW + SECOND_NS), DIALER_TAKEN);
    answer_open(node, NOW + SECOND_NS);
    assert_non_null(arrive(seal(NOW + SECOND_NS, 2)));
    free(other);
}

// The refusal may arrive before the ticket, before the ACCEPT, or after it.
static void a_refused_plain_frame_is_sent_again_sealed(void **state) {
    const struct held_ticket held_ticket = client->held_ticket;
    client->accepts_open = true;
    for (uint32_t order = 0; order < 3; order++) {
        uint64_t now_ns = (1 + order) * NOW;
        dialer_forget_links(client);
        client->has_ticket = order != 0;
        assert_int_equal(send_to(0, now_ns), DIALER_PLAIN);
        if (order == 2) answer_open(node, now_ns);
        dialer_note_sealed_only(client, now_ns, PARTIES_ANY_NODE);
        if (order == 0) dialer_set_ticket(client, now_ns, &held_ticket);
        if (order != 2) answer_open(node, now_ns);
        assert_int_equal(last_kind(), SEALED_INWARD);
        assert_non_null(arrive_at(now_ns, ADDRESS, parties_sent));
        assert_int_equal(send_to(2, now_ns), DIALER_TAKEN); // other nodes would refuse too
    }
}

static void a_channel_ends_with_its_ticket(void **state) {
    free(client);
    client = parties_client(node, "alice", 10, 1);
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    assert_null(arrive_at(NOW + 10 * SECOND_NS, ADDRESS, seal(NOW, 2)));
}

static void a_channel_ends_with_the_key_of_its_ticket(void **state) {
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    node->keys.count = 0;
    assert_null(arrive_at(2 * NOW, ADDRESS, seal(2 * NOW, 2)));
    assert_int_equal(last_kind(), SEALED_RESET);
    assert_int_equal(node->counters[ACCEPTOR_COUNT_CHANNELS_VOID], 1);
}

static void the_holder_of_an_ending_ticket_is_told_while_it_is_served(void **state) {
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    node->keys.list[0].end_s = PARTIES_WALL_S + 60;
    assert_non_null(arrive_at(2 * NOW, ADDRESS, seal(2 * NOW, 2)));
    struct datagram step = parties_sent;
    assert_int_equal(last_kind(), SEALED_RESET);
    (void)dialer_receive(client, 2 * NOW, PARTIES_NODE, step.bytes, step.length);
    uint32_t sent = parties_sent_count;
    step = parties_sent;
    assert_true(acceptor_on_open(node, 2 * NOW, ADDRESS, (void *)step.bytes));
    assert_int_equal(parties_sent_count, sent + 2); // REFUSE, and then
    assert_int_equal(last_kind(), SEALED_ACCEPT);
    node->wall_s += 60;
    assert_false(acceptor_on_open(node, 2 * NOW, ADDRESS, (void *)step.bytes));
}

// The first request for a new ticket comes with the ACCEPT, or later.
static void an_ending_ticket_is_still_checked_each_second(void **state) {
    for (uint64_t asked_ns = NOW; asked_ns <= 2 * NOW; asked_ns += NOW) {
        uint64_t *end_s = &node->keys.list[0].end_s;
        dialer_forget_links(client);
        *end_s = asked_ns == NOW ? PARTIES_WALL_S + 60 : TICKET_NO_END;
        assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
        *end_s = PARTIES_WALL_S + 60;
        assert_non_null(arrive_at(asked_ns, ADDRESS, seal(NOW, 2)));
        *end_s = PARTIES_WALL_S;
        assert_null(arrive_at(asked_ns + SECOND_NS, ADDRESS, seal(NOW, 3)));
    }
}

static void a_new_ticket_is_asked_for_every_four_seconds(void **state) {
    node->keys.list[0].end_s = PARTIES_WALL_S + 60;
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    for (uint64_t passed_s = 1; passed_s < 10; passed_s++) {
        assert_non_null(arrive_at(NOW + passed_s * SECOND_NS, ADDRESS, seal(NOW, 2)));
        assert_int_equal(node->counters[ACCEPTOR_COUNT_RENEWALS_ASKED], 1 + passed_s / 4);
    }
}

static void the_holder_of_an_expired_ticket_is_named(void **state) {
    struct dialer *brief = parties_client(node, "brief", 10, 7);
    struct datagram frame = parties_frame(1), sealed;
    (void)dialer_seal(brief, NOW, (struct dialer_peer){PARTIES_NODE}, frame.bytes, frame.length,
                      sealed.bytes);
    struct datagram open = parties_sent;
    node->wall_s += 10;
    assert_false(acceptor_on_open(node, NOW, ADDRESS, (void *)open.bytes));
    assert_int_equal(node->expired.name_length, 5);
    assert_memory_equal(node->expired.name, "brief", 5);
    node->keys.count = 0; // now nothing is known about its holder
    assert_false(acceptor_on_open(node, NOW, ADDRESS, (void *)open.bytes));
    assert_int_equal(node->expired.name_length, 0);
    free(brief);
}

static void a_node_that_expects_keys_refuses_no_client(void **state) {
    struct acceptor *starting = parties_node(&parties_secrets, PARTIES_CLUSTER + 1, 2);
    starting->keys.incomplete = true;
    assert_answer(starting, SEALED_OPEN);
}

static void a_ticket_counts_only_while_all_its_origins_do(void **state) {
    enum { CLIENTS = 1, NODES, SECRET };
    const struct ticket_keys keys = {.count = 3,
                                     .issuer_count = 2,
                                     .certified = true,
                                     .members = {.count = 1, .retired = 3, .list = {{.id = 2}}},
                                     .issuers = {{7, TICKET_NO_END}, {8, 50}},
                                     .list = {{CLIENTS, TICKET_FOR_CLIENTS, TICKET_NO_END},
                                              {NODES, TICKET_FOR_NODES, TICKET_NO_END},
                                              {SECRET, TICKET_FOR_ALL, TICKET_NO_END}}};
    const struct {
        struct ticket_origin origin;
        enum ticket_standing before, after;
    } cases[] = {
        {{CLIENTS, 7, 0, 2}, TICKET_GOOD, TICKET_GOOD},
        {{CLIENTS, 8, 0, 2}, TICKET_ENDING, TICKET_VOID}, // its authority was dropped
        {{CLIENTS, 9, 0, 2}, TICKET_VOID, TICKET_VOID},
        {{CLIENTS, 7, 0, TICKET_VERSION + 1}, TICKET_VOID, TICKET_VOID},
        {{CLIENTS, 7, 2, 2}, TICKET_VOID, TICKET_VOID}, // another member could have made it
        {{NODES, 7, 0, 2}, TICKET_VOID, TICKET_VOID},
        {{NODES, 7, 2, 2}, TICKET_GOOD, TICKET_GOOD},
        {{NODES, 7, 3, 2}, TICKET_VOID, TICKET_VOID},  // removed
        {{NODES, 7, 4, 2}, TICKET_GOOD, TICKET_GOOD},  // about to join
        {{SECRET, 0, 0, 0}, TICKET_VOID, TICKET_VOID}, // without a fingerprint
        {{SECRET, 0, 2, 1}, TICKET_GOOD, TICKET_GOOD},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(ticket_evaluate(&keys, cases[i].origin, 49), cases[i].before);
        assert_int_equal(ticket_evaluate(&keys, cases[i].origin, 50), cases[i].after);
    }
}

static void keys_change_after_an_hour_and_overlap(void **state) {
    uint64_t first = arrive(parties_connect(node, client, ADDRESS, NOW))->id,
             later = NOW + CHANNEL_NS;
    struct datagram old = seal(later, 2), step = parties_sent;
    assert_int_equal(last_kind(), SEALED_OPEN);
    assert_true(acceptor_on_open(node, later, ADDRESS, (void *)step.bytes));
    step = parties_sent;
    (void)dialer_receive(client, later, PARTIES_NODE, step.bytes, step.length);
    assert_int_not_equal(arrive_at(later, ADDRESS, seal(later, 3))->id, first);
    assert_int_equal(arrive_at(later, ADDRESS, old)->id, first);
    step = parties_frame(2);
    (void)acceptor_seal(node, first, step.bytes, step.length);
    assert_true(dialer_receive(client, later, PARTIES_NODE, step.bytes, step.length));
}

static void no_key_seals_more_frames_than_aes_gcm_allows(void **state) {
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    struct channel *channel = &client->links[0].channels[client->links[0].newest];
    channel->sent = (1ull << 27) + 1;
    (void)seal(2 * NOW, 2);
    assert_int_equal(last_kind(), SEALED_OPEN);
    channel->sent = 1ull << 28;
    assert_int_equal(send_to(0, 2 * NOW), DIALER_TAKEN);
}

// Returns the node's id for the channel that is now lost.
static uint64_t connect_and_restart(void) {
    uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
    free(node);
    node = parties_node(&parties_secrets, PARTIES_CLUSTER, 2);
    return channel;
}

static void a_restarted_node_costs_one_round_trip(void **state) {
    (void)connect_and_restart();
    assert_null(arrive_at(2 * NOW, ADDRESS, seal(2 * NOW, 2)));
    struct datagram step = parties_sent;
    assert_int_equal(last_kind(), SEALED_RESET);
    (void)dialer_receive(client, 2 * NOW, PARTIES_NODE, step.bytes, step.length);
    step = parties_sent;
    assert_true(acceptor_on_open(node, 2 * NOW, ADDRESS, (void *)step.bytes));
    step = parties_sent;
    (void)dialer_receive(client, 2 * NOW, PARTIES_NODE, step.bytes, step.length);
    assert_non_null(arrive_at(2 * NOW, ADDRESS, parties_sent));
}

static void reset_channel(uint64_t channel, uint64_t now_ns) {
    struct sealed_reset reset = {sealed_head(SEALED_RESET, channel)};
    (void)dialer_receive(client, now_ns, PARTIES_NODE, &reset, sizeof reset);
}

static void assert_last_frame(uint64_t now_ns, uint64_t number) {
    const size_t head = sizeof(struct wire_frame);
    struct datagram frame = parties_sent, plain = parties_frame(number);
    assert_int_equal(last_kind(), SEALED_INWARD);
    assert_non_null(acceptor_on_frame(node, now_ns, ADDRESS, frame.bytes, frame.length));
    assert_memory_equal(frame.bytes + head, plain.bytes + head, plain.length - head);
}

// A node that has no keys yet answers no OPEN. Only one RESET may count as a liveness signal, or
// the client would stay with that node.
static void a_later_attempt_waits_for_the_new_channel(void **state) {
    for (uint64_t later_ns = 2 * NOW + NOW / 2; later_ns <= 4 * NOW; later_ns += NOW / 2) {
        dialer_forget_links(client);
        uint64_t channel = connect_and_restart(), resets = client->counters[DIALER_COUNT_RESETS];
        (void)seal(2 * NOW, 2);
        reset_channel(channel, 2 * NOW);
        assert_int_equal(send_to(0, later_ns), DIALER_TAKEN);
        reset_channel(channel, later_ns);
        assert_int_equal(client->counters[DIALER_COUNT_RESETS], resets + 1);
        answer_open(node, later_ns + MS_NS);
        assert_last_frame(later_ns + MS_NS, 1);
    }
}

static void a_forged_reset_stops_no_node_and_no_channel_that_answers(void **state) {
    uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
    struct datagram answer = parties_frame(2);
    (void)seal(2 * NOW, 2);
    reset_channel(channel, 2 * NOW);
    client->incarnation = 1;
    assert_int_equal(send_to(0, 3 * NOW), DIALER_SEALED);
    client->incarnation = 0;
    (void)acceptor_seal(node, channel, answer.bytes, answer.length);
    assert_true(dialer_receive(client, 3 * NOW, PARTIES_NODE, answer.bytes, answer.length));
    assert_int_equal(send_to(0, 4 * NOW), DIALER_SEALED);
}

// The node serves the ending ticket of the channel, and does not know the newer one.
static void no_attempt_waits_for_a_refused_open(void **state) {
    uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
    (void)seal(2 * NOW, 2);
    reset_channel(channel, 2 * NOW);
    struct sealed_head refusal = sealed_head(SEALED_REFUSE, client->links[0].open.head.id);
    (void)dialer_receive(client, 2 * NOW, PARTIES_NODE, &refusal, sizeof refusal);
    assert_non_null(arrive_at(3 * NOW, ADDRESS, seal(3 * NOW, 3)));
}

static void a_late_reset_discards_no_waiting_frame(void **state) {
    uint64_t channel = connect_and_restart(), later_ns = NOW + CHANNEL_NS;
    (void)seal(later_ns, 2);
    answer_open(node, later_ns);
    reset_channel(arrive_at(later_ns, ADDRESS, seal(later_ns, 3))->id, later_ns);
    assert_int_equal(send_to(0, later_ns + NOW), DIALER_TAKEN);
    reset_channel(channel, later_ns + NOW);
    answer_open(node, later_ns + NOW);
    assert_last_frame(later_ns + NOW, 1);
}

// The OPEN for a channel that is due to be replaced goes out before the frame.
static void a_reset_after_the_accept_repeats_the_frame_once(void **state) {
    uint64_t channel = connect_and_restart(), later_ns = NOW + CHANNEL_NS;
    (void)seal(later_ns, 2);
    answer_open(node, later_ns);
    assert_int_equal(last_kind(), SEALED_ACCEPT);
    uint32_t sent = parties_sent_count;
    for (int i = 0; i < 2; i++) reset_channel(channel, later_ns);
    assert_last_frame(later_ns, 2);
    (void)seal(later_ns + NOW, 3); // on the new channel, which needs no OPEN
    reset_channel(channel, later_ns + NOW);
    assert_int_equal(parties_sent_count, sent + 1);
    assert_int_equal(client->counters[DIALER_COUNT_RESETS], 1);
}

// If the answer was a denial, no session has it, and the node could execute the second copy.
static void an_answered_frame_is_not_sent_again(void **state) {
    uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
    struct datagram answer = parties_frame(2);
    assert_non_null(arrive_at(2 * NOW, ADDRESS, seal(2 * NOW, 2)));
    (void)acceptor_seal(node, channel, answer.bytes, answer.length);
    assert_true(dialer_receive(client, 2 * NOW, PARTIES_NODE, answer.bytes, answer.length));
    reset_channel(channel, 2 * NOW);
    answer_open(node, 2 * NOW);
    assert_int_equal(last_kind(), SEALED_ACCEPT); // and no frame after it
}

static void only_its_client_repeats_a_relayed_frame(void **state) {
    for (uint16_t source = 0; source < 2; source++) {
        dialer_forget_links(client);
        uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
        struct datagram frame = parties_frame(2);
        ((struct wire_frame *)frame.bytes)->flags = WIRE_FRAME_RELAY;
        ((struct wire_frame *)frame.bytes)->source = source;
        (void)dialer_seal(client, 2 * NOW, PARTIES_ANY_NODE, frame.bytes, frame.length,
                          frame.bytes);
        reset_channel(channel, 2 * NOW);
        answer_open(node, 2 * NOW);
        assert_int_equal(last_kind(), source == 0 ? SEALED_INWARD : SEALED_ACCEPT);
    }
}

// The library tells its engine when this counter rises.
static void each_reset_that_repeats_a_frame_is_counted(void **state) {
    uint64_t channel = arrive(parties_connect(node, client, ADDRESS, NOW))->id;
    dialer_set_ticket(client, NOW, &client->held_ticket); // so the channel is doubted already
    (void)seal(2 * NOW, 2);
    for (int i = 0; i < 2; i++) reset_channel(channel, 2 * NOW);
    assert_int_equal(client->counters[DIALER_COUNT_RESETS], 1);
    answer_open(node, 2 * NOW);
    assert_int_equal(last_kind(), SEALED_INWARD);
}

static void a_restarted_follower_names_the_leader(void **state) {
    (void)connect_and_restart();
    node->leader = PARTIES_NODE + 1;
    client->follows_leader = true;
    struct datagram step = parties_frame(2);
    ((struct wire_request *)(step.bytes + sizeof(struct wire_frame)))->op = WIRE_OP_LEASE_LIST;
    (void)dialer_seal(client, 2 * NOW, PARTIES_ANY_NODE, step.bytes, step.length, step.bytes);
    assert_null(arrive_at(2 * NOW, ADDRESS, step));
    step = parties_sent;
    (void)dialer_receive(client, 2 * NOW, PARTIES_NODE, step.bytes, step.length);
    assert_int_equal(client->leader, PARTIES_NODE + 1);
    assert_int_equal(last_kind(), SEALED_RESET); // and no OPEN
    assert_non_null(arrive_at(2 * NOW, ADDRESS, parties_connect(node, client, ADDRESS, 2 * NOW)));
}

static void one_identity_does_not_push_out_another(void **state) {
    assert_non_null(arrive(parties_connect(node, client, ADDRESS, NOW)));
    struct dialer *greedy = parties_client(node, "greedy", 86400, 2);
    for (uint32_t i = 1; i < 4 * PARTIES_CHANNELS; i++) {
        dialer_forget_links(greedy);
        assert_non_null(
            arrive_at(NOW, ADDRESS + i, parties_connect(node, greedy, ADDRESS + i, NOW)));
    }
    assert_non_null(arrive(seal(NOW, 2)));
    free(greedy);
}

static void a_cookie_is_for_one_address_and_a_short_time(void **state) {
    struct sealed_tls ask = {sealed_head(SEALED_TLS_ASK, 5)};
    acceptor_on_knock(node, NOW, ADDRESS, &(struct sealed_cookie){sealed_head(SEALED_KNOCK, 5)});
    assert_false(acceptor_admits_handshake(node, NOW, ADDRESS, &ask));
    memcpy(ask.cookie, ((struct sealed_cookie *)parties_sent.bytes)->cookie, sizeof ask.cookie);
    assert_true(acceptor_admits_handshake(node, NOW + 15 * SECOND_NS, ADDRESS, &ask));
    assert_false(acceptor_admits_handshake(node, NOW + 30 * SECOND_NS, ADDRESS, &ask));
    assert_false(acceptor_admits_handshake(node, NOW, ADDRESS + 1, &ask));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(security_channel) {
    const struct CMUnitTest tests[] = {
        TEST(both_ciphers_agree),
        TEST(frames_travel_in_both_directions),
        TEST(channels_go_on_in_larger_memory),
        TEST(a_client_cannot_pass_for_a_node),
        TEST(no_changed_bit_is_accepted_or_does_harm),
        TEST(the_window_takes_each_frame_once),
        TEST(a_replayed_open_gives_other_keys),
        TEST(a_ticket_is_for_all_nodes_of_its_cluster_and_for_its_time),
        TEST(a_channel_ends_at_the_node_that_was_meant),
        TEST(a_frame_that_is_newer_than_its_accept_has_not_expired),
        TEST(a_node_has_a_pass_for_each_link),
        TEST(a_channel_to_another_group_is_replaced),
        TEST(a_refused_plain_frame_is_sent_again_sealed),
        TEST(a_channel_ends_with_its_ticket),
        TEST(a_channel_ends_with_the_key_of_its_ticket),
        TEST(the_holder_of_an_ending_ticket_is_told_while_it_is_served),
        TEST(an_ending_ticket_is_still_checked_each_second),
        TEST(a_new_ticket_is_asked_for_every_four_seconds),
        TEST(a_node_that_expects_keys_refuses_no_client),
        TEST(the_holder_of_an_expired_ticket_is_named),
        TEST(a_ticket_counts_only_while_all_its_origins_do),
        TEST(keys_change_after_an_hour_and_overlap),
        TEST(no_key_seals_more_frames_than_aes_gcm_allows),
        TEST(a_restarted_node_costs_one_round_trip),
        TEST(a_later_attempt_waits_for_the_new_channel),
        TEST(a_forged_reset_stops_no_node_and_no_channel_that_answers),
        TEST(no_attempt_waits_for_a_refused_open),
        TEST(a_late_reset_discards_no_waiting_frame),
        TEST(a_reset_after_the_accept_repeats_the_frame_once),
        TEST(an_answered_frame_is_not_sent_again),
        TEST(only_its_client_repeats_a_relayed_frame),
        TEST(each_reset_that_repeats_a_frame_is_counted),
        TEST(a_restarted_follower_names_the_leader),
        TEST(one_identity_does_not_push_out_another),
        TEST(a_cookie_is_for_one_address_and_a_short_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
