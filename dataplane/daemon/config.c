// Reads the lines of a configuration file, with the library inih.
//
// inih accepts too much: it splits long lines, accepts "key: value", reports only the first bad
// line, does not report sections without keys, and truncates long section names. So this file
// checks each line first, and passes a refused line to inih as an empty one. inih does not pass
// line numbers to its handler, but it asks for one line at a time, so the reader knows the number.
#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <ini.h>

#include "config_internal.h"
#include "config_routes.h"
#include "wire.h"

// ---------------------------------------------------------------- errors

// Errors are ordered by line. Errors without a line come last.
void config_error(struct config_reader *reader, uint32_t line, const char *section, const char *key,
                  const char *format, ...) {
    struct config_errors *errors = reader->errors;
    uint32_t kept = errors->count < CONFIG_ERRORS_MAX ? errors->count : CONFIG_ERRORS_MAX;
    uint32_t place = kept;
    errors->count++;
    while (place > 0 && line != 0 &&
           (errors->list[place - 1].line == 0 || errors->list[place - 1].line > line))
        place--;
    if (place == CONFIG_ERRORS_MAX) return;
    if (kept == CONFIG_ERRORS_MAX) kept--;
    memmove(&errors->list[place + 1], &errors->list[place],
            (kept - place) * sizeof errors->list[0]);
    char number[16] = "", where[160] = "", what[280];
    if (line != 0) snprintf(number, sizeof number, "%u:", line);
    if (section[0] != 0)
        snprintf(where, sizeof where, "[%.60s]%s%.60s: ", section, key[0] != 0 ? " " : "", key);
    va_list list;
    va_start(list, format);
    vsnprintf(what, sizeof what, format, list);
    va_end(list);
    errors->list[place].line = line;
    snprintf(errors->list[place].text, sizeof errors->list[place].text, "%.180s:%s %s%s",
             reader->name, number, where, what);
}

void config_print_errors(const struct config_errors *errors, FILE *out) {
    for (uint32_t i = 0; i < errors->count && i < CONFIG_ERRORS_MAX; i++)
        fprintf(out, "%s\n", errors->list[i].text);
    if (errors->count > CONFIG_ERRORS_MAX)
        fprintf(out, "and %u more\n", errors->count - CONFIG_ERRORS_MAX);
}

// ---------------------------------------------------------------- sections

static bool section_known(const char *section) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    for (uint32_t i = 0; i < count; i++)
        if (strcasecmp(keys[i].section, section) == 0) return true;
    return false;
}

// Lists the keys of a section, or all sections if it is NULL.
static void list_names(const char *section, char *text, size_t bytes) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    const char *last = "";
    size_t used = 0;
    text[0] = 0;
    for (uint32_t i = 0; i < count && used < bytes; i++) {
        if (section != NULL ? strcasecmp(keys[i].section, section) != 0
                            : strcmp(keys[i].section, last) == 0)
            continue;
        last = keys[i].section;
        used += (size_t)snprintf(text + used, bytes - used, section ? "%s%s" : "%s[%s]",
                                 used > 0 ? ", " : "", section ? keys[i].name : last);
    }
}

// `text` begins with '['.
static bool check_section(struct config_reader *reader, const char *text) {
    char name[64], names[160];
    const char *end = strchr(text, ']');
    size_t length = end != NULL ? (size_t)(end - text) - 1 : 0;
    const char *after = end != NULL ? end + 1 : text;
    while (end != NULL && isspace((unsigned char)*after)) after++;
    reader->unknown = true;
    if (end == NULL || (*after != 0 && *after != ';' && *after != '#')) {
        config_error(reader, reader->line, "", "",
                     "\"%.60s\" is not a section; expected [section] and nothing else on this line",
                     text);
        return false;
    }
    snprintf(name, sizeof name, "%.*s", (int)(length < 60 ? length : 60), text + 1);
    list_names(NULL, names, sizeof names);
    reader->unknown = !section_known(name);
    if (reader->unknown)
        config_error(reader, reader->line, "", "", "[%s]: no such section; allowed: %s", name,
                     names);
    return !reader->unknown;
}

