// The target of a request, and the values in it, as Go's library reads them for Consul.
#ifndef CONCLAVE_GATEWAY_CONSUL_TARGET_H
#define CONCLAVE_GATEWAY_CONSUL_TARGET_H

#include <glib.h>
#include <stdint.h>

#define CONSUL_PARAMETERS_MAX 64u // each takes far more memory than its text

struct consul_target {
    char *path;            // decoded
    const char *query;     // still encoded, with its question mark. It may be empty
    GPtrArray *parameters; // names and values in turn. NULL: there are none
};

// The target points into the text. False: the text has a bad escape, a zero byte or too many
// parameters, or the path is not printable UTF-8. Clear the target in both cases.
bool consul_target_read(const char *text, struct consul_target *target);
void consul_target_clear(struct consul_target *target);
const char *consul_parameter(const struct consul_target *target, const char *name); // or NULL

// Free the results of these with g_free().
char *consul_clean_path(const char *path); // without "//", "." and ".."
char *consul_target_with_path(const struct consul_target *target, const char *path); // encoded
char *consul_target_sorted_query(const struct consul_target *target);

// These return NULL, or Go's message, which the caller frees.
char *consul_read_number(const char *text, uint64_t *number);
char *consul_read_duration(const char *text, int64_t *ns); // such as "1m30s" or "-0.5h"

char *consul_quote(const char *text); // as in Go's messages

#endif
