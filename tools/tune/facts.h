// The facts about a host. read_*.c collect them, but neither evaluate nor change anything.
#ifndef CONCLAVE_TUNE_FACTS_H
#define CONCLAVE_TUNE_FACTS_H

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "card_drivers.h"
#include "config.h"
#include "formats.h"

// One file, or the result of one system call.
struct fact {
    const char *path;
    const char *text; // NULL: the fact could not be read, and `error` is the errno
    int error;
};

#define NUMA_NONE (-1)

struct cpu_facts {
    struct fact online, isolated;
    struct fact cpuset;                 // of the cgroup. Without a path: there is none
    struct one_cpu {                    // only for CPUs that are online
        struct fact siblings, governor; // its SMT siblings, and its cpufreq governor
        int numa;
    } cpu[CPU_SETSIZE];
    struct fact cgroup; // the cgroup's directory
    size_t quota_count; // of the cgroup and of its ancestors
    struct quota {
        struct fact file;
        const char *time_us, *period_us;
    } * quotas;
    struct fact irq_directory;
    size_t irq_count;  // of interrupts that may be moved
    struct fact *irqs; // the CPU affinity of each
};

struct interface {
    const char *name; // NULL: there is none
    struct fact flags, carrier, mtu;
    size_t receive_queues;
    const char *use; // "has a route". NULL: the host does not use the interface
};

struct card { // a network card that the node's port uses
    const char *name;
    bool xdp;           // DPDK uses it through af_xdp
    struct fact device; // the device's directory
    struct fact numa;   // without a path: the device belongs to no NUMA node
    struct interface interface;
    // The rest is for PCI devices that DPDK drives.
    bool pci;
    struct fact class, vendor, model, driver, group; // model: PCI device id. group: IOMMU group
    bool group_is_fake;         // vfio made the group up, because there is no IOMMU
    const char *group_blocker;  // another device in the group, which the kernel drives
    const char *reason_to_keep; // why the kernel must keep the card. NULL: there is none
    bool has_infiniband_verbs;  // a driver beside the kernel's can reach the card
    const char *dpdk_driver;    // the installed driver that knows the card: "ice". NULL: none
    bool needs_no_firmware;     // although other cards of this driver do
    const char *firmware, *compressed_firmware; // the paths that were found, or NULL
};

struct service_facts {      // about the node's process and its systemd unit
    bool runs;              // the process is a node
    struct fact status;     // of the process
    const char *drop_ins;   // the text of all drop-ins. NULL: the shipped unit is not in use
    struct fact unreadable; // a drop-in. Without a path: all were read
    const char *examples;   // the directory of the drop-ins that Conclave installs
};

struct net_facts {
    struct eal eal;
    struct fact classes, pci_bus; // the directories of all interfaces, and of all PCI devices
    const char *lost;             // why the card is not known. NULL: it is known
    uint32_t count;
    struct card cards[EAL_CARDS_MAX];
    bool has_vfio_pci, has_vfio_iommu;
    struct fact no_iommu_mode, receive_max, send_max; // vfio's parameter; rmem_max; wmem_max
    struct fact neighbours_max; // gc_thresh3, for the family of a UDP port's address
    uint64_t on_link;           // addresses that need an entry there, if they send to the node
    struct fact plugins;        // the directory of DPDK's drivers, or a driver that cannot be read
    const char *installed;      // the drivers' names, separated by blanks. NULL: there are none
    unsigned abi;               // the major number of their libraries
    struct service_facts service;
};

#define DRIVES_MAX 16u
struct disk_facts {
    struct fact directory; // data_dir, or the nearest directory above it that exists
    struct fact mounts;
    struct mount mount;   // without a type: not known, and neither is the rest
    struct fact device;   // the directory of the block device
    uint32_t drive_count; // the device, or the drives that it is made of
    struct drive {
        const char *name;
        struct fact write_cache; // what the kernel assumes
        struct fact cache_type;  // what a SCSI or SATA drive reports
        struct fact numa;
    } drives[DRIVES_MAX];
    struct fact space; // whether free_bytes could be read
    uint64_t free_bytes;
    struct fact extents; // whether the extents of the log's files could be read
    uint32_t log_files;
    uint64_t log_bytes;
    const char *shared_files; // log files with reflinked extents, quoted for a shell, or NULL
    struct fact writes;       // whether test writes worked. Their times follow
    uint64_t median_ns, longest_ns;
};

#define PAGE_SIZES_MAX 8u
struct system_facts {
    struct fact pool_directory; // for the NUMA node of the card, if there are several nodes
    uint32_t pool_count;        // ordered by page size
    struct page_pool {
        uint64_t page_bytes;
        struct fact total, free;
    } pools[PAGE_SIZES_MAX];
    struct fact memory;      // /proc/meminfo
    struct fact transparent; // the mode of transparent huge pages
    struct fact clock_source, clock_sources;
    struct fact slew;           // whether slew_ppm could be read
    int64_t slew_ppm;           // by how much a time daemon changes the clock's rate
    struct fact limits, status; // of the process
};

struct facts {
    struct cpu_facts cpus;
    struct net_facts net;
    struct disk_facts disk;
    struct system_facts system;
};

struct source {          // where the facts are read from
    const char *root;    // see root.c
    const char *process; // "/proc/self", or the directory of a running node
    const struct config *config;
};
void read_cpus(const struct source *source, struct cpu_facts *cpus);
void read_net(const struct source *source, struct net_facts *net);
// Adds to what read_net() has found out about a DPDK port.
void read_drivers(const struct source *source, struct net_facts *net);
void read_disk(const struct source *source, struct disk_facts *disk);
void read_system(const struct source *source, const struct net_facts *net,
                 struct system_facts *system);
// How the host uses an interface: see struct interface.
const char *read_use(const char *root, const char *name);
// The file numa_node of a device, or of the nearest device above it.
struct fact read_numa(const char *root, struct fact device);

// NUMA_NONE also if the file could not be read.
static inline int fact_numa(struct fact numa) {
    uint64_t node;
    return format_number(numa.text, &node) && node <= INT16_MAX ? (int)node : NUMA_NONE;
}

// The NUMA node of the first card.
static inline int net_numa(const struct net_facts *net) {
    return net->count > 0 ? fact_numa(net->cards[0].numa) : NUMA_NONE;
}

#endif