// ---------------------------------------------------------------- lines

// Whether inih may get this line.
static bool check_line(struct config_reader *reader, const char *line, size_t bytes, size_t room) {
    if (memchr(line, 0, bytes) != NULL) {
        config_error(reader, reader->line, "", "",
                     "the line contains a zero byte; the file must be plain text (UTF-8 or ASCII)");
        return false;
    }
    if (bytes > room) {
        config_error(reader, reader->line, "", "",
                     "the line has %zu bytes; at most %zu are allowed", bytes, room);
        return false;
    }
    char text[CONFIG_LINE_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)bytes, line);
    const char *at = text;
    while (isspace((unsigned char)*at)) at++;
    for (size_t n = strlen(text); n > 0 && isspace((unsigned char)text[n - 1]); n--)
        text[n - 1] = 0;
    if (*at == 0 || *at == ';' || *at == '#') return true;
    const char *hidden = strstr(at, "\xc2\xa0");
    if (hidden != NULL && strcspn(at, ";#/") > (size_t)(hidden - at)) {
        config_error(reader, reader->line, "", "",
                     "the line contains a non-breaking space; replace it by an ordinary one");
        return false;
    }
    if (*at == '[') return check_section(reader, at);
    const char *equals = strchr(at, '='), *comment = strchr(at, ';');
    if (equals == NULL || (comment != NULL && comment < equals) ||
        memchr(at, ':', (size_t)(equals - at)) != NULL) {
        config_error(reader, reader->line, "", "",
                     "expected [section], key = value or a comment (; or #), not \"%.60s\"", at);
        return false;
    }
    return true;
}

static void check_start(struct config_reader *reader) {
    const char *text = reader->text;
    if (reader->bytes >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0) { // byte order mark
        reader->text += 3;
        reader->bytes -= 3;
    }
    if (reader->bytes < 2 || (memcmp(text, "\xff\xfe", 2) != 0 && memcmp(text, "\xfe\xff", 2) != 0))
        return;
    config_error(reader, 1, "", "", "the file is UTF-16; save it as plain UTF-8 or ASCII");
    // Skip the file: every line of a UTF-16 file would cause another error.
    reader->bytes = 0;
}

// inih calls this like fgets(). Returns the next line, or an empty one if it was refused.
static char *next_line(char *buffer, int room, void *context) {
    struct config_reader *reader = context;
    if (reader->bytes == 0) return NULL;
    const char *line = reader->text, *end = memchr(line, '\n', reader->bytes);
    if (end == NULL)
        end = memchr(line, '\r', reader->bytes); // some editors end lines with that alone
    size_t bytes = end != NULL ? (size_t)(end - line) : reader->bytes;
    size_t taken = bytes + (end != NULL);
    reader->line++;
    reader->text += taken;
    reader->bytes -= taken;
    if (bytes > 0 && line[bytes - 1] == '\r') bytes--;
    bool good = check_line(reader, line, bytes, (size_t)room - 2);
    snprintf(buffer, (size_t)room, "%.*s\n", good ? (int)bytes : 0, line);
    return buffer;
}

// ---------------------------------------------------------------- keys

