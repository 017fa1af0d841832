// conclave holders, queue, check-token, release, force-release: shows who holds a lock or leads and who
// waits, and ends a grant of another process.
#include <conclave/call.h>
#include <unistd.h>

#include "hold.h"
#include "subcommands_internal.h"

struct claims { // a *claim* is a client's request for a name: it holds, or waits
    bool election, yes;
    uint64_t token, lease;
    struct cli *cli;
    const char *name;
    struct records records;
    uint64_t count; // total
};

// clang-format off
#define ELECTION_OPTION                                                                            \
    {0, "election", NULL, OPTION_FLAG, offsetof(struct claims, election), 0, 0,                    \
     "NAME is an election, not a lock"}
static const struct option_spec options[] = {ELECTION_OPTION, {0}};

#define CLAIM_COLUMNS                                                                              \
    {"lease", "LEASE", COLUMN_NUMBER, false},                                                      \
    {"session", "SESSION", COLUMN_NUMBER, false},                                                  \
    {"since_ms", "SINCE", COLUMN_MS, false},                                                       \
    {"mode", "MODE", COLUMN_TEXT, false},                                                          \
    {"permits", "PERMITS", COLUMN_NUMBER, false},                                                  \
    {"priority", "PRIORITY", COLUMN_NUMBER, false},                                                \
    {"claim", NULL, COLUMN_NUMBER, false},                                                         \
    HOLDER_COLUMNS,                                                                                \
    {NULL, NULL, COLUMN_TEXT, false}
enum { TOKEN, LEASE, SESSION, SINCE, MODE, PERMITS, PRIORITY, CLAIM, HOLDER };
static const struct column holder_columns[] = {
    {"token", "TOKEN", COLUMN_NUMBER, false},
    CLAIM_COLUMNS
};
static const struct column waiter_columns[] = {
    {"place", "PLACE", COLUMN_NUMBER, false},
    CLAIM_COLUMNS
};
// clang-format on

// Reads the arguments and opens the cluster. Returns -1 to continue, or the exit status.
static int claims_begin(struct claims *claims, struct args *args, struct words *words) {
    int ends = cli_read(claims->cli, args, claims, words);
    if (ends >= 0) return ends;
    claims->name = words->word[0];
    if (!check_name(claims->name)) return EXIT_USAGE;
    enum exit_status opened = cli_open_for(claims->cli, claims->name);
    return opened == EXIT_DONE ? -1 : (int)opened;
}

// `number` is the token of a holder, or the place of a waiter.
static void add_claim(struct claims *claims, uint64_t number, const struct conclave_claim *claim) {
    struct cell *cells = records_add(&claims->records);
    cell_number(&cells[TOKEN], number);
    cell_number(&cells[LEASE], claim->lease);
    cell_number(&cells[SESSION], claim->session);
    cell_number(&cells[SINCE], claim->since_ms);
    cell_text(&cells[MODE], claim->mode);
    if (claim->permits) cell_number(&cells[PERMITS], claim->permits);
    if (claims->election) cell_number(&cells[PRIORITY], claim->priority);
    cell_number(&cells[CLAIM], claim->claim);
}

static struct cell *claim_cells(const struct claims *claims, size_t index) {
    return &claims->records.cells[index * claims->records.column_count];
}

static enum conclave_status describe_claims(struct claims *claims) {
    for (size_t i = 0; i < claims->records.count; i++) {
        struct cell *cells = claim_cells(claims, i);
        enum conclave_status status =
            holder_ask(claims->cli, cells[LEASE].number, &cells[HOLDER], NULL);
        if (status == CONCLAVE_TIMEOUT) return status;
    }
    return holder_identify(claims->cli, &claims->records, 0, LEASE, HOLDER + HOLDER_IDENTITY);
}

// {"name": ..., "count": ..., KEY: [...]} for JSON. Returns the exit status.
static int print_claims(struct claims *claims, const char *key) {
    enum conclave_status status = describe_claims(claims);
    json_t *object = allocated(
        json_pack("{s:s, s:I}", "name", claims->name, "count", (json_int_t)claims->count));
    cli_print(&claims->records, object, key);
    if (status == CONCLAVE_OK) return EXIT_DONE;
    return (int)cli_failed(claims->cli, "The list does not describe all clients", status);
}

