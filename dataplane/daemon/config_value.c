// Converts values from text and to text. The parser is strict: it refuses "64MB" or "1e6" instead
// of reading a part of them. Durations and sizes need a unit.
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base.h"
#include "config_internal.h"

struct unit {
    const char *name;
    uint64_t worth;
};
// Ordered by size: the largest unit that divides a number is printed.
static const struct unit durations[] = {{"us", US_NS}, {"ms", MS_NS}, {"s", SECOND_NS}, {NULL, 0}};
static const struct unit sizes[] = {
    {"KiB", 1024}, {"MiB", 1048576}, {"GiB", 1073741824}, {NULL, 0}};
static const struct unit percents[] = {{"", 1}, {"%", 1}, {NULL, 0}};
static const struct unit plain[] = {{"", 1}, {NULL, 0}};

static const struct unit *units_of(enum config_kind kind) {
    switch (kind) {
    case CONFIG_KIND_DURATION:
        return durations;
    case CONFIG_KIND_SIZE:
        return sizes;
    case CONFIG_KIND_PERCENT:
        return percents;
    default:
        return plain;
    }
}

static bool is_number(enum config_kind kind) {
    return kind == CONFIG_KIND_NUMBER || kind == CONFIG_KIND_CLUSTER ||
           kind == CONFIG_KIND_DURATION || kind == CONFIG_KIND_SIZE || kind == CONFIG_KIND_PERCENT;
}

// ---------------------------------------------------------------- allowed values

static void print_number(uint64_t number, const struct unit *units, char *text, size_t bytes) {
    const struct unit *best = &units[0];
    for (const struct unit *u = units; u->name != NULL; u++)
        if (number % u->worth == 0 && (number != 0 || units == durations)) best = u;
    snprintf(text, bytes, "%" PRIu64 "%s", number / best->worth, best->name);
}

static void print_choices(const struct config_key *key, char *text, size_t bytes) {
    size_t used = 0;
    for (uint32_t i = 0; key->choices[i] != NULL && used < bytes; i++) {
        const char *between = i == 0 ? "" : key->choices[i + 1] != NULL ? ", " : " or ";
        used += (size_t)snprintf(text + used, bytes - used, "%s%s", between, key->choices[i]);
    }
}

void config_describe_range(const struct config_key *key, char *text, size_t bytes) {
    char low[32], high[32], multiple[32] = "";
    const struct unit *units = units_of(key->kind);
    print_number(key->min, units, low, sizeof low);
    print_number(key->max, units, high, sizeof high);
    if (key->multiple != 0) print_number(key->multiple, units, multiple, sizeof multiple);
    switch (key->kind) {
    case CONFIG_KIND_CHOICE:
        print_choices(key, text, bytes);
        return;
    case CONFIG_KIND_NODES:
        snprintf(text, bytes, "%s to %s nodes as ID@HOST:PORT, separated by commas", low, high);
        return;
    case CONFIG_KIND_ENDPOINT:
        snprintf(text, bytes, "IPV4:PORT or [IPV6]:PORT");
        return;
    case CONFIG_KIND_ADDRESS:
        snprintf(text, bytes, "an IPv4 or IPv6 address");
        return;
    case CONFIG_KIND_TEXT:
        snprintf(text, bytes, "%s to %s bytes", low, high);
        return;
    case CONFIG_KIND_CPUS:
        snprintf(text, bytes, "%s to %s, or one such number for each group, separated by commas",
                 low, high);
        return;
    case CONFIG_KIND_CLUSTER:
        snprintf(text, bytes, "%s to 2^64-1, decimal or 0x hexadecimal", low);
        return;
    default:
        snprintf(text, bytes, "%s to %s%s%s%s", low, high,
                 key->power_of_two ? ", a power of two" : "",
                 key->multiple != 0 ? ", a multiple of " : "", multiple);
    }
}

// Writes what is wrong with a value, which values are allowed, and a hint for a common mistake.
static void explain_error(const struct config_key *key, const char *value, const char *problem,
                          char *why, size_t bytes) {
    char range[128];
    config_describe_range(key, range, sizeof range);
    bool comment = strpbrk(value, ";#") != NULL;
    snprintf(why, bytes, "\"%.60s\" %s; allowed: %s%s%s", value, problem, range,
             key->kind == CONFIG_KIND_DURATION ? ", in us, ms or s"
             : key->kind == CONFIG_KIND_SIZE   ? ", in KiB, MiB or GiB"
                                               : "",
             comment ? "; a comment needs a blank before it" : "");
}

// ---------------------------------------------------------------- numbers

