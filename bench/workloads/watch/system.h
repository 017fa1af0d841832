// What the watch benchmark needs of a system: a client that writes a key, and another one that
// watches it. Each system has its own program. All functions end the process after an error.
#ifndef CONCLAVE_WATCH_SYSTEM_H
#define CONCLAVE_WATCH_SYSTEM_H

#define WATCHED_KEY "bench/watched"

enum client { WRITER, WATCHER, CLIENTS };

// Connects each client to one node, HOST:PORT, and opens the watch.
void system_open(char *const endpoints[CLIENTS]);
void system_start_put(void);
int system_fd(enum client client);
// Receives and sends without waiting. Calls on_heard() for each reply to a put and for each event.
void system_process(enum client client);

void on_heard(enum client client);

#endif
