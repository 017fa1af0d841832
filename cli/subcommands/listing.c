// Keeps copies of what the library has listed. See listing.h.
#include "listing.h"

#include <conclave/call.h>
#include <stdlib.h>
#include <string.h>

struct listing_reading {
    const struct listing_options *options;
    struct listing *listing;
    struct listing_page **end;
    const struct conclave_entry *last; // NULL: no key so far
    uint64_t listed;
    bool more, lacks_memory;
};

// NULL: out of memory.
static struct listing_page *copy_page(const struct conclave_entry *keys, uint32_t count) {
    size_t bytes = sizeof(struct listing_page) + count * sizeof *keys;
    for (uint32_t i = 0; i < count; i++) bytes += keys[i].name_length + 1 + keys[i].value_length;
    struct listing_page *page = malloc(bytes);
    if (!page) return NULL;
    *page = (struct listing_page){.count = count};
    char *text = (char *)&page->keys[count];
    for (uint32_t i = 0; i < count; i++) {
        page->keys[i] = keys[i];
        page->keys[i].name = text;
        page->keys[i].value = text = mempcpy(text, keys[i].name, keys[i].name_length + 1);
        text = mempcpy(text, keys[i].value, keys[i].value_length);
    }
    return page;
}

static bool continues_decisions(const struct listing_reading *reading) {
    return reading->options->decisions && reading->last;
}

static void keep_page(void *context, const struct conclave_result *result) {
    struct listing_reading *reading = context;
    uint64_t limit = reading->options->limit ?: UINT64_MAX, room = limit - reading->listed;
    uint32_t count = result->listed < room ? result->listed : (uint32_t)room;
    if (reading->listing->revision == 0) reading->listing->revision = result->index;
    reading->listing->total = result->count;
    reading->listed += count;
    reading->more =
        count > 0 && reading->listed < limit && (result->more || continues_decisions(reading));
    if (count == 0) return;
    struct listing_page *page = *reading->end = copy_page(result->entries, count);
    reading->lacks_memory = !page;
    if (!page) return;
    reading->end = &page->next;
    reading->last = &page->keys[count - 1];
}

// Other clients can make decisions with a zero byte in their names. Only conclave_call() can
// continue after such a name.
static enum conclave_status ask_for_page(conclave_t *handle, const struct listing_reading *reading,
                                         struct answer *answer) {
    const struct listing_options *options = reading->options;
    const struct conclave_list_options list = {
        .name = options->prefix,
        .name_length = options->prefix_length,
        .after = reading->last ? reading->last->name : NULL,
        .after_length = reading->last ? reading->last->name_length : 0,
        .max = options->limit ? (uint32_t)(options->limit - reading->listed) : 0,
        .flags = options->names_only ? CONCLAVE_READ_NO_VALUES : 0};
    if (!options->decisions) return conclave_keys_list_start(handle, &list, answer_told, answer);
    if (!continues_decisions(reading))
        return conclave_decisions_start(handle, options->prefix, "", list.max, options->names_only,
                                        answer_told, answer);
    const struct conclave_request range = {.operation = CONCLAVE_OP_RANGE,
                                           .mode = CONCLAVE_RANGE_DECISIONS |
                                                   (options->names_only ? CONCLAVE_RANGE_NAMES : 0),
                                           .name = list.name,
                                           .name_length = list.name_length,
                                           .value = list.after,
                                           .value_length = list.after_length};
    return conclave_call(handle, &range, answer_told, answer);
}

enum conclave_status listing_read(struct cli *cli, const struct listing_options *options,
                                  struct listing *listing) {
    *listing = (struct listing){};
    struct listing_reading reading = {options, listing, &listing->pages};
    enum conclave_status status;
    do {
        struct answer answer = {.read = keep_page, .context = &reading};
        status = answer_wait(cli, &answer, ask_for_page(cli->handle, &reading, &answer));
        if (reading.lacks_memory) status = CONCLAVE_SYSTEM;
    } while (status == CONCLAVE_OK && reading.more);
    if (status != CONCLAVE_OK) listing_free(listing);
    return status;
}

void listing_free(struct listing *listing) {
    for (struct listing_page *page; (page = listing->pages) != NULL; free(page))
        listing->pages = page->next;
}
