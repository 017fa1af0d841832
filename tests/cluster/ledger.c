// ledger: checks that a cluster forgets nothing while its nodes are killed.
//
// One client acquires and releases locks, and remembers every acknowledged result. These rules must
// hold:
//   - Each grant of a name has a larger token than all earlier grants of that name.
//   - At the end, each lock that was not released is still held, with the same token.
//   - The release of a granted lock always succeeds. Otherwise a grant was lost.
//   - A request that was sent several times is executed once. A second execution would find the
//   lock
//     held (acquire) or free (release), and report that.
//   - When the lease is revoked, all locks under it are free.
// If a request gets no reply for a minute, its outcome is unknown, and the result cannot be
// checked. Exit status 0 if all rules hold.
#include <conclave.h>
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "clocks.h"
#include "wire_client.h"

#define NAMES    16u
#define LEASE_MS 120000u // longer than every outage in the tests
#define RENEW_NS (5ull * 1000 * 1000 * 1000)

struct page {
    char name[48];
    uint64_t token; // of the last grant
    bool held;
    bool unknown; // a request had no reply, so this name cannot be checked
};

static struct wire_client *client;
static struct page pages[NAMES];
static uint64_t lease, grants, releases, unknown, errors, longest_ns;
static volatile sig_atomic_t stop;

static void on_signal(int number) {
    (void)number;
    stop = 1;
}

static void wrong(const struct page *page, const char *what, uint64_t expected, uint64_t found) {
    fprintf(stderr, "ledger: %s: %s (%" PRIu64 ", %" PRIu64 ")\n", page->name, what, expected,
            found);
    errors++;
}

static void report_refusal(const struct page *page, const char *what, uint16_t status) {
    fprintf(stderr, "ledger: %s: %s, status %s, last token %" PRIu64 "\n", page->name, what,
            conclave_status_name(status), page->token);
    errors++;
}

// Returns true if there was a reply. Otherwise this name is no longer checked.
static bool answered(struct page *page, const struct wire_reply *reply) {
    if (reply->status != WIRE_UNKNOWN) return true;
    fprintf(stderr, "ledger: %s: no reply for a minute: is a majority of the nodes running?\n",
            page->name);
    page->unknown = true;
    unknown++;
    return false;
}

static void acquire(struct page *page) {
    struct wire_reply reply =
        wire_client_call(client, (struct wire_request){.op = WIRE_OP_LOCK_ACQUIRE, .lease = lease},
                         page->name, NULL);
    if (!answered(page, &reply)) return;
    if (reply.status != WIRE_OK) {
        report_refusal(page, "acquire of a free lock refused", reply.status);
        return;
    }
    if (reply.token <= page->token) wrong(page, "token did not rise", page->token, reply.token);
    page->token = reply.token;
    page->held = true;
    grants++;
}

static void release(struct page *page) {
    struct wire_reply reply =
        wire_client_call(client, (struct wire_request){.op = WIRE_OP_RELEASE, .token = page->token},
                         page->name, NULL);
    if (!answered(page, &reply)) return;
    if (reply.status != WIRE_OK)
        report_refusal(page, "an acknowledged grant is lost", reply.status);
    page->held = false;
    releases++;
}

// Renews or revokes the lease. Returns true if that succeeded.
static bool on_lease(uint16_t op, const char *what) {
    struct wire_reply reply =
        wire_client_call(client, (struct wire_request){.op = op, .lease = lease}, "", NULL);
    if (reply.status == WIRE_OK) return true;
    fprintf(stderr, "ledger: %s of the lease failed: %s\n", what,
            conclave_status_name((enum conclave_status)reply.status));
    errors++;
    return false;
}