// Accepts only digits. strtoull() would also accept blanks, signs and numbers that are too large.
static const char *take_digits(const char *text, uint32_t base, uint64_t *number, bool *overflow) {
    *number = 0;
    *overflow = false;
    const char *at = text;
    for (;; at++) {
        uint32_t digit = *at >= '0' && *at <= '9'   ? (uint32_t)(*at - '0')
                         : *at >= 'a' && *at <= 'f' ? (uint32_t)(*at - 'a' + 10)
                         : *at >= 'A' && *at <= 'F' ? (uint32_t)(*at - 'A' + 10)
                                                    : base;
        if (digit >= base) return at == text ? NULL : at;
        if (*number > (UINT64_MAX - digit) / base) *overflow = true;
        *number = *number * base + digit;
    }
}

enum parsed { PARSED, PARSED_NOT, PARSED_OVERFLOW };

static enum parsed parse_number(enum config_kind kind, const char *value, uint64_t *number) {
    bool hex = kind == CONFIG_KIND_CLUSTER && strncasecmp(value, "0x", 2) == 0;
    bool overflow;
    const char *rest = take_digits(hex ? value + 2 : value, hex ? 16 : 10, number, &overflow);
    if (rest == NULL) return PARSED_NOT;
    if (*rest == ' ') rest++;
    for (const struct unit *u = units_of(kind); u->name != NULL; u++) {
        if (strcasecmp(rest, u->name) != 0) continue;
        if (overflow || *number > UINT64_MAX / u->worth) return PARSED_OVERFLOW;
        *number *= u->worth;
        return PARSED;
    }
    return PARSED_NOT;
}

static void store_number(struct config *config, const struct config_key *key, uint64_t number) {
    uint8_t *field = (uint8_t *)config + key->offset;
    // This works only on little-endian machines, like the wire format.
    memcpy(field, &number, key->width);
}

uint64_t config_number(const struct config *config, const struct config_key *key) {
    uint64_t number = 0;
    if (key->width <= sizeof number)
        memcpy(&number, (const uint8_t *)config + key->offset, key->width);
    return number;
}

static bool set_number(struct config *config, const struct config_key *key, const char *value,
                       char *why, size_t bytes) {
    static const char *const nouns[] = {[CONFIG_KIND_NUMBER] = "is not a whole number",
                                        [CONFIG_KIND_CLUSTER] = "is not a number",
                                        [CONFIG_KIND_DURATION] = "is not a duration",
                                        [CONFIG_KIND_SIZE] = "is not a size",
                                        [CONFIG_KIND_PERCENT] = "is not a percentage"};
    uint64_t number;
    const char *problem = NULL;
    switch (parse_number(key->kind, value, &number)) {
    case PARSED_NOT:
        problem = nouns[key->kind];
        break;
    case PARSED_OVERFLOW:
        problem = "is out of range";
        break;
    case PARSED:
        if (number < key->min || number > key->max)
            problem = "is out of range";
        else if (key->power_of_two && (number & (number - 1)) != 0)
            problem = "is not a power of two";
        else if (key->multiple != 0 && number % key->multiple != 0)
            problem = "is not a valid multiple";
    }
    if (problem == NULL)
        store_number(config, key, number);
    else
        explain_error(key, value, problem, why, bytes);
    return problem == NULL;
}

// ---------------------------------------------------------------- addresses

// Accepts the address of a single machine: not 0.0.0.0/8, multicast, reserved or broadcast.
// The result is an endpoint >> 16.
static bool parse_address(const char *text, uint64_t *address) {
    struct in_addr in;
    struct in6_addr in6;
    if (inet_pton(AF_INET6, text, &in6) == 1) {
        uint64_t endpoint = endpoint_of_node(in6.s6_addr, 0);
        *address = endpoint >> 16;
        return endpoint_is_unicast(endpoint) || IN6_IS_ADDR_LINKLOCAL(&in6);
    }
    if (inet_pton(AF_INET, text, &in) != 1) return false;
    *address = ntohl(in.s_addr);
    return *address >> 24 != 0 && *address >> 28 < 0xe;
}

// A mistyped address, such as 10.0.0.256 or 10.1, must not pass for a name.
static bool is_host_name(const char *host) {
    const char *last = strrchr(host, '.');
    last = last != NULL && last[1] != 0 ? last + 1 : host;
    for (const char *at = host; *at != 0; at++)
        if (!isalnum((unsigned char)*at) && strchr("-._", *at) == NULL) return false;
    return last[strspn(last, "0123456789.")] != 0 && strncmp(last, "0x", 2) != 0;
}

