// Parsers for the files in /proc and /sys, and for DPDK's arguments. They accept any text. A NULL
// text stands for a file that could not be read. False or NULL: the text does not have the answer.
#ifndef CONCLAVE_TUNE_FORMATS_H
#define CONCLAVE_TUNE_FORMATS_H

#include "text.h"

// A decimal number. The kernel's words for "no limit" give UINT64_MAX.
bool format_number(const char *text, uint64_t *number);
bool format_hex(const char *text, uint64_t *number);
// "0-3,8". The list may be empty. CPUs that a configuration cannot name are left out.
bool format_cpus(const char *text, cpu_set_t *cpus);
// The first word after `label`, in the line that begins with it.
const char *format_field(const char *text, const char *label);
// The word in brackets: "always [madvise] never".
const char *format_chosen(const char *text);

struct mount {
    const char *device; // "254:0"
    const char *point, *type, *source, *options;
};
// These read /proc/PID/mountinfo. `path` is absolute and has no symbolic links.
bool format_mount_of(const char *text, const char *path, struct mount *mount);
bool format_has_mount(const char *text, const char *type);

// Reads /proc/PID/cgroup. Returns the directory of a controller below /sys/fs/cgroup.
const char *format_cgroup(const char *text, const char *controller);
// Reads /proc/net/route. Returns the interface of the best route. `ip` is in network byte order.
const char *format_route(const char *text, uint32_t ip);
// Reads the same file. Returns how many addresses the interface reaches without a router.
uint64_t format_on_link(const char *text, const char *interface);
// Returns the first line of a table that begins or ends with `word`, split into words.
struct texts format_row(const char *text, const char *word);

// Reads systemd's unit files. Does a line for this key have one of these words as a value?
bool format_unit_has(const char *text, const char *key, const char *words);
// Reads the JSON with which a driver of DPDK describes itself. Returns the driver's name if it
// knows this PCI device. The ids are as in /sys: "0x8086".
const char *format_pmd(const char *text, const char *vendor, const char *device);

#define EAL_CARDS_MAX 8u
struct eal { // what DPDK's EAL arguments say about memory and devices
    bool no_huge, in_memory;
    bool named;             // some device is named, perhaps one without hardware
    uint64_t memory_bytes;  // of -m or --socket-mem
    bool virtual_addresses; // --iova-mode=va
    const char *plugins;    // of -d, separated by blanks, or NULL
    uint32_t count;
    struct eal_card {
        const char *pci;       // "0000:01:00.0", or NULL ...
        const char *interface; // ... and the kernel's interface below a virtual device
        const char *arguments; // of a PCI device: ",key=value,key=value", or NULL
        const char *driver;    // of a virtual device: "af_xdp", "af_packet", or NULL
        bool xdp;
        const char *queue_key; // the driver's argument for its queues: "qpairs". NULL: none
        uint64_t queues;       // the argument's value. 0: not a number
    } cards[EAL_CARDS_MAX];
};
// `arguments` and `devices` are the values of [port] eal and [port] device.
struct eal format_eal(const char *arguments, const char *devices);
// The last value of a key in the arguments of a device.
const char *format_argument(const char *arguments, const char *key);
const char *format_pci(const char *text); // "1:00.0" gives "0000:01:00.0"

#endif
