// The revoker of a handle with revoke_on_exit: a process that waits until the holder and its
// children have ended, and then revokes the handle's leases. It has a handle of its own, and asks
// the cluster a question every second, so that it has a ticket and knows the leader.
//
// The two share a table in a memfd, in which the engine notes each lease with its deadline. The
// revoker acts only on what the kernel says:
//
//   a pidfd          the holder has ended, whatever it has closed or executed
//   LOCK_OF_USERS    so have its children. They inherit the open file that has this lock twice: as
//                    a descriptor, which outlasts exec(), and as a mapping, which outlasts close()
//   LOCK_OF_WRITER   only the holder's mapping of the table has it. Without it, no lease is added
//
// A copy from fork() would keep the program's memory, and the mutexes that other threads hold. So
// the file that contains this code is executed anew, and a constructor takes over. The program's
// main() can't run a second time: either that file is the program, or the program is not loaded.
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <signal.h>
#include <spawn.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "handle.h"

#define VARIABLE     "CONCLAVE_REVOKER" // only the revoker has it
#define PROCESS_NAME "lease-revoker"    // `pkill conclave` does not match it
// What the loader runs if this code is in a shared library. It never gets beyond the constructors.
#ifdef __GLIBC__
#define IDLE_PROGRAM "libm.so.6"
#else
#define IDLE_PROGRAM "/bin/true"
#endif

// An upgrade can replace the library's file while the program runs. Change this with the table.
#define TABLE_LAYOUT    0x7265766f6b650001u
#define QUESTION_NS     SECOND_NS
#define SILENCE_NS      (5 * QUESTION_NS)
#define REVOCATIONS_MAX 32u // in flight
#define FIRST_FD        10  // above those that the revoker gets, and those that shell scripts use

#ifndef F_SEAL_FUTURE_WRITE // before glibc 2.30
#define F_SEAL_FUTURE_WRITE 0x10
#endif

enum { TABLE_FD, OUTPUT_FD, ERRORS_FD, CODE_FD, CREDENTIALS_FD }; // in the revoker
#define CODE_PATH        "/proc/self/fd/3"
#define CREDENTIALS_PATH "/dev/fd/4"
enum { LOCK_OF_USERS, LOCK_OF_WRITER }; // bytes of the memfd

struct revoker_lease {
    _Atomic uint64_t id; // 0: none
    _Atomic uint64_t deadline_ns;
};

// The revoker reads these only once, because the holder may give up its privileges later.
struct revoker_settings {
    pid_t holder;
    uint32_t timeout_ms, lease_count;
    bool accepts_open;
    bool needs_route; // the holder has a DPDK port, so a socket may not reach the nodes
    char endpoints[ENGINE_ENDPOINTS_MAX * ENDPOINT_NAME_BYTES];
    char credentials[PATH_MAX];
};

struct revoker_table {
    uint64_t layout;
    struct revoker_settings settings;
    _Atomic uint64_t cluster;
    _Atomic uint32_t groups, group; // groups 0: the holder does not know these three yet
    _Atomic uint64_t session;
    // The revoker writes these three.
    bool has_started;
    char error[CONCLAVE_ERROR_BYTES];
    _Atomic uint64_t answered_ns;
    struct revoker_lease leases[]; // as the engine's slots
};

struct revoker {               // in the holder
    struct handle_owner owner; // a child of fork() does not have the table
    bool accepts_open;
    uint32_t lease_count;
    struct revoker_table *table; // NULL: not started
    int users_fd;                // these two hold LOCK_OF_USERS
    void *users_page;
    struct stat file;
};

static size_t table_bytes(uint32_t lease_count) {
    return sizeof(struct revoker_table) + lease_count * sizeof(struct revoker_lease);
}

static struct flock lock_on(off_t byte, short type) {
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = byte, .l_len = 1};
}