#define IS_URL "has a URL (leave out http:// or the like)"

static bool parse_node(char *item, struct node_peer *node, struct host_port *host) {
    char *at = strchr(item, '@');
    uint64_t id;
    if (at == NULL) return false;
    *at = 0;
    if (parse_number(CONFIG_KIND_NUMBER, item, &id) != PARSED || id < 1 || id > UINT16_MAX ||
        host_port_parse(at + 1, host) != HOST_PORT_GOOD)
        return false;
    *node = (struct node_peer){.id = (uint16_t)id, .endpoint = host_port_literal(host)};
    return node->endpoint != 0 ? endpoint_is_unicast(node->endpoint) : is_host_name(host->host);
}

bool config_same_host(const struct config *config, uint32_t a, uint32_t b) {
    const struct node_peer *nodes = config->node.nodes;
    if (nodes[a].endpoint != 0) return nodes[a].endpoint >> 16 == nodes[b].endpoint >> 16;
    return strcasecmp(config->hosts[a].host, config->hosts[b].host) == 0;
}

// Compares the node that is being added with those before it.
static const char *node_conflict(const struct config *config) {
    uint32_t last = config->node.node_count;
    for (uint32_t i = 0; i < last; i++) {
        if (config->node.nodes[i].id == config->node.nodes[last].id)
            return "has the same id as another node";
        if (config_same_host(config, i, last) && config->hosts[i].port == config->hosts[last].port)
            return "has the same address and port as another node";
    }
    return NULL;
}

static char *trim(char *text) {
    while (*text == ' ' || *text == '\t') text++;
    for (size_t n = strlen(text); n > 0 && (text[n - 1] == ' ' || text[n - 1] == '\t'); n--)
        text[n - 1] = 0;
    return text;
}

static bool set_nodes(struct config *config, const struct config_key *key, const char *value,
                      char *why, size_t bytes) {
    struct node_options *o = &config->node;
    char list[CONFIG_EAL_BYTES - 2 * RAFT_NODES_MAX], *next = list; // config_print() adds blanks
    o->node_count = 0;
    if (strlen(value) >= sizeof list) {
        explain_error(key, value, "is too long", why, bytes);
        return false;
    }
    strcpy(list, value);
    for (char *item; (item = strsep(&next, ",")) != NULL;) {
        char shown[64];
        item = trim(item);
        snprintf(shown, sizeof shown, "%s", item);
        const char *problem = NULL;
        if (o->node_count == RAFT_NODES_MAX)
            problem = "is one node too many";
        else if (strstr(item, "://") != NULL)
            problem = IS_URL;
        else if (!parse_node(item, &o->nodes[o->node_count], &config->hosts[o->node_count]))
            problem = "is not a node";
        else
            problem = node_conflict(config);
        if (problem != NULL) {
            explain_error(key, shown, problem, why, bytes);
            return false;
        }
        o->node_count++;
    }
    return true;
}

static void print_nodes(const struct config *config, char *text, size_t bytes) {
    size_t used = 0;
    for (uint32_t i = 0; i < config->node.node_count && used < bytes; i++) {
        const struct host_port *host = &config->hosts[i];
        used += (size_t)snprintf(text + used, bytes - used,
                                 strchr(host->host, ':') ? "%s%u@[%s]:%u" : "%s%u@%s:%u",
                                 i ? ", " : "", config->node.nodes[i].id, host->host, host->port);
    }
}

static bool set_endpoint(struct config *config, const struct config_key *key, const char *value,
                         char *why, size_t bytes) {
    struct host_port host;
    uint64_t endpoint =
        host_port_parse(value, &host) == HOST_PORT_GOOD ? host_port_literal(&host) : 0;
    store_number(config, key, endpoint);
    if (endpoint == 0)
        explain_error(key, value, strstr(value, "://") ? IS_URL : "is not an address with a port",
                      why, bytes);
    return endpoint != 0;
}

// ---------------------------------------------------------------- CPUs

static const char *read_cpu(const struct config_key *key, const char *item,
                            struct config_cpus *cpus) {
    uint64_t cpu;
    switch (parse_number(key->kind, item, &cpu)) {
    case PARSED_NOT:
        return "is not a CPU number";
    case PARSED_OVERFLOW:
        return "is out of range";
    case PARSED:
        if (cpu > key->max) return "is out of range";
    }
    if (cpus->count == WIRE_GROUPS_MAX) return "is one CPU too many";
    cpus->cpu[cpus->count++] = (uint16_t)cpu;
    return NULL;
}

