// Parses files of /proc and /sys (proc(5), cgroups(7)), and DPDK's arguments. See formats.h.
#include "formats.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

static bool read_number(const char *text, int base, uint64_t *number) {
    if (!text || !isxdigit((unsigned char)*text)) return false;
    char *end;
    errno = 0;
    *number = strtoull(text, &end, base);
    return errno == 0 && *end == 0;
}

bool format_number(const char *text, uint64_t *number) {
    *number = UINT64_MAX;
    return text && (text_among(text, "max unlimited -1") || read_number(text, 10, number));
}

bool format_hex(const char *text, uint64_t *number) {
    return read_number(text, 16, number);
}

bool format_cpus(const char *text, cpu_set_t *cpus) {
    CPU_ZERO(cpus);
    if (!text) return false;
    struct texts ranges = text_split(text, ",");
    for (size_t i = 0; i < ranges.count; i++) {
        char *from = text_of("%s", ranges.at[i]), *to = strchr(from, '-');
        uint64_t first, last;
        if (to) *to++ = 0;
        if (!read_number(from, 10, &first) || !read_number(to ? to : from, 10, &last) ||
            last < first)
            return false;
        for (uint64_t cpu = first; cpu <= last && cpu < CPU_SETSIZE; cpu++) CPU_SET(cpu, cpus);
    }
    return true;
}

const char *format_field(const char *text, const char *label) {
    struct texts lines = text_split(text, "\n");
    for (size_t i = 0; i < lines.count; i++)
        if (text_starts(lines.at[i], label))
            return text_split(lines.at[i] + strlen(label), " \t").at[0];
    return NULL;
}

const char *format_chosen(const char *text) {
    const char *open = text ? strchr(text, '[') : NULL, *close = open ? strchr(open, ']') : NULL;
    return close ? text_of("%.*s", (int)(close - open - 1), open + 1) : NULL;
}

// ---------------------------------------------------------------- mounts

// The kernel writes blanks, newlines and backslashes as three octal digits.
static const char *unescaped(const char *text) {
    char *plain = text_allocate(strlen(text) + 1, 1), *to = plain;
    while (*text) {
        bool escape = text[0] == '\\' && strspn(text + 1, "01234567") >= 3;
        *to++ = escape ? (char)((text[1] & 3) << 6 | (text[2] & 7) << 3 | (text[3] & 7)) : *text;
        text += escape ? 4 : 1;
    }
    return plain;
}

static bool read_mount(const char *line, struct mount *mount) {
    struct texts words = text_split(line, " ");
    size_t dash = 6;
    while (dash < words.count && strcmp(words.at[dash], "-") != 0) dash++;
    if (dash + 2 >= words.count) return false;
    *mount = (struct mount){.device = words.at[2],
                            .point = unescaped(words.at[4]),
                            .type = words.at[dash + 1],
                            .source = unescaped(words.at[dash + 2]),
                            .options = text_of("%s,%s", words.at[5], words.at[words.count - 1])};
    return true;
}

static bool contains(const char *directory, const char *path) {
    return strcmp(directory, "/") == 0 ||
           text_starts(text_of("%s/", path), text_of("%s/", directory));
}

// Of two mounts at the same point, the later one hides the other.
bool format_mount_of(const char *text, const char *path, struct mount *mount) {
    struct texts lines = text_split(text, "\n");
    struct mount next;
    bool found = false;
    for (size_t i = 0; i < lines.count; i++) {
        if (!read_mount(lines.at[i], &next) || !contains(next.point, path)) continue;
        if (!found || strlen(next.point) >= strlen(mount->point)) *mount = next;
        found = true;
    }
    return found;
}

bool format_has_mount(const char *text, const char *type) {
    struct texts lines = text_split(text, "\n");
    struct mount mount;
    for (size_t i = 0; i < lines.count; i++)
        if (read_mount(lines.at[i], &mount) && strcmp(mount.type, type) == 0) return true;
    return false;
}

// ---------------------------------------------------------------- tables

