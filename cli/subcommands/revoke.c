// conclave identity revoke, revocations and remove: shut a client out of a secure cluster.
#include <conclave/access.h>
#include <ctype.h>
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "subcommands_internal.h"

#define FINGERPRINT_DIGITS 16
#define USUAL_WAIT_S       2 // the limit is so far ahead of the leader's clock
#define LONGEST_WAIT_S     8

// ---------------------------------------------------------------- revoke

struct revoke {
    uint64_t older_ms;
    const char *fingerprint_text, *file;
    char name[CONCLAVE_IDENTITY_MAX + 1];
    uint64_t fingerprint;
    struct conclave_standing standing; // in the last group
    bool known;                        // to any group
    uint64_t before_s;                 // the highest limit that a group has reported
    bool uneven;                       // an earlier group lacks this limit, and needs it
};

// Reads `openssl x509 -fingerprint`, with or without its label.
static bool is_hash_of_certificate(const char *text) {
    size_t digits = 0;
    if (strrchr(text, '=')) text = strrchr(text, '=') + 1;
    for (; isxdigit((unsigned char)*text) || *text == ':'; text++) digits += *text != ':';
    return *text == 0 && digits >= 2 * FINGERPRINT_DIGITS;
}

static bool parse_fingerprint(const char *text, uint64_t *fingerprint) {
    bool fits = strlen(text) == FINGERPRINT_DIGITS &&
                strspn(text, "0123456789abcdefABCDEF") == FINGERPRINT_DIGITS;
    *fingerprint = fits ? strtoull(text, NULL, 16) : 0;
    if (*fingerprint == 0)
        output_error(
            "usage",
            "--fingerprint takes the 16 hexadecimal digits that 'conclave credentials show "
            "FILE' prints. %s",
            is_hash_of_certificate(text)
                ? "This looks like the output of 'openssl x509 -fingerprint', which is the "
                  "hash of the whole certificate, and not of its key. Use --file instead."
                : "If you have the file, use --file instead.");
    return *fingerprint != 0;
}

static bool read_fingerprint(struct revoke *r) {
    struct conclave_credentials credentials;
    char error[CONCLAVE_ERROR_BYTES];
    if (conclave_credentials_read(r->file, &credentials, error) != CONCLAVE_OK)
        return usage_refuse("%s", error);
    r->fingerprint = credentials.fingerprint;
    if (strcmp(credentials.name, r->name) == 0) return true;
    char *other = output_shown(credentials.name, strlen(credentials.name));
    output_error("usage",
                 "The credentials in this file are for '%s', not for '%s'. Nothing was revoked.",
                 other, r->name);
    free(other);
    return false;
}

// False: an error was printed.
static bool read_which_credentials(struct revoke *r) {
    if ((r->older_ms != 0) + (r->fingerprint_text != NULL) + (r->file != NULL) > 1)
        return usage_refuse("Give only one of --older-than, --fingerprint and --file.");
    if (r->fingerprint_text) return parse_fingerprint(r->fingerprint_text, &r->fingerprint);
    return !r->file || read_fingerprint(r);
}

// Each group knows only the early credentials that were used in it.
static void take_limit(struct revoke *r, uint64_t before_s) {
    uint64_t highest_s = before_s > r->before_s ? before_s : r->before_s;
    r->uneven |= r->before_s != 0 && before_s != r->before_s &&
                 highest_s > r->standing.now_s + USUAL_WAIT_S + 1;
    r->before_s = highest_s;
}

static enum conclave_status revoke_everything(conclave_t *handle, struct revoke *r) {
    uint64_t before_s = 0;
    enum conclave_status status = conclave_revoke_all(handle, r->name, &before_s);
    if (status == CONCLAVE_OK) take_limit(r, before_s);
    return status;
}

// A *limit* is a date: the credentials of the name that are valid from before it are revoked.
static enum conclave_status revoke_in_group(conclave_t *handle, void *change) {
    struct revoke *r = change;
    enum conclave_status status = conclave_standing_get(handle, r->name, &r->standing);
    if (status != CONCLAVE_OK) return status;
    r->known |= r->standing.is_identity || r->standing.is_administrator;
    if (r->fingerprint != 0) return conclave_revoke_fingerprint(handle, r->name, r->fingerprint);
    if (r->older_ms == 0) return revoke_everything(handle, r);
    uint64_t next_s = r->standing.now_s + 1, older_s = r->older_ms / 1000;
    return conclave_identity_revoke(handle, r->name, next_s > older_s ? next_s - older_s : 1);
}

static enum conclave_status revoke_up_to_highest_limit(conclave_t *handle, void *change) {
    const struct revoke *r = change;
    return conclave_identity_revoke(handle, r->name, r->before_s);
}

