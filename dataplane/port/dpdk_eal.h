// Starts DPDK's environment abstraction layer (EAL), once per process.
#ifndef CONCLAVE_DPDK_EAL_H
#define CONCLAVE_DPDK_EAL_H

#include <stdio.h>

#include "logging.h"

// The first call starts EAL with these arguments. Later calls succeed if the arguments are the
// same, or NULL. False: `error` says what to do.
//
// Unless `arguments` contains these options, they are added:
//   --lcores 0@CPU The first CPU of the calling thread. Otherwise, EAL would start a thread for
//                  each CPU, but Conclave has its own threads.
//   --log-level    `warning`, or the value of CONCLAVE_EAL_LOG in the environment, for example
//                  `debug`, `info` or `lib.eal:debug`.
//
// EAL binds the calling thread to one CPU. This function restores its affinity. EAL's own threads
// block signals, so that a signal reaches the threads of the program.
bool dpdk_eal_start(const char *arguments, char error[256]);
// Releases EAL's threads, memory and files, if it runs. Call it after closing all ports, on the
// thread that started EAL.
void dpdk_eal_stop(void);

// Registers the calling thread with EAL. Only registered threads can use the caches of memory
// pools. Only the first call in a thread does something.
void dpdk_eal_adopt_thread(void);

// DPDK writes its log to this stream from now on. NULL: to standard error and syslog, as by default.
void dpdk_eal_log_to(FILE *stream);
// The level of the message that DPDK is writing to that stream on this thread.
enum log_level dpdk_eal_log_level(void);

// ---------------------------------------------------------------- dpdk_trial.c

#define DPDK_WORDS_MAX  72 // EAL's arguments, with the program's name and those that are added
#define DPDK_SAID_BYTES 100u

// True: rte_eal_init() would end the process because of these arguments. `said` then has the first
// line of DPDK's message, which may be empty. Forks a child for a moment.
bool dpdk_eal_would_exit(int count, char **words, char said[DPDK_SAID_BYTES]);

// ---------------------------------------------------------------- dpdk_advice.c
// Finds out why DPDK lacks a card, from sysfs and from the drivers that are loaded.

#define DPDK_ADVICE_BYTES 200u

extern const char *dpdk_advice_root; // of /sys, /dev and /lib. "" except in tests

// Examines the card `name`. If `name` is NULL, examines the cards that EAL's arguments allow, or
// else those bound to vfio-pci. True: `advice` says why DPDK lacks one of the cards, and what to
// do. False: DPDK lacks none of them, or `name` is no PCI address.
bool dpdk_advise(const char *name, char advice[DPDK_ADVICE_BYTES]);
// The same, but only for a card that needs physical addresses which this process cannot read. EAL
// reports this case as a wrong argument.
bool dpdk_advise_on_addresses(char advice[DPDK_ADVICE_BYTES]);
// A likely reason why EAL cannot use a card, and what to do. NULL: no module seems to be missing.
const char *dpdk_eal_missing_module(void);

#endif
