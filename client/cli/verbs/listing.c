// See listing.h. A page starts after the last name of the previous one, so one range of names can
// only be read page by page. To read several pages at a time, this file splits the range into
// *parts*, whenever fewer than READERS are being read.
//
// Nobody knows where the keys are, so the names that have arrived serve as a guide. A part that has
// reached "user/17/mail" keeps the names that begin with "user/1" and gives all later ones to a new
// part. The next time it keeps only "user/17". A bad guess costs one request, and never a key.
#include "listing.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define READERS 32u // or as many operations as the handle allows

struct part { // the names after `after`, up to and including `until`
    struct reading *reading;
    struct part *next; // in the order of the names
    struct listing_page *pages, **end;
    uint32_t reader; // position in reading.readers
    size_t shared;   // all names of its last page begin with the same so many bytes
    char after[CONCLAVE_NAME_MAX + 1];
    char until[CONCLAVE_NAME_MAX + 1]; // "": no end
};

struct reading {
    conclave_t *handle;
    const struct listing_options *options;
    enum conclave_status status;
    struct part *readers[READERS]; // the parts that wait for a page
    uint32_t reader_count;
    uint64_t listed, total, revision;
};

static size_t shared_length(const char *a, const char *b) {
    size_t length = 0;
    while (a[length] && a[length] == b[length]) length++;
    return length;
}

// ---------------------------------------------------------------- reading a part

// False: out of memory.
static bool add_page(struct part *part, const struct conclave_key *keys, uint32_t count) {
    size_t bytes = sizeof(struct listing_page) + count * sizeof *keys;
    for (uint32_t i = 0; i < count; i++) bytes += strlen(keys[i].name) + 1 + keys[i].value_length;
    struct listing_page *page = malloc(bytes);
    if (!page) return false;
    *page = (struct listing_page){.count = count};
    char *text = (char *)&page->keys[count];
    for (uint32_t i = 0; i < count; i++) {
        page->keys[i] = keys[i];
        page->keys[i].name = text;
        page->keys[i].value = text = stpcpy(text, keys[i].name) + 1;
        text = mempcpy(text, keys[i].value, keys[i].value_length);
    }
    *part->end = page;
    part->end = &page->next;
    return true;
}

// How many keys of this page belong into the part.
static uint32_t count_wanted(const struct part *part, const struct conclave_result *page) {
    uint64_t limit = part->reading->options->limit, listed = part->reading->listed;
    uint32_t count = page->listed;
    while (count > 0 && part->until[0] && strcmp(page->keys[count - 1].name, part->until) > 0)
        count--;
    return limit && count > limit - listed ? (uint32_t)(limit - listed) : count;
}

static enum conclave_status ask_for_page(struct part *part);

static enum conclave_status take_page(struct part *part, const struct conclave_result *page) {
    struct reading *reading = part->reading;
    uint32_t count = count_wanted(part, page);
    if (reading->revision == 0) reading->revision = page->index; // all others are asked for later
    reading->total = page->count;
    reading->listed += count;
    if (count == 0) return CONCLAVE_OK;
    const char *last = page->keys[count - 1].name;
    // A name with a zero byte looks shorter than it is, so the next page contains it again.
    if (strcmp(last, part->after) <= 0) return CONCLAVE_OK;
    if (!add_page(part, page->keys, count)) return CONCLAVE_SYSTEM;
    if (count < page->listed || count == page->count) return CONCLAVE_OK;
    part->shared = shared_length(count > 1 ? page->keys[0].name : part->after, last);
    memcpy(part->after, last, strlen(last) + 1);
    return ask_for_page(part);
}

static void on_page(void *context, const struct conclave_result *page) {
    struct part *part = context;
    struct reading *reading = part->reading;
    struct part *moved = reading->readers[--reading->reader_count];
    reading->readers[moved->reader = part->reader] = moved;
    if (reading->status == CONCLAVE_OK) reading->status = page->status;
    if (reading->status == CONCLAVE_OK) reading->status = take_page(part, page);
}

static enum conclave_status ask_for_page(struct part *part) {
    struct reading *reading = part->reading;
    const struct listing_options *options = reading->options;
    enum conclave_status status =
        (options->decisions ? conclave_decisions_start : conclave_range_start)(
            reading->handle, options->prefix, part->after, 0, options->names_only, on_page, part);
    if (status == CONCLAVE_OK) reading->readers[part->reader = reading->reader_count++] = part;
    return status;
}

// ---------------------------------------------------------------- splitting

// The part can be split at the first so many bytes of `after`, followed by the highest byte. That
// name lies between `after` and `until`. SIZE_MAX: too few keys seem to be left.
static size_t split_length(const struct part *part) {
    size_t length = 1 + (part->until[0] ? shared_length(part->after, part->until)
                                        : strlen(part->reading->options->prefix));
    return length <= part->shared && part->after[length] != '\xff' ? length : SIZE_MAX;
}

// Splits the part that seems to be the largest. False: that is not possible now.
static bool split_a_part(struct reading *reading) {
    if (reading->reader_count == READERS || reading->status != CONCLAVE_OK) return false;
    struct part *part = NULL;
    size_t length = CONCLAVE_NAME_MAX;
    for (uint32_t i = 0; i < reading->reader_count; i++) {
        if (split_length(reading->readers[i]) >= length) continue;
        part = reading->readers[i];
        length = split_length(part);
    }
    struct part *rest = part ? malloc(sizeof *rest) : NULL;
    if (!rest) return false;
    *rest = (struct part){.reading = reading, .next = part->next, .end = &rest->pages};
    memcpy(rest->after, part->after, length);
    rest->after[length] = '\xff';
    memcpy(rest->until, part->until, sizeof rest->until);
    if (ask_for_page(rest) != CONCLAVE_OK) {
        free(rest);
        return false;
    }
    memcpy(part->until, rest->after, sizeof part->until);
    part->next = rest;
    return true;
}

// ---------------------------------------------------------------- the whole listing

// Moves the pages of all later parts to the first one, and frees those parts.
static void join_parts(struct part *first) {
    for (struct part *part; (part = first->next) != NULL; free(part)) {
        *first->end = part->pages;
        if (part->pages) first->end = part->end;
        first->next = part->next;
    }
}

enum conclave_status listing_read(conclave_t *handle, const struct listing_options *options,
                                  struct listing *listing) {
    struct reading reading = {.handle = handle, .options = options};
    struct part first = {.reading = &reading, .end = &first.pages};
    reading.status = ask_for_page(&first);
    while (reading.reader_count > 0) {
        struct pollfd socket = {.fd = conclave_fd(handle), .events = POLLIN};
        (void)poll(&socket, 1, conclave_timeout_ms(handle));
        conclave_process(handle);
        // With a limit, later parts might be read in vain.
        while (options->limit == 0 && split_a_part(&reading)) continue;
    }
    join_parts(&first);
    *listing = (struct listing){
        .pages = first.pages, .total = reading.total, .revision = reading.revision};
    if (reading.status != CONCLAVE_OK) listing_free(listing);
    return reading.status;
}

void listing_free(struct listing *listing) {
    for (struct listing_page *page; (page = listing->pages) != NULL; free(page))
        listing->pages = page->next;
}
