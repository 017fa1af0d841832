// Finds out why DPDK lacks a network card, and says what to do. See dpdk_eal.h.
#include "dpdk_eal.h"

#include <dirent.h>
#include <dlfcn.h>
#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <rte_devargs.h>
#include <rte_eal.h>
#include <rte_ethdev.h>
#include <rte_pci.h>

#include "card_drivers.h"
#include "dpdk_releases.h"

#define DEVICES    "/sys/bus/pci/devices"
#define WORD_BYTES 24u

#define SAY(...)  (snprintf(why, WHY_BYTES, __VA_ARGS__), true)
#define WHY_BYTES (DPDK_ADVICE_BYTES - sizeof "the card 0000:00:00.0 " - 4)

const char *dpdk_advice_root = "";

struct pci_card { // a text is empty if sysfs lacks it
    char address[PCI_PRI_STR_SIZE];
    char vendor[WORD_BYTES], device[WORD_BYTES];
    char kernel[WORD_BYTES]; // the kernel's driver
    char group[WORD_BYTES];  // of the IOMMU
    bool no_iommu;           // vfio runs without one
};

// ---------------------------------------------------------------- reading

// The result is valid until the next call.
__attribute__((format(printf, 1, 2))) static const char *path_of(const char *format, ...) {
    static _Thread_local char path[PATH_MAX];
    int used = snprintf(path, sizeof path, "%.1000s", dpdk_advice_root);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(path + used, sizeof path - (size_t)used, format, arguments);
    va_end(arguments);
    return path;
}

static void read_word(const char *path, char word[WORD_BYTES]) {
    FILE *file = fopen(path, "re");
    if (file == NULL || fscanf(file, "%23s", word) != 1) word[0] = 0;
    if (file != NULL) fclose(file);
}

static void read_link_name(const char *path, char word[WORD_BYTES]) {
    char target[PATH_MAX] = "";
    const char *slash = readlink(path, target, sizeof target - 1) > 0 ? strrchr(target, '/') : NULL;
    snprintf(word, WORD_BYTES, "%.23s", slash != NULL ? slash + 1 : target);
}

// False: the name is no PCI address.
static bool read_card(const char *name, struct pci_card *card) {
    struct rte_pci_addr address;
    char kind[WORD_BYTES];
    if (rte_pci_addr_parse(name, &address) != 0) return false;
    rte_pci_device_name(&address, card->address, sizeof card->address);
    read_word(path_of(DEVICES "/%s/vendor", card->address), card->vendor);
    read_word(path_of(DEVICES "/%s/device", card->address), card->device);
    read_link_name(path_of(DEVICES "/%s/driver", card->address), card->kernel);
    read_link_name(path_of(DEVICES "/%s/iommu_group", card->address), card->group);
    read_word(path_of("/sys/kernel/iommu_groups/%s/name", card->group), kind);
    card->no_iommu = strcmp(kind, "vfio-noiommu") == 0;
    return true;
}

static bool is_loaded(const struct driver *driver) {
    char name[64];
    snprintf(name, sizeof name, "librte_net_%s.so.%d", card_driver_library(driver->name, DPDK_ABI),
             DPDK_ABI);
    void *library = dlopen(name, RTLD_LAZY | RTLD_NOLOAD);
    if (library != NULL) dlclose(library);
    return library != NULL;
}

static bool has_firmware(const struct driver *driver) {
    glob_t found;
    const char *pattern = path_of("/lib/firmware/{updates/,}%s{,.xz}", driver->firmware);
    bool has = glob(pattern, GLOB_BRACE, NULL, &found) == 0;
    globfree(&found);
    return has;
}