static bool explain_errno(char *error) {
    (void)snprintf(
        error, CONCLAVE_ERROR_BYTES,
        "Cannot start the process for revoke_on_exit: %s. It needs Linux 5.3, /proc, the "
        "file of the program or its libconclave, and the permission to execute that.",
        strerror(errno));
    return false;
}

// ---------------------------------------------------------------- in the revoker

static struct {
    struct revoker_table *table;
    struct revoker_settings settings;
    conclave_t *handle;
    uint32_t revocations; // in flight
} own;

static uint64_t last_deadline_ns(void) {
    uint64_t last_ns = 0;
    for (uint32_t i = 0; i < own.settings.lease_count; i++)
        if (own.table->leases[i].id != 0)
            last_ns = max_u64(last_ns, own.table->leases[i].deadline_ns);
    return last_ns;
}

// Makes sure that the handle has the holder's cluster and group. Elsewhere, ids mean other leases.
static bool follow_holder(void) {
    struct revoker_table *table = own.table;
    uint32_t groups = table->groups;
    const struct conclave_options options = {.endpoints = own.settings.endpoints,
                                             .cluster = table->cluster,
                                             .groups = groups,
                                             .group = groups ? table->group : 0,
                                             .timeout_ms = own.settings.timeout_ms,
                                             .credentials = own.settings.credentials,
                                             .accept_open = own.settings.accepts_open};
    if (own.handle && (groups == 0 || (conclave_cluster(own.handle) == options.cluster &&
                                       conclave_group(own.handle) == options.group)))
        return true;
    conclave_t *opened;
    if (conclave_open(&options, &opened, table->error) != CONCLAVE_OK) return false;
    conclave_close(own.handle);
    own.handle = opened;
    return true;
}

// Every identity may ask about a lease that does not exist.
#define NO_SUCH_LEASE UINT64_MAX

static void revoker_on_answer(void *context, const struct conclave_result *result) {
    if (result->status != CONCLAVE_NO_LEASE) return;
    own.table->answered_ns = handle_now_ns();
    // An answer that has waited for a handshake does not show when to repeat a request.
    if (engine_round_trip_ns(own.handle->engine) == UINT64_MAX && context)
        (void)conclave_lease_ttl_start(own.handle, NO_SUCH_LEASE, revoker_on_answer, NULL);
}

static bool has_writer(void) {
    struct flock lock = lock_on(LOCK_OF_WRITER, F_WRLCK);
    return fcntl(TABLE_FD, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_UNLCK;
}

// False: there will never be anything to revoke.
static bool await_holder(int holder) {
    for (uint64_t question_ns = 0;; conclave_process(own.handle)) {
        uint64_t now_ns = handle_now_ns();
        if (now_ns >= question_ns) {
            if (!has_writer() && last_deadline_ns() <= now_ns) return false;
            if (follow_holder())
                (void)conclave_lease_ttl_start(own.handle, NO_SUCH_LEASE, revoker_on_answer, &own);
            question_ns = now_ns + QUESTION_NS;
        }
        struct pollfd polls[] = {{holder, POLLIN}, {conclave_fd(own.handle), POLLIN}};
        (void)handle_sleep(polls, 2, min_u64(question_ns, handle_ring_due_ns(own.handle)));
        if (polls[0].revents & POLLIN) return true;
    }
}

// From here on, an alarm ends this process when the last lease has run out.
static bool await_children(void) {
    uint64_t last_ns = last_deadline_ns(), now_ns = handle_now_ns();
    if (last_ns <= now_ns) return false;
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGALRM);
    (void)signal(SIGALRM, SIG_DFL);
    (void)sigprocmask(SIG_UNBLOCK, &set, NULL);
    (void)alarm((unsigned)((last_ns - now_ns) / SECOND_NS) + 1);
    struct flock lock = lock_on(LOCK_OF_USERS, F_WRLCK);
    return fcntl(TABLE_FD, F_OFD_SETLKW, &lock) == 0;
}

