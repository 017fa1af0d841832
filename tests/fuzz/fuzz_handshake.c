// A handshake between a real client and a real node, with an attacker in between. The first byte chooses the
// credentials, and the second one a datagram. The rest is XORed onto that one, or is the key file of the client.
// Neither side may crash or hang, and a ticket must be for the right name and secret.
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "fuzz.h"
#include "parties.h"
#include "private_key.h"

#define ADDRESS 0x200u
#define STEPS   8u

static struct secrets secrets;

static struct handshake_server *open_server(void) {
    char error[256];
    MUST(handshake_read_secrets(parties_file("secret"), &secrets, error));
    return handshake_server_create(
        &(struct handshake_server_options){parties_file("node"), &secrets, PARTIES_CLUSTER, 1},
        error);
}

static void check_pass(const struct held_ticket *held_ticket) {
    struct acceptor *node = parties_node(&parties_secrets, PARTIES_CLUSTER, 1);
    struct ticket ticket;
    MUST(ticket_open(&node->keys, node->options.cipher, &held_ticket->ticket, &ticket));
    MUST(ticket.origin.node == 0 && ticket.identity.name_length == 5 &&
         memcmp(ticket.identity.name, "alice", 5) == 0);
    MUST(memcmp(ticket.secret, held_ticket->secret, sizeof ticket.secret) == 0);
    free(node);
}

static void read_as_key_file(const uint8_t *data, size_t size) {
    char error[256];
    FILE *file = fopen(parties_file("input"), "w");
    MUST(file != NULL && fwrite(data, 1, size, file) == size && fchmod(fileno(file), 0600) == 0 &&
         fclose(file) == 0);
    (void)handshake_check_credentials(parties_file("input"), NULL, error);
    openssl.EVP_PKEY_free(private_key_decode(data, size)); // base64 would hide it from the fuzzer
    openssl.ERR_clear_error();
}

// The gate has checked the head and the cookie.
static void change(struct sealed_tls *datagram, const uint8_t *data, size_t size) {
    const size_t first = offsetof(struct sealed_tls, offset);
    for (size_t i = 0; i < size && first + i < sizeof *datagram; i++)
        ((uint8_t *)datagram)[first + i] ^= data[i];
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct handshake_server *server;
    static struct cipher_random random;
    if (size < 2) return 0;
    if (server == NULL) MUST((server = open_server()) != NULL);
    if (data[0] % 3 == 2) {
        read_as_key_file(data + 2, size - 2);
        return 0;
    }
    struct handshake_client client = {parties_file(data[0] % 3 ? "alice" : "alice-shared"), &random,
                                      parties_send};
    struct handshake_end end;
    handshake_pursue(&client, 1, PARTIES_NODE);
    struct sealed_tls step = {sealed_head(SEALED_COOKIE, client.id)};
    enum handshake_result result = handshake_receive(&client, 1, PARTIES_NODE, &step, &end);
    for (uint32_t i = 0; i < STEPS && result == HANDSHAKE_GOES_ON; i += 2) {
        struct handshake_outcome outcome;
        memcpy(&step, parties_sent.bytes, sizeof step);
        if (data[1] % STEPS == i) change(&step, data + 2, size - 2);
        const struct handshake_ask ask = parties_ask(ADDRESS, (uint64_t)time(NULL));
        if (!handshake_serve(server, &ask, &step, &outcome)) continue;
        if (data[1] % STEPS == i + 1) change(&step, data + 2, size - 2);
        result = handshake_receive(&client, 1, PARTIES_NODE, &step, &end);
    }
    MUST(size > 2 || result == HANDSHAKE_DONE);
    if (result == HANDSHAKE_DONE) check_pass(&end.held_ticket);
    handshake_abandon(&client);
    return 0;
}
