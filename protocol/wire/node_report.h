// A report: what a node says about itself for monitoring. It has no names or values of clients.
//
// Clients ask for it with WIRE_OP_REPORT. A node with a status port asks the other members with
// WIRE_REPORT. Later releases may add to its end.
#ifndef CONCLAVE_NODE_REPORT_H
#define CONCLAVE_NODE_REPORT_H

#include <stddef.h>
#include <string.h>

#include "base.h"
#include "conclave_ops.h"

// Flags of WIRE_REPORT. Without a flag, its body is a wire_report. Texts are padded with zeros.
#define WIRE_REPORT_ASK      1u // no body: asks for the other three
#define WIRE_REPORT_SETTINGS 2u // as in the answer to SETTINGS
#define WIRE_REPORT_LINKS    4u // as in the answer to STATUS

enum wire_fill_table { // the tables whose usage (*fill*) a node reports
    WIRE_FILL_SESSIONS,
    WIRE_FILL_LEASES,
    WIRE_FILL_LOCKS,
    WIRE_FILL_CLAIMS,
    WIRE_FILL_KEYS,
    WIRE_FILL_PIECES, // units of memory for values and long names
    WIRE_FILL_DECISIONS,
    WIRE_FILL_IDENTITIES, // and roles
    WIRE_FILL_REVOCATIONS,
    WIRE_FILL_WATCHES, // each node has its own
    WIRE_FILLS,
    WIRE_FILL_RECORDS = WIRE_FILLS, // heads and parts of large values: see wire_report_fill()
    WIRE_ALL_FILLS
};
struct wire_fill {
    uint32_t used, limit;
};

struct wire_pace {      // rates and latencies of the last second, or since the last question
    uint32_t window_ms; // 0: nothing is measured yet
    uint32_t requests_per_s, entries_per_s;
    uint32_t samples; // traced writes. 0: the next two and hop_ns are not known
    uint32_t p50_ns, p99_ns;
    uint32_t disk_p50_ns, disk_p99_ns; // 0: not known
    uint32_t hop_ns[WIRE_HOPS];        // the mean time of each phase of a write
};

struct wire_follower { // a member as its leader sees it
    struct wire_progress progress;
    uint32_t p50_ns, p99_ns; // until it has stored a new entry. 0: not known
};

struct wire_trust {            // zeros without [security]
    uint64_t issuers, trusted; // sets of authorities: above its certificate, and those it accepts
};

enum wire_risk {                     // bits. Only the first group reports them
    WIRE_RISK_BAD_CERTIFICATE = 1,   // the node cannot use what [security] credentials contains now
    WIRE_RISK_FILES_DELETED = 2,     // an open file is no longer in the node's data directory
    WIRE_RISK_DATA_IN_MEMORY = 4,    // in spite of durability = disk
    WIRE_RISK_LISTS_ONLY_ITSELF = 8, // with an empty disk, the node would begin another cluster
    WIRE_RISK_FIRST_START = 16,      // the same, because of conclaved --first-start
    WIRE_RISK_BAD_CONFIG = 32,       // the node's configuration file has got an error
    WIRE_RISK_COPY_ON_WRITE = 64,    // writes to its log need new space
    WIRE_RISK_FILE_LIMIT = 128,      // RLIMIT_FSIZE
    WIRE_RISK_OPEN = 256,            // no security, and an address that other machines can reach
    WIRE_RISK_HOST_NEIGHBOURS = 512, // the kernel's neighbour table was full in the last minute
    WIRE_RISK_OWN_NEIGHBOURS = 1024, // the same for the table of a DPDK port
};
#define WIRE_RISK_LAST WIRE_RISK_OWN_NEIGHBOURS

struct wire_report {
    struct wire_status status;
    struct wire_health health;
    struct wire_certificate certificate; // zeros: it has none
    struct wire_release release;
    uint64_t state_bytes;
    uint16_t refusing; // a bit for each wire_fill_table that has had no room in the last minute
    uint16_t lossy;    // leader: bit i, its link to members.list[i] loses packets
    uint32_t uncommitted_ms; // leader: the age of its oldest entry that is not committed
    struct wire_fill fills[WIRE_FILLS];
    struct wire_pace pace;
    struct wire_members members; // version 0: without addresses
    // For members.list. A follower of Raft says only which ones are silent.
    struct wire_follower followers[WIRE_MEMBERS_MAX];
    struct wire_trust trust;
    uint32_t wall_s;          // with [security]: its machine's clock, since 1970
    uint32_t risks;           // bits of enum wire_risk
    struct wire_fill records; // the usage of WIRE_FILL_RECORDS
    uint32_t backup_age_s;    // since the node has sent the end of a backup. 0: not since its start
    uint32_t last_backup_s;   // the cluster's, since 1970
    // The node's newest token or revision, if that is ahead of its clock (number_clock.h). Or 0.
    uint64_t ahead_number;
};
static_assert(sizeof(struct wire_report) == 1024, "no padding, and it fits a value");

// The result's limit is 0 if the node does not report this table.
static inline struct wire_fill wire_report_fill(const struct wire_report *report,
                                                enum wire_fill_table table) {
    return table == WIRE_FILL_RECORDS ? report->records : report->fills[table];
}

