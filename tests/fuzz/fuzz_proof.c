// The input is a list of four voters, and then a proof.
#include "fuzz.h"
#include "libraries.h"
#include "voters.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct voter_list list = {.count = BFT_NODES_MIN};
    struct wire_statement statement;
    char error[256];
    size_t first = min_u64(size, voter_list_bytes(&list));
    MUST(openssl_load(error));
    if (voter_list_parse(&list, data, size)) MUST(voter_list_bytes(&list) == size);
    if (voter_list_parse(&list, data, first) &&
        voters_check_proof(&list, data + first, size - first, &statement))
        MUST(statement.cluster == list.cluster &&
             size - first >= sizeof statement + 2 * sizeof(struct wire_signature));
    return 0;
}
