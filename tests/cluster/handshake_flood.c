// handshake_flood: many clients at 127.0.0.2 begin their handshakes with a node at once, and then
// one client at 127.0.0.3.
//
// That one must get its ticket before most of the others get an answer. The process may lose the CPU at any time, so
// it has several tries. It prints the results of each.
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "base.h"
#include "handshake.h"
#include "handshake_queue.h"

#define CROWD    (2 * HANDSHAKE_QUEUE_STEPS)
#define TRIES    20
#define QUIET_MS 300
#define NODE     1 // there is only one, and each socket is connected to it

static struct cipher_random random_numbers;
static struct sealed_tls first_steps[CROWD];
static uint32_t held;

static void require(bool good, const char *what) {
    if (good) return;
    fprintf(stderr, "handshake_flood: %s\n", what);
    exit(1);
}

static uint64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static int connect_from(const char *host, uint16_t port) {
    const struct sockaddr_in own = {AF_INET, 0, {inet_addr(host)}},
                             node = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_DGRAM, 0), room = 1 << 20;
    require(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room) == 0 &&
                bind(fd, (const void *)&own, sizeof own) == 0 &&
                connect(fd, (const void *)&node, sizeof node) == 0,
            "no socket");
    return fd;
}

static bool receive(int fd, int timeout_ms, struct sealed_tls *datagram) {
    return poll(&(struct pollfd){fd, POLLIN}, 1, timeout_ms) == 1 &&
           recv(fd, datagram, sizeof *datagram, 0) > 0;
}

static void send_now(void *fd, uint64_t to, const void *bytes, uint32_t length) {
    (void)send(*(int *)fd, bytes, length, 0);
}

static void hold_first_step(void *fd, uint64_t to, const void *bytes, uint32_t length) {
    if (sealed_kind_of(bytes, length) == SEALED_TLS_ASK)
        memcpy(&first_steps[held++], bytes, length);
    else
        send_now(fd, to, bytes, length);
}

static enum handshake_result step(struct handshake_client *client) {
    struct sealed_tls datagram;
    struct handshake_end end;
    if (client->id == 0 || !receive(*(int *)client->context, 20, &datagram)) {
        handshake_pursue(client, now_ns(), NODE);
        return HANDSHAKE_GOES_ON;
    }
    enum handshake_result result = handshake_receive(client, now_ns(), NODE, &datagram, &end);
    require(result != HANDSHAKE_FAILED, end.error);
    return result;
}

static uint32_t count_answers(int fd, int timeout_ms) {
    struct sealed_tls datagram;
    uint32_t count = 0;
    while (receive(fd, timeout_ms, &datagram)) count++;
    return count;
}

static bool overtakes(const char *credentials, uint16_t port) {
    int crowd = connect_from("127.0.0.2", port), own = connect_from("127.0.0.3", port);
    for (held = 0; held < CROWD;) {
        struct handshake_client one = {credentials, &random_numbers, hold_first_step, &crowd};
        while (one.talk == NULL) (void)step(&one);
        handshake_abandon(&one);
    }
    for (uint32_t i = 0; i < CROWD; i++)
        send_now(&crowd, NODE, &first_steps[i], sizeof *first_steps);
    struct handshake_client client = {credentials, &random_numbers, send_now, &own};
    uint64_t began_ns = now_ns();
    while (step(&client) != HANDSHAKE_DONE) continue;
    uint64_t took_ms = (now_ns() - began_ns) / MS_NS;
    uint32_t before = count_answers(crowd, 0), after = count_answers(crowd, QUIET_MS);
    printf("a ticket after %ju ms; %u of the others got an answer before it, and %u after it\n",
           (uintmax_t)took_ms, before, after);
    close(crowd);
    close(own);
    return before < after;
}

int main(int argc, char **argv) {
    if (argc != 3) return fprintf(stderr, "usage: handshake_flood PORT CREDENTIALS\n"), 2;
    char error[256];
    require(handshake_check_credentials(argv[2], NULL, error), error); // this also loads OpenSSL
    require(getrandom(random_numbers.seed, CIPHER_SECRET_BYTES, 0) > 0, "no random numbers");
    for (int i = 0; i < TRIES; i++)
        if (overtakes(argv[2], (uint16_t)strtoul(argv[1], NULL, 10))) return 0;
    require(false, "the client had to wait for those at the other address");
}
