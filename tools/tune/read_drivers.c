// Reads the software that DPDK's cards need: drivers, firmware, and the settings of the service.
//
// Each driver's library describes itself in a line of JSON, which dpdk-pmdinfo.py reads too. So the
// PCI ids are always those of the installed version.

#include "tune_build.h"
#include "tune_internal.h"

#define LIBRARY  "librte_net_"
#define FIRMWARE "/lib/firmware"
#define UNITS    "/etc/systemd/system"

// A container that gets only the host's /proc, /sys and /run brings its own programs.
static const char *software_root(const char *root) {
    return root_has(root, "/usr") ? root : "";
}

// ---------------------------------------------------------------- drivers

static void read_library(const char *root, const char *path, struct net_facts *net) {
    const char *file = basename(path);
    if (!text_starts(file, LIBRARY) || !root_has(root, path)) return;
    file += strlen(LIBRARY);
    const char *name = text_of("%.*s", (int)strcspn(file, "."), file);
    if (!*name || text_among(name, net->installed)) return;
    net->installed = text_join(net->installed, " ", name);
    struct texts lines = {0};
    for (uint32_t i = 0; i < net->count; i++) {
        struct card *card = &net->cards[i];
        if (!card->model.text || card->dpdk_driver) continue;
        if (!lines.at) lines = root_strings(root, path, "PMD_INFO_STRING=");
        if (!lines.at) net->plugins = (struct fact){.path = path, .error = errno};
        for (size_t j = 0; j < lines.count && !card->dpdk_driver; j++) {
            const char *part = format_pmd(lines.at[j], card->vendor.text, card->model.text);
            if (!part || strcmp(part, "net_ice_dcf") == 0) continue; // works only on request
            card->dpdk_driver = name;
            card->needs_no_firmware = strcmp(part, "net_qede_vf") == 0;
        }
    }
}

// `path` is a library or a directory of them, as for EAL's -d. A bare name is in the loader's path.
static void read_plugins(const char *root, const char *path, struct net_facts *net) {
    if (!strchr(path, '/')) path = text_of("%s/%s", root_parent(root_parent(DPDK_PLUGINS)), path);
    struct texts files = root_list(root, path, LIBRARY "*.so*");
    for (size_t i = 0; i < files.count; i++)
        read_library(root, text_of("%s/%s", path, files.at[i]), net);
    if (files.count == 0) read_library(root, path, net);
}

// ---------------------------------------------------------------- firmware

// A link whose target is gone does not count.
static const char *first_match(const char *root, const char *pattern) {
    const char *directory = root_parent(pattern);
    struct texts names =
        directory ? root_list(root, directory, basename(pattern)) : (struct texts){0};
    for (size_t i = 0; i < names.count; i++) {
        const char *path = text_of("%s/%s", directory, names.at[i]);
        if (root_has(root, path)) return path;
    }
    return NULL;
}

// The places where the driver looks, separated by newlines. ice also takes a file that has the
// card's serial number in its name.
static const char *firmware_places(const char *root, const struct driver *driver,
                                   const struct eal_card *given) {
    const char *usual = text_of(FIRMWARE "/%s", driver->firmware);
    if (strcmp(driver->name, "ice") != 0) return usual;
    const char *named = format_argument(given->arguments, "ddp_pkg_file");
    const char *custom = root_read(root, "/sys/module/firmware_class/parameters/path").text;
    if (named) return named;
    const char *directories[] = {FIRMWARE "/updates/intel/ice/ddp", root_parent(usual),
                                 DPDK_ABI_NUMBER >= 25 && custom && *custom ? custom : NULL};
    const char *places = NULL;
    for (size_t i = 0; i < 3 && directories[i]; i++)
        places = text_join(
            places, "\n",
            text_of("%s/ice-????????????????.pkg\n%s/ice.pkg", directories[i], directories[i]));
    return places;
}

static void read_firmware(const char *root, const struct eal_card *given, struct card *card) {
    const struct driver *driver = card_driver_named(card->dpdk_driver);
    if (!driver || !driver->firmware) return;
    struct texts places = text_split(firmware_places(root, driver, given), "\n");
    root = software_root(root);
    for (size_t i = 0; i < places.count && !card->firmware; i++) {
        card->firmware = first_match(root, places.at[i]);
        for (int j = 0; j < 2 && !card->compressed_firmware; j++)
            card->compressed_firmware =
                first_match(root, text_of("%s.%s", places.at[i], j ? "zst" : "xz"));
    }
    if (!card->firmware && DPDK_UNPACKS) card->firmware = card->compressed_firmware;
}

// ---------------------------------------------------------------- the service

static void read_service(const struct source *source, struct service_facts *service) {
    const char *root = source->root, *directory = UNITS "/conclave.service.d";
    struct texts files = root_list(root, directory, "*.conf");
    service->runs = strcmp(source->process, "/proc/self") != 0;
    service->status = root_read(root, text_of("%s/status", source->process));
    service->examples = CONCLAVE_DROP_INS;
    // Somebody who has replaced the whole unit knows better than this program what it allows.
    if (root_has(root, UNITS "/conclave.service") ||
        (!root_has(root, directory) &&
         !root_link(root, UNITS "/multi-user.target.wants/conclave.service").text))
        return;
    service->drop_ins = "";
    for (size_t i = 0; i < files.count; i++) {
        struct fact file = root_read(root, text_of("%s/%s", directory, files.at[i]));
        if (file.text) service->drop_ins = text_join(service->drop_ins, "\n", file.text);
        if (!file.text && file.error != ENOENT) service->unreadable = file;
    }
}

void read_drivers(const struct source *source, struct net_facts *net) {
    const char *root = software_root(source->root);
    struct texts more = text_split(net->eal.plugins, " ");
    net->abi = DPDK_ABI_NUMBER;
    net->plugins = root_resolve(root, DPDK_PLUGINS);
    for (size_t i = 0; i < more.count; i++) read_plugins(root, more.at[i], net);
    read_plugins(root, DPDK_PLUGINS, net);
    for (uint32_t i = 0; i < net->count; i++)
        read_firmware(source->root, &net->eal.cards[i], &net->cards[i]);
    read_service(source, &net->service);
}
