// See holder.h.
#include "holder.h"

#include <stdio.h>
#include <string.h>

#include "cli.h"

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

static const char *text_of(const struct cell *cell) {
    return cell->present ? cell->text : "?";
}

char *holder_text(const struct cell *cells) {
    const struct cell *note = &cells[HOLDER_NOTE];
    char *text = NULL;
    if (!cells[HOLDER_PID].present)
        text = strdup("a client that does not describe itself");
    else if (asprintf(&text, "%s (process %ju of %s on %s%s%s)", text_of(&cells[HOLDER_PROGRAM]),
                      (uintmax_t)cells[HOLDER_PID].number, text_of(&cells[HOLDER_USER]),
                      text_of(&cells[HOLDER_HOST]), note->present ? ", note: " : "",
                      note->present ? note->text : "") < 0)
        text = NULL;
    if (!text) output_no_memory();
    return text;
}
