// Redis' commands for keys, with their arguments, patterns and scripts. Each gives exactly one reply. The input is also
// a stored collection, since native clients can write anything.
#include "fuzz.h"
#include "redis/data/watchdog.h"
#include "redis/service/service.h"

static uint64_t now_ns(void *context) {
    return 1;
}

static void skip_reply(struct bytes *rest) {
    for (int64_t left = 1, number; left > 0; left--) {
        const uint8_t *end = rest->length > 0 ? memchr(rest->data, '\n', rest->length) : NULL;
        MUST(end != NULL && end - rest->data >= 2 && end[-1] == '\r');
        struct bytes line = bytes_head(*rest, (size_t)(end - rest->data) - 1);
        *rest = bytes_after(*rest, line.length + 2);
        if (strchr("$=*~%", line.data[0]) == NULL) continue;
        MUST(number_read_integer(bytes_after(line, 1), &number));
        if (number >= 0 && strchr("$=", line.data[0]) != NULL) {
            MUST((size_t)number + 2 <= rest->length && rest->data[number] == '\r');
            *rest = bytes_after(*rest, (size_t)number + 2);
        } else if (number > 0) {
            left += line.data[0] == '%' ? 2 * number : number;
        }
    }
}

static void run_one(struct run run, const struct arguments *arguments) {
    const struct command *command = command_find(arguments->items, arguments->count);
    if (command == NULL || !command_accepts(command, arguments->count)) {
        g_free(command_explain(arguments->items, arguments->count));
        return;
    }
    if (!(command->flags & COMMAND_KEYS) || command->run == transaction_run) return;
    watchdog_start(2);
    command_run_inside(&run, command, arguments->items, arguments->count);
    watchdog_stop();
    redis_store_check(redis_store_of(run.store));
    if (run.store->failure == STORE_GOOD) {
        struct bytes rest = buffer_bytes(&run.reply->buffer);
        skip_reply(&rest);
        MUST(rest.length == 0);
        redis_store_keep(redis_store_of(run.store));
    } else {
        redis_store_undo(redis_store_of(run.store));
    }
    reply_clear(run.reply);
}

// After all changes and all undoing, its items are still what its value says.
static void check_collection(const struct key_store *store, struct key_slot *slot) {
    struct items *items = slot->now.decoded;
    if (items == NULL) return;
    struct bytes value = store_value(store, slot);
    g_autofree uint8_t *again = g_malloc(items->bytes);
    struct items *decoded = items_decode(slot->now.type, value, NULL);
    items_encode(items, again);
    MUST(decoded != NULL && bytes_equal(value, (struct bytes){again, items->bytes}));
    items_release(decoded);
}

static struct mirror *mirror_with(struct bytes collection) {
    struct mirror *mirror = mirror_create((struct bytes){0}, MIB);
    mirror_load(mirror, &(struct record){bytes_of_text("c"), collection, 1, 1, 1,
                                         .form = NAMES_TAG_COLLECTION});
    mirror_open(mirror, 1, 1);
    return mirror;
}

static int64_t wall_ns(void) {
    return (int64_t)1 << 60;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct redis redis; // commands in scripts can ask about the service
    static struct shared shared = {.allows_flush = true};
    static const struct redis_options options = {.master_name = "m"};
    static const struct registry_options registry_options = {.wall_ns = wall_ns};
    struct bytes rest = {data, size};
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : NULL;
    struct keyspace keyspace = {
        mirror_with(bytes_head(rest, end != NULL ? (size_t)(end - data) : size)), .now_ns = now_ns,
        .barrier.flags = WIRE_BARRIER_ANEW};
    struct upstream upstream = {&keyspace};
    struct redis_session session = {{.upstream = &upstream}, &redis};
    struct reader reader = {0};
    struct redis_store store;
    struct plan plan = {keyspace.mirror};
    if (shared.scripts == NULL) {
        shared =
            (struct shared){cursors_create(), scripts_create(), 16 * MIB, .allows_flush = true};
        channels_open(&redis);
    }
    redis.options = &options;
    redis.keyspace = &keyspace;
    redis.registrar = registry_create(&keyspace, &registry_options);
    redis_store_init(&store, &upstream);
    struct run run = {.reply = &(struct reply){2 + size % 2},
                      .space = &session.space,
                      &shared,
                      &session,
                      &store.keys,
                      &upstream};
    for (struct resp_reading reading; (reading = reader_read(&reader, &rest)).kind == READ_REQUEST;
         g_free(reading.arguments))
        run_one(run, reading.arguments);
    redis_store_plan(&store, &plan);
    MUST(plan.guards + plan.actions <= CONCLAVE_LONG_STEPS_MAX);
    for (guint i = 0; i < store.keys.slots->len; i++)
        check_collection(&store.keys, store.keys.slots->pdata[i]);
    plan_clear(&plan);
    redis_store_clear(&store);
    reader_clear(&reader);
    registry_free(redis.registrar);
    mirror_free(keyspace.mirror);
    return 0;
}