static bool set_cpus(struct config *config, const struct config_key *key, const char *value,
                     char *why, size_t bytes) {
    struct config_cpus cpus = {0};
    // Enough for the longest valid list and some blanks.
    char list[WIRE_GROUPS_MAX * 8], *next = list;
    if (strlen(value) >= sizeof list) {
        explain_error(key, value, "is too long", why, bytes);
        return false;
    }
    strcpy(list, value);
    for (char *item; (item = strsep(&next, ",")) != NULL;) {
        item = trim(item);
        const char *problem = read_cpu(key, item, &cpus);
        if (problem == NULL) continue;
        explain_error(key, item, problem, why, bytes);
        return false;
    }
    memcpy((uint8_t *)config + key->offset, &cpus, sizeof cpus);
    return true;
}

static void print_cpus(const struct config_cpus *cpus, char *text, size_t bytes) {
    size_t used = 0;
    for (uint32_t i = 0; i < cpus->count && used < bytes; i++)
        used +=
            (size_t)snprintf(text + used, bytes - used, "%s%u", i > 0 ? ", " : "", cpus->cpu[i]);
}

// ---------------------------------------------------------------- all kinds

static bool set_choice(struct config *config, const struct config_key *key, const char *value,
                       char *why, size_t bytes) {
    for (uint32_t i = 0; key->choices[i] != NULL; i++) {
        if (strcasecmp(key->choices[i], value) != 0) continue;
        store_number(config, key, i);
        return true;
    }
    explain_error(key, value, "is not a valid value", why, bytes);
    return false;
}

static bool set_text(struct config *config, const struct config_key *key, const char *value,
                     char *why, size_t bytes) {
    size_t length = strlen(value);
    if (length < key->min || length > key->max) {
        explain_error(key, value, length == 0 ? "is empty" : "is too long", why, bytes);
        return false;
    }
    memcpy((uint8_t *)config + key->offset, value, length + 1);
    return true;
}

static bool set_address(struct config *config, const struct config_key *key, const char *value,
                        char *why, size_t bytes) {
    uint64_t address;
    if (!parse_address(value, &address)) {
        explain_error(key, value, "is not the address of a host", why, bytes);
        return false;
    }
    store_number(config, key, address);
    return true;
}

bool config_set(struct config *config, const struct config_key *key, const char *value, char *why,
                size_t bytes) {
    if (is_number(key->kind)) return set_number(config, key, value, why, bytes);
    if (key->kind == CONFIG_KIND_CHOICE) return set_choice(config, key, value, why, bytes);
    if (key->kind == CONFIG_KIND_NODES) return set_nodes(config, key, value, why, bytes);
    if (key->kind == CONFIG_KIND_ADDRESS) return set_address(config, key, value, why, bytes);
    if (key->kind == CONFIG_KIND_ENDPOINT) return set_endpoint(config, key, value, why, bytes);
    if (key->kind == CONFIG_KIND_CPUS) return set_cpus(config, key, value, why, bytes);
    return set_text(config, key, value, why, bytes);
}

static void print_address(uint64_t address, char *text, size_t bytes) {
    uint8_t ip[16];
    bool ipv6 = (address << 16 & ENDPOINT_IPV6) != 0;
    if (endpoint_ip(address << 16, ip))
        inet_ntop(ipv6 ? AF_INET6 : AF_INET, ipv6 ? ip : ip + 12, text, (socklen_t)bytes);
}

void config_get(const struct config *config, const struct config_key *key, char *text,
                size_t bytes) {
    uint64_t number = config_number(config, key);
    text[0] = 0;
    switch (key->kind) {
    case CONFIG_KIND_TEXT:
        snprintf(text, bytes, "%s", (const char *)config + key->offset);
        return;
    case CONFIG_KIND_CHOICE:
        snprintf(text, bytes, "%s", key->choices[number]);
        return;
    case CONFIG_KIND_NODES:
        print_nodes(config, text, bytes);
        return;
    case CONFIG_KIND_ENDPOINT:
        if (number != 0)
            snprintf(text, bytes, "%s", endpoint_text(number, (char[ENDPOINT_TEXT_BYTES]){0}));
        return;
    case CONFIG_KIND_CLUSTER:
        snprintf(text, bytes, "0x%" PRIx64, number);
        return;
    case CONFIG_KIND_ADDRESS:
        if (number != 0) print_address(number, text, bytes);
        return;
    case CONFIG_KIND_CPUS:
        print_cpus((const void *)((const uint8_t *)config + key->offset), text, bytes);
        return;
    default:
        print_number(number, units_of(key->kind), text, bytes);
    }
}