static void on_revoked(void *context, const struct conclave_result *result) {
    struct revoker_lease *lease = context;
    own.revocations--;
    if (result->status != CONCLAVE_UNKNOWN && result->status != CONCLAVE_TIMEOUT) lease->id = 0;
}

// A lease that exists after its deadline may be renewed by another handle, such as that of the
// program which the holder has executed.
static void revoke_leases(void) {
    engine_inherit_session(own.handle->engine, own.table->session);
    while (last_deadline_ns() > handle_now_ns()) {
        for (uint32_t i = 0; i < own.settings.lease_count; i++) {
            struct revoker_lease *lease = &own.table->leases[i];
            while (own.revocations == REVOCATIONS_MAX) (void)handle_round(own.handle, SECOND_NS);
            if (lease->id == 0 || lease->deadline_ns <= handle_now_ns()) continue;
            if (conclave_lease_revoke_start(own.handle, lease->id, on_revoked, lease) !=
                CONCLAVE_OK)
                return;
            own.revocations++;
        }
        while (own.revocations > 0) (void)handle_round(own.handle, SECOND_NS);
    }
}

// The holder's thread may have a CPU to itself, and a real-time priority.
static void leave_program(void) {
    DIR *open_ones = opendir("/proc/self/fd");
    for (const struct dirent *entry; open_ones && (entry = readdir(open_ones));) {
        int fd = atoi(entry->d_name);
        if (fd > CREDENTIALS_FD && fd != dirfd(open_ones)) (void)close(fd);
    }
    if (open_ones) (void)closedir(open_ones);
    (void)!chdir("/");
    (void)prctl(PR_SET_NAME, PROCESS_NAME);
    cpu_set_t of_init;
    if (sched_getaffinity(1, sizeof of_init, &of_init) == 0)
        (void)sched_setaffinity(0, sizeof of_init, &of_init);
    (void)pthread_setschedparam(pthread_self(), SCHED_OTHER, &(struct sched_param){0});
}

static bool has_route(void) {
    if (conclave_lease_ttl(own.handle, NO_SUCH_LEASE, NULL, NULL) != CONCLAVE_TIMEOUT) return true;
    (void)snprintf(own.table->error, CONCLAVE_ERROR_BYTES,
                   "No node answers through the kernel's network. revoke_on_exit needs that, "
                   "because the DPDK port ends with the program: add a route, or leave it out.");
    return false;
}

// The holder reaps this process. Its child is the revoker, which is thus no child of the holder.
static void revoker_serve(void) {
    struct revoker_table *table = own.table;
    own.settings = table->settings;
    leave_program();
    // While the holder is the parent, no other process can have its id.
    int holder = (int)syscall(SYS_pidfd_open, own.settings.holder, 0);
    if (holder < 0) (void)explain_errno(table->error);
    if (holder < 0 || getppid() != own.settings.holder) return;
    if (!follow_holder() || (own.settings.needs_route && !has_route())) return;
    pid_t child = fork();
    if (child != 0) {
        table->has_started = child > 0 || explain_errno(table->error);
        return;
    }
    if (await_holder(holder) && await_children() && follow_holder()) revoke_leases();
    conclave_close(own.handle);
}

// Anybody can set the variable, so a program with privileges must not obey it.
__attribute__((constructor(101))) static void become_revoker(void) {
    struct stat file;
    if (!getenv(VARIABLE)) return;
    if (getauxval(AT_SECURE) || fstat(TABLE_FD, &file) != 0) _exit(1);
    size_t bytes = (size_t)file.st_size;
    own.table = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, TABLE_FD, 0);
    if (own.table == MAP_FAILED || own.table->layout != TABLE_LAYOUT) _exit(1);
    revoker_serve();
    _exit(0);
}

// ---------------------------------------------------------------- starting it

struct revoker_code {
    const char *loader; // NULL: the program is static
    const char *path;   // of the file that contains this code
    bool is_library;
};