static int on_key(void *context, const char *section, const char *name, const char *text) {
    struct config_reader *reader = context;
    struct config *config = reader->config;
    if (reader->unknown) return 1;
    if (section[0] == 0) {
        config_error(reader, reader->line, "", "",
                     "%.60s: is outside any [section]; move it into the section that it belongs to",
                     name);
        return 1;
    }
    const struct config_key *key = config_find(section, name);
    if (key == NULL) {
        char names[160];
        list_names(section, names, sizeof names);
        config_error(reader, reader->line, section, name, "no such key; allowed: %s", names);
        return 1;
    }
    uint32_t count, *line = &config->line[key - config_keys(&count)];
    if (*line != 0) {
        config_error(reader, reader->line, section, name,
                     "already set in line %u; delete one of the two lines", *line);
        return 1;
    }
    *line = reader->line;
    char why[ROUTES_TEXT_BYTES], value[CONFIG_LINE_BYTES];
    if (!config_read_value(key, text, value, why, sizeof why) ||
        routes_refuse_value(key, value, why) || !config_set(config, key, value, why, sizeof why)) {
        reader->bad |= 1ull << (line - config->line);
        config_error(reader, reader->line, section, name, "%s", why);
    }
    return 1;
}

void config_defaults(struct config *config) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    memset(config, 0, sizeof *config);
    for (uint32_t i = 0; i < count; i++) {
        char why[240];
        if (keys[i].fallback == NULL) continue;
        bool good = config_set(config, &keys[i], keys[i].fallback, why, sizeof why);
        assert(good && "defaults are in range");
        (void)good;
    }
}

// The times of each profile. docs/configuration.md describes them for operators.
static const struct {
    uint64_t election_ns;
    uint32_t window_entries;
} profiles[] = {
    // Nodes in one data centre, on machines that also do other work: a leader stays leader even if
    // its thread does not run for 100 ms.
    [CONFIG_DEFAULT] = {150000000, 1024},
    // Nodes within 1 ms of each other, with dedicated CPUs. This is the shortest time allowed, and
    // five times as long as a kernel lets a thread wait when a few others share its CPU.
    [CONFIG_FAST] = {10000000, 1024},
    // A round trip of up to 300 ms. An election takes three round trips, and the leader must hear
    // from a majority in time. The window holds the entries that are then on their way at 50,000
    // entries per second.
    [CONFIG_WIDE_AREA] = {1500000000, 16384},
};

void config_fill_profile(struct config *config) {
    struct node_options *o = &config->node;
    if (o->election_ns == 0) o->election_ns = profiles[config->profile].election_ns;
    if (o->window_entries == 0) {
        o->window_entries = profiles[config->profile].window_entries;
        if (o->window_entries > o->log_entries) o->window_entries = o->log_entries;
    }
}

void config_derive(struct config *config) {
    struct node_options *o = &config->node;
    config_fill_profile(config);
    // Five heartbeats in an election timeout: four may be lost before a follower starts an
    // election. In whole microseconds, the smallest unit in a file.
    if (o->heartbeat_ns == 0) o->heartbeat_ns = o->election_ns / 5 / 1000 * 1000;
    o->memory = config->durability == CONFIG_MEMORY;
    o->monitored = config->status_listen != 0;
    config->endpoint = 0;
    for (uint32_t i = 0; i < o->node_count; i++)
        if (o->nodes[i].id == o->id) config->endpoint = o->nodes[i].endpoint;
}

static void select_cpu(struct config_cpus *cpus, uint32_t group) {
    if (cpus->count > 1) cpus->cpu[0] = cpus->cpu[group];
    if (cpus->count > 1) cpus->count = 1;
}

void config_of_group(const struct config *whole, uint32_t group, struct config *part) {
    *part = *whole;
    part->node.group = wire_group_pack(group, whole->groups);
    select_cpu(&part->topology.port, group);
    select_cpu(&part->topology.consensus, group);
    select_cpu(&part->topology.wal, group);
    if (group == 0) return;
    for (uint32_t i = 0; i < part->node.node_count; i++)
        if (part->node.nodes[i].endpoint != 0) part->node.nodes[i].endpoint += group;
    part->endpoint += group;
    if (part->listen != 0) part->listen += group;
    size_t used = strlen(part->data_dir);
    snprintf(part->data_dir + used, sizeof part->data_dir - used, CONFIG_GROUP_DIR, group);
}