// Intel has many drivers, and only this one needs a file. 0x1889 is the virtual function.
static bool is_e800(const struct pci_card *card) {
    static const uint16_t ranges[][2] = {{0x124c, 0x124f}, {0x12d1, 0x12de}, {0x151d, 0x151d},
                                         {0x1591, 0x159b}, {0x1888, 0x1888}, {0x188a, 0x189a},
                                         {0x579c, 0x579f}};
    unsigned long device = strtoul(card->device, NULL, 16);
    for (size_t i = 0; i < RTE_DIM(ranges) && strcmp(card->vendor, "0x8086") == 0; i++)
        if (device >= ranges[i][0] && device <= ranges[i][1]) return true;
    return false;
}

// NULL: the vendor has no known driver, or several.
static const struct driver *driver_of(const struct pci_card *card) {
    const struct driver *found = card_driver_beside_kernel(card->vendor, card->kernel);
    if (found != NULL) return found;
    if (is_e800(card)) return card_driver_named("ice");
    for (const struct driver *driver = card_drivers; driver->name != NULL; driver++) {
        if (!card_driver_serves(driver, card->vendor)) continue;
        if (found != NULL) return NULL;
        found = driver;
    }
    return found;
}

// ---------------------------------------------------------------- causes
// Each function continues the sentence "the card ADDRESS ...", or returns false.

static bool is_not_allowed(const struct pci_card *card, char why[WHY_BYTES]) {
    bool restricted = false;
    struct rte_devargs *arguments;
    struct pci_card other;
    if (!rte_eal_has_pci()) return SAY("is hidden by --no-pci: remove that from [port] eal");
    if (card->vendor[0] == 0) return SAY("does not exist: `lspci -D` lists the addresses");
    RTE_EAL_DEVARGS_FOREACH("pci", arguments) {
        bool same = read_card(arguments->name, &other) && strcmp(other.address, card->address) == 0;
        if (same && arguments->policy == RTE_DEV_ALLOWED) return false;
        restricted |= same || arguments->policy == RTE_DEV_ALLOWED;
    }
    return restricted && SAY("is not allowed by [port] eal: name it there with -a");
}

static bool lacks_files(const struct driver *driver, char why[WHY_BYTES]) {
    char package[DRIVER_PACKAGE_BYTES];
    if (driver == NULL) return false;
    card_driver_package(driver->name, DPDK_ABI, package);
    if (!is_loaded(driver))
        return SAY("needs DPDK's driver %s, which is not installed: install %s", driver->name,
                   package);
    return driver->firmware != NULL && !has_firmware(driver) &&
           SAY("needs the file /lib/firmware/%s: install %s", driver->firmware,
               driver->firmware_package != NULL ? driver->firmware_package : "it");
}

static bool lacks_rdma(const struct pci_card *card, const struct driver *driver,
                       char why[WHY_BYTES]) {
    if (strcmp(card->kernel, driver->kernel) != 0)
        return SAY("must stay with the kernel's driver: bind it to %s", driver->kernel);
    return access(path_of(DEVICES "/%s/infiniband_verbs", card->address), F_OK) != 0 &&
           SAY("needs two modules: `modprobe -a %s ib_uverbs`", driver->rdma_module);
}

static bool lacks_addresses(const struct pci_card *card, char why[WHY_BYTES]) {
    return card->no_iommu && !rte_eal_using_phys_addrs() &&
           SAY("has no IOMMU, so DPDK needs hugepages and the right to read physical addresses: "
               "use the drop-in vfio-noiommu.conf, or turn the IOMMU on");
}

const char *dpdk_eal_missing_module(void) {
    bool missing = access(path_of("/sys/module/vfio_pci"), F_OK) == 0 &&
                   access(path_of("/sys/module/vfio_iommu_type1"), F_OK) != 0;
    return missing ? "load the module that vfio-pci lacks: `modprobe vfio_iommu_type1`" : NULL;
}