// The first object is the program.
static int find_code(struct dl_phdr_info *object, size_t size, void *context) {
    struct revoker_code *code = context;
    bool found = false;
    code->is_library = code->path != NULL;
    code->path = code->is_library ? object->dlpi_name : "/proc/self/exe";
    for (uint32_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_INTERP && !code->is_library) code->loader = (const char *)start;
        found |= segment->p_type == PT_LOAD && (uintptr_t)&own - start < segment->p_memsz;
    }
    return found;
}

// Takes the descriptor, which may be -1.
static int renumber(int fd) {
    int moved = fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, FIRST_FD);
    if (fd >= 0) (void)close(fd);
    return moved;
}

static int kept_code_fd = -1;

static int open_code(struct revoker_code *code) {
    (void)dl_iterate_phdr(find_code, code);
    return kept_code_fd >= 0 ? fcntl(kept_code_fd, F_DUPFD_CLOEXEC, FIRST_FD)
                             : renumber(open(code->path, O_RDONLY | O_CLOEXEC));
}

void conclave_private_keep_code(void) {
    if (kept_code_fd < 0) kept_code_fd = open_code(&(struct revoker_code){0});
}

// Returns an errno. Through the loader, a program does not get its file's capabilities. In its own
// session and with all signals blocked, the revoker outlasts whatever is sent to the program's job.
static int spawn(pid_t *child, const struct revoker_code *code,
                 const posix_spawn_file_actions_t *files) {
    size_t count = 0;
    while (environ && environ[count]) count++;
    char **variables = calloc(count + 2, sizeof *variables);
    if (!variables) return ENOMEM;
    variables[0] = (char[]){VARIABLE "=1"};
    for (size_t i = 0; i < count; i++) variables[i + 1] = environ[i];
    char name[] = PROCESS_NAME, preload[] = "--preload", path[] = CODE_PATH, idle[] = IDLE_PROGRAM;
    char *of_library[] = {name, preload, path, idle, NULL}, *of_program[] = {name, path, NULL};
    bool loads = code->loader && (code->is_library || getauxval(AT_SECURE));
    sigset_t all;
    posix_spawnattr_t attributes;
    (void)sigfillset(&all);
    (void)posix_spawnattr_init(&attributes);
    (void)posix_spawnattr_setsigmask(&attributes, &all);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    int failed = posix_spawn(child, loads ? code->loader : path, files, &attributes,
                             code->is_library ? of_library : of_program, variables);
    (void)posix_spawnattr_destroy(&attributes);
    free(variables);
    return failed;
}

