// The table of commands. See run.h.
#include "run.h"

#define NAME_BYTES  32u  // of the longest name, with its subcommand
#define SHOWN_BYTES 128u // of a client's text in an error

// The short words of the table.
#define READS      COMMAND_READS
#define WRITES     COMMAND_WRITES
#define MAY_WRITE  (COMMAND_MAY_WRITE | TIMED)
#define LIMITED    COMMAND_TIMED
#define TIMED      (LIMITED | COMMAND_NO_SCRIPT)
#define SYNCED     COMMAND_SYNCED
#define NO_SCRIPT  COMMAND_NO_SCRIPT
#define NO_MULTI   (COMMAND_NO_MULTI | COMMAND_NO_SCRIPT)
#define AT_ONCE    (COMMAND_AT_ONCE | COMMAND_NO_SCRIPT)
#define NO_LOGIN   COMMAND_NO_LOGIN
#define SUBSCRIBED COMMAND_SUBSCRIBED
#define GROUP      COMMAND_GROUP
#define COUNTED    COMMAND_COUNTED
#define SOURCES    COMMAND_SOURCES
#define RENEWS     COMMAND_RENEWS
#define GREETS     COMMAND_GREETS
#define ONE_KEY    1, 1, 1
#define TWO_KEYS   1, 2, 1
#define ALL_KEYS   1, -1, 1
#define OF_HASH    .type = TYPE_HASH
#define OF_LIST    .type = TYPE_LIST
#define OF_SET     .type = TYPE_SET
#define OF_ZSET    .type = TYPE_SORTED_SET

const struct command commands[] = {
#define COMMAND(...) {__VA_ARGS__},
#include "redis/commands.def"
};
const size_t command_count = G_N_ELEMENTS(commands);

const struct command *command_named(struct bytes name) {
    static GHashTable *by_name;
    uint8_t lower[NAME_BYTES];
    if (by_name == NULL) {
        by_name = table_of_bytes(g_free);
        for (size_t i = 0; i < command_count; i++)
            g_hash_table_insert(by_name, bytes_copy(bytes_of_text(commands[i].name)),
                                (void *)(uintptr_t)&commands[i]);
    }
    if (name.length > sizeof lower) return NULL;
    for (size_t i = 0; i < name.length; i++)
        lower[i] = (uint8_t)g_ascii_tolower((char)name.data[i]);
    return g_hash_table_lookup(by_name, &(struct bytes){lower, name.length});
}

static const struct command *find_first_word(struct bytes word) {
    const struct command *command = command_named(word);
    return command != NULL && strchr(command->name, '|') == NULL ? command : NULL;
}

const struct command *command_find(const struct bytes *args, uint32_t count) {
    const struct command *command = find_first_word(args[0]);
    if (command == NULL || !(command->flags & COMMAND_GROUP) || count == 1) return command;
    char name[2 * NAME_BYTES];
    g_snprintf(name, sizeof name, "%s|%.*s", command->name, TEXT_OF(args[1], NAME_BYTES));
    return strlen(name) == args[0].length + 1 + args[1].length ? command_named(bytes_of_text(name))
                                                               : NULL;
}

bool command_accepts(const struct command *command, uint32_t count) {
    return command->arity > 0 ? count == (uint32_t)command->arity
                              : count >= (uint32_t)-command->arity;
}

char *command_explain(const struct bytes *args, uint32_t count) {
    const struct command *command = command_find(args, count), *group = find_first_word(args[0]);
    if (command != NULL)
        return g_strdup_printf("wrong number of arguments for '%s' command", command->name);
    if (group != NULL) {
        g_autofree char *upper = g_ascii_strup(group->name, -1);
        return g_strdup_printf("unknown subcommand '%.*s'. Try %s HELP.",
                               TEXT_OF(args[1], SHOWN_BYTES), upper);
    }
    g_autoptr(GString) shown = g_string_new("");
    for (uint32_t i = 1; i < count && shown->len < SHOWN_BYTES; i++)
        g_string_append_printf(shown, "'%.*s' ", TEXT_OF(args[i], SHOWN_BYTES - shown->len));
    return g_strdup_printf("unknown command '%.*s', with args beginning with: %s",
                           TEXT_OF(args[0], SHOWN_BYTES), shown->str);
}

static bool may_use(const struct run *run, struct redis_namespace space, struct bytes key,
                    bool writes) {
    g_autofree struct bytes *name = layout_name(space, key);
    return store_may(run->store->upstream, writes ? WIRE_MAY_WRITE : WIRE_MAY_READ, *name);
}

bool command_is_permitted(const struct run *outer, const struct command *command,
                          const struct bytes *args, uint32_t count) {
    const struct redis_namespace space = *outer->space;
    int64_t last = command->last_key < 0 ? (int64_t)count + command->last_key : command->last_key;
    bool may = true, writes = command->flags & COMMAND_WRITES;
    if (strcmp(command->name, "publish") == 0 && count > 1)
        return may_use(outer, (struct redis_namespace){space.prefix, space.instance}, args[1],
                       true);
    for (int64_t at = command->first_key; may && at > 0 && at <= last && at < count;
         at += command->key_step)
        may = may_use(outer, space, args[at],
                      writes && (at == 1 || !(command->flags & COMMAND_SOURCES)));
    int64_t more;
    if (!(command->flags & COMMAND_COUNTED) || last + 1 >= count ||
        !number_read_integer(args[last + 1], &more))
        return may;
    for (int64_t at = last + 2; may && at < count && at - last - 2 < more; at++)
        may = may_use(outer, space, args[at], false);
    return may;
}

void command_run_inside(const struct run *outer, const struct command *command,
                        const struct bytes *args, uint32_t count) {
    struct run run = *outer;
    run.command = command;
    run.args = args;
    run.count = count;
    run.is_nested = true;
    command->run(&run);
    store_free_garbage(run.store);
    (void)store_may_go_on(run.store); // or else it may have left out some work
    if (reply_is_too_long(run.reply)) store_fail(run.store, STORE_REPLY_TOO_LONG);
}

void command_group(struct run *run) {
    run_refuse_arity(run);
}

void command_help(struct run *run) {
    size_t group_length = (size_t)(strchr(run->command->name, '|') + 1 - run->command->name);
    g_autoptr(GPtrArray) lines = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(lines, g_strdup("This gateway of Conclave has these subcommands:"));
    for (size_t i = 0; i < command_count; i++)
        if (strncmp(commands[i].name, run->command->name, group_length) == 0)
            g_ptr_array_add(lines, g_ascii_strup(commands[i].name + group_length, -1));
    reply_array(run->reply, lines->len);
    for (guint i = 0; i < lines->len; i++) reply_status(run->reply, lines->pdata[i]);
}
