// Renewed certificates, and the steps to a new authority.
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "key_file.h"
#include "parties.h"
#include "renewal.h"
#include "suite.h"
#include "tls.h"

#define DAY_S 86400u

static char error[256];

// Copies, because those of parties_file() do not last.
static struct { char authority[256], old[256], new[256]; } paths;
static const struct rotation rotation = {paths.authority, paths.old, paths.new};

static void begin(enum authority_key from, enum authority_key to) {
    snprintf(paths.authority, sizeof paths.authority, "%s", parties_file("current"));
    snprintf(paths.old, sizeof paths.old, "%s", parties_file("old"));
    snprintf(paths.new, sizeof paths.new, "%s", parties_file("new"));
    unlink(paths.authority);
    unlink(paths.old);
    unlink(paths.new);
    assert_true(
        authority_new_with(paths.authority, &(struct voter_list){PARTIES_CLUSTER}, from, error));
    assert_true(rotation_prepare(&rotation, to, error));
}

static void certify(const char *file, struct authority_parameters order) {
    unlink(parties_file(file));
    assert_true(authority_certify(paths.authority, &order, parties_file(file), error));
}

static struct key_file read_file(const char *name) {
    struct key_file file;
    if (!key_file_inspect(&file, parties_file(name), error)) fail_msg("%s", error);
    return file;
}

static const char *at_step(const char *name, int step, char text[32]) {
    snprintf(text, 32, "%s-%d", name, step);
    return text;
}

// The file of a step is that of the step before, taken one step further.
static void take_to_step(const char *name, int step) {
    char text[32];
    struct key_file file = read_file(at_step(name, step - 1, text));
    unlink(parties_file(at_step(name, step, text)));
    assert_true(key_file_create(parties_file(text), &file, error));
    key_file_close(&file);
    assert_in_range(rotation_apply(&rotation, step, parties_file(text), error), RENEWAL_CURRENT,
                    RENEWAL_CHANGED);
    assert_int_equal(rotation_apply(&rotation, step, parties_file(text), error), RENEWAL_CURRENT);
}

static bool can_shake(int client_step, int node_step) {
    char text[32];
    struct handshake_outcome outcome;
    struct handshake_end end;
    struct cipher_random chance = {{1}};
    const struct handshake_server_options options = {parties_file(at_step("node", node_step, text)),
                                                     &(struct secrets){0}, PARTIES_CLUSTER, 1};
    struct parties_shake shake = {handshake_server_create(&options, error)};
    assert_non_null(shake.server);
    shake.client = (struct handshake_client){parties_file(at_step("client", client_step, text)),
                                             &chance, parties_send};
    enum handshake_result result = parties_shake(&shake, &outcome, &end);
    handshake_server_destroy(shake.server);
    return result == HANDSHAKE_DONE;
}

static void neighbouring_steps_accept_each_other(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_P256);
    certify("node-0", (struct authority_parameters){NULL, 1, DAY_S});
    certify("client-0", (struct authority_parameters){"client", 0, DAY_S, .key = AUTHORITY_P256});
    for (int step = ROTATION_TRUST; step <= ROTATION_END; step++) {
        assert_true(rotation_advance(&rotation, step, error));
        take_to_step("node", step);
        take_to_step("client", step);
        assert_true(can_shake(step, step));
        assert_true(can_shake(step - 1, step));
        assert_true(can_shake(step, step - 1));
    }
    assert_true(can_shake(ROTATION_CLIENTS, ROTATION_END)); // one change of a client is enough
    assert_true(can_shake(0, ROTATION_CLIENTS));
    assert_false(can_shake(ROTATION_TRUST, ROTATION_END));
    assert_false(can_shake(ROTATION_END, ROTATION_CLIENTS));
    assert_int_equal(rotation_apply(&rotation, ROTATION_END, parties_file("client-0"), error),
                     RENEWAL_CHANGED); // it was forgotten until now
    assert_true(can_shake(0, ROTATION_END));
}

static void what_is_issued_meanwhile_fits_in(void **state) {
    char text[32];
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    certify("node-0", (struct authority_parameters){NULL, 1, DAY_S});
    for (int step = ROTATION_TRUST; step <= ROTATION_END; step++) {
        assert_true(rotation_advance(&rotation, step, error));
        assert_true(rotation_advance(&rotation, step, error));
        take_to_step("node", step);
        certify(at_step("client", step, text), (struct authority_parameters){"client", 0, DAY_S});
        assert_true(can_shake(step, step));
    }
    assert_true(can_shake(ROTATION_CLIENTS, ROTATION_END));
    struct key_file authority = read_file("current");
    assert_int_equal(authority.other_count, 0);
    key_file_close(&authority);
}

