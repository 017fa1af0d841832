// Checks the software that a DPDK card needs: its driver, the firmware, the driver's arguments, and
// what the service allows.
#include <linux/capability.h>

#include "report.h"

#define DROP_INS "/etc/systemd/system/conclave.service.d"

// ---------------------------------------------------------------- the driver

static const char *package_of(const char *name, unsigned abi) {
    char package[DRIVER_PACKAGE_BYTES];
    card_driver_package(name, abi, package);
    return text_of("%s", package);
}

// A driver that is missing cannot say which cards it knows. So this lists all missing drivers of
// the card's vendor.
static const char *missing_packages(const struct net_facts *net, const char *vendor) {
    const char *packages = NULL;
    for (const struct driver *driver = card_drivers; driver->name; driver++)
        if (card_driver_serves(driver, vendor) && !text_among(driver->name, net->installed) &&
            strcmp(card_driver_library(driver->name, net->abi), driver->name) == 0)
            packages = text_join(packages, " ", package_of(driver->name, net->abi));
    return packages;
}

static void check_pci_driver(const struct net_facts *net, const struct card *card,
                             struct tune_report *report) {
    struct check *check = report_add(report, "net.dpdk_driver", card->name, "installed");
    if (!check_word(check, card->model)) return;
    check->current = card->dpdk_driver;
    if (card->dpdk_driver) return;
    if (!net->plugins.text) return check_unknown(check, net->plugins);
    const char *packages = missing_packages(net, card->vendor.text);
    check->current = text_of("none for vendor %s, device %s", card->vendor.text, card->model.text);
    check_fail(check, GRADE_BROKEN,
               "No installed driver of DPDK knows this card. If the command does not help, use a "
               "newer DPDK, or af_xdp.",
               text_of("apt-get install %s", packages ? packages : "librte-meta-allpmds"));
}

static void check_virtual_driver(const struct net_facts *net, const struct card *card,
                                 const char *name, struct tune_report *report) {
    struct check *check = report_add(report, "net.dpdk_driver", card->name, "installed");
    check->current = name;
    if (text_among(name, net->installed)) return;
    if (!net->plugins.text) return check_unknown(check, net->plugins);
    check->current = text_of("%s is missing", name);
    check_fail(check, GRADE_BROKEN, NULL,
               text_of("apt-get install %s", package_of(name, net->abi)));
}

// Debian 13, which has the libraries of number 25, has moved Intel's firmware.
static const char *firmware_package(const struct driver *driver, unsigned abi) {
    return driver->firmware_package && abi >= 25 ? "firmware-intel-misc" : driver->firmware_package;
}

static void check_firmware(const struct net_facts *net, const struct card *card,
                           const struct driver *driver, const char *arguments,
                           struct tune_report *report) {
    const char *named = format_argument(arguments, "ddp_pkg_file");
    const char *safe_mode = format_argument(arguments, "safe-mode-support");
    const char *compressed = card->compressed_firmware,
               *package = firmware_package(driver, net->abi);
    struct check *check =
        report_add(report, "net.firmware", card->name,
                   named ? text_shown(named) : text_of("/lib/firmware/%s", driver->firmware));
    check->current = card->firmware ? card->firmware : compressed ? compressed : "missing";
    if (card->firmware) return;
    enum tune_grade grade =
        safe_mode && strcmp(safe_mode, "1") == 0 ? GRADE_IMPROVABLE : GRADE_BROKEN;
    if (compressed)
        check_fail(check, grade, "This build of DPDK cannot read compressed firmware.",
                   text_of("%s -dc %s > %s", strstr(compressed, ".xz") ? "xz" : "zstd",
                           text_quoted(compressed),
                           text_quoted(text_of("%.*s", (int)(strrchr(compressed, '.') - compressed),
                                               compressed))));
    else if (named)
        check_fail(check, grade, "Correct ddp_pkg_file in [port] eal.", NULL);
    else if (package)
        check_fail(check, grade,
                   "The driver needs this file. Debian has it in the component non-free-firmware.",
                   text_of("apt-get install %s", package));
    else
        check_fail(check, grade,
                   "The driver needs exactly this version. Get it from the card's vendor, or use "
                   "af_xdp.",
                   NULL);
}