static int even_out_limits(struct cli *cli, const char *what, struct revoke *r) {
    if (!r->uneven) return EXIT_DONE;
    cli_close(cli);
    return access_in_all_groups(cli, what, r, revoke_up_to_highest_limit);
}

// Credentials that are made after the command should work, whether their issuer has the leader's clock or this
// machine's.
static void wait_for_limit(const struct revoke *r) {
    uint64_t here_s = (uint64_t)time(NULL), leader_s = r->standing.now_s;
    uint64_t slower_s = here_s < leader_s ? here_s : leader_s;
    uint64_t wait_s = r->before_s > slower_s ? r->before_s - slower_s : 0;
    if (wait_s > LONGEST_WAIT_S) {
        output_error("warning",
                     "New credentials for '%s' work only if they are made at least %" PRIu64
                     " s from now, because %s.",
                     r->name, wait_s,
                     r->before_s - leader_s > LONGEST_WAIT_S
                         ? "the revocation covers dates that far in the future"
                         : "the clock of this machine is behind the leader's");
        wait_s = USUAL_WAIT_S;
    }
    while ((uint64_t)time(NULL) - here_s < wait_s) (void)usleep(10000);
}

static int run_revoke(struct cli *cli, struct args *args) {
    static const char what[] = "Revoking the credentials";
    struct revoke r = {0};
    struct words words;
    int ends = cli_read(cli, args, &r, &words);
    if (ends >= 0) return ends;
    if (!access_take_name("an identity", words.word[0], r.name, CONCLAVE_IDENTITY_MAX) ||
        !read_which_credentials(&r))
        return EXIT_USAGE;
    ends = access_in_all_groups(cli, what, &r, revoke_in_group);
    if (ends == EXIT_DONE) ends = even_out_limits(cli, what, &r);
    if (ends != EXIT_DONE) return ends;
    if (strncmp(r.name, "conclave://", 11) == 0 && strstr(r.name, "/node/") != NULL)
        output_error("warning", "This shuts out no node. %s",
                     cli_is_byzantine(cli)
                         ? "In the Byzantine mode, only a new cluster does: see "
                           "docs/operating/byzantine.md."
                         : "To do that, run 'conclave member remove', and add the node again with "
                           "a new id.");
    else if (!r.known)
        output_error("warning",
                     "The revocation is stored, but the cluster has no identity '%s'. If you have "
                     "mistyped the name, the credentials that you meant still work: see 'conclave "
                     "identity list'.",
                     r.name);
    if (r.before_s != 0) wait_for_limit(&r);
    return EXIT_DONE;
}

#define AT(field) offsetof(struct revoke, field)
static const struct option_spec revoke_options[] = {
    {0, "older-than", "DURATION", OPTION_MS, AT(older_ms), 1000, 20 * 366 * 86400000ull,
     "only credentials that have been valid for longer than this"},
    {0, "fingerprint", "HEX", OPTION_TEXT, AT(fingerprint_text), 0, 0,
     "only the credentials with this fingerprint: see 'conclave credentials show'"},
    {0, "file", "FILE", OPTION_TEXT, AT(file), 0, 0,
     "only the credentials in this file. The certificate alone is enough"},
    {0},
};
const struct subcommand subcommand_identity_revoke = {
    .name = "identity revoke",
    .words = "NAME",
    .summary = "refuse all credentials that were issued for a name so far",
    .options = revoke_options,
    .help = "The identity keeps its roles and leases, and new credentials work. This also works "
            "for administrators. A revocation cannot be undone.",
    .example = "  $ conclave identity revoke billing\n"
               "  $ conclave identity revoke billing --file leaked.pem\n",
    .exits = ACCESS_EXITS,
    .run = run_revoke,
};

// ---------------------------------------------------------------- revocations

static void add_revocation_row(struct records *records, const struct conclave_revocation *one) {
    struct cell *cells = records_add(records);
    char hex[FINGERPRINT_DIGITS + 1];
    (void)snprintf(hex, sizeof hex, "%016" PRIx64, one->fingerprint);
    cell_text(&cells[0], one->name[0] ? one->name : "(all)");
    if (one->fingerprint != 0)
        cell_text(&cells[2], hex);
    else
        cell_number(&cells[1], one->before_s);
    if (!one->name[0]) cell_number(&cells[3], 1);
}

