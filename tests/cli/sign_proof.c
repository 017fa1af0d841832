// Prints a proof as `conclave proof get` would, without a cluster. The voters are always the same,
// and their list is written to voters.pem unless that file exists.
//
//   sign_proof NAME TOKEN exclusive|shared|leader HOLDER
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "authority.h"
#include "conclave_ops.h"
#include "libraries.h"

#define CLUSTER 7u
#define LEASE   9u
#define SIGNERS 2u

static struct new_voters voters = {.list = {CLUSTER, BFT_NODES_MIN}};
static struct {
    struct wire_statement statement;
    struct wire_signature signatures[SIGNERS];
} proof;

static bool make_voters(char error[256]) {
    if (!openssl_load(error)) return false;
    for (uint16_t i = 0; i < BFT_NODES_MIN; i++) {
        memset(voters.secrets[i], i + 1, sizeof voters.secrets[i]);
        if (!voter_make(&voters.list.voters[i], i + 1, voters.secrets[i])) return false;
    }
    return access("voters.pem", F_OK) == 0 ||
           authority_write_voter(&voters, 0, "voters.pem", error);
}

static void state(const char *name, const char *token, const char *kind, const char *holder) {
    struct wire_statement *statement = &proof.statement;
    *statement = (struct wire_statement){
        .magic = WIRE_STATEMENT_MAGIC,
        .cluster = CLUSTER,
        .token = strtoull(token, NULL, 10),
        .lease = holder[0] != 0 ? LEASE : 0,
        .space = strcmp(kind, "leader") == 0 ? WIRE_SPACE_ELECTION : WIRE_SPACE_LOCK,
        .mode = strcmp(kind, "shared") == 0 ? WIRE_MODE_SHARED : WIRE_MODE_EXCLUSIVE,
        .name_length = (uint8_t)strnlen(name, sizeof statement->name)};
    memcpy(statement->name, name, statement->name_length);
    memcpy(statement->holder, holder, strnlen(holder, sizeof statement->holder));
}

static bool sign(void) {
    for (uint32_t i = 0; i < SIGNERS; i++) {
        struct voter_keys keys;
        memcpy(keys.secret, voters.secrets[i], sizeof keys.secret);
        proof.signatures[i].node = voters.list.voters[i].id;
        if (!voter_sign(&keys, &proof.statement, sizeof proof.statement, proof.signatures[i].bytes))
            return false;
    }
    return true;
}

int main(int count, char **words) {
    char error[256] = "not enough memory";
    if (count != 5) {
        (void)fputs("usage: sign_proof NAME TOKEN exclusive|shared|leader HOLDER\n", stderr);
        return 2;
    }
    state(words[1], words[2], words[3], words[4]);
    if (!make_voters(error) || !sign()) {
        (void)fprintf(stderr, "sign_proof: %s\n", error);
        return 1;
    }
    for (size_t i = 0; i < sizeof proof; i++) (void)printf("%02x", ((const uint8_t *)&proof)[i]);
    (void)putchar('\n');
    return 0;
}
