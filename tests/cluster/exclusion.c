// exclusion: programs exclude each other while the network loses and delays datagrams.
//
// Six processes use libconclave to acquire and release two locks (exclusively, shared, or both at
// once), a semaphore and a leadership. sendto() loses some of their datagrams, and sends others
// later, out of order. A process that believes that it holds a name enters a *room* in shared
// memory, and checks that nobody else is there who must not be. Half of the releases do not wait
// for the reply, so the same name can be requested again in the meantime. Exit status 0 if there
// were no conflicts, and at least one grant of each kind.
#include <conclave.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PROCESSES    6
#define LOST_PERCENT 7
#define LATE_PERCENT 8
#define PERMITS      2u
#define WAIT_MS      500u
#define TIMEOUT_MS   1500u
#define TTL_MS       10000u // longer than any pause of a process in a room
#define STAY_MS      3      // a process stays in a room for less than this

enum way { ALONE, TOGETHER, PERMIT, BOTH, LEADER, WAYS };
static const char *const way_names[WAYS] = {"alone", "together", "permit", "both", "leader"};
static const char *const names[] = {"exclusion/a", "exclusion/b", "exclusion/s", "exclusion/e"};
#define LOCKS     2u
#define SEMAPHORE 2u
#define ELECTION  3u
#define ROOMS     4u

struct board { // shared by all processes
    struct {
        _Atomic int alone, together; // number of processes in the room
    } rooms[ROOMS];
    _Atomic uint64_t grants[WAYS], unknown, conflicts;
};

struct program {
    struct board *board;
    conclave_t *handle;
    uint64_t lease;
    enum way way;
    uint32_t room; // the first one; with BOTH, all locks
    struct conclave_grant grant;
};

// ---------------------------------------------------------------- the network

ssize_t __real_sendto(int fd, const void *bytes, size_t length, int flags,
                      const struct sockaddr *to, socklen_t to_length);
ssize_t __wrap_sendto(int fd, const void *bytes, size_t length, int flags,
                      const struct sockaddr *to, socklen_t to_length);

// Replaces sendto() in the library (--wrap of the linker).
ssize_t __wrap_sendto(int fd, const void *bytes, size_t length, int flags,
                      const struct sockaddr *to, socklen_t to_length) {
    static struct {
        char bytes[1600];
        size_t length; // 0: there is none
        struct sockaddr_storage to;
        socklen_t to_length;
    } late;
    int fate = rand() % 100;
    if (fate < LOST_PERCENT) return (ssize_t)length;
    if (fate < LOST_PERCENT + LATE_PERCENT && late.length == 0 && length <= sizeof late.bytes) {
        memcpy(late.bytes, bytes, length);
        memcpy(&late.to, to, to_length);
        late.length = length;
        late.to_length = to_length;
        return (ssize_t)length;
    }
    ssize_t sent = __real_sendto(fd, bytes, length, flags, to, to_length);
    if (late.length > 0 && rand() % 4 == 0) {
        (void)__real_sendto(fd, late.bytes, late.length, flags, (const struct sockaddr *)&late.to,
                            late.to_length);
        late.length = 0;
    }
    return sent;
}

// ---------------------------------------------------------------- rooms

static void check_room(const struct program *p, uint32_t room, int others) {
    if (others <= 0) return;
    atomic_fetch_add(&p->board->conflicts, 1);
    fprintf(stderr, "exclusion: conflict in %s (%s, token %" PRIu64 "): %d others hold it\n",
            names[room], way_names[p->way], p->grant.token, others);
}

static void enter(const struct program *p, uint32_t room) {
    _Atomic int *alone = &p->board->rooms[room].alone, *together = &p->board->rooms[room].together;
    if (p->way == TOGETHER) {
        atomic_fetch_add(together, 1);
        check_room(p, room, atomic_load(alone));
    } else if (p->way == PERMIT) {
        check_room(p, room, atomic_fetch_add(alone, 1) - (int)PERMITS + 1);
    } else {
        int others = atomic_fetch_add(alone, 1);
        check_room(p, room, others + atomic_load(together));
    }
}

static void leave(const struct program *p, uint32_t room) {
    struct board *board = p->board;
    atomic_fetch_sub(p->way == TOGETHER ? &board->rooms[room].together : &board->rooms[room].alone,
                     1);
}

// ---------------------------------------------------------------- acquiring and releasing