static void check_latency(const struct card *card, const struct driver *driver,
                          const char *arguments, struct tune_report *report) {
    struct check *check = report_add(report, "net.latency", card->name, driver->latency);
    const char *key = text_split(driver->latency, "=").at[0];
    const char *value = format_argument(arguments, key);
    check->current = value ? text_of("%s=%s", key, value) : text_of("%s is not set", key);
    if (strcasecmp(check->current, driver->latency) != 0)
        check_fail(check, GRADE_IMPROVABLE,
                   text_of("The driver favours throughput. Write -a %s,%s in [port] eal.",
                           card->name, driver->latency),
                   NULL);
}

// ---------------------------------------------------------------- the service

const char *drop_in_command(const struct service_facts *service, const char *name) {
    return text_of("mkdir -p " DROP_INS " && ln -sf %s " DROP_INS "/ && systemctl daemon-reload",
                   text_quoted(text_of("%s/%s", service->examples, name)));
}

// Without the service, the node is taken to start with the rights of this command.
bool allows_physical_addresses(const struct service_facts *service) {
    const uint64_t needed = 1ull << CAP_SYS_ADMIN | 1ull << CAP_SYS_RAWIO;
    uint64_t held;
    if (service->runs) return true; // it has dropped the capabilities that it started with
    if (service->drop_ins)
        return format_unit_has(service->drop_ins, "CapabilityBoundingSet", "CAP_SYS_ADMIN ~") &&
               format_unit_has(service->drop_ins, "CapabilityBoundingSet", "CAP_SYS_RAWIO ~");
    return format_hex(format_field(service->status.text, "CapEff:"), &held) &&
           (held & needed) == needed;
}

// The operator's own drop-ins count too, so this looks for a setting instead of a file's name.
static void check_drop_in(const struct service_facts *service, const struct card *card,
                          const char *virtual, struct tune_report *report) {
    const char *name = virtual ? text_of("%s.conf", virtual)
                       : card_driver_beside_kernel(card->vendor.text, NULL) ? "mlx5.conf"
                                                                            : "vfio-pci.conf";
    struct check *check = report_add(report, "net.drop_in", card->name, name);
    check->current = "present";
    if (virtual ? format_unit_has(service->drop_ins, "RestrictAddressFamilies",
                                  card->xdp ? "AF_XDP" : "AF_PACKET")
                : format_unit_has(service->drop_ins, "PrivateDevices", "no false off 0"))
        return;
    if (service->unreadable.path) return check_unknown(check, service->unreadable);
    check->current = "missing";
    check_fail(check, GRADE_BROKEN, "Without it, the service may not open the card.",
               drop_in_command(service, name));
}

void check_drivers(const struct net_facts *net, uint32_t index, struct tune_report *report) {
    const struct card *card = &net->cards[index];
    const struct eal_card *given = &net->eal.cards[index];
    const struct driver *driver = card_driver_named(card->dpdk_driver);
    bool is_card = card->vendor.text && card->class.text && text_starts(card->class.text, "0x02");
    if (!card->device.text || !(is_card || given->driver)) return;
    if (given->driver)
        check_virtual_driver(net, card, given->driver, report);
    else if (card->model.error != ENOENT)
        check_pci_driver(net, card, report);
    if (driver && driver->firmware && !card->needs_no_firmware)
        check_firmware(net, card, driver, given->arguments, report);
    if (driver && driver->latency) check_latency(card, driver, given->arguments, report);
    if (net->service.drop_ins && !net->service.runs)
        check_drop_in(&net->service, card, given->driver, report);
}