// If version 1 has the controller, version 2 does not.
const char *format_cgroup(const char *text, const char *controller) {
    struct texts lines = text_split(text, "\n");
    const char *unified = NULL;
    for (size_t i = 0; i < lines.count; i++) {
        const char *names = strchr(lines.at[i], ':'), *path = names ? strchr(++names, ':') : NULL;
        if (!path || path[1] != '/') continue;
        if (path == names) unified = path + 1;
        if (text_among(controller, text_of("%.*s", (int)(path - names), names)))
            return text_of("/%s%s", controller, path + 1);
    }
    return unified;
}

const char *format_route(const char *text, uint32_t ip) {
    enum { INTERFACE = 0, DESTINATION = 1, MASK = 7 };
    struct texts lines = text_split(text, "\n");
    const char *best = NULL;
    int longest = -1;
    for (size_t i = 0; i < lines.count; i++) {
        struct texts row = text_split(lines.at[i], " \t");
        uint64_t destination, mask;
        if (row.count <= MASK || !format_hex(row.at[DESTINATION], &destination) ||
            !format_hex(row.at[MASK], &mask) || (ip & mask) != destination ||
            __builtin_popcountll(mask) <= longest)
            continue;
        longest = __builtin_popcountll(mask);
        best = row.at[INTERFACE];
    }
    return best;
}

uint64_t format_on_link(const char *text, const char *interface) {
    enum { INTERFACE = 0, GATEWAY = 2, MASK = 7 };
    struct texts lines = text_split(text, "\n");
    uint64_t addresses = 0;
    for (size_t i = 0; i < lines.count; i++) {
        struct texts row = text_split(lines.at[i], " \t");
        uint64_t gateway, mask;
        if (row.count > MASK && strcmp(row.at[INTERFACE], interface) == 0 &&
            format_hex(row.at[GATEWAY], &gateway) && gateway == 0 &&
            format_hex(row.at[MASK], &mask))
            addresses += 1ull << __builtin_popcount(~(uint32_t)mask);
    }
    return addresses;
}

struct texts format_row(const char *text, const char *word) {
    struct texts lines = text_split(text, "\n");
    for (size_t i = 0; i < lines.count; i++) {
        struct texts row = text_split(lines.at[i], " \t");
        if (row.count > 0 &&
            (strcmp(row.at[0], word) == 0 || strcmp(row.at[row.count - 1], word) == 0))
            return row;
    }
    return (struct texts){0};
}

// ---------------------------------------------------------------- units

bool format_unit_has(const char *text, const char *key, const char *words) {
    struct texts lines = text_split(text, "\n");
    for (size_t i = 0; i < lines.count; i++) {
        struct texts row = text_split(lines.at[i], "= \t\r\"");
        for (size_t j = 1; j < row.count && strcmp(row.at[0], key) == 0; j++)
            if (text_among(row.at[j], words)) return true;
    }
    return false;
}

// ---------------------------------------------------------------- DPDK

static bool id_matches(json_t *id, uint64_t wanted) {
    uint64_t value = (uint64_t)json_integer_value(id);
    return json_is_integer(id) && (value == wanted || value == UINT16_MAX); // RTE_PCI_ANY_ID
}

const char *format_pmd(const char *text, const char *vendor, const char *device) {
    uint64_t vendor_id, device_id;
    if (!text || !format_hex(vendor, &vendor_id) || !format_hex(device, &device_id)) return NULL;
    json_t *driver = json_loads(text, 0, NULL), *ids = json_object_get(driver, "pci_ids");
    const char *name = json_string_value(json_object_get(driver, "name")), *found = NULL;
    for (size_t i = 0; name && !found && i < json_array_size(ids); i++)
        if (id_matches(json_array_get(json_array_get(ids, i), 0), vendor_id) &&
            id_matches(json_array_get(json_array_get(ids, i), 1), device_id))
            found = text_of("%s", name);
    json_decref(driver);
    return found;
}

const char *format_argument(const char *arguments, const char *key) {
    struct texts parts = text_split(arguments, ",");
    const char *value = NULL;
    for (size_t i = 0; i < parts.count; i++)
        if (text_starts(parts.at[i], text_of("%s=", key))) value = parts.at[i] + strlen(key) + 1;
    return value;
}

