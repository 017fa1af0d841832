// Key files, and the handshake that leads from them to a ticket.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include <cmocka.h>

#include "authority.h"
#include "key_file.h"
#include "parties.h"
#include "suite.h"
#include "tls.h"

static char error[256];
static struct secrets secrets;
static struct handshake_server *server;
static struct handshake_outcome outcome; // the node's last one that was an end
static struct handshake_end end;
static struct cipher_random chance;

static struct handshake_server *open_server(const char *credentials, uint16_t node) {
    return handshake_server_create(
        &(struct handshake_server_options){credentials, &secrets, PARTIES_CLUSTER, node}, error);
}

static int set_up(void **state) {
    outcome = (struct handshake_outcome){0};
    return !handshake_read_secrets(parties_file("secret"), &secrets, error) ||
           (server = open_server(parties_file("node"), 1)) == NULL;
}

static int tear_down(void **state) {
    handshake_server_destroy(server);
    return 0;
}

static enum handshake_result run(struct handshake_client client, uint64_t ahead_s, uint32_t lost) {
    return parties_shake(&(struct parties_shake){server, client, ahead_s, lost}, &outcome, &end);
}

static enum handshake_result shake_hands(const char *file, uint64_t ahead_s, uint32_t lost) {
    return run((struct handshake_client){parties_file(file), &chance, parties_send}, ahead_s, lost);
}

static struct ticket last_ticket(void) {
    struct acceptor *node = parties_node(&parties_secrets, PARTIES_CLUSTER, 1);
    struct ticket ticket;
    assert_true(ticket_open(&node->keys, node->options.cipher, &end.held_ticket.ticket, &ticket));
    free(node);
    return ticket;
}

static void assert_ticket_of(const char *name, const char *credentials) {
    struct key_file file;
    struct ticket ticket = last_ticket();
    const struct handshake_trust *trust = handshake_server_trust(server);
    assert_int_equal(ticket.origin.version, TICKET_VERSION);
    assert_memory_equal(ticket.secret, end.held_ticket.secret, sizeof ticket.secret);
    assert_int_equal(ticket.origin.node, 0);
    assert_int_equal(ticket.identity.name_length, strlen(name));
    assert_memory_equal(ticket.identity.name, name, strlen(name));
    assert_true(key_file_read(&file, parties_file(credentials), error));
    assert_int_equal(ticket.fingerprint, file.own != NULL
                                             ? certificate_fingerprint(file.own)
                                             : pre_shared_fingerprint(&file.pre_shared));
    assert_int_equal(ticket.origin.issuer, trust->issuers[file.own != NULL]);
    key_file_close(&file);
}

static void assert_fails(const char *file, uint64_t ahead_s, const char *words) {
    assert_int_equal(shake_hands(file, ahead_s, 0), HANDSHAKE_FAILED);
    assert_int_equal(outcome.result, HANDSHAKE_FAILED);
    if (strstr(end.error, words) == NULL) fail_msg("%s", end.error);
}

static size_t read_file(const char *name, char text[8192]) {
    FILE *file = fopen(parties_file(name), "r");
    size_t length = fread(text, 1, 8191, file);
    text[length] = 0;
    fclose(file);
    return length;
}

static void write_file(const char *name, const char *text, size_t length) {
    FILE *file = fopen(parties_file(name), "w");
    fwrite(text, 1, length, file);
    fclose(file);
    chmod(parties_file(name), 0600);
}

// ---------------------------------------------------------------- handshakes

static void both_kinds_of_credentials_lead_to_a_ticket_despite_losses(void **state) {
    for (uint32_t lost = 0; lost < 256; lost += 1 + lost / 4) {
        assert_int_equal(shake_hands(lost % 2 ? "alice" : "alice-shared", 0, lost), HANDSHAKE_DONE);
        assert_ticket_of("alice", lost % 2 ? "alice" : "alice-shared");
        assert_int_equal(end.grant.valid_s, HANDSHAKE_TICKET_S);
    }
}

static void a_ticket_ends_with_the_credentials(void **state) {
    assert_int_equal(shake_hands("alice", 86000, 0), HANDSHAKE_DONE);
    assert_in_range(end.grant.valid_s, 1, 402);
    assert_fails("alice", 86500, "does not accept");
    assert_fails("alice-shared", 86500, "does not accept");
}

