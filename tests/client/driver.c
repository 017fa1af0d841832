// Runs the operations of drivers.py with the public API of libconclave.
//
// A request is a line with its word and the number of its steps, and then a line for each step:
// kind, flags, relation or how, the two numbers, the name and the value. The fences and the version
// of a put or delete are steps too. The answer is a line of JSON. Bytes are an x and hex digits.
#include <conclave.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static conclave_t *handle;
static struct conclave_step steps[CONCLAVE_STEPS_MAX];
static char *lines[CONCLAVE_STEPS_MAX];

static int digit(char c) {
    return c <= '9' ? c - '0' : c - 'a' + 10;
}

// Decodes the next word in its place.
static const void *take_bytes(char **at, size_t *length) {
    char *bytes = strchr(*at, 'x');
    *length = strcspn(bytes + 1, " \n") / 2;
    *at = bytes + 1 + 2 * *length;
    for (size_t i = 0; i < *length; i++)
        bytes[i] = (char)(digit(bytes[1 + 2 * i]) << 4 | digit(bytes[2 + 2 * i]));
    return bytes;
}

static void read_step(size_t index) {
    struct conclave_step *step = memset(&steps[index], 0, sizeof *step);
    size_t room = 0;
    if (getline(&lines[index], &room, stdin) < 0) exit(2);
    char *at = lines[index];
    step->kind = (uint8_t)strtoul(at, &at, 10);
    step->flags = (uint8_t)strtoul(at, &at, 10);
    step->relation = (uint8_t)strtoul(at, &at, 10);
    step->version = strtoull(at, &at, 10);
    step->addend = strtoll(at, &at, 10);
    step->name = take_bytes(&at, &step->name_length);
    step->value = take_bytes(&at, &step->value_length);
}

static void print_bytes(const char *field, const void *bytes, size_t length) {
    printf("\"%s\": \"x", field);
    for (const unsigned char *at = bytes; length > 0; length--, at++) {
        putchar_unlocked("0123456789abcdef"[*at >> 4]);
        putchar_unlocked("0123456789abcdef"[*at & 15]);
    }
    printf("\", ");
}

static void print_number(const char *field, uint64_t number) {
    printf("\"%s\": %" PRIu64 ", ", field, number);
}

static void print_item(bool first, const void *name, size_t name_length, const void *value,
                       size_t value_length) {
    printf(first ? "{" : ", {");
    print_bytes("name", name, name_length);
    print_bytes("value", value, value_length);
}

static void end_object(enum conclave_status status) {
    printf("\"status\": \"%s\"}", conclave_status_name(status));
}

static enum conclave_status run_get(size_t count) {
    const struct conclave_entry *key;
    enum conclave_status status =
        conclave_key_get(handle, steps->name, steps->name_length, CONCLAVE_READ_DEADLINE, &key);
    if (!key) return status;
    print_bytes("value", key->value, key->value_length);
    print_number("version", key->version);
    print_number("revision", key->modified);
    print_number("lease", key->lease);
    print_number("deadline", key->deadline_ms);
    conclave_free(key);
    return status;
}

static enum conclave_status run_write(size_t count) {
    const struct conclave_step *action = &steps[count - 1];
    struct conclave_write_options options = {.fences = steps,
                                             .fence_count = count - 1,
                                             .lease = action->lease,
                                             .ttl_ms = action->ttl_ms,
                                             .how = (enum conclave_put)action->how};
    if (count > 1 && action[-1].kind == CONCLAVE_IF_VERSION)
        options.version = steps[--options.fence_count].version;
    struct conclave_written written = {0};
    enum conclave_status status =
        action->kind == CONCLAVE_DO_PUT
            ? conclave_key_put(handle, action->name, action->name_length, action->value,
                               action->value_length, &options, &written)
            : conclave_key_delete(handle, action->name, action->name_length, &options, &written);
    print_number("version", written.version);
    print_number("revision", written.revision);
    return status;
}