static int run_revocations(struct cli *cli, const struct words *words) {
    static const struct column columns[] = {
        {"identity", "IDENTITY", COLUMN_TEXT, true},
        {"revoked_before", "REVOKED BEFORE", COLUMN_DATE, false},
        {"fingerprint", "FINGERPRINT", COLUMN_TEXT, false},
        {"all_names", NULL, COLUMN_FLAG, false},
        {NULL, NULL, COLUMN_TEXT, false}};
    struct conclave_revocation one = {0};
    struct records records;
    enum conclave_status status;
    enum exit_status opened = cli_open(cli);
    if (opened != EXIT_DONE) return (int)opened;
    records_begin(&records, columns);
    while ((status = conclave_revocation_next(cli->handle, &one)) == CONCLAVE_OK)
        add_revocation_row(&records, &one);
    if (status != CONCLAVE_NOT_FOUND) {
        records_end(&records);
        return (int)cli_admin_failed(cli, "Listing the revocations", status);
    }
    records_merge(&records, 0);
    cli_print(&records, json_object(), "revocations");
    return EXIT_DONE;
}

const struct subcommand subcommand_identity_revocations = {
    .name = "identity revocations",
    .summary = "show all revocations, also of administrators and removed identities",
    .help = "Dates are seconds since 1970, except in a table. With several groups, --group chooses "
            "whose revocations "
            "are shown.",
    .example = "  $ conclave identity revocations\n  billing revoked_before=1790000000\n"
               "  web fingerprint=3f9a1c07d2e4b658\n",
    .exits = 1u << EXIT_UNREACHABLE | 1u << EXIT_REFUSED,
    .run_words = run_revocations,
};

// ---------------------------------------------------------------- remove

struct removal {
    struct revoke revoked; // the name, and the limit of its credentials
    bool end_leases;
    bool is_administrator;
};

static enum conclave_status note_limit(conclave_t *handle, struct revoke *r) {
    enum conclave_status status = conclave_standing_get(handle, r->name, &r->standing);
    if (status == CONCLAVE_OK) take_limit(r, r->standing.revoked_before_s);
    return status;
}

// The leases end after the removal, when the identity can get no new ones. If an earlier command has removed it,
// they end all the same.
static enum conclave_status remove_in_group(conclave_t *handle, void *change) {
    struct removal *r = change;
    struct conclave_standing standing;
    uint64_t ended = 0;
    enum conclave_status status = conclave_standing_get(handle, r->revoked.name, &standing);
    if (status != CONCLAVE_OK) return status;
    r->is_administrator |= standing.is_administrator;
    status = conclave_identity_remove(handle, r->revoked.name);
    if (status == CONCLAVE_OK && !standing.is_administrator)
        status = note_limit(handle, &r->revoked);
    if (!r->end_leases || (status != CONCLAVE_OK && status != CONCLAVE_NOT_FOUND)) return status;
    enum conclave_status ending = conclave_revoke_leases(handle, r->revoked.name, &ended);
    return ending != CONCLAVE_OK || ended > 0 ? ending : status;
}

static int run_remove(struct cli *cli, struct args *args) {
    static const char what[] = "Removing the identity";
    struct removal r = {0};
    struct words words;
    int ends = cli_read(cli, args, &r, &words);
    if (ends >= 0) return ends;
    if (!access_take_name("an identity", words.word[0], r.revoked.name, CONCLAVE_IDENTITY_MAX))
        return EXIT_USAGE;
    ends = access_in_all_groups(cli, what, &r, remove_in_group);
    if (ends == EXIT_DONE) ends = even_out_limits(cli, what, &r.revoked);
    if (ends == EXIT_DONE && r.revoked.before_s != 0) wait_for_limit(&r.revoked);
    if (r.is_administrator)
        output_error(
            "warning",
            "'%s' is in [security] administrators, so it may still do everything, and keeps "
            "its leases. Run 'conclave identity revoke' for it, and take it out of that "
            "setting on all nodes.",
            r.revoked.name);
    return ends;
}

static const struct option_spec remove_options[] = {
    {0, "end-leases", NULL, OPTION_FLAG, offsetof(struct removal, end_leases), 0, 0,
     "also end its leases now, with their locks and keys. Its programs may not have stopped yet"},
    {0},
};
const struct subcommand subcommand_identity_remove = {
    .name = "identity remove",
    .words = "NAME",
    .summary = "remove an identity, and revoke its credentials for good",
    .options = remove_options,
    .help = "To suspend it instead, run identity set without roles. Its leases expire after their "
            "TTL. Its other keys stay: to remove them, run del --prefix, forget --prefix and "
            "internal del --znodes. A name in [security] administrators keeps its rights until "
            "you remove it there.",
    .example = "  $ conclave identity remove billing\n",
    .exits = ACCESS_EXITS | 1u << EXIT_ABSENT,
    .run = run_remove,
};
