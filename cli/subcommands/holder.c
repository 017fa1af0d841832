// Describes the program that holds a lease: host, process, user. See subcommands_internal.h.
#include "subcommands_internal.h"

void holder_fill(struct cell *cells, const struct conclave_holder *holder) {
    if (*holder->host) cell_text(&cells[HOLDER_HOST], holder->host);
    if (holder->process) cell_number(&cells[HOLDER_PID], holder->process);
    if (*holder->user) cell_text(&cells[HOLDER_USER], holder->user);
    if (*holder->program) cell_text(&cells[HOLDER_PROGRAM], holder->program);
    if (*holder->note) cell_text(&cells[HOLDER_NOTE], holder->note);
}

static void read_holder(void *cells, const struct conclave_result *result) {
    holder_fill(cells, result->holder);
}

enum conclave_status holder_ask(struct cli *cli, uint64_t lease, struct cell *cells,
                                uint64_t *held) {
    struct answer answer = {.read = read_holder, .context = cells};
    enum conclave_status status =
        lease ? conclave_lease_holder_start(cli->handle, lease, answer_told, &answer)
              : CONCLAVE_NO_LEASE;
    status = answer_wait(cli, &answer, status);
    if (held) *held = answer.result.count;
    return status;
}

struct identities {    // the column that one request for the owners of leases fills
    struct cell *cell; // of the first lease that was asked for
    size_t stride;
    uint32_t asked, told;
};

static void read_identities(void *context, const struct conclave_result *result) {
    struct identities *all = context;
    const char *name = result->value, *end = name + result->value_length;
    for (; all->told < all->asked && name < end; all->told++, name += strlen(name) + 1)
        if (*name) cell_text(&all->cell[all->told * all->stride], name);
}

enum conclave_status holder_identify(struct cli *cli, struct records *records, size_t first,
                                     size_t lease, size_t identity) {
    size_t stride = records->column_count;
    while (first < records->count) {
        uint64_t leases[CONCLAVE_IDENTITIES_AT_ONCE];
        struct cell *cells = &records->cells[first * stride];
        struct identities all = {.cell = &cells[identity], .stride = stride};
        struct answer answer = {.read = read_identities, .context = &all};
        for (; all.asked < CONCLAVE_IDENTITIES_AT_ONCE && first + all.asked < records->count;
             all.asked++)
            leases[all.asked] = cells[all.asked * stride + lease].number;
        enum conclave_status status = answer_wait(
            cli, &answer,
            conclave_lease_identities_start(cli->handle, leases, all.asked, answer_told, &answer));
        if (status == CONCLAVE_TIMEOUT) return status;
        if (all.told == 0) break;
        first += all.told;
    }
    return CONCLAVE_OK;
}

static const char *text_of(const struct cell *cell) {
    return cell->present ? cell->text : "?";
}

char *holder_text(const struct cell *cells) {
    const struct cell *note = &cells[HOLDER_NOTE];
    char *text;
    if (!cells[HOLDER_PID].present)
        return allocated(strdup("a client that does not describe itself"));
    if (asprintf(&text, "%s (process %ju of %s on %s%s%s)", text_of(&cells[HOLDER_PROGRAM]),
                 (uintmax_t)cells[HOLDER_PID].number, text_of(&cells[HOLDER_USER]),
                 text_of(&cells[HOLDER_HOST]), note->present ? ", note: " : "",
                 note->present ? note->text : "") < 0)
        output_no_memory();
    return text;
}