// A subreaper would adopt the revoker. False: errno says why nothing was run.
static bool run_revoker(int table_fd, int credentials_fd) {
    struct revoker_code code = {0};
    int code_fd = open_code(&code), adopts = 0;
    if (code_fd < 0) return false;
    pid_t child = 0;
    posix_spawn_file_actions_t files;
    (void)posix_spawn_file_actions_init(&files);
    (void)prctl(PR_GET_CHILD_SUBREAPER, &adopts);
    if (adopts) (void)prctl(PR_SET_CHILD_SUBREAPER, 0);
    int failed = posix_spawn_file_actions_adddup2(&files, table_fd, TABLE_FD);
    failed = failed ?: posix_spawn_file_actions_addopen(&files, OUTPUT_FD, "/dev/null", O_RDWR, 0);
    failed = failed ?: posix_spawn_file_actions_adddup2(&files, OUTPUT_FD, ERRORS_FD);
    failed = failed ?: posix_spawn_file_actions_adddup2(&files, code_fd, CODE_FD);
    failed = failed ?: posix_spawn_file_actions_adddup2(&files, credentials_fd, CREDENTIALS_FD);
    failed = failed ?: spawn(&child, &code, &files);
    while (!failed && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
    if (adopts) (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)posix_spawn_file_actions_destroy(&files);
    (void)close(code_fd);
    errno = failed;
    return !failed;
}

static int create_file(size_t bytes) {
    int fd = renumber(memfd_create(PROCESS_NAME, MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (fd < 0 || (fchmod(fd, 0600) == 0 && ftruncate(fd, (off_t)bytes) == 0)) return fd;
    (void)close(fd);
    return -1;
}

// Opens the file once more, and locks a byte until *fd and the mapping are gone. NULL: *fd is -1.
static void *map_locked(int file, off_t byte, size_t bytes, int *fd) {
    char path[32];
    bool writes = byte == LOCK_OF_WRITER;
    struct flock lock = lock_on(byte, F_RDLCK);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    *fd = renumber(open(path, (writes ? O_RDWR : O_RDONLY) | O_CLOEXEC));
    if (*fd < 0) return NULL;
    void *memory = mmap(NULL, bytes, PROT_READ | (writes ? PROT_WRITE : 0), MAP_SHARED, *fd, 0);
    if (memory != MAP_FAILED && fcntl(*fd, F_OFD_SETLK, &lock) == 0) return memory;
    if (memory != MAP_FAILED) (void)munmap(memory, bytes);
    (void)close(*fd);
    *fd = -1;
    return NULL;
}

static bool map_table(struct revoker *revoker, int file) {
    size_t bytes = table_bytes(revoker->lease_count);
    int fd;
    if (!(revoker->table = map_locked(file, LOCK_OF_WRITER, bytes, &fd))) return false;
    (void)close(fd);
    (void)madvise(revoker->table, bytes, MADV_DONTFORK);
    revoker->users_page = map_locked(file, LOCK_OF_USERS, 1, &revoker->users_fd);
    return revoker->users_page && fstat(file, &revoker->file) == 0 &&
           fcntl(revoker->users_fd, F_SETFD, 0) == 0;
}

// The program may have closed the descriptor, and its number may be another file's by now.
static void unmap_table(struct revoker *revoker) {
    struct stat file;
    if (revoker->table) (void)munmap(revoker->table, table_bytes(revoker->lease_count));
    if (revoker->users_page) (void)munmap(revoker->users_page, 1);
    if (revoker->users_page && fstat(revoker->users_fd, &file) == 0 &&
        file.st_dev == revoker->file.st_dev && file.st_ino == revoker->file.st_ino)
        (void)close(revoker->users_fd);
    revoker->users_page = revoker->table = NULL;
}

static void copy_cluster_to_table(struct revoker_table *table, const struct engine *engine) {
    table->cluster = engine_cluster(engine);
    table->group = engine_group(engine);
    table->groups = engine_groups(engine);
}

static void fill_table(const conclave_t *handle, int credentials_fd) {
    struct revoker_table *table = handle->revoker->table;
    struct revoker_settings *settings = &table->settings;
    table->layout = TABLE_LAYOUT;
    table->answered_ns = handle_now_ns();
    settings->holder = getpid();
    settings->timeout_ms = (uint32_t)(min_u64(handle->timeout_ns, SILENCE_NS) / MS_NS);
    settings->lease_count = handle->revoker->lease_count;
    settings->accepts_open = handle->revoker->accepts_open;
    settings->needs_route = handle->transport->fd < 0;
    char *end = settings->endpoints;
    for (uint32_t i = 0; i < handle->endpoints.count; i++)
        end = stpcpy(stpcpy(end, i ? "," : ""), handle->endpoints.name[i]);
    if (handle->sealing)
        (void)snprintf(settings->credentials, sizeof settings->credentials, "%s",
                       sealing_share_credentials(handle->sealing, credentials_fd)
                           ?: CREDENTIALS_PATH);
    copy_cluster_to_table(table, handle->engine);
}

// Other processes could open a file or a pipe through /proc, but not a socket.
static bool fill_and_run(const conclave_t *handle, int table_fd) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0) return false;
    fill_table(handle, ends[1]);
    (void)shutdown(ends[1], SHUT_WR); // another thread's child may keep it open
    (void)close(ends[1]);
    int credentials_fd = renumber(ends[0]);
    if (credentials_fd < 0) return false;
    bool ran = run_revoker(table_fd, credentials_fd);
    (void)close(credentials_fd);
    return ran;
}

// Every child inherits the file. After the seals, only the two existing mappings can change it.
static bool start_revoker(const conclave_t *handle, int table_fd, char *error) {
    if (table_fd < 0 || !map_table(handle->revoker, table_fd) || !fill_and_run(handle, table_fd) ||
        fcntl(table_fd, F_ADD_SEALS, F_SEAL_FUTURE_WRITE | F_SEAL_SHRINK) != 0)
        return explain_errno(error);
    const struct revoker_table *table = handle->revoker->table;
    if (table->has_started) return true;
    errno = ENOEXEC;
    if (!table->error[0]) return explain_errno(error);
    memcpy(error, table->error, CONCLAVE_ERROR_BYTES);
    return false;
}

// ---------------------------------------------------------------- in the holder

static bool is_started(const struct revoker *revoker) {
    return revoker->table && owner_is_here(&revoker->owner);
}

static const char *obstacle(void) {
    if (getpid() == 1)
        return "revoke_on_exit cannot work in process 1, whose end kills all others: give the "
               "container an init process that outlives the program.";
    if (getuid() != geteuid() || getgid() != getegid())
        return "revoke_on_exit cannot work in a program with setuid or setgid: leave it out.";
    return NULL;
}

enum conclave_status revoker_start(conclave_t *handle, char error[CONCLAVE_ERROR_BYTES]) {
    POSTPONE_CANCEL();
    struct revoker *revoker = handle->revoker;
    if (is_started(revoker)) return CONCLAVE_OK;
    const char *sentence = obstacle();
    if (sentence) {
        (void)snprintf(error, CONCLAVE_ERROR_BYTES, "%s", sentence);
        errno = EINVAL;
        return CONCLAVE_BAD_REQUEST;
    }
    revoker->users_page = revoker->table = NULL; // a child keeps its parent's LOCK_OF_USERS
    owner_take(&revoker->owner);
    int table_fd = create_file(table_bytes(revoker->lease_count));
    bool started = start_revoker(handle, table_fd, error);
    int saved = errno;
    if (table_fd >= 0) (void)close(table_fd);
    if (!started) unmap_table(revoker);
    errno = saved;
    return started ? CONCLAVE_OK : CONCLAVE_SYSTEM;
}

enum conclave_status revoker_open(conclave_t *handle, uint32_t lease_count, bool accepts_open,
                                  char error[CONCLAVE_ERROR_BYTES]) {
    handle->revoker = calloc(1, sizeof *handle->revoker);
    if (!handle->revoker) return (void)explain_errno(error), CONCLAVE_SYSTEM;
    handle->revoker->lease_count = lease_count;
    handle->revoker->accepts_open = accepts_open;
    return revoker_start(handle, error);
}

void revoker_note_lease(void *context, uint32_t slot, uint64_t lease, uint64_t deadline_ns) {
    conclave_t *handle = context;
    if (!is_started(handle->revoker)) return;
    struct revoker_table *table = handle->revoker->table;
    copy_cluster_to_table(table, handle->engine);
    table->session = engine_session(handle->engine);
    table->leases[slot].deadline_ns = deadline_ns;
    table->leases[slot].id = lease;
    if (lease != 0 && handle_now_ns() > table->answered_ns + SILENCE_NS)
        engine_note(handle->engine, ENGINE_COUNT_REVOKER_SILENT);
}

void revoker_close(struct revoker *revoker) {
    if (!revoker) return;
    if (is_started(revoker)) unmap_table(revoker);
    owner_end(&revoker->owner);
    free(revoker);
}