bool config_parse(struct config *config, const char *name, const char *text, size_t bytes,
                  struct config_errors *errors) {
    struct config_reader reader = {
        .config = config, .errors = errors, .name = name, .text = text, .bytes = bytes};
    config_defaults(config);
    memset(errors, 0, sizeof *errors);
    check_start(&reader);
    bool readable = errors->count == 0;
    ini_use_stack = false;
    ini_max_line = ini_initial_alloc = CONFIG_LINE_BYTES;
    ini_allow_inline_comments = false; // it knows nothing of quotes
    ini_allow_multiline = false; // otherwise an indented key would continue the previous value
    if (ini_parse_stream(next_line, &reader, on_key, &reader) == -2)
        config_error(&reader, 0, "", "", "not enough memory to read the file");
    config_fill_profile(config);
    if (readable) config_check(&reader);
    config_derive(config);
    return errors->count == 0;
}

// A service that runs as a user of its own gets copies of the key files from systemd.
static bool take_copy(const char *variable, char path[CONFIG_PATH_BYTES]) {
    const char *directory = secure_getenv(variable);
    char copy[CONFIG_PATH_BYTES];
    struct stat status;
    // conclave.service passes one byte if the file does not exist.
    bool has = directory != NULL &&
               snprintf(copy, sizeof copy, "%s/%s", directory, path) < (int)sizeof copy &&
               stat(copy, &status) == 0 && status.st_size > 1;
    if (has) memcpy(path, copy, sizeof copy);
    return has;
}

// So a directory with a node's configuration and keys can be copied anywhere.
static void resolve_path(struct config_reader *reader, const char *key,
                         char path[CONFIG_PATH_BYTES]) {
    const char *slash = strrchr(reader->name, '/');
    size_t directory = slash != NULL ? (size_t)(slash + 1 - reader->name) : 0,
           length = strlen(path);
    if (length == 0 || path[0] == '/') return;
    // The first directory follows changes of the files. The second one is written only at the start.
    if (take_copy("CONCLAVE_KEY_COPIES", path) || take_copy("CREDENTIALS_DIRECTORY", path)) return;
    if (directory + length >= CONFIG_PATH_BYTES) {
        config_error(reader, 0, "security", key,
                     "too long together with the file's directory; use a shorter absolute path");
        return;
    }
    memmove(path + directory, path, length + 1);
    memcpy(path, reader->name, directory);
}

bool config_read(struct config *config, const char *path, struct config_errors *errors) {
    struct config_reader reader = {.errors = errors, .name = path};
    memset(errors, 0, sizeof *errors);
    FILE *file = fopen(path, "re");
    char *text = file != NULL ? malloc(CONFIG_FILE_BYTES + 1) : NULL;
    size_t bytes = text != NULL ? fread(text, 1, CONFIG_FILE_BYTES + 1, file) : 0;
    if (text == NULL || ferror(file))
        config_error(&reader, 0, "", "", "cannot be read: %s", strerror(errno));
    else if (bytes > CONFIG_FILE_BYTES)
        config_error(&reader, 0, "", "", "longer than %u bytes: is it a configuration file?",
                     CONFIG_FILE_BYTES);
    else if (config_parse(config, path, text, bytes, errors)) {
        resolve_path(&reader, "secret", config->security.secret);
        resolve_path(&reader, "credentials", config->security.credentials);
    }
    free(text);
    if (file != NULL) fclose(file);
    return errors->count == 0;
}

// ---------------------------------------------------------------- printing

void config_print(const struct config *config, FILE *out) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    const char *section = "";
    for (uint32_t i = 0; i < count; i++) {
        char text[CONFIG_EAL_BYTES];
        config_get(config, &keys[i], text, sizeof text);
        if (text[0] == 0 || !config_key_applies(config, &keys[i])) continue;
        if (strcmp(section, keys[i].section) != 0)
            fprintf(out, "%s[%s]\n", section[0] != 0 ? "\n" : "", keys[i].section);
        section = keys[i].section;
        bool quoted = keys[i].kind == CONFIG_KIND_TEXT && config_needs_quotes(text) &&
                      strchr(text, '\'') == NULL;
        fprintf(out, quoted ? "%s = '%s'\n" : "%s = %s\n", keys[i].name, text);
    }
}

