// Any text as each of the files and arguments that `conclave tune` parses.
#include <string.h>

#include "formats.h"
#include "fuzz.h"

static void check_cpus(const char *text) {
    cpu_set_t cpus, again;
    if (!format_cpus(text, &cpus) || CPU_COUNT(&cpus) == 0) return;
    MUST(format_cpus(text_cpus(&cpus), &again) && CPU_EQUAL(&cpus, &again));
}

static void check_cards(struct eal eal) {
    MUST(eal.count <= EAL_CARDS_MAX);
    for (uint32_t i = 0; i < eal.count; i++)
        MUST(eal.cards[i].interface || strcmp(format_pci(eal.cards[i].pci), eal.cards[i].pci) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    char *text = memcpy(text_allocate(size + 1, 1), data, size);
    struct mount mount;
    uint64_t number;
    check_cpus(text);
    check_cards(format_eal(text, ""));
    check_cards(format_eal(text, text));
    if (format_mount_of(text, "/var/lib/conclave", &mount))
        MUST(text_starts("/var/lib/conclave", mount.point));
    (void)format_number(format_field(text, "Max open files"), &number);
    (void)format_chosen(text);
    (void)format_argument(text, "port");
    (void)format_unit_has(text, "PrivateDevices", "no false");
    (void)format_pmd(text, "0x8086", "0x1592");
    (void)format_cgroup(text, "cpu");
    (void)format_route(text, 0x0100000a);
    (void)format_on_link(text, "eth0");
    (void)format_row(text, "eth0");
    for (const char *c = text_quoted(text); *c; c++) MUST(*c >= ' ' && *c <= '~');
    MUST(!strchr(text_shown(text), '\033'));
    text_free_all();
    return 0;
}
