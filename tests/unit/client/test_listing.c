// The command line joins the pages that it gets below level 15. This file plays the library.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "conclave/call.h"
#include "conclave_random.h"
#include "listing.h"

#define KEYS 5000u

static struct conclave {
    char names[KEYS][CONCLAVE_NAME_MAX + 1]; // sorted
    uint32_t count, page;
    uint32_t answers;
    uint32_t failing; // number of the answer that is a timeout; 0: none
    uint64_t random;
} fake;
static struct cli cli = {.handle = &fake};

void answer_told(void *context, const struct conclave_result *result) {
    struct answer *answer = context;
    answer->result = *result;
    if (result->status == CONCLAVE_OK) answer->read(answer->context, result);
}

enum conclave_status answer_wait(struct cli *waiting, struct answer *answer,
                                 enum conclave_status started) {
    return answer->result.status;
}

static enum conclave_status answer(conclave_t *c, const char *after, uint32_t max, bool tells_more,
                                   conclave_done_fn done, void *context) {
    static struct conclave_entry keys[KEYS];
    struct conclave_result page = {.entries = keys, .count = c->count, .index = 1000 + c->answers};
    uint32_t i = 0;
    for (; i < c->count && page.listed < c->page && (max == 0 || page.listed < max); i++) {
        if (after && strcmp(c->names[i], after) <= 0) continue;
        keys[page.listed++] = (struct conclave_entry){.name = c->names[i],
                                                      .name_length = (uint32_t)strlen(c->names[i]),
                                                      .value = c->names[i],
                                                      .value_length = 2};
    }
    page.more = tells_more && i < c->count;
    if (++c->answers == c->failing) page.status = CONCLAVE_TIMEOUT;
    done(context, &page);
    memset(keys, 0xee, page.listed * sizeof *keys);
    return CONCLAVE_OK;
}

enum conclave_status conclave_keys_list_start(conclave_t *c,
                                              const struct conclave_list_options *options,
                                              conclave_done_fn done, void *context) {
    return answer(c, options->after, options->max, true, done, context);
}

enum conclave_status conclave_decisions_start(conclave_t *c, const char *prefix, const char *after,
                                              uint32_t max, bool names_only, conclave_done_fn done,
                                              void *context) {
    return answer(c, after, max, true, done, context);
}

enum conclave_status conclave_call(conclave_t *c, const struct conclave_request *decisions,
                                   conclave_done_fn done, void *context) {
    return answer(c, decisions->value, 0, false, done, context);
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

// Among these names are the longest possible ones.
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

static void a_whole_list_is_one_call(void **state) {
    for (uint32_t decisions = 0; decisions < 2; decisions++) {
        store_numbered_keys();
        fake.page = KEYS;
        fake.random = decisions;
        expect_keys(0);
        assert_int_equal(fake.answers, 1);
    }
}

static void a_limit_takes_the_first_keys(void **state) {
    store_numbered_keys();
    expect_keys(100);
    assert_int_equal(fake.answers, 6);
}

static void an_error_leaves_no_pages(void **state) {
    struct listing listing;
    store_numbered_keys();
    fake.failing = 50;
    assert_int_equal(listing_read(&cli, &(struct listing_options){.prefix = ""}, &listing),
                     CONCLAVE_TIMEOUT);
    assert_null(listing.pages);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_is_listed_once_and_in_order),
        cmocka_unit_test(a_whole_list_is_one_call),
        cmocka_unit_test(a_limit_takes_the_first_keys),
        cmocka_unit_test(an_error_leaves_no_pages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
