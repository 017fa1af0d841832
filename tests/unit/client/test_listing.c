// Lists of keys that are read in several parts at once. This file plays the library and the
// cluster, and answers requests in a random order.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "conclave/call.h"
#include "conclave_random.h"
#include "listing.h"

#define KEYS       5000u
#define OPERATIONS 8u

struct question {
    char after[CONCLAVE_NAME_MAX + 1];
    conclave_done_fn done;
    void *context;
};

static struct conclave {
    char names[KEYS][CONCLAVE_NAME_MAX + 1]; // sorted
    uint32_t count, page;
    struct question open[OPERATIONS];
    uint32_t open_count, answers, rounds;
    uint32_t failing; // number of the answer that is a timeout; 0: none
    uint64_t random;
} fake;
static struct cli cli = {.handle = &fake};
static uint32_t failures_noted;

void failure_note(struct failure *failure, const struct conclave_result *result) {
    failures_noted += failure == &cli.failure && result->status != CONCLAVE_OK;
}

int conclave_fd(const conclave_t *c) {
    return -1;
}

int conclave_timeout_ms(const conclave_t *c) {
    return 0;
}

enum conclave_status conclave_keys_list_start(conclave_t *c,
                                              const struct conclave_list_options *options,
                                              conclave_done_fn done, void *context) {
    if (c->open_count == OPERATIONS) return CONCLAVE_LIMIT;
    struct question *question = &c->open[c->open_count++];
    *question = (struct question){.done = done, .context = context};
    assert_in_range(options->after_length, 0, CONCLAVE_NAME_MAX);
    memcpy(question->after, options->after, options->after_length);
    return CONCLAVE_OK;
}

enum conclave_status conclave_call(conclave_t *c, const struct conclave_request *decisions,
                                   conclave_done_fn done, void *context) {
    const struct conclave_list_options options = {.after = decisions->value,
                                                  .after_length = decisions->value_length};
    return conclave_keys_list_start(c, &options, done, context);
}

static void answer(conclave_t *c, const struct question *question) {
    struct conclave_entry keys[CONCLAVE_LIST_MAX];
    struct conclave_result page = {.entries = keys, .count = c->count, .index = 1000 + c->answers};
    for (uint32_t i = 0; i < c->count && page.listed < c->page; i++) {
        if (strcmp(c->names[i], question->after) <= 0) continue;
        keys[page.listed++] = (struct conclave_entry){.name = c->names[i],
                                                      .name_length = (uint32_t)strlen(c->names[i]),
                                                      .value = c->names[i],
                                                      .value_length = 2};
    }
    if (++c->answers == c->failing) page.status = CONCLAVE_TIMEOUT;
    question->done(question->context, &page);
}

void conclave_process(conclave_t *c) {
    c->rounds++;
    for (uint32_t left = c->open_count; left > 0; left--) {
        struct question *chosen = &c->open[random_next(&c->random) % c->open_count];
        struct question question = *chosen;
        *chosen = c->open[--c->open_count];
        answer(c, &question);
    }
}

static void store_numbered_keys(void) {
    memset(&fake, 0, sizeof fake);
    fake.page = 19;
    for (; fake.count < KEYS; fake.count++)
        snprintf(fake.names[fake.count], sizeof *fake.names, "k/%09u", fake.count);
}

// Stores a random choice of the names that continue this one, in order.
static void store_tree(char *name, size_t length, uint32_t depth) {
    name[length] = 0;
    if (length > 0 && random_next(&fake.random) % 3 > 0)
        memcpy(fake.names[fake.count++], name, length + 1);
    for (const char *byte = "\x01m\xfe\xff"; *byte && depth > 0; byte++) {
        name[length] = *byte;
        store_tree(name, length + 1, depth - 1);
    }
}

static void expect_keys(uint64_t limit) {
    bool decisions = fake.random % 2;
    struct listing listing;
    assert_int_equal(
        listing_read(
            &cli, &(struct listing_options){.prefix = "", .decisions = decisions, .limit = limit},
            &listing),
        CONCLAVE_OK);
    uint32_t at = 0;
    for (const struct listing_page *page = listing.pages; page; page = page->next) {
        for (uint32_t i = 0; i < page->count; i++, at++) {
            assert_string_equal(page->keys[i].name, fake.names[at]);
            assert_memory_equal(page->keys[i].value, fake.names[at], 2);
        }
    }
    assert_int_equal(at, limit ? limit : fake.count);
    assert_int_equal(listing.total, fake.count);
    assert_int_equal(listing.revision, 1000); // of the first page
    listing_free(&listing);
}

// Among these names are the longest possible ones, and those at which parts are split.
static void each_key_is_listed_once_and_in_order(void **state) {
    for (uint32_t seed = 0; seed < 30; seed++) {
        char name[CONCLAVE_NAME_MAX + 1];
        memset(name, 'x', sizeof name);
        memset(&fake, 0, sizeof fake);
        fake.random = seed;
        fake.page = 1 + seed % 5;
        store_tree(name, seed % 2 ? CONCLAVE_NAME_MAX - 4 : 0, 4);
        expect_keys(0);
    }
}

static void several_pages_are_read_at_once(void **state) {
    store_numbered_keys();
    expect_keys(0);
    assert_in_range(fake.rounds, 1, KEYS / fake.page / 4);
    assert_in_range(fake.answers, 1, KEYS / fake.page * 3 / 2);
}

static void a_limit_takes_the_first_keys(void **state) {
    store_numbered_keys();
    expect_keys(100);
    assert_int_equal(fake.answers, 6);
}

static void an_error_leaves_no_pages_and_no_open_requests(void **state) {
    struct listing listing;
    store_numbered_keys();
    fake.failing = 50;
    assert_int_equal(listing_read(&cli, &(struct listing_options){.prefix = ""}, &listing),
                     CONCLAVE_TIMEOUT);
    assert_null(listing.pages);
    assert_int_equal(fake.open_count, 0);
    assert_int_equal(failures_noted, 1); // later pages would hide its reason
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_is_listed_once_and_in_order),
        cmocka_unit_test(several_pages_are_read_at_once),
        cmocka_unit_test(a_limit_takes_the_first_keys),
        cmocka_unit_test(an_error_leaves_no_pages_and_no_open_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
