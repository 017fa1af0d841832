// conclave proof: gets the proof of a lock, and checks one. On the command line, a proof is hexadecimal text.
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "subcommands.h"

// ---------------------------------------------------------------- get

static int run_get(struct cli *cli, struct args *args) {
    bool election = false;
    struct conclave_proof proof;
    struct words words;
    uint64_t token;
    char text[2 * CONCLAVE_PROOF_BYTES + 1] = "";
    int ends = cli_read(cli, args, &election, &words);
    if (ends >= 0) return ends;
    if (!check_name(words.word[0]) || !parse_number("TOKEN", words.word[1], 1, UINT64_MAX, &token))
        return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, words.word[0]);
    if (opened != EXIT_DONE) return (int)opened;
    enum conclave_status status = (election ? conclave_proof_of_election : conclave_proof_of_lock)(
        cli->handle, words.word[0], token, &proof);
    if (status == CONCLAVE_BAD_REQUEST)
        return usage_error(
            "Only a cluster in the Byzantine mode gives proofs, and the credentials must "
            "have its list of voters. With Raft, use 'conclave check-token'.");
    if (status != CONCLAVE_OK) return (int)cli_failed(cli, "Cannot get a proof", status);
    for (size_t i = 0; i < proof.length; i++)
        (void)snprintf(text + 2 * i, 3, "%02x", proof.bytes[i]);
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:s}", "proof", text));
    else
        (void)puts(text);
    return EXIT_DONE;
}

// ---------------------------------------------------------------- verify

#define KINDS "exclusive|shared|leader|lock"
enum { KIND_EXCLUSIVE, KIND_SHARED, KIND_LEADER, KIND_LOCK, KIND_NOT_GIVEN };

struct verifying {
    const char *voters;
    // The conditions.
    const char *name, *holder; // NULL: any
    unsigned kind;
    uint64_t above;
};

static bool has_conditions(const struct verifying *verifying) {
    return verifying->name || verifying->holder || verifying->kind != KIND_NOT_GIVEN ||
           verifying->above != 0;
}

// White space is left out, because mail and editors add some.
static bool read_proof(const char *text, struct conclave_proof *proof) {
    uint32_t digits = 0;
    *proof = (struct conclave_proof){0};
    for (; *text != 0; text++) {
        if (isspace((unsigned char)*text)) continue;
        int digit = hex_digit(*text);
        if (digit < 0 || digits == 2 * CONCLAVE_PROOF_BYTES) return false;
        uint8_t *byte = &proof->bytes[digits++ / 2];
        *byte = (uint8_t)(*byte << 4 | digit);
    }
    proof->length = digits / 2;
    return digits % 2 == 0;
}

static unsigned kind_of(const struct conclave_proven *proven) {
    if (proven->is_election) return KIND_LEADER;
    return proven->is_exclusive ? KIND_EXCLUSIVE : KIND_SHARED;
}

static const char *kind_word(unsigned kind, char word[CHOICE_BYTES]) {
    (void)choice_word(KINDS, kind, word);
    return word;
}

static void print_proven(const struct conclave_proven *proven) {
    static const struct column columns[] = {
        {"name", "NAME", COLUMN_TEXT, true},      {"token", "TOKEN", COLUMN_NUMBER, true},
        {"kind", "KIND", COLUMN_TEXT, true},      {"holder", "HOLDER", COLUMN_TEXT, true},
        {"lease", "LEASE", COLUMN_NUMBER, false}, {NULL, NULL, COLUMN_TEXT, false}};
    struct records records;
    char kind[CHOICE_BYTES];
    struct cell *cells = records_begin_one(&records, columns);
    cell_word(cells++, proven->name);
    cell_number(cells++, proven->token);
    cell_text(cells++, kind_word(kind_of(proven), kind));
    cell_word(cells++, proven->holder);
    cell_number(cells, proven->lease);
    cli_print(&records, NULL, NULL);
}

// Returns EXIT_DONE, or prints an error and returns the exit status.
static enum exit_status verify(const char *voters, const char *text,
                               struct conclave_proven *proven) {
    struct conclave_proof proof;
    conclave_verifier_t *verifier;
    char error[CONCLAVE_ERROR_BYTES];
    if (conclave_verifier_open(voters, &verifier, error) != CONCLAVE_OK)
        return usage_error("%s", error);
    bool is_text = read_proof(text, &proof);
    bool valid = is_text && conclave_verifier_check(verifier, proof.bytes, proof.length, proven) ==
                                CONCLAVE_OK;
    conclave_verifier_close(verifier);
    if (valid) return EXIT_DONE;
    return fail_with(EXIT_REFUSED, "refused", "This is no valid proof: %s.",
                     is_text ? "it was changed or cut off, or it is from another cluster"
                             : "it must be the hexadecimal text of 'conclave proof get'");
}

