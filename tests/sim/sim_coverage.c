// How often the runs have tried each thing that concerns security, or the holds of locks. Many
// runs must have tried them all, or the rules would hold only because nothing tests them.
#include <stdio.h>

#include "sim_runs.h"

#define ENOUGH_RUNS 100u

static const char *const access_names[SIM_ACCESS_COUNTS] = {
    "changes",     "rotations",    "revoked-retired", "revoked-in-use",  "revoked-fingerprint",
    "denied-role", "denied-lease", "denied-revoked",  "denied-identity", "over-quota"};
static const char *const key_names[SIM_KEY_COUNTS] = {
    "client-tickets", "node-tickets", "secret-links",      "files-read",        "expelled",
    "told-removed",   "robbed",       "forged-from-files", "forged-after-grace"};
static const char *const hold_names[SIM_HOLD_COUNTS] = {"tokens",
                                                        "grants",
                                                        "kept-tokens",
                                                        "kept-grants",
                                                        "without-packet",
                                                        "readers-together",
                                                        "cache-hits",
                                                        "token-writes",
                                                        "grant-writes",
                                                        "large-writes",
                                                        "branches",
                                                        "open-writes",
                                                        "unknown-writes",
                                                        "late-writes",
                                                        "downgrades",
                                                        "downgrades-in-write",
                                                        "upgrades",
                                                        "abandoned",
                                                        "abandoned-upgrades",
                                                        "releases-in-upgrade",
                                                        "second-releases",
                                                        "overdue-releases",
                                                        "notices",
                                                        "handovers",
                                                        "forks",
                                                        "marked-hits",
                                                        "plain-writes",
                                                        "waiting-writes",
                                                        "waiting-expiries",
                                                        "refused-marks",
                                                        "early-marks",
                                                        "marks-after-hold"};
static const char *const delay_names[SIM_DELAYS] = {"channels-aged", "notices", "idle-watches"};
static const char *const act_names[SIM_PATH_ACTS] = {
    "replayed",      "redirected", "swapped", "reflected", "forged-reset",
    "forged-refuse", "relabelled", "cut",     "flipped",   "advanced"};
static const char *const kind_names[SIM_SEALED_KINDS] = {
    "malformed", "inward", "outward", "close",  "open",    "accept",
    "reset",     "refuse", "knock",   "cookie", "tls-ask", "tls-answer"};

// Nodes send no malformed datagrams, and simulated clients close no channels.
#define USUAL_KINDS (~(1u | 1u << SEALED_CLOSE))

// No node holds the feature level in the Byzantine mode.
#define NEED_A_HOLD (1u << SIM_HOLD_EARLY_MARK | 1u << SIM_HOLD_MARK_AFTER_HOLD)
#define RARE_HOLDS  (1u << SIM_HOLD_WAITING_EXPIRY) // a hundred runs have a few, or none
static_assert(SIM_HOLD_COUNTS <= 32, "each count has a bit");

// Returns how many of the required counts are 0.
static uint32_t print_counts(const char *title, const char *const *names, const uint64_t *counts,
                             uint32_t count, uint32_t required) {
    uint32_t missing = 0;
    printf("%-10s", title);
    for (uint32_t i = 0; i < count; i++) {
        bool lacks = counts[i] == 0 && required >> i & 1;
        printf(" %s %s%lu", names[i], lacks ? "MISSING " : "", (unsigned long)counts[i]);
        missing += lacks;
    }
    printf("\n");
    return missing;
}

bool sim_report_coverage(const struct sim_options *options, const struct sim_totals *totals) {
    const struct sim_stats *s = &totals->stats;
    bool usual = !options->open && options->without == 0 && options->faulty_ns >= SIM_FAULTY_NS;
    uint32_t all = usual && totals->runs >= ENOUGH_RUNS ? UINT32_MAX : 0;
    uint32_t missing = print_counts("access", access_names, s->access, SIM_ACCESS_COUNTS, all);
    missing += print_counts("keys", key_names, s->keys, SIM_KEY_COUNTS, options->bft ? 0 : all);
    missing += print_counts("delays", delay_names, s->delays, SIM_DELAYS, all);
    missing += print_counts("path", act_names, s->path_acts, SIM_PATH_ACTS, all);
    missing +=
        print_counts("  took", kind_names, s->path_taken, SIM_SEALED_KINDS, all & USUAL_KINDS);
    missing += print_counts("  sent", kind_names, s->path_sent, SIM_SEALED_KINDS, all);
    missing += print_counts("  searched", (const char *[]){"datagrams"}, &s->searched, 1, all);
    missing += print_counts("holds", hold_names, s->holds, SIM_HOLD_COUNTS,
                            all & ~(RARE_HOLDS | (options->bft ? NEED_A_HOLD : 0)));
    missing +=
        print_counts("packs", (const char *[]){"commands"}, &s->packed, 1, options->bft ? 0 : all);
    missing += print_counts("lists", (const char *[]){"short", "in-parts"}, s->lists, 2, all);
    missing += print_counts("entries", (const char *[]){"interrupted"}, &s->interruptions, 1, all);
    if (missing != 0)
        printf("the runs have never done what is marked MISSING: check what should cause it\n");
    return missing == 0;
}