static enum conclave_status acquire_way(struct program *p) {
    static const struct conclave_grant_options ways[WAYS] = {
        [TOGETHER] = {.kind = CONCLAVE_SHARED},
        [PERMIT] = {.kind = CONCLAVE_PERMIT, .permits = PERMITS},
        [BOTH] = {.more_names = names + 1, .more_count = LOCKS - 1},
        [LEADER] = {.kind = CONCLAVE_LEADERSHIP,
                    .policy = CONCLAVE_PRIORITY,
                    .value = "x",
                    .value_length = 1},
    };
    struct conclave_grant_options options = ways[p->way];
    options.lease = p->lease;
    options.wait_ms = WAIT_MS;
    if (p->way == LEADER) options.priority = (uint32_t)rand() % 4;
    return conclave_grant_acquire(p->handle, names[p->room], &options, &p->grant);
}

static void hold_once(struct program *p) {
    static const uint32_t first[WAYS] = {[PERMIT] = SEMAPHORE, [LEADER] = ELECTION};
    p->way = (enum way)(rand() % WAYS);
    p->room = first[p->way];
    if (p->way <= TOGETHER) p->room = (uint32_t)rand() % LOCKS;
    uint32_t end = p->way == BOTH ? LOCKS : p->room + 1;
    enum conclave_status status = acquire_way(p);
    if (status == CONCLAVE_UNKNOWN) atomic_fetch_add(&p->board->unknown, 1);
    if (status != CONCLAVE_OK) return;
    if (!conclave_grant_held(&p->grant)) return; // the lease has ended, and the grant with it
    for (uint32_t room = p->room; room < end; room++) enter(p, room);
    atomic_fetch_add(&p->board->grants[p->way], 1);
    (void)conclave_pump(p->handle, rand() % STAY_MS);
    for (uint32_t room = p->room; room < end; room++) leave(p, room);
    if (rand() % 2 == 0)
        (void)conclave_grant_release(&p->grant);
    else
        (void)conclave_grant_release_start(&p->grant, NULL, NULL);
}

static bool has_every_kind(struct board *board) {
    for (uint32_t way = 0; way < WAYS; way++)
        if (atomic_load(&board->grants[way]) == 0) return false;
    return true;
}

static int run_process(struct board *board, const char *endpoints, time_t end, time_t latest_end) {
    char error[CONCLAVE_ERROR_BYTES];
    struct program program = {.board = board};
    struct conclave_options options = {.endpoints = endpoints, .timeout_ms = TIMEOUT_MS};
    struct conclave_lease_options keep = {.ttl_ms = TTL_MS};
    if (conclave_open(&options, &program.handle, error) != CONCLAVE_OK) {
        fprintf(stderr, "exclusion: %s\n", error);
        return 1;
    }
    while (time(NULL) < (has_every_kind(board) ? end : latest_end)) {
        if (program.lease != 0 && conclave_lease_remaining_ms(program.handle, program.lease) > 0) {
            hold_once(&program);
            continue;
        }
        if (program.lease != 0) (void)conclave_lease_close(program.handle, program.lease);
        if (conclave_lease_open(program.handle, &keep, &program.lease) != CONCLAVE_OK)
            program.lease = 0;
    }
    conclave_close(program.handle);
    return 0;
}

int main(int argc, char **argv) {
    char *rest = NULL;
    long seconds = argc == 3 || argc == 4 ? strtol(argv[2], &rest, 10) : 0;
    long more_seconds = argc == 4 && *rest == 0 ? strtol(argv[3], &rest, 10) : 0;
    if (seconds <= 0 || more_seconds < 0 || *rest != 0) {
        fprintf(stderr, "usage: exclusion ADDRESS:PORT,... SECONDS [MORE-SECONDS]\n"
                        "Goes on for up to MORE-SECONDS until there was a grant of each kind.\n");
        return 2;
    }
    struct board *board =
        mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (board == MAP_FAILED) {
        fprintf(stderr, "exclusion: cannot allocate shared memory: %s\n", strerror(errno));
        return 2;
    }
    time_t end = time(NULL) + seconds;
    for (unsigned i = 1; i <= PROCESSES; i++) {
        if (fork() != 0) continue;
        srand(i);
        _exit(run_process(board, argv[1], end, end + more_seconds));
    }
    bool good = true;
    for (int status; wait(&status) > 0;) good = good && status == 0;
    for (uint32_t way = 0; way < WAYS; way++) {
        uint64_t grants = atomic_load(&board->grants[way]);
        printf("%s%s %" PRIu64, way == 0 ? "grants: " : ", ", way_names[way], grants);
    }
    printf("; %" PRIu64 " unknown, %" PRIu64 " conflicts\n", board->unknown, board->conflicts);
    return !good || board->conflicts != 0 || !has_every_kind(board);
}
