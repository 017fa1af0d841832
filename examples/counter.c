// A counter that hands out numbers: no two processes ever get the same one.
//
//     ./counter & ./counter &
//
// The program reserves ten numbers at a time, so nine out of ten cost no packet. If a process dies
// or an answer is lost, the numbers have a gap. To avoid gaps, increment the counter and write the
// numbered item in one transaction (conclave_transact()).
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BLOCK 10

struct numbers {
    int64_t next, end;
};

static enum conclave_status take_number(conclave_t *c, struct numbers *numbers, int64_t *number) {
    if (numbers->next == numbers->end) {
        int64_t sum = 0;
        enum conclave_status status = conclave_add(c, "invoices", BLOCK, &sum);
        if (status != CONCLAVE_OK) return status; // _UNKNOWN: ten may be lost, none repeats
        *numbers = (struct numbers){.next = sum - BLOCK + 1, .end = sum + 1};
    }
    *number = numbers->next++;
    return CONCLAVE_OK;
}

int main(void) {
    char error[CONCLAVE_ERROR_BYTES];
    struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS")};
    struct numbers numbers = {0};
    int64_t number = 0;
    enum conclave_status status = CONCLAVE_OK;
    conclave_t *c = NULL;
    if (conclave_open(&options, &c, error) != CONCLAVE_OK) return fprintf(stderr, "%s\n", error), 1;

    for (int i = 0; i < 3 && status == CONCLAVE_OK; i++) {
        status = take_number(c, &numbers, &number);
        if (status == CONCLAVE_OK) printf("invoice %" PRId64 "\n", number);
    }
    if (status != CONCLAVE_OK) fprintf(stderr, "%s\n", conclave_status_sentence(status));
    conclave_close(c);
    return status == CONCLAVE_OK ? 0 : 1;
}
