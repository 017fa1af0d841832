// Any text as a gateway's configuration. An accepted one must print as a file that gives the same
// configuration, and must not open a secure cluster without TLS unless it says so.
#include <string.h>

#include "fuzz.h"
#include "program/configuration.h"

static bool parse(struct configuration *configuration, const char *text, size_t bytes) {
    static struct config_errors errors;
    const struct configuration_source source = {.path = "f", .text = text, .bytes = bytes};
    bool good = configuration_read(configuration, &source, &errors);
    MUST(good == (errors.count == 0));
    return good;
}

static char *print(const struct configuration *configuration) {
    char *text = NULL;
    size_t bytes;
    FILE *out = open_memstream(&text, &bytes);
    configuration_print(configuration, out);
    fclose(out);
    return text;
}

static void check_listeners(const struct configuration *configuration,
                            const struct listen_list *listeners) {
    for (uint32_t i = 0; i < listeners->count; i++) {
        const struct listen_address *listener = &listeners->items[i];
        if (listen_address_is_loopback(listener)) continue;
        MUST(listener->with_tls || configuration->security.credentials[0] == 0 ||
             configuration->security.without_tls);
        MUST(configuration->security.is_open ||
             !configuration_admits_anybody(configuration, listener));
    }
}

// The service relies on these.
static void check_zookeeper(const struct configuration *configuration) {
    const char *prefix = configuration->zookeeper.prefix;
    MUST(prefix[0] != 0 && prefix[strlen(prefix) - 1] == '/');
    MUST(configuration->zookeeper.min_timeout_ns <= configuration->zookeeper.max_timeout_ns);
}

static void check_consul(const struct configuration *configuration) {
    const char *prefix = configuration->consul.prefix, *other = configuration->zookeeper.prefix;
    MUST(prefix[0] != 0 && prefix[strlen(prefix) - 1] == '/');
    MUST(configuration->consul.datacenter[0] != 0);
    MUST(!configuration_serves(configuration, REGISTRY_CONSUL) ||
         !configuration_serves(configuration, REGISTRY_ZOOKEEPER) ||
         (strstr(prefix, other) != prefix && strstr(other, prefix) != other));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct configuration first, second;
    if (size == 0 || !parse(&first, (const char *)data, size)) return 0;
    bool serves = false;
    EACH_PROTOCOL(protocol) {
        serves |= configuration_serves(&first, protocol);
        check_listeners(&first, &first.ports[protocol].listeners);
    }
    MUST(serves);
    check_zookeeper(&first);
    check_consul(&first);
    char *text = print(&first);
    MUST(parse(&second, text, strlen(text)));
    char *again = print(&second);
    MUST(strcmp(text, again) == 0);
    free(text);
    free(again);
    return 0;
}
