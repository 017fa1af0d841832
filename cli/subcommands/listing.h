// Reads all keys or decisions with a prefix from one group.
//
// They come in one page, as the state of one revision. Only below feature level 15 are there
// several pages. Each is then correct at its own moment.
#ifndef CONCLAVE_CLI_LISTING_H
#define CONCLAVE_CLI_LISTING_H

#include "cli.h"

struct listing_options {
    const char *prefix; // for decisions, a C string
    size_t prefix_length;
    bool decisions; // instead of keys
    bool names_only;
    uint64_t limit; // list only the first so many keys; 0: all
};

struct listing_page {
    struct listing_page *next;
    uint32_t count; // of `keys`
    // The keys' names and values follow.
    struct conclave_entry keys[];
};

struct listing {
    struct listing_page *pages; // in the order of the names
    uint64_t total;             // keys with the prefix, according to the page that arrived last
    // The revision of the oldest page. A watch from the next revision reports all that is missing.
    uint64_t revision;
};

// Waits until all pages have arrived. After an error the listing has no pages. CONCLAVE_SYSTEM: out
// of memory.
enum conclave_status listing_read(struct cli *cli, const struct listing_options *options,
                                  struct listing *listing);
void listing_free(struct listing *listing);

#endif