static int compare_ids(const void *a, const void *b) {
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

// Of [cluster] nodes only the ids count, because nodes can know each other by different names.
static int compare_names(const void *a, const void *b) {
    const struct identity *one = a, *other = b;
    return memcmp(one->name, other->name, sizeof one->name);
}

// Their order does not matter.
static void list_identities(const struct identity *names, uint32_t count,
                            char text[CONFIG_PATH_BYTES]) {
    struct identity sorted[NODE_ADMINISTRATORS_MAX];
    size_t used = 0;
    qsort(memcpy(sorted, names, count * sizeof *names), count, sizeof *names, compare_names);
    text[0] = 0;
    for (uint32_t i = 0; i < count && used < CONFIG_PATH_BYTES; i++)
        used += (size_t)snprintf(text + used, CONFIG_PATH_BYTES - used, "%s%.*s", i > 0 ? "," : "",
                                 sorted[i].name_length, sorted[i].name);
}

// The lines have no " = ", because older clients fail their check if such a line differs. A value that is long,
// or not plain text, is replaced by its hash.
static size_t add_security_setting(const struct config *config, const struct config_key *key,
                                   char *text, size_t bytes) {
    char value[CONFIG_PATH_BYTES];
    const struct node_security *node = &config->node.security;
    if (strcmp(key->name, "administrators") == 0)
        list_identities(node->administrators, node->administrator_count, value);
    else if (strcmp(key->name, "gateways") == 0)
        list_identities(node->gateways, node->gateway_count, value);
    else if (strcmp(key->name, "pre_shared") == 0 || strcmp(key->name, "uri_prefix") == 0)
        config_get(config, key, value, sizeof value);
    else
        return 0;
    bool plain = strlen(value) <= 80;
    for (const char *c = value; *c != 0; c++) plain &= *c >= ' ' && *c <= '~' && *c != '=';
    if (!plain)
        snprintf(value, sizeof value, "a text with the hash %016" PRIx64,
                 wire_name_hash(value, (uint32_t)strlen(value)));
    return (size_t)snprintf(text, bytes, "\n[security] %s: %s", key->name,
                            value[0] != 0 ? value : "not set");
}

void config_shared_settings(const struct config *config, char *text, size_t bytes) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    uint16_t ids[RAFT_NODES_MAX] = {0};
    for (uint32_t i = 0; i < config->node.node_count; i++) ids[i] = config->node.nodes[i].id;
    qsort(ids, config->node.node_count, sizeof *ids, compare_ids);
    size_t used = (size_t)snprintf(text, bytes, "[cluster] nodes =");
    for (uint32_t i = 0; i < config->node.node_count && used < bytes; i++)
        used += (size_t)snprintf(text + used, bytes - used, "%s %u", i > 0 ? "," : "", ids[i]);
    for (const struct config_key *key = keys; key < keys + count && used < bytes; key++) {
        bool shared = strcmp(key->section, "raft") == 0 || strcmp(key->section, "limits") == 0 ||
                      strcmp(key->name, "groups") == 0 || strcmp(key->name, "durability") == 0;
        if (!shared || strcmp(key->name, "profile") == 0)
            continue; // the profile only sets other keys
        char value[32];
        config_get(config, key, value, sizeof value);
        used += (size_t)snprintf(text + used, bytes - used, "\n[%s] %s = %s", key->section,
                                 key->name, value);
    }
    for (const struct config_key *key = keys; key < keys + count && used < bytes; key++)
        if (config_is_secure(config) && strcmp(key->section, "security") == 0)
            used += add_security_setting(config, key, text + used, bytes - used);
}
