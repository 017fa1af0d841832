// conclave credentials show: describes a file with credentials. It prints no key.
#include <conclave/access.h>
#include <inttypes.h>
#include <stdio.h>

#include "subcommands.h"

static int run_show(struct cli *cli, const struct words *words) {
    static const struct column columns[] = {{"name", "NAME", COLUMN_TEXT, true},
                                            {"kind", "KIND", COLUMN_TEXT, false},
                                            {"valid_from", "VALID FROM", COLUMN_TEXT, false},
                                            {"valid_until", "VALID UNTIL", COLUMN_TEXT, false},
                                            {"fingerprint", "FINGERPRINT", COLUMN_TEXT, false},
                                            {NULL, NULL, COLUMN_TEXT, false}};
    struct conclave_credentials credentials;
    struct records records;
    char error[CONCLAVE_ERROR_BYTES], text[DATE_BYTES];
    if (conclave_credentials_read(words->word[0], &credentials, error) != CONCLAVE_OK)
        return fail_with(EXIT_SYSTEM, "system", "%s", error);
    struct cell *cells = records_begin_one(&records, columns);
    cell_text(&cells[0], credentials.name);
    cell_text(&cells[1], credentials.is_pre_shared ? "pre-shared" : "certificate");
    cell_text(&cells[2], date_text(credentials.valid_from_s, text));
    cell_text(&cells[3], date_text(credentials.valid_until_s, text));
    (void)snprintf(text, sizeof text, "%016" PRIx64, credentials.fingerprint);
    cell_text(&cells[4], text);
    cli_print(&records, NULL, NULL);
    return EXIT_DONE;
}

const struct subcommand subcommand_credentials_show = {
    .name = "credentials show",
    .words = "FILE",
    .summary = "show the name, the dates and the fingerprint of credentials",
    .help = "FILE can also be a certificate without its key. No key is printed, and no cluster is "
            "contacted. 'conclave identity revoke' takes the fingerprint.",
    .example = "  $ conclave credentials show billing.pem -w table\n",
    .exits = 1u << EXIT_SYSTEM,
    .run_words = run_show,
    .names = NAMES_FILES,
};