static void other_authorities_stay(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    certify("mixed", (struct authority_parameters){NULL, 1, DAY_S});
    struct key_file file = read_file("mixed"), other = read_file("authority");
    file.marked[file.other_count] = true;
    file.others[file.other_count++] = other.own;
    assert_true(key_file_replace(parties_file("mixed"), &file, error));
    file.other_count--;
    key_file_close(&file);
    assert_int_equal(rotation_apply(&rotation, ROTATION_END, parties_file("mixed"), error),
                     RENEWAL_CHANGED);
    file = read_file("mixed");
    assert_int_equal(file.other_count, 2);
    assert_true(key_file_find(&file, other.own) >= 0 &&
                file.marked[key_file_find(&file, other.own)]);
    key_file_close(&file);
    key_file_close(&other);
}

// Here tls.key also has what tls.crt would: the certificate, and the root above that.
static void a_directory_trusts_only_its_ca_crt(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    assert_int_equal(mkdir(parties_file("parts"), 0700), 0);
    certify("parts/tls.key", (struct authority_parameters){NULL, 1, DAY_S});
    close(creat(parties_file("parts/tls.crt"), 0600));
    struct key_file other = read_file("authority");
    assert_true(key_file_create(parties_file("parts/ca.crt"),
                                &(struct key_file){.other_count = 1, .others = {other.own}},
                                error));
    struct key_file file = read_file("parts");
    assert_int_equal(file.other_count, 2);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(tls_is_anchor(&file, i), (int)i == key_file_find(&file, other.own));
    key_file_close(&file);
    key_file_close(&other);
    const char *const names[] = {"parts/tls.key", "parts/tls.crt", "parts/ca.crt", "parts"};
    for (size_t i = 0; i < 4; i++) assert_int_equal(remove(parties_file(names[i])), 0);
}

// The other authority has the same name.
static void only_its_own_certificates_are_renewed(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    assert_int_equal(renewal_renew(paths.authority, parties_file("alice"), 0, error),
                     RENEWAL_FOREIGN);
    assert_int_equal(rotation_apply(&rotation, ROTATION_END, parties_file("alice"), error),
                     RENEWAL_FOREIGN);
}

static void a_copy_of_the_authority_gets_no_new_key(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    assert_true(authority_copy_secret(paths.authority, parties_file("copy"), error));
    assert_int_equal(rotation_apply(&rotation, ROTATION_END, parties_file("copy"), error),
                     RENEWAL_FAILED);
    assert_non_null(strstr(error, "private key of an authority"));
}

static void an_expired_file_is_not_passed_on(void **state) {
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    certify("ended", (struct authority_parameters){NULL, 1, 0});
    assert_int_equal(rotation_apply(&rotation, ROTATION_TRUST, parties_file("ended"), error),
                     RENEWAL_FAILED);
    assert_int_equal(renewal_renew(paths.authority, parties_file("ended"), DAY_S, error),
                     RENEWAL_CHANGED);
    assert_int_equal(rotation_apply(&rotation, ROTATION_TRUST, parties_file("ended"), error),
                     RENEWAL_CHANGED);
}

static void a_renewal_changes_only_key_and_dates(void **state) {
    struct identity identity;
    struct stat status;
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    certify("app",
            (struct authority_parameters){"spiffe://a/b", 0, 90 * DAY_S, .key = AUTHORITY_P256});
    assert_int_equal(chmod(parties_file("app"), 0640), 0);
    assert_int_equal(symlink(parties_file("app"), parties_file("link")), 0);
    struct key_file before = read_file("app");
    assert_int_equal(renewal_renew(paths.authority, parties_file("link"), 0, error),
                     RENEWAL_CHANGED);
    struct key_file after = read_file("app");
    assert_int_not_equal(certificate_fingerprint(after.own), certificate_fingerprint(before.own));
    assert_true(openssl.EVP_PKEY_is_a(after.key, "EC"));
    assert_int_equal(certificate_end_s(after.own) - certificate_start_s(after.own), 90 * DAY_S);
    assert_true(certificate_identity(after.own, &identity));
    assert_string_equal(identity.name, "spiffe://a/b");
    assert_int_equal(openssl.X509_get_extended_key_usage(after.own), XKU_SSL_CLIENT);
    assert_int_equal(stat(parties_file("app"), &status), 0);
    assert_int_equal(status.st_mode & 0777, 0640);
    key_file_close(&before);
    key_file_close(&after);
}

// Makes NAME.key and NAME.crt, and returns the key in DER.
static uint8_t *certify_apart(const char *name, long *length) {
    const struct authority_parameters order = {name, 0, DAY_S, .key = AUTHORITY_P256};
    char key[256], certificate[256], file[32];
    uint8_t *bytes = malloc(HANDSHAKE_USER_MAX);
    snprintf(key, sizeof key, "%.200s.key", parties_file(name));
    snprintf(certificate, sizeof certificate, "%.200s.crt", parties_file(name));
    assert_true(authority_certify_apart(paths.authority, &order, key, certificate, error));
    snprintf(file, sizeof file, "%s.key", name);
    assert_true((*length = parties_block(file, "PRIVATE KEY", bytes)) > 0);
    return bytes;
}