static void credentials_of_others_are_refused(void **state) {
    const struct authority_parameters alice = {"alice", 0, 86400};
    char text[2 * 8192];
    assert_true(authority_new(parties_file("other-authority"), PARTIES_CLUSTER, error));
    assert_true(
        authority_certify(parties_file("other-authority"), &alice, parties_file("other"), error));
    assert_fails("other", 0, "not trusted");
    // It trusts the node, but the node must not trust it.
    size_t length = read_file("other", text);
    read_file("authority", text + length);
    const char *certificate = strstr(text + length, "-----BEGIN CERTIFICATE");
    memmove(text + length, certificate, strlen(certificate) + 1);
    write_file("trusting", text, strlen(text));
    assert_fails("trusting", 0, "does not accept this certificate");
    assert_true(authority_new_secret(parties_file("other-secret"), error));
    assert_true(authority_pre_share(parties_file("other-secret"), &alice,
                                    parties_file("other-shared"), error));
    assert_fails("other-shared", 0, "pre-shared key");
}

static void a_pre_shared_key_is_for_its_name_and_time(void **state) {
    struct key_file file;
    assert_true(key_file_read(&file, parties_file("alice-shared"), error));
    for (size_t at = 0; at < pre_shared_label_bytes(&file.pre_shared.label); at++) {
        struct pre_shared_key changed = file.pre_shared;
        ((uint8_t *)&changed.label)[at] ^= 1;
        pre_shared_derive(secrets.list[0], &changed);
        assert_memory_not_equal(changed.key, file.pre_shared.key, sizeof changed.key);
    }
    key_file_close(&file);
}

static void only_a_nodes_own_certificate_makes_a_node(void **state) {
    assert_null(open_server(parties_file("alice"), 1));
    assert_null(open_server(parties_file("node"), 2));
    assert_non_null(strstr(error, "conclave://0x7/node/2"));
    const struct authority_parameters pretender = {"conclave://0x7/node/1", 0, 86400};
    assert_false(
        authority_certify(parties_file("authority"), &pretender, parties_file("pretender"), error));
    assert_fails("node", 0, "does not accept this certificate"); // nor does it make a client
}

static void assert_refusal(const char *file, const char *words) {
    assert_fails(file, 0, "does not accept");
    if (strstr(outcome.reason, words) == NULL) fail_msg("%s", outcome.reason);
}

static void restart_server(struct handshake_server_options options) {
    handshake_server_destroy(server);
    assert_non_null(server = handshake_server_create(&options, error));
}

static void pre_shared_keys_can_be_turned_off(void **state) {
    restart_server((struct handshake_server_options){parties_file("node"), &(struct secrets){0},
                                                     PARTIES_CLUSTER, 1});
    assert_refusal("alice-shared", "pre_shared");
    assert_int_equal(shake_hands("alice", 0, 0), HANDSHAKE_DONE);
}

static void a_pre_shared_key_of_the_future_is_refused(void **state) {
    assert_fails("alice-shared", (uint64_t)-400, "does not accept");
    assert_non_null(strstr(outcome.reason, "not valid yet"));
}

static void names_can_be_bound_to_a_prefix(void **state) {
    const struct authority_parameters inside = {"spiffe://ours/app", 0, 86400},
                                      outside = {"spiffe://theirs/app", 0, 86400};
    assert_true(
        authority_certify(parties_file("authority"), &inside, parties_file("inside"), error));
    assert_true(
        authority_certify(parties_file("authority"), &outside, parties_file("outside"), error));
    restart_server((struct handshake_server_options){parties_file("node"), &secrets,
                                                     PARTIES_CLUSTER, 1, "spiffe://ours/"});
    assert_int_equal(shake_hands("inside", 0, 0), HANDSHAKE_DONE);
    assert_refusal("outside", "uri_prefix");
    restart_server((struct handshake_server_options){parties_file("node"), &secrets,
                                                     PARTIES_CLUSTER, 1, "ali"});
    assert_refusal("alice", "uri_prefix"); // a common name is no URI
}

static void the_newest_common_version_is_chosen(void **state) {
    struct tls_protocol chosen;
    const uint8_t offers[] = "\012conclave/9\012conclave/2", cut_off[] = "\013conclave/2";
    assert_ptr_equal(tls_choose_protocol(offers, 22, &chosen), offers + 11);
    assert_int_equal(chosen.version, 2);
    assert_null(tls_choose_protocol(offers, 11, &chosen));
    assert_null(tls_choose_protocol(cut_off, 11, &chosen));
}

// ---------------------------------------------------------------- nodes