const char *format_pci(const char *text) {
    static const uint64_t highest[] = {UINT32_MAX, 0xff, 0x1f, 7};
    struct texts parts = text_split(text_starts(text, "pci:") ? text + 4 : text, ":.");
    uint64_t n[4] = {0};
    if (parts.count != 3 && parts.count != 4) return NULL;
    for (size_t i = 0, at = 4 - parts.count; at < 4; i++, at++)
        if (!format_hex(parts.at[i], &n[at]) || n[at] > highest[at]) return NULL;
    return text_of("%04x:%02x:%02x.%x", (unsigned)n[0], (unsigned)n[1], (unsigned)n[2],
                   (unsigned)n[3]);
}

// The value if word `i` is this option: "-a X", "-aX", "--allow X" or "--allow=X".
static const char *option_value(struct texts words, size_t i, const char *option) {
    if (!text_starts(words.at[i], option)) return NULL;
    const char *rest = words.at[i] + strlen(option);
    if (*rest == 0) return i + 1 < words.count ? words.at[i + 1] : NULL;
    if (option[1] != '-') return rest;
    return *rest == '=' ? rest + 1 : NULL;
}

static void add_card(struct eal *eal, struct eal_card card) {
    eal->named = true;
    if ((card.pci || card.interface) && eal->count < EAL_CARDS_MAX) eal->cards[eal->count++] = card;
}

// With `adds` false, a card only gets its arguments.
static void add_pci(struct eal *eal, const char *device, bool adds) {
    const char *pci = format_pci(text_of("%.*s", (int)strcspn(device, ","), device));
    if (pci && adds) add_card(eal, (struct eal_card){.pci = pci});
    for (uint32_t i = 0; pci && i < eal->count; i++)
        if (eal->cards[i].pci && strcmp(eal->cards[i].pci, pci) == 0)
            eal->cards[i].arguments = strchr(device, ',');
}

static void add_virtual(struct eal *eal, const char *device, const char *devices) {
    struct texts parts = text_split(device, ",");
    if (parts.count == 0 || (*devices && !text_among(parts.at[0], devices))) return;
    struct eal_card card = {.xdp = text_starts(device, "net_af_xdp"), .queues = 1};
    if (card.xdp || text_starts(device, "net_af_packet")) {
        card.driver = card.xdp ? "af_xdp" : "af_packet";
        card.queue_key = card.xdp ? "queue_count" : "qpairs";
    }
    for (size_t i = 1; i < parts.count; i++) {
        const char *part = parts.at[i];
        if (text_starts(part, "iface=")) card.interface = part + strlen("iface=");
        if (card.queue_key && text_starts(part, text_of("%s=", card.queue_key)) &&
            !read_number(strchr(part, '=') + 1, 10, &card.queues))
            card.queues = 0;
    }
    // net_tap creates its interface.
    if (text_starts(device, "net_tap")) card.interface = NULL;
    add_card(eal, card);
}

static void add_memory(struct eal *eal, const char *list) {
    struct texts sizes = text_split(list, ",");
    uint64_t mib;
    for (size_t i = 0; i < sizes.count; i++)
        if (read_number(sizes.at[i], 10, &mib) && mib <= UINT32_MAX) eal->memory_bytes += mib << 20;
}

struct eal format_eal(const char *arguments, const char *devices) {
    struct texts words = text_split(arguments, " \t\n"), names = text_split(devices, " ,");
    struct eal eal = {0};
    for (size_t i = 0; i < names.count; i++) add_pci(&eal, names.at[i], true);
    for (size_t i = 0; i < words.count; i++) {
        const char *value;
        eal.no_huge |= strcmp(words.at[i], "--no-huge") == 0;
        eal.in_memory |= strcmp(words.at[i], "--in-memory") == 0;
        if ((value = option_value(words, i, "--vdev"))) add_virtual(&eal, value, devices);
        if ((value = option_value(words, i, "-m")) ||
            (value = option_value(words, i, "--socket-mem")))
            add_memory(&eal, value);
        if ((value = option_value(words, i, "-a")) || (value = option_value(words, i, "--allow")))
            add_pci(&eal, value, names.count == 0);
        if ((value = option_value(words, i, "-d")))
            eal.plugins = text_join(eal.plugins, " ", value);
        if ((value = option_value(words, i, "--iova-mode")))
            eal.virtual_addresses = strcmp(value, "va") == 0;
    }
    return eal;
}
