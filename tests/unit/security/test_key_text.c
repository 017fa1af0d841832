// Key files that their group may read, those that can be read only once, and directories.
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "key_text.h"
#include "parties.h"
#include "suite.h"

static _Thread_local char error[256];

static bool has_text(const char *path, const char *wanted) {
    char text[KEY_TEXT_BYTES];
    return key_text_read(path, text, error) == (ssize_t)strlen(wanted) &&
           memcmp(text, wanted, strlen(wanted)) == 0;
}

static void write_and_close(int fd, const char *text) {
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

// Returns the path of a descriptor that delivers the text. Each call uses the same descriptor.
static const char *stream_of(const char *text, bool socket) {
    int ends[2];
    assert_int_equal(socket ? socketpair(AF_UNIX, SOCK_STREAM, 0, ends) : pipe(ends), 0);
    write_and_close(ends[1], text);
    dup2(ends[0], 99);
    close(ends[0]);
    return "/dev/fd/99";
}

static void a_stream_can_be_read_again(void **state) {
    for (int socket = 0; socket < 2; socket++) {
        const char *path = stream_of("first", socket);
        assert_true(has_text(path, "first"));
        assert_true(has_text(path, "first"));
        const char *name = key_text_kept_name(path);
        assert_true(has_text(stream_of("second", socket), "second"));
        assert_true(has_text(name, "first"));
    }
    assert_false(has_text(stream_of("", false), ""));
    assert_non_null(strstr(error, "another process"));
    assert_null(key_text_kept_name(parties_file("alice")));
}

static void *read_pipe(void *path) {
    return has_text(path, "slow") ? path : NULL;
}

static void threads_and_children_share_a_named_pipe(void **state) {
    char *path = strdup(parties_file("fifo"));
    pthread_t threads[4];
    int status;
    alarm(60);
    assert_int_equal(mkfifo(path, 0600), 0);
    assert_true(has_text(stream_of("early", false), "early"));
    for (int i = 0; i < 4; i++) pthread_create(&threads[i], NULL, read_pipe, path);
    int writer = open(path, O_WRONLY); // now a thread holds the lock
    if (fork() == 0)
        _exit(!has_text("/dev/fd/99", "early") || !has_text(stream_of("own", false), "own"));
    wait(&status);
    assert_int_equal(status, 0);
    write_and_close(writer, "slow");
    for (int i = 0; i < 4; i++) {
        void *result;
        pthread_join(threads[i], &result);
        assert_non_null(result);
    }
    unlink(path); // a new file must not pass for it
    assert_int_equal(mkdir(path, 0700), 0);
    assert_false(has_text(path, "slow"));
    rmdir(path);
    free(path);
    alarm(0);
}

static bool accepts(mode_t mode) {
    chmod(parties_file("shared"), mode);
    return has_text(parties_file("shared"), "key");
}

static void the_group_may_read_only_if_that_is_allowed(void **state) {
    write_and_close(creat(parties_file("shared"), 0600), "key");
    setenv("CONCLAVE_KEY_ACCESS", "owner", 1);
    assert_false(accepts(0440));
    assert_non_null(strstr(error, "CONCLAVE_KEY_ACCESS=group"));
    setenv("CONCLAVE_KEY_ACCESS", "group", 1);
    assert_true(accepts(0440));
    for (mode_t more = 1; more <= 020; more *= 2) assert_false(accepts(0640 | more));
    key_text_set_group_access(false);
    assert_false(accepts(0440));
    assert_non_null(strstr(error, "key_access = group"));
    unsetenv("CONCLAVE_KEY_ACCESS");
    key_text_set_group_access(true);
    assert_true(accepts(0640));
}

// As a kubelet does it: each file is a link through ..data, which is a link to a or b.
static void make_secret(char directory[32]) {
    static const char *const names[] = {"tls.key", "tls.crt", "ca.crt"};
    char path[32];
    assert_int_equal(chdir(mkdtemp(strcpy(directory, "/tmp/conclave-secret.XXXXXX"))), 0);
    assert_int_equal(mkdir("a", 0700) | mkdir("b", 0700) | symlink("a", "..data"), 0);
    for (int i = 0; i < 6; i++) {
        snprintf(path, sizeof path, "%c/%s", "ab"[i % 2], names[i / 2]);
        write_and_close(creat(path, i < 2 ? 0600 : 0644), path);
        snprintf(path, sizeof path, "..data/%s", names[i / 2]);
        if (i % 2 == 0) assert_int_equal(symlink(path, names[i / 2]), 0);
    }
}
#define TEXT_A "a/tls.key\na/tls.crt\n" KEY_TEXT_AUTHORITIES "a/ca.crt\n"
#define TEXT_B "b/tls.key\nb/tls.crt\n" KEY_TEXT_AUTHORITIES "b/ca.crt\n"

static bool swap_to(const char *version) {
    return symlink(version, "..new") == 0 && rename("..new", "..data") == 0;
}

static void remove_secret(const char *directory) {
    char command[64];
    snprintf(command, sizeof command, "rm -r %s", directory);
    assert_int_equal(chdir("/") | system(command), 0);
}

static bool has_changed(uint64_t *version) {
    return key_text_has_changed(".", version);
}

static void a_file_changes_and_a_pipe_does_not(void **state) {
    char directory[32];
    uint64_t version = 0;
    make_secret(directory);
    assert_true(key_text_has_changed("tls.key", &version));
    assert_false(key_text_has_changed("tls.key", &version));
    assert_true(swap_to("b") && key_text_has_changed("tls.key", &version));
    assert_true(mkfifo("pipe", 0600) == 0 && !key_text_has_changed("pipe", &version));
    assert_true(key_text_has_changed("missing", &version) && version == KEY_TEXT_MISSING);
    remove_secret(directory);
}

static void a_directory_stands_for_three_files(void **state) {
    char directory[32], text[KEY_TEXT_BYTES];
    uint64_t last = 0;
    make_secret(directory);
    assert_true(has_text(".", TEXT_A) && has_changed(&last) && !has_changed(&last));
    assert_true(swap_to("b") && has_text(".", TEXT_B) && has_changed(&last));
    write_and_close(creat("ca.crt", 0), "changed in place");
    assert_true(has_changed(&last));
    write_and_close(creat("authority.crt", 0644), "nodes");
    assert_true(has_changed(&last));
    assert_true(has_text(".", "b/tls.key\nb/tls.crt\n" KEY_TEXT_AUTHORITIES "nodes\n"));
    unlink("authority.crt");
    chmod("ca.crt", 0664);
    assert_true(key_text_read(".", text, error) < 0 && strstr(error, "can change ./ca.crt"));
    chmod("tls.key", 0644);
    assert_true(key_text_read(".", text, error) < 0 && strstr(error, "key file ./tls.key"));
    assert_true(key_text_inspect(".", text, error) > 0);
    assert_int_equal(truncate("tls.crt", KEY_TEXT_BYTES - 11), 0); // its line end fills the text
    assert_true(key_text_inspect(".", text, error) < 0 && strstr(error, "too long"));
    unlink("tls.crt");
    assert_true(key_text_inspect(".", text, error) < 0 && strstr(error, "has no file tls.crt"));
    remove_secret(directory);
}

static void *swap_once(void *go) {
    while (!atomic_load((atomic_bool *)go)) continue;
    return swap_to("b") ? go : NULL;
}

// It cannot fail by chance. It finds the fault only if a swap falls into a read, as most do.
static void a_swap_never_mixes_two_versions(void **state) {
    char directory[32], text[KEY_TEXT_BYTES];
    make_secret(directory);
    for (int round = 0; round < 20; round++) {
        pthread_t thread;
        atomic_bool go = false;
        assert_true(swap_to("a"));
        pthread_create(&thread, NULL, swap_once, &go);
        do {
            go = true;
            assert_int_equal(key_text_read(".", text, error), strlen(TEXT_A));
            assert_memory_equal(text, text[0] == 'a' ? TEXT_A : TEXT_B, strlen(TEXT_A));
        } while (text[0] == 'a');
        pthread_join(thread, NULL);
    }
    remove_secret(directory);
}

SUITE(security_key_text) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stream_can_be_read_again),
        cmocka_unit_test(threads_and_children_share_a_named_pipe),
        cmocka_unit_test(the_group_may_read_only_if_that_is_allowed),
        cmocka_unit_test(a_file_changes_and_a_pipe_does_not),
        cmocka_unit_test(a_directory_stands_for_three_files),
        cmocka_unit_test(a_swap_never_mixes_two_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
