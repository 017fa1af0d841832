// The symbols that compiled programs of 0.8.0 call with a struct that has grown since. See sized.h.
#include "handle.h"

struct write_options_v1 {
    size_t size;
    uint64_t version;
    const struct conclave_grant *grant;
    const struct conclave_step *fences;
    size_t fence_count;
    uint64_t lease;
    uint64_t ttl_ms;
    enum conclave_put how;
    uint32_t tag;
};
static_assert(sizeof(struct write_options_v1) == offsetof(struct conclave_write_options, revision));

// A wrong size stays wrong, so that the call refuses it.
static struct conclave_write_options widen(const struct write_options_v1 *given) {
    struct conclave_write_options options = {};
    if (!given) return options;
    memcpy(&options, given, sizeof *given);
    options.size = SIZED_FITS(given) ? 0 : SIZE_MAX;
    return options;
}

enum conclave_status conclave_key_put_start_v1(conclave_t *handle, const void *name,
                                               size_t name_length, const void *value,
                                               size_t value_length,
                                               const struct write_options_v1 *options,
                                               conclave_done_fn done, void *context);
enum conclave_status conclave_key_put_v1(conclave_t *handle, const void *name, size_t name_length,
                                         const void *value, size_t value_length,
                                         const struct write_options_v1 *options,
                                         struct conclave_written *written);
enum conclave_status conclave_key_delete_start_v1(conclave_t *handle, const void *name,
                                                  size_t name_length,
                                                  const struct write_options_v1 *options,
                                                  conclave_done_fn done, void *context);
enum conclave_status conclave_key_delete_v1(conclave_t *handle, const void *name,
                                            size_t name_length,
                                            const struct write_options_v1 *options,
                                            struct conclave_written *written);

enum conclave_status conclave_key_put_start_v1(conclave_t *handle, const void *name,
                                               size_t name_length, const void *value,
                                               size_t value_length,
                                               const struct write_options_v1 *options,
                                               conclave_done_fn done, void *context) {
    const struct conclave_write_options wide = widen(options);
    return conclave_key_put_start(handle, name, name_length, value, value_length, &wide, done,
                                  context);
}

enum conclave_status conclave_key_put_v1(conclave_t *handle, const void *name, size_t name_length,
                                         const void *value, size_t value_length,
                                         const struct write_options_v1 *options,
                                         struct conclave_written *written) {
    const struct conclave_write_options wide = widen(options);
    return conclave_key_put(handle, name, name_length, value, value_length, &wide, written);
}

enum conclave_status conclave_key_delete_start_v1(conclave_t *handle, const void *name,
                                                  size_t name_length,
                                                  const struct write_options_v1 *options,
                                                  conclave_done_fn done, void *context) {
    const struct conclave_write_options wide = widen(options);
    return conclave_key_delete_start(handle, name, name_length, &wide, done, context);
}

enum conclave_status conclave_key_delete_v1(conclave_t *handle, const void *name,
                                            size_t name_length,
                                            const struct write_options_v1 *options,
                                            struct conclave_written *written) {
    const struct conclave_write_options wide = widen(options);
    return conclave_key_delete(handle, name, name_length, &wide, written);
}
