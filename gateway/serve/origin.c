// See origin.h.
#include "serve/origin.h"

#include <arpa/inet.h>
#include <glib.h>

static bool is_local(const char *origin) {
    g_autofree char *scheme = NULL, *host = NULL;
    struct in_addr address;
    if (!g_uri_split_network(origin, G_URI_FLAGS_ENCODED, &scheme, &host, NULL, NULL) ||
        (strcmp(scheme, "http") != 0 && strcmp(scheme, "https") != 0))
        return false;
    if (inet_pton(AF_INET, host, &address) == 1)
        return ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET;
    return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0;
}

bool origin_is_allowed(const char *origin, const char *list) {
    g_auto(GStrv) items = g_strsplit(list != NULL ? list : "", ",", -1);
    for (char **item = items; *item != NULL; item++)
        if (strcmp(*item, "*") == 0 || g_ascii_strcasecmp(*item, origin) == 0) return true;
    return is_local(origin);
}
