// This folder runs a node as a process, with configuration (config.h), threads (topology.h), log
// and hardening. Begin with main() in conclaved.c, and then with this header.
//
// A *host* runs one node: it opens the disk, the port and the node itself from a configuration, and
// puts the node's stages on threads. `conclaved` and `conclave dev` both run nodes this way. If a
// cluster has several groups, a host runs one group of a node (groups.h).
//
// Open, register and close a host on one thread, while the topology does not run. Any thread may
// call host_status() and host_failure(), and read the counters, at any time.
#ifndef CONCLAVE_HOST_H
#define CONCLAVE_HOST_H

#include "base.h"
#include "config.h"
#include "port/port.h"
#include "topology.h"

// How often a host publishes its status. People do not notice such a delay, and it costs a
// thousandth of the polling.
#define HOST_STATUS_NS (10 * MS_NS)

// How long a node that stops waits for another leader: ten times what a transfer usually takes, and
// enough for several round trips around the world.
#define HOST_TRANSFER_NS SECOND_NS

struct host; // opaque

// port_dpdk_open(). NULL in programs that are not linked with DPDK.
typedef struct port *(*host_dpdk_fn)(const struct port_dpdk_options *options, char error[256]);

// Copies the configuration, which comes from config_parse(), or from config_defaults() and
// config_derive(). `first` is the host of the same node's first group, which must be closed last;
// NULL for the first group itself. Returns NULL with a sentence in error.
struct host *host_open(const struct config *config, host_dpdk_fn dpdk, const struct host *first,
                       char error[256]);
// The same for a node with one group, on a port and a disk that are open. The host closes both,
// also if this fails.
struct host *host_open_on(const struct config *config, struct port *port, struct disk *disk,
                          char error[256]);
void host_close(struct host *host); // after topology_stop()
// Opens only the port that host_open() would. `first` is that of the first group, or NULL.
struct port *host_open_port(const struct config *config, host_dpdk_fn dpdk, struct port *first,
                            char error[256]);

// Makes `idle = auto` mean `sleep`. Call it before host_register() or host_register_on().
void host_save_cpu_time(struct host *host);
// Puts the stages on threads as [topology] says. False with a sentence in error.
bool host_register(struct host *host, struct topology *topology, char error[256]);
// Puts all three stages on one lcore of the topology.
bool host_register_on(struct host *host, struct topology *topology, int lcore, char error[256]);
// The policy that [topology] idle means for a thread on this CPU. cpu -1: not pinned.
enum topology_idle host_idle(const struct config *config, int cpu);

// Periodic maintenance, on the thread that opened the host. Provides memory and disk space ahead of
// need, and tells this group about changed members of the node's first group.
void host_tend(struct host *host, const struct host *first);
// Call this like host_tend(). If the node has adopted larger limits, it moves the new tables to
// their NUMA node and returns true. The caller should then lock the memory again.
bool host_place_moved_tables(struct host *host);

const struct config *host_config(const struct host *host);
const char *host_name(const struct host *host);    // "node 1", or "node 1, group 2"
const char *host_failure(const struct host *host); // NULL unless the node has failed
// Whether the cause is a limit of threads. The disk is sound then, so a restart is safe.
bool host_lacks_threads(const struct host *host);
bool host_card_has_failed(const struct host *host); // after host_report_next() has said why

// While the topology runs, the status is at most HOST_STATUS_NS old.
void host_status(const struct host *host, struct wire_status *status);
// If this node leads, it hands over to another node. False: it does not lead, or it is alone.
bool host_transfer_leadership(struct host *host);
// While a node declines, its rank does not attract the leadership. Returns for how many ns the rank
// may still get it elected.
uint64_t host_decline_lead(struct host *host, bool declines);
bool host_follows_leader(const struct host *host); // another node leads, and this node knows it

#endif