static bool lacks_vfio(const struct pci_card *card, char why[WHY_BYTES]) {
    const char *prefix = card->no_iommu ? "noiommu-" : "", *module = dpdk_eal_missing_module();
    if (strstr(card->kernel, "uio") != NULL) return false;
    if (strcmp(card->kernel, "vfio-pci") != 0)
        return SAY("is bound to %s: bind it to vfio-pci%s",
                   card->kernel[0] != 0 ? card->kernel : "no driver",
                   card->group[0] != 0 ? "" : ". That needs an IOMMU, and the host has none");
    if (module != NULL && !card->no_iommu) return SAY("cannot be opened: %s", module);
    if (access(path_of("/dev/vfio/%s%s", prefix, card->group), R_OK | W_OK) != 0)
        return SAY("needs access to /dev/vfio/%s%s: use the udev rule and the drop-in "
                   "vfio-pci.conf",
                   prefix, card->group);
    return lacks_addresses(card, why);
}

// A device has the name that -a has given it, which may lack the domain.
static bool is_found(const struct pci_card *card) {
    char name[RTE_ETH_NAME_MAX_LEN];
    struct pci_card other;
    uint16_t id;
    RTE_ETH_FOREACH_DEV(id) {
        if (dpdk_name_of(id, name) == 0 && read_card(name, &other) &&
            strcmp(other.address, card->address) == 0)
            return true;
    }
    return false;
}

static bool is_missing(const struct pci_card *card, char why[WHY_BYTES]) { // and says why
    if (is_found(card)) return false;
    const struct driver *driver = driver_of(card);
    bool beside_kernel = driver != NULL && driver->kernel != NULL;
    return is_not_allowed(card, why) || lacks_files(driver, why) ||
           (beside_kernel ? lacks_rdma(card, driver, why) : lacks_vfio(card, why)) ||
           SAY("is bound correctly, but %s. See DPDK's messages above, and run `conclave tune`",
               driver != NULL ? "its driver could not start it"
                              : "DPDK has no driver for it, or that could not start it");
}

// ---------------------------------------------------------------- choosing the card

typedef bool cause_fn(const struct pci_card *card, char why[WHY_BYTES]);

static bool advise_on(const struct pci_card *card, cause_fn *cause,
                      char advice[DPDK_ADVICE_BYTES]) {
    char why[WHY_BYTES];
    if (!cause(card, why)) return false;
    snprintf(advice, DPDK_ADVICE_BYTES, "the card %.16s %s", card->address, why);
    return true;
}

static bool advise_on_vfio_cards(cause_fn *cause, char advice[DPDK_ADVICE_BYTES]) {
    DIR *directory = opendir(path_of("/sys/bus/pci/drivers/vfio-pci"));
    if (directory == NULL) return false;
    bool found = false;
    for (const struct dirent *entry; !found && (entry = readdir(directory)) != NULL;) {
        struct pci_card card;
        char class[WORD_BYTES];
        if (!read_card(entry->d_name, &card)) continue;
        read_word(path_of(DEVICES "/%s/class", card.address), class);
        found = strncmp(class, "0x02", 4) == 0 && advise_on(&card, cause, advice); // a network card
    }
    closedir(directory);
    return found;
}

static bool advise_on_any(cause_fn *cause, char advice[DPDK_ADVICE_BYTES]) {
    bool restricted = false;
    struct rte_devargs *arguments;
    struct pci_card card;
    RTE_EAL_DEVARGS_FOREACH("pci", arguments) {
        if (arguments->policy != RTE_DEV_ALLOWED || !read_card(arguments->name, &card)) continue;
        if (advise_on(&card, cause, advice)) return true;
        restricted = true;
    }
    return !restricted && rte_eal_has_pci() && advise_on_vfio_cards(cause, advice);
}

bool dpdk_advise(const char *name, char advice[DPDK_ADVICE_BYTES]) {
    struct pci_card card;
    if (name == NULL) return advise_on_any(is_missing, advice);
    return read_card(name, &card) && advise_on(&card, is_missing, advice);
}

bool dpdk_advise_on_addresses(char advice[DPDK_ADVICE_BYTES]) {
    return advise_on_any(lacks_addresses, advice);
}