// With the TLS context of this file, which need not be a node's.
static enum handshake_result call_as(const char *name, uint16_t meant) {
    struct handshake_client client = {NULL, &chance, parties_send,
                                      .node = {NULL, PARTIES_CLUSTER, meant}};
    struct key_file file;
    assert_true(key_file_read(&file, parties_file(name), error));
    assert_non_null(client.node.tls = tls_create_context(&file, NULL, error));
    enum handshake_result result = run(client, 0, 0);
    openssl.SSL_CTX_free(client.node.tls);
    key_file_close(&file);
    return result;
}

static void nodes_prove_their_ids_to_each_other(void **state) {
    const struct authority_parameters second = {NULL, 2, 86400};
    assert_true(
        authority_certify(parties_file("authority"), &second, parties_file("second"), error));
    assert_int_equal(call_as("second", 1), HANDSHAKE_DONE);
    assert_int_equal(last_ticket().origin.node, 2);
    assert_string_equal((const char *)end.grant.extra, PARTIES_EXTRA);
    assert_int_equal(call_as("second", 3), HANDSHAKE_FAILED);
    assert_non_null(strstr(end.error, "node 1 of cluster 0x7 answers"));
    assert_int_equal(call_as("alice", 1), HANDSHAKE_FAILED);
    assert_int_equal(outcome.result, HANDSHAKE_FAILED);
}

static void a_node_reads_a_new_certificate_and_survives_a_bad_one(void **state) {
    const struct authority_parameters renewed = {NULL, 1, 2 * 86400};
    static char path[300];
    char text[8192];
    snprintf(path, sizeof path, "%s", parties_file("changing"));
    write_file("changing", text, read_file("node", text));
    restart_server((struct handshake_server_options){path, &secrets, PARTIES_CLUSTER, 1});
    const struct handshake_trust before = *handshake_server_trust(server);
    write_file("changing", text, read_file("alice", text));
    assert_false(handshake_server_reload(server, error));
    assert_int_equal(shake_hands("alice", 0, 0), HANDSHAKE_DONE);
    assert_int_equal(remove(path), 0);
    assert_true(authority_certify(parties_file("authority"), &renewed, path, error));
    assert_true(handshake_server_reload(server, error));
    assert_true(handshake_server_trust(server)->end_s > before.end_s);
    assert_int_equal(shake_hands("alice", 0, 0), HANDSHAKE_DONE);
}

// ---------------------------------------------------------------- files

static void assert_unusable(const char *name, const char *words) {
    assert_false(handshake_check_credentials(parties_file(name), NULL, error));
    if (strstr(error, words) == NULL) fail_msg("%s", error);
}

static void files_as_people_save_them(void **state) {
    char clean[8192], text[2 * 8192] = "\xef\xbb\xbf";
    size_t length = read_file("alice", clean), at = 3;
    for (const char *c = strstr(clean, "-----BEGIN"); *c != 0; text[at++] = *c++)
        if (*c == '\n') text[at++] = ' ', text[at++] = '\r';
    write_file("saved", text, at - 3); // and without the last line end
    assert_int_equal(shake_hands("saved", 0, 0), HANDSHAKE_DONE);
    write_file("saved", clean, length - 100);
    assert_unusable("saved", "cut off");
    write_file("saved", "\xff\xfe-\0-\0", 6);
    assert_unusable("saved", "UTF-16");
    write_file("saved", "", 0);
    assert_unusable("saved", "BEGIN");
    assert_unusable("secret", "must have either");
    assert_unusable("missing", "No such file");
    assert_unusable(".", "directory");
}

static void files_that_others_can_read_are_refused(void **state) {
    char text[8192];
    write_file("exposed", text, read_file("alice", text));
    for (mode_t others = 1; others <= 040; others *= 2) {
        chmod(parties_file("exposed"), 0600 | others);
        assert_unusable("exposed", "chmod 600");
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
SUITE(security_handshake) {
    const struct CMUnitTest tests[] = {
        TEST(both_kinds_of_credentials_lead_to_a_ticket_despite_losses),
        TEST(a_ticket_ends_with_the_credentials),
        TEST(credentials_of_others_are_refused),
        TEST(a_pre_shared_key_is_for_its_name_and_time),
        TEST(only_a_nodes_own_certificate_makes_a_node),
        TEST(pre_shared_keys_can_be_turned_off),
        TEST(a_pre_shared_key_of_the_future_is_refused),
        TEST(names_can_be_bound_to_a_prefix),
        TEST(the_newest_common_version_is_chosen),
        TEST(nodes_prove_their_ids_to_each_other),
        TEST(a_node_reads_a_new_certificate_and_survives_a_bad_one),
        TEST(files_as_people_save_them),
        TEST(files_that_others_can_read_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
