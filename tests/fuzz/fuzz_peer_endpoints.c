// The endpoints of etcd, ZooKeeper and Redis in conclave-bench. Each accepted one must mean the
// same when it is printed and read again.
#include <string.h>

#include "endpoints.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const struct endpoints_style style = {"redis://", "rediss://", 6379, true};
    static struct endpoints endpoints, again;
    char *text = strndup(size > 0 ? (const char *)data : "", size), one[ENDPOINTS_TEXT_BYTES];
    bool good = endpoints_parse(text, &style, &endpoints) == NULL;
    MUST(!good || (endpoints.count >= 1 && endpoints.count <= ENDPOINTS_MAX));
    for (uint32_t i = 0; good && i < endpoints.count; i++) {
        MUST(endpoints_parse(endpoints_text(&endpoints.list[i], one), &style, &again) == NULL);
        MUST(again.count == 1 && again.list[0].port == endpoints.list[i].port);
        MUST(strcmp(again.list[0].host, endpoints.list[i].host) == 0);
    }
    free(text);
    return 0;
}