// ---------------------------------------------------------------- reading a list

// A page begins at a position, and the list moves up when claims end. So pages overlap, and one
// that begins with an unknown claim is read again from further ahead. Then a claim that exists all
// the time is listed exactly once.
struct claim_pages {
    struct claims *claims;
    struct conclave_request request;
    json_t *seen;                      // a set of the ids of claims
    uint64_t first_count, first_index; // of the first page
    bool done;
};
#define PAGES_OVERLAP 4u

#define ID_BYTES 24u
static const char *id_of(const struct conclave_claim *claim, char id[ID_BYTES]) {
    (void)snprintf(id, ID_BYTES, "%ju", (uintmax_t)claim->claim);
    return id;
}

static bool is_seen(const struct claim_pages *pages, const struct conclave_claim *claim) {
    return json_object_get(pages->seen, id_of(claim, (char[ID_BYTES]){0})) != NULL;
}

static void take_claim(struct claim_pages *pages, const struct conclave_claim *claim) {
    struct claims *claims = pages->claims;
    if (is_seen(pages, claim)) return;
    if (json_object_set_new(pages->seen, id_of(claim, (char[ID_BYTES]){0}), json_null()) != 0)
        output_no_memory();
    if (pages->request.operation == CONCLAVE_OP_QUEUE)
        add_claim(claims, claims->records.count + 1, claim);
    else if ((!claims->token || claims->token == claim->token) &&
             (!claims->lease || claims->lease == claim->lease))
        add_claim(claims, claim->token, claim);
}

// New holders come first, and new waiters usually last.
static bool leaves_gap(const struct claim_pages *pages, const struct conclave_result *page) {
    if (page->listed == 0) return true;
    bool is_new = page->claims->claim > pages->first_index;
    return !is_seen(pages, page->claims) &&
           !(is_new && pages->request.operation == CONCLAVE_OP_HOLDERS);
}

static void read_claims_page(void *context, const struct conclave_result *page) {
    struct claim_pages *pages = context;
    uint64_t *skip = &pages->request.skip;
    pages->claims->count = page->count;
    if (json_object_size(pages->seen) == 0) {
        pages->first_count = page->count;
        pages->first_index = page->index;
    }
    if (*skip > 0 && leaves_gap(pages, page)) {
        *skip -= *skip < CONCLAVE_LIST_MAX ? *skip : CONCLAVE_LIST_MAX;
        return;
    }
    for (uint32_t i = 0; i < page->listed; i++) take_claim(pages, &page->claims[i]);
    // New waiters can come as fast as the pages, so the list ends after those of the first moment.
    pages->done = page->listed == 0 || *skip + page->listed >= page->count ||
                  (pages->request.operation == CONCLAVE_OP_QUEUE &&
                   json_object_size(pages->seen) >= pages->first_count &&
                   page->claims[page->listed - 1].claim > pages->first_index);
    *skip += page->listed > PAGES_OVERLAP ? page->listed - PAGES_OVERLAP : 1;
}

// Of the holders, only those with claims->token and ->lease, if they are set. End the records
// afterwards.
static enum conclave_status read_claims(struct claims *claims, enum conclave_operation operation) {
    struct claim_pages pages = {
        claims,
        {.operation = operation,
         .space = claims->election ? CONCLAVE_SPACE_ELECTION : CONCLAVE_SPACE_LOCK,
         .name = claims->name,
         .name_length = (uint32_t)strlen(claims->name)},
        json_object()};
    enum conclave_status status = CONCLAVE_OK;
    records_begin(&claims->records,
                  operation == CONCLAVE_OP_QUEUE ? waiter_columns : holder_columns);
    while (status == CONCLAVE_OK && !pages.done) {
        struct answer answer = {.read = read_claims_page, .context = &pages};
        status =
            answer_wait(claims->cli, &answer,
                        conclave_call(claims->cli->handle, &pages.request, answer_told, &answer));
    }
    json_decref(pages.seen);
    return status;
}