static enum renewal_result renew_with_key(const uint8_t *bytes, long length) {
    BIO *bio = openssl.BIO_new_fd(open(parties_file("shop.key"), O_WRONLY | O_TRUNC), BIO_CLOSE);
    assert_true(openssl.PEM_write_bio(bio, "PRIVATE KEY", "", bytes, length));
    openssl.BIO_free(bio);
    return renewal_renew(paths.authority, parties_file("shop.crt"), 0, error);
}

static void a_renewal_needs_the_private_key(void **state) {
    const long point = 64; // the public half, with which the key ends
    long length;
    begin(AUTHORITY_ED25519, AUTHORITY_KEYS);
    uint8_t *right = certify_apart("shop", &length), *wrong = certify_apart("other", &length);
    assert_int_equal(renew_with_key(wrong, length), RENEWAL_FAILED);
    assert_non_null(strstr(error, "shop.key does not have the private key"));
    assert_int_equal(rotation_apply(&rotation, ROTATION_CLIENTS, parties_file("shop.crt"), error),
                     RENEWAL_FAILED);
    memcpy(wrong + length - point, right + length - point, point);
    assert_int_equal(renew_with_key(wrong, length), RENEWAL_FAILED);
    assert_non_null(strstr(error, "shop.key does not have the private key"));
    assert_int_equal(renew_with_key(right, length), RENEWAL_CHANGED);
    assert_int_equal(rotation_apply(&rotation, ROTATION_CLIENTS, parties_file("shop.crt"), error),
                     RENEWAL_CHANGED);
    free(right);
    free(wrong);
}

static void hosts_are_names_or_addresses(void **state) {
    static const char *const good[] = {"a",        "A-1.example", "*.example", "my_host",
                                       "10.0.0.1", "::1",         "[fd00::1]", "1e"};
    static const char *const bad[] = {"",
                                      ".",
                                      "a.",
                                      "a..b",
                                      "*",
                                      "a.*.b",
                                      "*a.b",
                                      "a:2379",
                                      "a b",
                                      "a\n",
                                      "a,URI:conclave://1/node/1",
                                      "https://a",
                                      "10.0.0.256",
                                      "10.1",
                                      "0.0.0.0",
                                      "[::]",
                                      "[a]",
                                      "[]",
                                      "fe80::1%eth0",
                                      "b\xc3\xbc.example"};
    static struct authority_hosts hosts;
    char name[300];
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (authority_add_host(&hosts, bad[i], strlen(bad[i])) == NULL) fail_msg("%s", bad[i]);
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        if (authority_add_host(&hosts, good[i], strlen(good[i])) != NULL) fail_msg("%s", good[i]);
    assert_string_equal(hosts.list[6], "fd00::1");
    for (size_t i = 0; i < sizeof name; i++) name[i] = i % 64 == 63 ? '.' : 'a';
    assert_non_null(authority_add_host(&hosts, name, 254));
    hosts.count = 0;
    while (authority_add_host(&hosts, name, 253) == NULL) continue;
    assert_int_equal(hosts.count, AUTHORITY_HOSTS_MAX);
    assert_true(authority_new_for_listeners(parties_file("listeners"), error));
    assert_true(authority_certify_listener(parties_file("listeners"), &hosts, DAY_S,
                                           parties_file("listener"), error));
    assert_int_equal(renewal_renew(parties_file("listeners"), parties_file("listener"), 0, error),
                     RENEWAL_CHANGED);
    struct key_file file = read_file("listener");
    assert_true(certificate_start_s(file.own) + 3600 <= (uint64_t)time(NULL));
    assert_int_equal(certificate_end_s(file.own) - certificate_start_s(file.own), DAY_S + 3600);
    key_file_close(&file);
}

SUITE(security_renewal) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(neighbouring_steps_accept_each_other),
        cmocka_unit_test(what_is_issued_meanwhile_fits_in),
        cmocka_unit_test(other_authorities_stay),
        cmocka_unit_test(a_directory_trusts_only_its_ca_crt),
        cmocka_unit_test(only_its_own_certificates_are_renewed),
        cmocka_unit_test(a_copy_of_the_authority_gets_no_new_key),
        cmocka_unit_test(an_expired_file_is_not_passed_on),
        cmocka_unit_test(a_renewal_changes_only_key_and_dates),
        cmocka_unit_test(a_renewal_needs_the_private_key),
        cmocka_unit_test(hosts_are_names_or_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
