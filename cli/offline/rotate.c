// conclave cluster rotate, conclave credentials renew: change key files in place. No cluster is
// contacted.
//
// A rotation keeps its state in authority/rotation: the old certificate and the new key of each
// authority, and the number of the last step that has succeeded.
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster_files.h"
#include "offline.h"
#include "renewal.h"

enum { OF_CLUSTER, OF_LISTENERS, AUTHORITIES };
static const char *const authority_files[AUTHORITIES] = {AUTHORITY_FILE, LISTENERS_FILE};

struct rotation_walk {
    struct rotation_options given;
    enum rotation_step step; // 0: a renewal
    struct {
        char current[PATH_MAX], old[PATH_MAX], new[PATH_MAX];
        struct rotation rotation;
        bool exists;
    } authorities[AUTHORITIES];
    struct records changed;
    bool has_failed;
};

// ---------------------------------------------------------------- files

static void walk_begin(struct rotation_walk *walk, const char *authority) {
    static const struct column columns[] = {{"file", "FILE", COLUMN_TEXT, true},
                                            {NULL, NULL, COLUMN_TEXT, false}};
    records_begin(&walk->changed, columns);
    for (int i = 0; i < AUTHORITIES; i++) {
        const char *name = authority_files[i];
        walk->authorities[i].rotation = (struct rotation){
            files_format(walk->authorities[i].current, "%s/%s", authority, name),
            files_format(walk->authorities[i].old, "%s/rotation/old-%s", authority, name),
            files_format(walk->authorities[i].new, "%s/rotation/new-%s", authority, name),
            i == OF_LISTENERS};
        walk->authorities[i].exists = files_exist(walk->authorities[i].current);
    }
}

