// Makes the cryptographic key files of `conclave dev --protocol bft`. See dev_internal.h.
#include "dev_internal.h"

#include <stdio.h>

#include "authority.h"

#define VALID_S       (3650ull * 86400)
#define ADMINISTRATOR "admin"

static const char *path_of(const char *directory, const char *name, uint32_t node,
                           char path[CONFIG_PATH_BYTES]) {
    if (node == 0)
        snprintf(path, CONFIG_PATH_BYTES, "%s/%s", directory, name);
    else
        snprintf(path, CONFIG_PATH_BYTES, "%s/node%u.%s", directory, node, name);
    return path;
}

bool dev_keys_make(const char *directory, uint64_t cluster, uint32_t nodes, char error[256]) {
    char authority[CONFIG_PATH_BYTES], path[CONFIG_PATH_BYTES];
    struct new_voters voters = {.list.cluster = cluster};
    bool made = true;
    if (access(path_of(directory, DEV_CREDENTIALS, 0, path), F_OK) == 0) return true;
    for (uint16_t id = 1; made && id <= nodes; id++) made = authority_add_voter(&voters, id, error);
    made =
        made &&
        authority_new_for(path_of(directory, "authority.pem", 0, authority), &voters.list, error) &&
        authority_write_voter(&voters, 0, path_of(directory, DEV_VOTERS, 0, path), error);
    for (uint16_t id = 1; made && id <= nodes; id++)
        made = authority_write_voter(&voters, id, path_of(directory, "key", id, path), error) &&
               authority_certify(authority, &(struct authority_parameters){NULL, id, VALID_S},
                                 path_of(directory, "pem", id, path), error);
    explicit_bzero(&voters, sizeof voters);
    return made &&
           authority_certify(authority, &(struct authority_parameters){ADMINISTRATOR, 0, VALID_S},
                             path_of(directory, DEV_CREDENTIALS, 0, path), error);
}

void dev_keys_configure(const char *directory, struct config *config) {
    struct node_security *security = &config->node.security;
    config->consensus.bft = true;
    (void)path_of(directory, "key", config->node.id, config->consensus.key);
    (void)path_of(directory, "pem", config->node.id, config->security.credentials);
    security->administrators[security->administrator_count++] =
        (struct identity){.name_length = sizeof ADMINISTRATOR - 1, .name = ADMINISTRATOR};
}