// False: the bytes are not a report. Its other numbers can have any value.
static inline bool wire_report_read(struct wire_report *report, const void *bytes, size_t length) {
    struct wire_report read;
    if (length < sizeof read) return false;
    memcpy(&read, bytes, sizeof read);
    if (read.members.count > WIRE_MEMBERS_MAX) return false;
    *report = read;
    return true;
}

// How long before its end a certificate deserves a warning: a quarter of its lifetime, from an hour
// to 30 days. Tools that renew short certificates do so when a third is left.
static inline uint64_t wire_certificate_notice_s(const struct wire_certificate *certificate) {
    const uint64_t hour_s = 3600, month_s = hour_s * 24 * 30;
    uint64_t lifetime_s = certificate->end_s - min_u64(certificate->begin_s, certificate->end_s);
    return max_u64(min_u64(lifetime_s / 4, month_s), hour_s);
}

// ---------------------------------------------------------------- the answer to WAITS

#define WIRE_WAITS_MAX       8u
#define WIRE_WAIT_NAME_BYTES 112u

struct wire_waited_lock {
    uint32_t waited_ms; // by the first in its queue
    uint32_t waiters, holders;
    uint16_t name_length; // of the whole name. 0: the caller may not read it
    uint16_t reserved;
    uint8_t name[WIRE_WAIT_NAME_BYTES]; // the name's beginning
};
static_assert(WIRE_WAITS_MAX * sizeof(struct wire_waited_lock) == WIRE_VALUE_MAX, "all fit");

struct waited_locks { // the longest wait first
    uint64_t count;
    struct wire_waited_lock list[WIRE_WAITS_MAX];
};

// ---------------------------------------------------------------- the answer to CARD

enum wire_fec { WIRE_FEC_UNKNOWN, WIRE_FEC_OFF, WIRE_FEC_BASER, WIRE_FEC_RS, WIRE_FEC_LLRS };
// rx: the card stops sending when it receives a pause frame. tx: it sends pause frames.
enum wire_pause {
    WIRE_PAUSE_UNKNOWN,
    WIRE_PAUSE_OFF,
    WIRE_PAUSE_RX,
    WIRE_PAUSE_TX,
    WIRE_PAUSE_BOTH
};

#define WIRE_CARD_TEXT_BYTES   64u
#define WIRE_CARD_COUNTERS_MAX 1024u // of one card
#define WIRE_CARD_PAGE         11u   // counters in one answer

// A link of a DPDK port. Texts end with a zero, and are empty if they are not known.
struct wire_card {
    char link[WIRE_CARD_TEXT_BYTES], driver[WIRE_CARD_TEXT_BYTES], firmware[WIRE_CARD_TEXT_BYTES];
    uint32_t speed_mbps; // 0: not known, or the link is down
    uint8_t fec, pause;
    uint16_t counters; // of its driver, in all
};

struct wire_card_page { // the answer ends after the last counter that it has
    struct wire_card card;
    struct wire_card_counter {
        char name[WIRE_CARD_TEXT_BYTES];
        uint64_t value;
    } counters[WIRE_CARD_PAGE];
};
static_assert(sizeof(struct wire_card_page) == 992, "no padding, and it fits a value");

// The field `skip` of a request for this card, with its counters from `first` on. Both count from
// 0.
static inline uint64_t wire_card_place(uint32_t card, uint32_t first) {
    return (uint64_t)card << 32 | first;
}

static inline uint8_t wire_pause_of(bool rx, bool tx) {
    return (uint8_t)(WIRE_PAUSE_OFF + rx + 2 * tx);
}

// NULL: the value is unknown, or from a later release.
static inline const char *wire_fec_name(uint8_t fec) {
    static const char *const names[] = {NULL, "off", "baser", "rs", "llrs"};
    return fec <= WIRE_FEC_LLRS ? names[fec] : NULL;
}

static inline const char *wire_pause_name(uint8_t pause) {
    static const char *const names[] = {NULL, "off", "rx", "tx", "both"};
    return pause <= WIRE_PAUSE_BOTH ? names[pause] : NULL;
}

// Makes a driver's text printable ASCII, and fills the rest of its bytes, at least one, with zeros.
static inline void wire_card_clean(char *text, size_t bytes) {
    size_t length = 0;
    for (; length + 1 < bytes && text[length] != 0; length++)
        if (text[length] < ' ' || text[length] > '~') text[length] = '?';
    memset(text + length, 0, bytes - length);
}

// Returns the number of counters, or -1 if the bytes are no such answer. Cleans the page's texts.
static inline int wire_card_read(struct wire_card_page *page, const void *bytes, size_t length) {
    if (length < sizeof page->card) return -1;
    length = min_u64(length, sizeof *page);
    memcpy(page, bytes, length);
    int count = (int)((length - sizeof page->card) / sizeof *page->counters);
    wire_card_clean(page->card.link, sizeof page->card.link);
    wire_card_clean(page->card.driver, sizeof page->card.driver);
    wire_card_clean(page->card.firmware, sizeof page->card.firmware);
    for (int i = 0; i < count; i++)
        wire_card_clean(page->counters[i].name, sizeof page->counters[i].name);
    return page->card.counters <= WIRE_CARD_COUNTERS_MAX ? count : -1;
}

// What the finding and the log say about a link in the state "deaf", which receives nothing.
#define WIRE_LINK_DEAF_TEXT                                                                        \
    "is deaf: another tool has removed or replaced the XDP program of its interface. Stop that "   \
    "tool, remove its program if it has left one, and restart the node"

#endif