static void audit(void) {
    _Alignas(8) uint8_t value[WIRE_VALUE_MAX];
    for (uint32_t i = 0; i < NAMES; i++) {
        if (pages[i].unknown) continue;
        struct wire_reply reply = wire_client_call(
            client, (struct wire_request){.op = WIRE_OP_HOLDERS}, pages[i].name, value);
        if (!answered(&pages[i], &reply)) continue;
        struct wire_claim claim = {0};
        if (reply.value_length >= sizeof claim) memcpy(&claim, value, sizeof claim);
        uint64_t holders = pages[i].held ? 1 : 0;
        uint64_t expected = pages[i].held ? pages[i].token : 0;
        if (reply.status != WIRE_OK)
            report_refusal(&pages[i], "holders cannot be read", reply.status);
        else if (reply.amount != holders)
            wrong(&pages[i], "number of holders: expected, found", holders, reply.amount);
        else if (claim.token != expected)
            wrong(&pages[i], "wrong token: expected, found", expected, claim.token);
    }
}

static void work(uint64_t seconds) {
    uint64_t begun_ns = node_clock_ns(), renewed_ns = begun_ns, now_ns = begun_ns;
    srand(1);
    while (!stop && unknown == 0 && now_ns - begun_ns < seconds * 1000000000ull) {
        struct page *page = &pages[(unsigned)rand() % NAMES];
        if (page->held)
            release(page);
        else
            acquire(page);
        if (now_ns - renewed_ns > RENEW_NS) {
            (void)on_lease(WIRE_OP_LEASE_KEEPALIVE, "renewal");
            renewed_ns = now_ns;
        }
        uint64_t done_ns = node_clock_ns();
        if (done_ns - now_ns > longest_ns) longest_ns = done_ns - now_ns;
        now_ns = done_ns;
    }
}

static bool open_lease(void) {
    struct wire_reply reply = wire_client_call(
        client, (struct wire_request){.op = WIRE_OP_LEASE_GRANT, .amount = LEASE_MS}, "", NULL);
    if (reply.status != WIRE_OK) {
        fprintf(stderr, "ledger: cannot open a lease: %s; is a majority of the nodes running?\n",
                conclave_status_name((enum conclave_status)reply.status));
        return false;
    }
    lease = reply.token;
    for (uint32_t i = 0; i < NAMES; i++) // unique, also among earlier runs
        snprintf(pages[i].name, sizeof pages[i].name, "%sledger/%" PRIu64 "/%u",
                 wire_client_braces(client), lease, i);
    return true;
}

int main(int argc, char **argv) {
    char *end = NULL;
    uint64_t seconds = argc >= 3 ? strtoull(argv[2], &end, 10) : 0;
    if (argc < 3 || argc > 4 || *end != 0) {
        fprintf(stderr,
                "usage: ledger ADDRESS:PORT,... SECONDS [GROUP]\n"
                "Acquires and releases locks for SECONDS or until SIGTERM, then checks them.\n");
        return 2;
    }
    const struct wire_client_options options = {
        .endpoints = argv[1],
        .group = argc == 4 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0,
        .slots = 1,
        .timeout_ns = 60 * SECOND_NS,
        .eager = true};
    char error[256] = "";
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    struct port *port = port_udp_open(&(struct port_udp_options){.buffer_bytes = 1u << 20}, error);
    if (port != NULL) client = wire_client_open(&options, port, error);
    if (client == NULL) {
        fprintf(stderr, "ledger: %s\n", error);
        return 1;
    }
    if (!open_lease()) return 1;
    work(seconds);
    audit();
    if (unknown == 0 && on_lease(WIRE_OP_LEASE_REVOKE, "revocation")) {
        for (uint32_t i = 0; i < NAMES; i++) pages[i].held = false;
        audit();
    }
    const struct wire_client_counts *counts = wire_client_counts(client);
    printf("{\"grants\": %" PRIu64 ", \"releases\": %" PRIu64 ", \"resent\": %" PRIu64
           ", \"longest_ms\": %.1f, \"unknown\": %" PRIu64 ", \"errors\": %" PRIu64 "}\n",
           grants, releases, counts->resent + counts->refused, (double)longest_ns / 1e6, unknown,
           errors);
    wire_client_close(client);
    return errors != 0 || unknown != 0 || grants == 0;
}