static int list_claims(struct cli *cli, struct args *args, enum conclave_operation operation,
                       const char *key, const char *failure) {
    struct claims claims = {.cli = cli};
    struct words words;
    int ends = claims_begin(&claims, args, &words);
    if (ends >= 0) return ends;
    enum conclave_status status = read_claims(&claims, operation);
    if (status == CONCLAVE_OK) return print_claims(&claims, key);
    records_end(&claims.records);
    return (int)cli_failed(cli, failure, status);
}

// ---------------------------------------------------------------- holders

static int run_holders(struct cli *cli, struct args *args) {
    return list_claims(cli, args, CONCLAVE_OP_HOLDERS, "holders", "Cannot list the holders");
}

const struct subcommand subcommand_holders = {
    .name = "holders",
    .words = "NAME",
    .summary = "show who holds a lock, and since when",
    .options = options,
    .help =
        "The list was correct at a moment between the request and the answer; the holder may have "
        "changed since. A long list is read in several parts. If nobody holds the lock, nothing is "
        "printed (JSON: an empty list).",
    .example = "  $ conclave holders nightly-backup\n"
               "  token=1885657522765966 lease=1885657522765962 ... since=3m12s ...\n",
    .run = run_holders,
};

// ---------------------------------------------------------------- queue

static int run_queue(struct cli *cli, struct args *args) {
    return list_claims(cli, args, CONCLAVE_OP_QUEUE, "waiters", "Cannot list the queue");
}

const struct subcommand subcommand_queue = {
    .name = "queue",
    .words = "NAME",
    .summary = "show who waits for a lock, in order",
    .options = options,
    .help = "conclave reads a long queue in several parts, and waiters may come and go between "
            "them. If nobody waits, nothing is printed (JSON: an empty list).",
    .example = "  $ conclave queue nightly-backup\n"
               "  place=1 lease=1885657522765969 ... since=12.4s mode=exclusive ...\n",
    .run = run_queue,
};

// ---------------------------------------------------------------- check-token

static void print_check(const struct claims *claims, bool current, uint64_t newest) {
    static const struct column columns[] = {
        {"name", "NAME", COLUMN_TEXT, true},        {"token", "TOKEN", COLUMN_NUMBER, false},
        {"current", "CURRENT", COLUMN_FLAG, false}, {"newest", "NEWEST", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], claims->name);
    cell_number(&cells[1], claims->token);
    cell_number(&cells[2], current);
    if (newest) cell_number(&cells[3], newest);
    cli_print(&records, NULL, NULL);
}

static int run_check(struct cli *cli, struct args *args) {
    struct claims claims = {.cli = cli};
    struct words words;
    int ends = claims_begin(&claims, args, &words);
    if (ends >= 0) return ends;
    if (!parse_number("TOKEN", words.word[1], 1, UINT64_MAX, &claims.token)) return EXIT_USAGE;
    uint64_t newest = 0;
    enum conclave_status status = (claims.election ? conclave_election_check : conclave_lock_check)(
        cli->handle, claims.name, claims.token, &newest);
    if (status != CONCLAVE_OK && status != CONCLAVE_STALE_TOKEN)
        return (int)cli_failed(cli, "Cannot check the token", status);
    print_check(&claims, status == CONCLAVE_OK, status == CONCLAVE_OK ? claims.token : newest);
    return (int)exit_status_of(status);
}

const struct subcommand subcommand_check_token = {
    .name = "check-token",
    .words = "NAME TOKEN",
    .summary = "check whether a fencing token is still current",
    .options = options,
    .help = "`newest` is the token of the current holder. It is missing if nobody holds the lock.",
    .example = "  $ conclave check-token nightly-backup 1885657522765966\n"
               "  nightly-backup token=1885657522765966 current=no newest=1885657522765972\n",
    .exits = 1u << EXIT_LOST,
    .run = run_check,
};

// ---------------------------------------------------------------- release

