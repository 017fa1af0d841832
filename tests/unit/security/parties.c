// See parties.h.
#include "parties.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "authority.h"
#include "libraries.h"
#include "pem.h"
#include "wire.h"

struct datagram parties_sent;
uint32_t parties_sent_count;
const struct secrets parties_secrets = {1, {"the secret of the test's cluster"}};

void parties_send(void *context, uint64_t to, const void *bytes, uint32_t length) {
    parties_sent_count++;
    parties_sent.to = to;
    parties_sent.length = length;
    memmove(parties_sent.bytes, bytes, length);
}

struct cipher *parties_cipher(void) {
    static struct cipher *cipher;
    char error[256];
    if (cipher == NULL && (cipher = cipher_create(CIPHER_FASTEST, error)) == NULL) abort();
    return cipher;
}

static void *zeroed(size_t bytes) {
    bytes = (bytes + 63) & ~(size_t)63;
    return memset(aligned_alloc(64, bytes), 0, bytes);
}

struct acceptor *parties_node(const struct secrets *secrets, uint64_t cluster, uint8_t seed) {
    struct acceptor *node = zeroed(sizeof *node + acceptor_bytes(PARTIES_CHANNELS));
    acceptor_begin(
        node, node + 1,
        &(struct acceptor_options){
            cluster, 0, 1, seed, PARTIES_CHANNELS, {seed}, parties_cipher(), parties_send});
    for (uint32_t i = 0; i < secrets->count; i++)
        node->keys.list[node->keys.count++] = ticket_key_of_secret(secrets->list[i], cluster);
    node->wall_s = PARTIES_WALL_S;
    return node;
}

struct dialer *parties_client(struct acceptor *node, const char *name, uint64_t valid_s,
                              uint8_t seed) {
    struct dialer *client = zeroed(sizeof *client);
    struct ticket ticket = {PARTIES_WALL_S + valid_s, .origin.version = TICKET_VERSION,
                            .identity.name_length = (uint8_t)strlen(name)};
    struct held_ticket held_ticket;
    memcpy(ticket.identity.name, name, strlen(name));
    client->cipher = parties_cipher();
    client->random.seed[1] = seed;
    client->send = parties_send;
    ticket_issue(&node->keys.list[0], client->cipher, &client->random, ticket, &held_ticket);
    dialer_set_ticket(client, 0, &held_ticket);
    return client;
}

struct datagram parties_frame(uint64_t number) {
    struct datagram frame = {0};
    struct wire_writer writer;
    wire_begin(&writer, frame.bytes, WIRE_FRAME_MAX, PARTIES_CLUSTER, 0, 0);
    struct wire_request *request = wire_add(&writer, WIRE_REQUEST, 0, sizeof *request);
    request->op = WIRE_OP_STATUS;
    request->sequence = number;
    frame.length = wire_finish(&writer);
    return frame;
}

struct datagram parties_connect(struct acceptor *node, struct dialer *client, uint64_t address,
                                uint64_t now_ns) {
    struct datagram step = parties_frame(1);
    (void)dialer_seal(client, now_ns, PARTIES_ANY_NODE, step.bytes, step.length, step.bytes);
    step = parties_sent;
    (void)acceptor_on_open(node, now_ns, address, (const struct sealed_open *)step.bytes);
    step = parties_sent;
    (void)dialer_receive(client, now_ns, PARTIES_NODE, step.bytes, step.length);
    return parties_sent;
}

static const char *seal_ticket(void *context, const struct ticket *ticket, uint16_t node,
                               struct handshake_grant *grant) {
    static struct cipher_random random;
    const struct ticket_key key = ticket_key_of_secret(parties_secrets.list[0], PARTIES_CLUSTER);
    ticket_seal(&key, parties_cipher(), &random, ticket, &grant->ticket);
    if (ticket->origin.node != 0)
        memcpy(grant->extra, PARTIES_EXTRA, grant->extra_bytes = sizeof PARTIES_EXTRA);
    return NULL;
}

struct handshake_ask parties_ask(uint64_t address, uint64_t wall_s) {
    return (struct handshake_ask){address, address >> 16, wall_s, seal_ticket};
}

#define SHAKE_STEP_NS 25000000ull
enum handshake_result parties_shake(struct parties_shake *shake, struct handshake_outcome *outcome,
                                    struct handshake_end *end) {
    const struct handshake_ask asked = parties_ask(0x200, (uint64_t)time(NULL) + shake->ahead_s);
    enum handshake_result result = HANDSHAKE_GOES_ON;
    parties_sent.length = 0;
    for (uint64_t now_ns = SHAKE_STEP_NS; result == HANDSHAKE_GOES_ON || parties_sent.length > 0;
         now_ns += SHAKE_STEP_NS, shake->lost >>= 2) {
        if (now_ns >= 40 * SHAKE_STEP_NS) abort();
        if (parties_sent.length == 0) handshake_pursue(&shake->client, now_ns, PARTIES_NODE);
        struct datagram step = parties_sent;
        struct sealed_tls *ask = (struct sealed_tls *)step.bytes;
        struct handshake_outcome one = {0};
        parties_sent.length = 0;
        if (shake->lost & 1) continue;
        if (ask->head.kind == SEALED_KNOCK) {
            ask->head.kind = SEALED_COOKIE;
            ask->head.flags = ask->cookie[0] & SEALED_BETWEEN_NODES;
        } else if (!handshake_serve(shake->server, &asked, ask, &one)) {
            abort();
        }
        if (one.result != HANDSHAKE_GOES_ON) *outcome = one;
        if (!(shake->lost & 2) && result == HANDSHAKE_GOES_ON)
            result = handshake_receive(&shake->client, now_ns, PARTIES_NODE, ask, end);
    }
    return result;
}

// ---------------------------------------------------------------- key files

uint32_t parties_block(const char *name, const char *type, uint8_t bytes[HANDSHAKE_USER_MAX]) {
    FILE *file = fopen(parties_file(name), "r");
    char text[2 * HANDSHAKE_USER_MAX];
    struct pem_text rest = {text, text + fread(text, 1, sizeof text, file)};
    fclose(file);
    for (struct pem_block block; pem_next(&rest, &block) == PEM_BLOCK;) {
        if (strcmp(block.name, type) != 0) continue;
        memcpy(bytes, block.bytes, block.length);
        return (uint32_t)block.length;
    }
    return 0;
}

static char directory[256];

static void remove_files(void) {
    DIR *files = opendir(directory);
    for (const struct dirent *file; (file = readdir(files)) != NULL;)
        unlinkat(dirfd(files), file->d_name, 0);
    closedir(files);
    rmdir(directory);
}

static void make_files(void) {
    const struct authority_parameters node = {NULL, 1, 86400}, alice = {"alice", 0, 86400};
    char error[256] = "";
    snprintf(directory, sizeof directory, "%s/conclave-keys-XXXXXX",
             getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
    if (mkdtemp(directory) != NULL && atexit(remove_files) == 0 &&
        authority_new_secret(parties_file("secret"), error) &&
        authority_new(parties_file("authority"), PARTIES_CLUSTER, error) &&
        authority_certify(parties_file("authority"), &node, parties_file("node"), error) &&
        authority_certify(parties_file("authority"), &alice, parties_file("alice"), error) &&
        authority_pre_share(parties_file("secret"), &alice, parties_file("alice-shared"), error))
        return;
    fprintf(stderr, "cannot make key files in %s: %s\n", directory, error);
    abort();
}

const char *parties_file(const char *name) {
    static char paths[4][300];
    static uint32_t next;
    if (directory[0] == 0) make_files();
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], "%s/%s", directory, name);
    return path;
}
