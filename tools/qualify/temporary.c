// Configures the temporary cluster on which `conclave qualify` measures locks. See run.h.
#include "run.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "authority.h"
#include "key_file.h"

#define CLIENT          "qualify"
#define VALID_S         3600u
#define LOG_BYTES_MAX   (256 * MIB) // on disk: the default
#define SEGMENTS        4u
#define ELECTION_MAX_NS (1500 * MS_NS) // that of the profile wide-area
// Nobody can create it. So the node finds no order to hold its level, and stores no keyring.
#define NO_DIRECTORY "/proc/self/none"

static void limit_log(struct node_options *node, uint64_t room_bytes) {
    room_bytes = min_u64(room_bytes, LOG_BYTES_MAX);
    if (node->memory || (uint64_t)node->segment_bytes * node->segment_count <= room_bytes) return;
    node->segment_count = SEGMENTS;
    node->segment_bytes = MIB;
    while (2ull * node->segment_bytes * SEGMENTS <= room_bytes) node->segment_bytes *= 2;
    node->log_bytes = min_u32(node->log_bytes, node->segment_bytes * SEGMENTS / NODE_WAL_PER_LOG);
}

static bool make_secret(struct temporary *temporary, char error[256]) {
    struct config *config = &temporary->config;
    int fd = temporary->secret_fd = memfd_create("secret", MFD_CLOEXEC);
    // Hexadecimal digits are also digits of base64.
    bool made = fd >= 0 && fchmod(fd, 0600) == 0 &&
                dprintf(fd,
                        "-----BEGIN " KEY_FILE_SECRET "-----\n%043" PRIx64
                        "=\n-----END " KEY_FILE_SECRET "-----\n",
                        config->node.cluster) > 0;
    if (!made) (void)snprintf(error, 256, "cannot make a temporary secret: %s", strerror(errno));
    (void)snprintf(config->security.secret, CONFIG_PATH_BYTES, "/proc/self/fd/%d", fd);
    config->security.pre_shared = true;
    config->node.security.administrator_count = 1;
    config->node.security.administrators[0] =
        (struct identity){.name_length = sizeof CLIENT - 1, .name = CLIENT};
    return made;
}

// The authority writes only to new files, so this one has a name for a moment.
static bool make_credentials(struct temporary *temporary, char error[256]) {
    const struct authority_parameters order = {.name = CLIENT, .valid_s = VALID_S};
    const char *where = getenv("TMPDIR");
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/conclave-qualify-%" PRIx64 "-%u",
                   where != NULL && where[0] != 0 ? where : "/tmp", temporary->config.node.cluster,
                   temporary->config.node.id);
    if (!authority_pre_share(temporary->config.security.secret, &order, path, error)) return false;
    int fd = temporary->credentials_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) (void)snprintf(error, 256, "cannot read %.150s: %s", path, strerror(errno));
    (void)unlink(path);
    (void)snprintf(temporary->credentials, sizeof temporary->credentials, "/proc/self/fd/%d", fd);
    return fd >= 0;
}

bool temporary_open(struct temporary *temporary, const struct config *real, uint64_t cluster,
                    uint64_t log_room_bytes, char error[256]) {
    struct config *config = &temporary->config;
    *temporary = (struct temporary){.config = *real, .secret_fd = -1, .credentials_fd = -1};
    config->node.cluster = cluster;
    config->node.never_founds = false;
    config->groups = 1;
    config->node.group = wire_group_encode(0, 1);
    config->beacons = (struct config_beacons){.are_off = true};
    if (config->node.election_ns > ELECTION_MAX_NS) {
        config->node.election_ns = ELECTION_MAX_NS;
        config->node.heartbeat_ns = 0;
    }
    strcpy(config->data_dir, NO_DIRECTORY);
    memset(&config->security, 0, sizeof config->security);
    memset(&config->node.security, 0, sizeof config->node.security);
    config_derive(config);
    limit_log(&config->node, log_room_bytes);
    return !config_is_secure(real) ||
           (make_secret(temporary, error) && make_credentials(temporary, error));
}

void temporary_close(struct temporary *temporary) {
    if (temporary->secret_fd >= 0) (void)close(temporary->secret_fd);
    if (temporary->credentials_fd >= 0) (void)close(temporary->credentials_fd);
}
