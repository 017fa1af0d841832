// What a core dump of a client would contain, at each step of a handshake. The keys are made in
// other processes, and the test knows them only inverted.
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "authority.h"
#include "key_file.h"
#include "parties.h"
#include "pem.h"
#include "private_key.h"
#include "suite.h"
#include "undumped.h"

#define PIECE  16u
#define WINDOW (1u << 20)

enum { AS_TEXT, AS_DER, AS_NUMBER, FORMS };
static uint8_t (*pieces)[PIECE]; // of the key in each form, inverted. Shared with a child
static char error[256];
static uint32_t searches;

static void invert(uint8_t *bytes, size_t length) {
    for (size_t i = 0; i < length; i++) bytes[i] = (uint8_t)~bytes[i];
}

// Returns a bit for each form.
static unsigned search_mapping(int memory, uintptr_t from, uintptr_t to, uint8_t *window) {
    unsigned found = 0;
    for (; from < to; from += WINDOW - PIECE) {
        ssize_t got = pread(memory, window, to - from < WINDOW ? to - from : WINDOW, (off_t)from);
        if (got <= 0) break;
        invert(window, (size_t)got);
        for (unsigned form = 0; form < FORMS; form++)
            if (memmem(window, (size_t)got, pieces[form], PIECE) != NULL) found |= 1u << form;
    }
    return found;
}

// Searches the writable mappings that lack the flag "dd", which stands for MADV_DONTDUMP.
static unsigned forms_in_dump(void) {
    uint8_t *window = undumped_alloc(WINDOW);
    FILE *maps = fopen("/proc/self/smaps", "r");
    int memory = open("/proc/self/mem", O_RDONLY);
    unsigned long from = 0, to = 0, start, end;
    unsigned found = 0;
    assert_true(window != NULL && maps != NULL && memory >= 0);
    for (char line[512]; fgets(line, sizeof line, maps) != NULL;) {
        if (sscanf(line, "%lx-%lx ", &start, &end) == 2) from = start, to = end;
        if (strncmp(line, "VmFlags:", 8) == 0 && strstr(line, " wr") && !strstr(line, " dd"))
            found |= search_mapping(memory, from, to, window);
    }
    close(memory);
    fclose(maps);
    undumped_free(window, WINDOW);
    return found;
}

// `at` is an offset within the key's secret part. 48 bytes of DER make a line of text.
static void take_pieces(const char *name, const char *type, size_t at) {
    char text[8192] = "";
    uint8_t der[HANDSHAKE_USER_MAX];
    FILE *file = fopen(parties_file(name), "r");
    if (!fread(text, 1, sizeof text - 1, file) || parties_block(name, type, der) == 0) _exit(1);
    const char *lines = strchr(strstr(text, type), '\n') + 1;
    memcpy(pieces[AS_TEXT], lines + at / 48 * 65 + at % 48 / 3 * 4, PIECE);
    memcpy(pieces[AS_DER], der + at, PIECE);
    for (size_t i = 0; i < PIECE; i++) pieces[AS_NUMBER][i] = der[at + PIECE - 1 - i];
    invert(pieces[0], FORMS * PIECE);
}

static void make_elsewhere(const char *name, enum authority_key kind, size_t at) {
    const struct authority_parameters order = {name, 0, 86400, .key = kind};
    const char *authority = parties_file("authority"), *path = parties_file(name);
    int status;
    if (fork() == 0) {
        bool is_shared = kind == AUTHORITY_KEYS;
        if (is_shared ? !authority_pre_share(parties_file("secret"), &order, path, error)
                      : !authority_certify(authority, &order, path, error))
            _exit(1);
        take_pieces(name, is_shared ? KEY_FILE_PRE_SHARED : "PRIVATE KEY", at);
        _exit(0);
    }
    assert_true(wait(&status) > 0 && status == 0);
}

static void search_and_send(void *context, uint64_t to, const void *bytes, uint32_t length) {
    assert_int_equal(forms_in_dump(), 0);
    searches++;
    parties_send(context, to, bytes, length);
}