static enum conclave_status run_txn(size_t count) {
    const struct conclave_result *result;
    enum conclave_status status = conclave_transact(handle, steps, count, &result);
    if (!result) return status;
    print_number("succeeded", result->succeeded);
    print_number("step", result->step);
    print_number("changed", result->count);
    print_number("revision", result->revision);
    printf("\"items\": [");
    for (uint32_t i = 0; i < result->listed; i++) {
        const struct conclave_txn_result *action = &result->results[i];
        print_item(i == 0, "", 0, action->value, action->value_length);
        print_number("version", action->version);
        printf("\"sum\": %" PRId64 ", ", action->sum);
        end_object(action->status);
    }
    printf("], ");
    conclave_free(result);
    return status;
}

// The step has a prefix, or a range if it has a value.
static enum conclave_status run_list(size_t count) {
    char after[CONCLAVE_NAME_MAX];
    struct conclave_list_options options = {.name = steps->name,
                                            .name_length = steps->name_length,
                                            .end = steps->value_length ? steps->value : NULL,
                                            .end_length = steps->value_length,
                                            .after = after};
    enum conclave_status status = CONCLAVE_OK;
    printf("\"items\": [");
    for (bool more = true; more;) {
        const struct conclave_result *page;
        status = conclave_keys_list(handle, &options, &page);
        more = status == CONCLAVE_OK && page->more;
        for (uint32_t i = 0; status == CONCLAVE_OK && i < page->listed; i++) {
            const struct conclave_entry *key = &page->entries[i];
            print_item(options.after_length == 0, key->name, key->name_length, key->value,
                       key->value_length);
            end_object(CONCLAVE_OK);
            memcpy(after, key->name, options.after_length = key->name_length);
        }
        conclave_free(page);
    }
    printf("], ");
    return status;
}

struct watch {
    uint64_t events;
    enum conclave_status status;
};

static void on_event(void *context, const struct conclave_event *event) {
    struct watch *watch = context;
    print_item(watch->events++ == 0, event->name, event->name_length, event->value,
               event->value_length);
    end_object(CONCLAVE_OK);
}

static void on_end(void *context, enum conclave_status status, uint64_t revision) {
    ((struct watch *)context)->status = status;
}

static enum conclave_status run_watch(size_t count) {
    struct watch watch = {0};
    const struct conclave_keys_watch_options options = {.name = steps->name,
                                                        .name_length = steps->name_length,
                                                        .prefix = true,
                                                        .present = true,
                                                        .on_event = on_event,
                                                        .on_end = on_end,
                                                        .context = &watch};
    uint64_t id = 0;
    printf("\"items\": [");
    watch.status = conclave_keys_watch(handle, &options, &id);
    while (watch.status == CONCLAVE_OK && watch.events < steps->count) conclave_pump(handle, 1);
    (void)conclave_watch_close(handle, id);
    printf("], ");
    return watch.status;
}

int main(void) {
    static const struct {
        const char *word;
        enum conclave_status (*run)(size_t count);
    } operations[] = {{"get ", run_get}, {"put ", run_write}, {"del ", run_write},
                      {"txn ", run_txn}, {"list ", run_list}, {"watch ", run_watch}};
    char line[CONCLAVE_ERROR_BYTES];
    const struct conclave_options options = {.endpoints = getenv("CONCLAVE_ENDPOINTS"),
                                             .timeout_ms = 90000};
    if (conclave_open(&options, &handle, line) != CONCLAVE_OK) return puts(line), 2;
    while (fgets(line, sizeof line, stdin)) {
        size_t which = 0, count = strtoul(strchr(line, ' '), NULL, 10);
        while (strncmp(line, operations[which].word, strlen(operations[which].word)) != 0) which++;
        for (size_t i = 0; i < count; i++) read_step(i);
        printf("{");
        end_object(operations[which].run(count));
        printf("\n");
        if (fflush(stdout) != 0) return 2;
        for (size_t i = 0; i < count; i++) {
            free(lines[i]);
            lines[i] = NULL;
        }
    }
    conclave_close(handle);
    return 0;
}