// A program that holds the lock is still working.
static bool is_detached(const struct claims *claims, const struct cell *holder) {
    const struct cell *program = &holder[HOLDER_PROGRAM];
    if (!program->present || strcmp(program->text, HOLD_DETACHED) == 0) return true;
    char *text = holder_text(holder);
    output_error("not_detached",
                 "Lock '%s' was not taken with --detach: it is held by %s. Stop that program, or "
                 "use conclave force-release.",
                 claims->name, text);
    free(text);
    return false;
}

static int release_one(struct claims *claims) {
    struct cli *cli = claims->cli;
    enum conclave_status status = read_claims(claims, CONCLAVE_OP_HOLDERS);
    uint64_t lease = claims->lease, held = 0;
    bool refused = false;
    if (claims->records.count == 1) {
        struct cell *cells = claim_cells(claims, 0);
        lease = cells[LEASE].number;
        (void)holder_ask(cli, lease, &cells[HOLDER], &held);
        refused = !is_detached(claims, &cells[HOLDER]);
        if (!cells[HOLDER + HOLDER_PROGRAM].present) held = 0; // the lease may belong to a script
        if (lease == 0) status = CONCLAVE_NOT_HOLDER;
    }
    records_end(&claims->records);
    if (refused) return EXIT_REFUSED;
    if (status == CONCLAVE_OK ||
        status == CONCLAVE_DENIED) // an owner needs no permission to release
        status = lease
                     ? conclave_lock_release_under(cli->handle, claims->name, claims->token, lease)
                     : conclave_lock_release(cli->handle, claims->name, claims->token);
    if (status == CONCLAVE_OK && held == 1) (void)conclave_lease_revoke(cli->handle, lease);
    if (status == CONCLAVE_NOT_HOLDER)
        output_error("not_holder",
                     "Token %ju does not hold lock '%s'. Its TTL is over, or it was released "
                     "before. Others may have had the lock meanwhile.",
                     (uintmax_t)claims->token, claims->name);
    else if (status == CONCLAVE_MISMATCH)
        output_error("mismatch",
                     "Several holders of lock '%s' have this token: add --lease. conclave lock "
                     "--detach -w json prints the lease.",
                     claims->name);
    else if (status != CONCLAVE_OK)
        return (int)cli_failed(cli, "Cannot release the lock", status);
    return (int)exit_status_of(status);
}

static int run_release(struct cli *cli, struct args *args) {
    struct claims claims = {.cli = cli};
    struct words words;
    int ends = claims_begin(&claims, args, &words);
    if (ends >= 0) return ends;
    if (!claims.token && words.count < 2)
        return usage_error(
            "TOKEN is missing: use the number that conclave lock --detach has printed.");
    if (!claims.token &&
        !parse_number("TOKEN", words.word[--words.count], 1, UINT64_MAX, &claims.token))
        return EXIT_USAGE;
    int exit_status = EXIT_DONE;
    for (int i = 0; i < words.count; i++) {
        claims.name = words.word[i];
        int released = check_name(claims.name) ? release_one(&claims) : EXIT_USAGE;
        if (exit_status == EXIT_DONE) exit_status = released;
    }
    return exit_status;
}

static const struct option_spec release_options[] = {
    {0, "token", "TOKEN", OPTION_NUMBER, offsetof(struct claims, token), 1, UINT64_MAX,
     "the token, instead of the last argument"},
    {0, "lease", "LEASE", OPTION_NUMBER, offsetof(struct claims, lease), 1, UINT64_MAX - 1,
     "the holder's lease; needed only if several shared holders have the same token"},
    {0},
};
const struct subcommand subcommand_release = {
    .name = "release",
    .words = "NAME... TOKEN",
    .summary = "release a lock that was taken with lock --detach",
    .options = release_options,
    .help =
        "This works from any process on any machine. Exit status 5 means that the lock was already "
        "lost, so the steps before were not protected all the time.",
    .example = "  $ TOKEN=$(conclave lock deploy --detach --ttl 30m)\n"
               "  $ ./deploy.sh\n"
               "  $ conclave release deploy \"$TOKEN\"\n",
    .exits = 1u << EXIT_LOST | 1u << EXIT_REFUSED,
    .run = run_release,
};