static bool is_as_demanded(const char *what, const char *proven, const char *demanded) {
    if (!demanded || strcmp(proven, demanded) == 0) return true;
    output_error("refused", "The proof is valid, but its %s is '%s', and not '%s'.", what, proven,
                 demanded);
    return false;
}

// An election or a reader must not pass for the exclusive holder of a lock with the same name.
static bool has_demanded_kind(const struct verifying *verifying,
                              const struct conclave_proven *proven) {
    char found[CHOICE_BYTES], wanted[CHOICE_BYTES];
    unsigned kind = verifying->kind;
    if (kind == KIND_NOT_GIVEN && verifying->name) kind = KIND_EXCLUSIVE;
    return kind == KIND_NOT_GIVEN || (kind == KIND_LOCK && !proven->is_election) ||
           is_as_demanded("kind", kind_word(kind_of(proven), found), kind_word(kind, wanted));
}

// Returns as verify() does.
static enum exit_status check_conditions(const struct verifying *verifying,
                                         const struct conclave_proven *proven) {
    if (!is_as_demanded("name", proven->name, verifying->name) ||
        !has_demanded_kind(verifying, proven) ||
        !is_as_demanded("holder", proven->holder, verifying->holder))
        return EXIT_REFUSED;
    if (proven->token > verifying->above) return EXIT_DONE;
    return fail_with(EXIT_LOST, conclave_status_name(CONCLAVE_STALE_TOKEN),
                     "The proof is valid, but its token %" PRIu64 " is not above %" PRIu64 ".",
                     proven->token, verifying->above);
}

static int run_verify(struct cli *cli, struct args *args) {
    struct verifying verifying = {.voters = "voters.pem", .kind = KIND_NOT_GIVEN};
    struct conclave_proven proven;
    struct words words;
    int ends = cli_read(cli, args, &verifying, &words);
    // A stranger can send "--help" for a proof.
    if (ends == EXIT_DONE && has_conditions(&verifying)) return EXIT_USAGE;
    if (ends >= 0) return ends;
    // An unset variable must not match a proof without a holder.
    if ((verifying.name && !check_name(verifying.name)) ||
        (verifying.holder && !check_name(verifying.holder)))
        return EXIT_USAGE;
    enum exit_status status = verify(verifying.voters, words.word[0], &proven);
    if (status == EXIT_DONE) status = check_conditions(&verifying, &proven);
    if (status == EXIT_DONE) print_proven(&proven);
    return (int)status;
}

// ---------------------------------------------------------------- the subcommands

const struct subcommand subcommand_proof_get = {
    .name = "proof get",
    .words = "NAME TOKEN",
    .summary = "have the nodes sign that a token holds a lock",
    .options =
        (const struct option_spec[]){
            {0, "election", NULL, OPTION_FLAG, 0, 0, 0, "NAME is an election"}, {0}},
    .help = "Prints the proof as one line. A resource can check it without trusting you or any "
            "single node. The cluster must be in the Byzantine mode.",
    .example = "  $ conclave lock disk -- sh -c 'conclave proof get disk $CONCLAVE_TOKEN'\n",
    .exits = 1u << EXIT_LOST,
    .run = run_get,
};

#define AT(field) offsetof(struct verifying, field)
static const struct option_spec verify_options[] = {
    {0, "voters", "FILE", OPTION_TEXT, AT(voters), 0, 0,
     "the cluster's list of voters (default voters.pem)"},
    {0, "name", "NAME", OPTION_TEXT, AT(name), 0, 0, "only a proof for this lock or election"},
    {0, "kind", KINDS, OPTION_CHOICE, AT(kind), 0, 0,
     "only a proof of this kind. leader is for elections, and lock is exclusive or shared "
     "(default: exclusive with --name, otherwise any)"},
    {0, "holder", "IDENTITY", OPTION_TEXT, AT(holder), 0, 0, "only a proof for this holder"},
    {0, "above", "TOKEN", OPTION_NUMBER, AT(above), 0, UINT64_MAX,
     "only a higher token; otherwise exit with status 5"},
    {0},
};

const struct subcommand subcommand_proof_verify = {
    .name = "proof verify",
    .words = "PROOF",
    .summary = "check a proof, without asking the cluster",
    .options = verify_options,
    .help = "Succeeds if the proof is valid and meets all conditions. It then prints the name, the "
            "token, the kind and the holder's identity, with blanks escaped as \\x20. The token "
            "may have lost the lock since, so refuse tokens below the highest one that you have "
            "seen. Write -- before a proof that a client has sent.",
    .example = "  $ conclave proof verify --name disk --holder billing --above 41 -- \"$proof\"\n",
    .exits = 1u << EXIT_LOST | 1u << EXIT_REFUSED,
    .run = run_verify,
};
