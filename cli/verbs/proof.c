// conclave proof: gets the proof of a lock, and checks one. On the command line, a proof is hexadecimal text.
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "verbs.h"

struct proving {
    bool election;
    const char *voters;
};

static int run_get(struct cli *cli, struct args *args) {
    struct proving proving = {0};
    struct conclave_proof proof;
    struct words words;
    uint64_t token;
    char text[2 * CONCLAVE_PROOF_BYTES + 1] = "";
    int ends = cli_read(cli, args, &proving, &words);
    if (ends >= 0) return ends;
    if (!check_name(words.word[0]) || !parse_number("TOKEN", words.word[1], 1, UINT64_MAX, &token))
        return EXIT_USAGE;
    enum exit_status opened = cli_open_for(cli, words.word[0]);
    if (opened != EXIT_DONE) return (int)opened;
    enum conclave_status status =
        (proving.election ? conclave_proof_of_election
                          : conclave_proof_of_lock)(cli->handle, words.word[0], token, &proof);
    if (status == CONCLAVE_BAD_REQUEST) {
        output_error("usage",
                     "Only a cluster in the Byzantine mode gives proofs, and the credentials must "
                     "have its list of voters. With Raft, use 'conclave check-token'.");
        return EXIT_USAGE;
    }
    if (status != CONCLAVE_OK) return (int)cli_failed(cli, "Cannot get a proof", status);
    for (size_t i = 0; i < proof.length; i++)
        (void)snprintf(text + 2 * i, 3, "%02x", proof.bytes[i]);
    if (output_manner.format == OUTPUT_JSON)
        output_json(json_pack("{s:s}", "proof", text));
    else
        (void)puts(text);
    return EXIT_DONE;
}

// White space is left out, because mail and editors add some.
static bool read_proof(const char *text, struct conclave_proof *proof) {
    uint32_t digits = 0;
    *proof = (struct conclave_proof){0};
    for (; *text != 0; text++) {
        if (isspace((unsigned char)*text)) continue;
        if (!isxdigit((unsigned char)*text) || digits == 2 * CONCLAVE_PROOF_BYTES) return false;
        uint8_t *byte = &proof->bytes[digits++ / 2];
        *byte = (uint8_t)(*byte << 4 | (uint8_t)strtoul((char[]){*text, 0}, NULL, 16));
    }
    proof->length = digits / 2;
    return digits % 2 == 0;
}

static void print_proven(const struct conclave_proven *proven) {
    static const struct column columns[] = {
        {"name", "NAME", COLUMN_TEXT, true},      {"token", "TOKEN", COLUMN_NUMBER, true},
        {"kind", "KIND", COLUMN_TEXT, true},      {"holder", "HOLDER", COLUMN_TEXT, true},
        {"lease", "LEASE", COLUMN_NUMBER, false}, {NULL, NULL, COLUMN_TEXT, false}};
    struct records records;
    records_begin(&records, columns);
    struct cell *cells = records_add(&records);
    cell_text(cells++, proven->name);
    cell_number(cells++, proven->token);
    cell_text(cells++, proven->is_election    ? "leader"
                       : proven->is_exclusive ? "exclusive"
                                              : "shared");
    cell_text(cells++, proven->holder);
    cell_number(cells, proven->lease);
    cli_print(&records, NULL, NULL);
}

static int run_verify(struct cli *cli, struct args *args) {
    struct proving proving = {.voters = "voters.pem"};
    struct conclave_proof proof;
    struct conclave_proven proven;
    struct words words;
    conclave_verifier_t *verifier;
    char error[CONCLAVE_ERROR_BYTES];
    int ends = cli_read(cli, args, &proving, &words);
    if (ends >= 0) return ends;
    if (conclave_verifier_open(proving.voters, &verifier, error) != CONCLAVE_OK) {
        output_error("usage", "%s", error);
        return EXIT_USAGE;
    }
    bool is_text = read_proof(words.word[0], &proof);
    bool valid = is_text && conclave_verifier_check(verifier, proof.bytes, proof.length, &proven) ==
                                CONCLAVE_OK;
    conclave_verifier_close(verifier);
    if (valid)
        print_proven(&proven);
    else
        output_error("refused", "This is no valid proof: %s.",
                     is_text ? "it was changed or cut off, or it is from another cluster"
                             : "it must be the hexadecimal text of 'conclave proof get'");
    return valid ? EXIT_DONE : EXIT_REFUSED;
}

const struct verb verb_proof_get = {
    .name = "proof get",
    .words = "NAME TOKEN",
    .summary = "have the nodes sign that a token holds a lock",
    .options = (const struct option_spec[]){{0, "election", NULL, OPTION_FLAG,
                                             offsetof(struct proving, election), 0, 0,
                                             "NAME is an election"},
                                            {0}},
    .help = "Prints the proof as one line. A resource can check it without trusting you or any "
            "single node. The cluster must be in the Byzantine mode.",
    .example = "  $ conclave lock disk -- sh -c 'conclave proof get disk $CONCLAVE_TOKEN'\n",
    .exits = 1u << EXIT_LOST,
    .run = run_get,
};

const struct verb verb_proof_verify = {
    .name = "proof verify",
    .words = "PROOF",
    .summary = "check a proof, without asking the cluster",
    .options = (const struct option_spec[]){{0, "voters", "FILE", OPTION_TEXT,
                                             offsetof(struct proving, voters), 0, 0,
                                             "the cluster's list of voters (default voters.pem)"},
                                            {0}},
    .help =
        "Prints the name, the token, how it was held, and the holder's identity. The token may "
        "have lost the lock since, so also refuse tokens below the highest one that you have seen.",
    .example = "  $ conclave proof verify --voters cluster/voters.pem \"$proof\"\n",
    .exits = 1u << EXIT_REFUSED,
    .run = run_verify,
};