// ---------------------------------------------------------------- force-release

// On stderr, because standard output has the result.
static void show_holders_before_force(struct claims *claims) {
    if (read_claims(claims, CONCLAVE_OP_HOLDERS) == CONCLAVE_OK) describe_claims(claims);
    for (size_t i = 0; i < claims->records.count; i++) {
        const struct cell *cells = claim_cells(claims, i);
        char *text = holder_text(&cells[HOLDER]), since[DURATION_BYTES];
        output_error("holder", "'%s' has been held for %s with token %ju by %s.", claims->name,
                     duration_text(cells[SINCE].number, since), (uintmax_t)cells[TOKEN].number,
                     text);
        free(text);
    }
    // Another client may get the lock while the operator thinks. The answer is not about that one.
    if (!claims->yes && claims->count == 1 && claims->records.count == 1)
        claims->token = claim_cells(claims, 0)[TOKEN].number;
    records_end(&claims->records);
}

static bool confirmed(struct claims *claims) {
    // With JSON, scripts expect at most one object on stderr.
    if (output_manner.format != OUTPUT_JSON) show_holders_before_force(claims);
    if (claims->yes) return true;
    if (!isatty(STDIN_FILENO))
        return usage_refuse(
            "The holder of '%s' may still be working on what it protects. To take it away "
            "anyway, add --yes.",
            claims->name);
    char answer[8] = "";
    (void)fprintf(
        stderr,
        "The holder of '%s' may still be working on what it protects. Only a resource that\n"
        "checks tokens will refuse its writes. Take it away anyway? yes/no: ",
        claims->name);
    bool yes = fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0;
    if (!yes) output_error("usage", "Nothing was changed.");
    return yes;
}

static int run_force(struct cli *cli, struct args *args) {
    static const struct column columns[] = {
        {"name", "NAME", COLUMN_TEXT, true},
        {"released", "RELEASED", COLUMN_NUMBER, false},
        {NULL, NULL, COLUMN_TEXT, false},
    };
    struct claims claims = {.cli = cli};
    struct words words;
    int ends = claims_begin(&claims, args, &words);
    if (ends >= 0) return ends;
    if (!confirmed(&claims)) return EXIT_USAGE;
    uint64_t lost = 0;
    enum conclave_status status =
        (claims.election ? conclave_election_force_release : conclave_lock_force_release)(
            cli->handle, claims.name, claims.token, &lost);
    if (status == CONCLAVE_NOT_HOLDER || (status == CONCLAVE_OK && lost == 0))
        return fail_with(EXIT_LOST, "not_holder", "Nobody holds '%s'%s, so nothing was changed.",
                         claims.name, claims.token ? " with this token" : "");
    if (status != CONCLAVE_OK) return (int)cli_failed(cli, "Forced release", status);
    struct records records;
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], claims.name);
    cell_number(&cells[1], lost);
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

static const struct option_spec force_options[] = {
    {0, "token", "TOKEN", OPTION_NUMBER, offsetof(struct claims, token), 1, UINT64_MAX,
     "release only the holder with this token (default: all holders)"},
    {0, "yes", NULL, OPTION_FLAG, offsetof(struct claims, yes), 0, 0,
     "do not ask for confirmation; required without a terminal"},
    ELECTION_OPTION,
    {0},
};
const struct subcommand subcommand_force_release = {
    .name = "force-release",
    .words = "NAME",
    .summary = "take a lock from its holder (for operators)",
    .options = force_options,
    .help = "If the holder is conclave lock or conclave elect, its command is killed. Other "
            "programs may continue to work; only a resource that checks tokens refuses their "
            "writes. Every node logs the release.",
    .example = "  $ conclave force-release nightly-backup --token 1885657522765966 --yes\n"
               "  nightly-backup released=1\n",
    .exits = 1u << EXIT_LOST,
    .run = run_force,
};