static bool is_same_file(const char *path, const char *other) {
    struct stat a, b;
    return stat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

static enum renewal_result combine_results(enum renewal_result a, enum renewal_result b) {
    return a > b ? a : b;
}

static enum renewal_result visit_file(struct rotation_walk *walk, const char *path) {
    enum renewal_result result = RENEWAL_FOREIGN;
    char error[256];
    for (int i = 0; i < AUTHORITIES; i++)
        if (is_same_file(path, walk->authorities[i].current)) return RENEWAL_FOREIGN;
    // The listeners' authority stays the first one in a ca.crt: some programs read no other.
    for (int i = OF_LISTENERS; i >= 0 && result != RENEWAL_FAILED; i--) {
        const struct rotation *rotation = &walk->authorities[i].rotation;
        if (!walk->authorities[i].exists) continue;
        result =
            combine_results(result, walk->step ? rotation_apply(rotation, walk->step, path, error)
                                               : renewal_renew(rotation->authority, path,
                                                               walk->given.valid_ms / 1000, error));
    }
    if (result == RENEWAL_CHANGED) cell_text(records_add(&walk->changed), path);
    if (result == RENEWAL_FAILED) (void)files_failed(error);
    walk->has_failed |= result == RENEWAL_FAILED;
    return result;
}

static bool is_directory(const char *path) {
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static bool is_key_file(const char *name) {
    const char *end = strrchr(name, '.');
    return end && (strcmp(end, ".pem") == 0 || strcmp(end, ".crt") == 0);
}

// Visits the key files in a directory, and in those up to `depth` levels below it.
static enum renewal_result visit_directory(struct rotation_walk *walk, const char *path,
                                           int depth) {
    enum renewal_result result = RENEWAL_FOREIGN;
    struct dirent **entries;
    int count = scandir(path, &entries, NULL, versionsort), length = (int)strlen(path);
    if (count < 0) {
        output_error("system", "Cannot read the directory %s: %s.", path, strerror(errno));
        walk->has_failed = true;
        return RENEWAL_FAILED;
    }
    while (length > 0 && path[length - 1] == '/') length--;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name, *below = PATH("%.*s/%s", length, path, name);
        if (name[0] != '.' && !is_directory(below) && is_key_file(name))
            result = combine_results(result, visit_file(walk, below));
        else if (name[0] != '.' && is_directory(below) && depth > 0)
            result = combine_results(result, visit_directory(walk, below, depth - 1));
        free(entries[i]);
    }
    free(entries);
    return result;
}

// Whoever names a file expects that it changes, so one of another authority is an error.
static void visit_words(struct rotation_walk *walk, char **words, int count) {
    for (int i = 0; i < count; i++) {
        const char *path = words[i];
        if ((is_directory(path) ? visit_directory(walk, path, 0) : visit_file(walk, path)) !=
            RENEWAL_FOREIGN)
            continue;
        output_error("system", "%s has no %s of the authority in %s, so it was left alone.", path,
                     walk->step ? "certificate" : "key with a certificate", walk->given.directory);
        walk->has_failed = true;
    }
}

// ---------------------------------------------------------------- credentials renew

int credentials_renew_main(struct cli *cli, struct args *args) {
    struct rotation_walk walk = {.given.directory = "cluster/authority"};
    struct words words;
    int ends = cli_read(cli, args, &walk.given, &words);
    if (ends >= 0) return ends;
    walk_begin(&walk, walk.given.directory);
    if (!walk.authorities[OF_CLUSTER].exists && !walk.authorities[OF_LISTENERS].exists) {
        output_error("usage",
                     "%s has no " AUTHORITY_FILE ": give --authority the directory 'authority' "
                     "that 'conclave cluster new' has made.",
                     walk.given.directory);
        records_end(&walk.changed);
        return EXIT_USAGE;
    }
    visit_words(&walk, words.word, words.count);
    cli_print(&walk.changed, json_object(), "files");
    return walk.has_failed ? EXIT_SYSTEM : EXIT_DONE;
}

// ---------------------------------------------------------------- cluster rotate

#define STATE(walk) PATH("%s/authority/rotation", (walk)->given.directory)
#define STEP_FILE(walk, step)                                                                      \
    PATH("%s/authority/rotation/step-%d", (walk)->given.directory, (int)(step))

// Each step leaves an empty file, and step 0 is the making of the new keys. -1: there is none.
static int last_step(const struct rotation_walk *walk) {
    int step = ROTATION_END;
    while (step >= 0 && !files_exist(STEP_FILE(walk, step))) step--;
    return step;
}

static bool record_step_done(const struct rotation_walk *walk, int step, char error[256]) {
    return files_exist(STEP_FILE(walk, step)) || files_write_text(STEP_FILE(walk, step), "", error);
}

static bool begins_rotation(int step, int last) {
    return step == ROTATION_TRUST && (last < 0 || last == ROTATION_END);
}

static bool check_step(const struct rotation_walk *walk, int last) {
    const int step = (int)walk->step;
    if (walk->given.key != AUTHORITY_KEYS && step != ROTATION_TRUST)
        return usage_refuse("--key-type belongs to step 1, which makes the new authority.");
    if (begins_rotation(step, last) || (last >= 0 && (step == last || step == last + 1)))
        return true;
    if (last <= 0 || last == ROTATION_END)
        return usage_refuse("No rotation is under way in %s: begin with step 1.",
                            walk->given.directory);
    return usage_refuse("The last step was %d. Repeat it, or go on with step %d when its files are "
                        "in use everywhere.",
                        last, last + 1);
}

static bool prepare(const struct rotation_walk *walk, char error[256]) { // makes the new keys
    for (int step = 0; step <= ROTATION_END; step++) (void)unlink(STEP_FILE(walk, step));
    files_remove_directory(STATE(walk));
    bool made = files_make_directory(STATE(walk), "--dir", error);
    for (int i = 0; made && i < AUTHORITIES; i++)
        made = !walk->authorities[i].exists ||
               rotation_prepare(&walk->authorities[i].rotation, walk->given.key, error);
    if (!made) files_remove_directory(STATE(walk));
    return made && record_step_done(walk, 0, error);
}

static bool advance(const struct rotation_walk *walk, char error[256]) { // the authorities' files
    for (int i = 0; i < AUTHORITIES; i++)
        if (walk->authorities[i].exists &&
            !rotation_advance(&walk->authorities[i].rotation, walk->step, error))
            return false;
    return true;
}

static void print_step(struct rotation_walk *walk) {
    static const char *const texts[] = {
        [ROTATION_TRUST] = "the files trust both the old and the new authority.\n"
                           "A gateway that has no directory here needs authority.crt as its [tls] "
                           "client_authority.",
        [ROTATION_CLIENTS] = "clients have new certificates.\n"
                             "All clients of gateways must connect again, and trust listeners.crt.",
        [ROTATION_SERVERS] = "nodes and the listeners of gateways have new certificates.",
        [ROTATION_END] = "the files trust only the new authority."};
    const bool json = output_manner.format == OUTPUT_JSON;
    cli_print(&walk->changed, json ? json_pack("{s:i}", "step", (int)walk->step) : NULL, "files");
    if (json || walk->has_failed) return;
    (void)printf("\nStep %d of 4: %s\nCopy the changed files to where they are used.",
                 (int)walk->step, texts[walk->step]);
    if (walk->step < ROTATION_END)
        (void)printf(" When all are in use, go on with step %d.", (int)walk->step + 1);
    (void)putchar('\n');
}

static int take_step(struct rotation_walk *walk, const struct words *words, int last) {
    char error[256];
    if ((begins_rotation((int)walk->step, last) && !prepare(walk, error)) || !advance(walk, error))
        return files_failed(error);
    (void)visit_directory(walk, walk->given.directory, 1);
    visit_words(walk, words->word + 1, words->count - 1);
    if (!walk->has_failed && !record_step_done(walk, (int)walk->step, error))
        return files_failed(error);
    print_step(walk);
    (void)fflush(stdout);
    if (!files_have_model(walk->given.directory))
        output_error("warning",
                     "%s has no directories of nodes, so each step must name the file node.pem of "
                     "every node.",
                     walk->given.directory);
    if (!walk->has_failed) return EXIT_DONE;
    return fail_with(EXIT_SYSTEM, "system", "Step %d is not complete. Correct that, and repeat it.",
                     (int)walk->step);
}

int cluster_rotate_main(struct cli *cli, struct args *args) {
    struct rotation_walk walk = {.given = {"cluster", .key = AUTHORITY_KEYS}};
    struct words words;
    uint64_t step;
    char error[256];
    int ends = cli_read(cli, args, &walk.given, &words);
    if (ends >= 0) return ends;
    if (!parse_number("STEP", words.word[0], ROTATION_TRUST, ROTATION_END, &step) ||
        !files_check_authority(walk.given.directory))
        return EXIT_USAGE;
    walk.step = (enum rotation_step)step;
    const int last = last_step(&walk);
    if (!check_step(&walk, last)) return EXIT_USAGE;
    if (!files_complete(walk.given.directory, error)) return files_failed(error);
    walk_begin(&walk, PATH("%s/authority", walk.given.directory));
    ends = take_step(&walk, &words, last);
    records_end(&walk.changed);
    return ends;
}