static void assert_never_dumped(const char *name, enum authority_key kind, size_t at) {
    char *node = strdup(parties_file("node"));
    const struct handshake_server_options options = {node, &(struct secrets){0}, PARTIES_CLUSTER,
                                                     1};
    struct handshake_outcome outcome;
    struct handshake_end end;
    struct key_file file;
    make_elsewhere(name, kind, at);
    assert_true(handshake_check_credentials(parties_file(name), NULL, error));
    assert_int_equal(forms_in_dump(), 0);
    struct parties_shake shake = {handshake_server_create(&options, error),
                                  {parties_file(name), &(struct cipher_random){}, search_and_send}};
    searches = 0;
    assert_int_equal(parties_shake(&shake, &outcome, &end), HANDSHAKE_DONE);
    assert_true(searches >= 3);
    assert_int_equal(forms_in_dump(), 0);
    handshake_server_destroy(shake.server);
    free(node);

    assert_true(key_file_read(&file, parties_file(name), error)); // the search can find a key
    assert_int_not_equal(forms_in_dump(), 0);
    key_file_close(&file);
}

static void no_step_leaves_a_private_key(void **state) {
    assert_never_dumped("ed25519", AUTHORITY_ED25519, 30);
    assert_never_dumped("p256", AUTHORITY_P256, 48);
    assert_never_dumped("rsa", AUTHORITY_RSA, 624); // within a prime
}

static void reading_leaves_no_pre_shared_key(void **state) {
    make_elsewhere("shared", AUTHORITY_KEYS, 12);
    assert_true(handshake_check_credentials(parties_file("shared"), NULL, error));
    assert_true(handshake_check_credentials(parties_file("shared"), NULL, error)); // cached
    assert_int_equal(forms_in_dump(), 0);
}

// ---------------------------------------------------------------- the readers

static enum pem_result read_pem(const char *given, const char *content) {
    char text[256];
    struct pem_text rest = {text, stpcpy(text, given)};
    struct pem_block block;
    enum pem_result result = pem_next(&rest, &block);
    if (result != PEM_BLOCK) return result;
    assert_string_equal(block.name, "A B");
    assert_int_equal(block.length, strlen(content));
    assert_memory_equal(block.bytes, content, block.length);
    return pem_next(&rest, &block);
}

static void blocks_are_read_as_openssl_reads_them(void **state) {
#define BLOCK(body) "-----BEGIN A B-----\n" body "\n-----END A B-----"
    assert_int_equal(read_pem("text\n" BLOCK("YQ==") "\nmore", "a"), PEM_END);
    assert_int_equal(read_pem(BLOCK("Y W\r\n\tI="), "ab"), PEM_END);
    assert_int_equal(read_pem(BLOCK("Proc-Type: 4\n\nYWJj"), "abc"), PEM_END);
    const char *const damaged[] = {BLOCK("YWJ"),
                                   BLOCK("YQ==YQ=="),
                                   BLOCK("Y==="),
                                   BLOCK("YW*j"),
                                   BLOCK(""),
                                   "-----BEGIN A B-----\nYWJj",
                                   "-----BEGIN A-----\nYWJj\n-----END B-----"};
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++)
        assert_int_equal(read_pem(damaged[i], ""), PEM_DAMAGED);
}

static void a_key_that_is_cut_off_is_refused(void **state) {
    uint8_t der[HANDSHAKE_USER_MAX];
    uint32_t length = parties_block("alice", "PRIVATE KEY", der);
    assert_true(length > 0 && openssl_load(error));
    while (--length > 0) assert_null(private_key_decode(der, length));
}

SUITE(security_dumps) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_step_leaves_a_private_key),
        cmocka_unit_test(reading_leaves_no_pre_shared_key),
        cmocka_unit_test(blocks_are_read_as_openssl_reads_them),
        cmocka_unit_test(a_key_that_is_cut_off_is_refused),
    };
    pieces = mmap(NULL, FORMS * PIECE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
