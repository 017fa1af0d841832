// Whether the host uses an interface. See interface.h.
#include <arpa/inet.h>
#include <dirent.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <net/route.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "interface.h"

#define UPPERS_MAX 8u // the kernel stacks no more interfaces on each other

// NULL: it is no IP address, or one that an interface can get without anybody's wish.
static const char *address_text(const struct sockaddr *any, char text[INET6_ADDRSTRLEN]) {
    if (any != NULL && any->sa_family == AF_INET) {
        const struct in_addr *v4 = &((const struct sockaddr_in *)(const void *)any)->sin_addr;
        if (ntohl(v4->s_addr) >> 16 != 0xa9fe)
            return inet_ntop(AF_INET, v4, text, INET6_ADDRSTRLEN);
    } else if (any != NULL && any->sa_family == AF_INET6) {
        const struct in6_addr *v6 = &((const struct sockaddr_in6 *)(const void *)any)->sin6_addr;
        if (!IN6_IS_ADDR_LINKLOCAL(v6)) return inet_ntop(AF_INET6, v6, text, INET6_ADDRSTRLEN);
    }
    return NULL;
}

// An IPv4 address can have a label, such as eth0:1.
static bool has_address(const char *name, char use[INTERFACE_USE_BYTES]) {
    struct ifaddrs *list;
    char text[INET6_ADDRSTRLEN];
    const char *found = NULL;
    if (getifaddrs(&list) != 0) return false;
    for (const struct ifaddrs *at = list; at != NULL && found == NULL; at = at->ifa_next)
        if (strcspn(at->ifa_name, ":") == strlen(name) &&
            !strncmp(at->ifa_name, name, strlen(name)))
            found = address_text(at->ifa_addr, text);
    freeifaddrs(list);
    if (found != NULL) snprintf(use, INTERFACE_USE_BYTES, "%.15s has the address %s", name, found);
    return found != NULL;
}

// Each line of the table is a route. The columns count from 0.
static bool has_gateway(const char *table, uint32_t name_column, uint32_t flags_column,
                        const char *name) {
    char line[256];
    bool found = false;
    FILE *file = fopen(table, "re");
    if (file == NULL) return false;
    while (!found && fgets(line, sizeof line, file) != NULL) {
        bool named = false, routed = false;
        char *rest = NULL, *word = strtok_r(line, " \t\n", &rest);
        for (uint32_t column = 0; word != NULL; column++, word = strtok_r(NULL, " \t\n", &rest)) {
            named |= column == name_column && strcmp(word, name) == 0;
            routed |= column == flags_column && (strtoul(word, NULL, 16) & RTF_GATEWAY) != 0;
        }
        found = named && routed;
    }
    fclose(file);
    return found;
}

// A bridge that is down forwards nothing. Open vSwitch leaves its own one down.
static bool is_bridge(const char *name) {
    char path[64];
    snprintf(path, sizeof path, "/sys/class/net/%.15s/bridge", name);
    return strcmp(name, "ovs-system") == 0 ||
           (access(path, F_OK) == 0 && interface_is_up(if_nametoindex(name)));
}

static bool is_used_itself(const char *name, char use[INTERFACE_USE_BYTES]) {
    if (has_address(name, use)) return true;
    bool bridge = is_bridge(name);
    if (!bridge && !has_gateway("/proc/net/route", 0, 3, name) &&
        !has_gateway("/proc/net/ipv6_route", 9, 8, name))
        return false;
    snprintf(use, INTERFACE_USE_BYTES, "%.15s %s", name, bridge ? "is a bridge" : "has a route");
    return true;
}

static bool is_used(const char *name, uint32_t depth, char use[INTERFACE_USE_BYTES]) {
    static const char upper[] = "upper_";
    char path[64];
    if (is_used_itself(name, use)) return true;
    snprintf(path, sizeof path, "/sys/class/net/%.15s", name);
    DIR *directory = depth < UPPERS_MAX ? opendir(path) : NULL;
    if (directory == NULL) return false;
    bool used = false;
    for (const struct dirent *entry; !used && (entry = readdir(directory)) != NULL;)
        used = strncmp(entry->d_name, upper, strlen(upper)) == 0 &&
               is_used(entry->d_name + strlen(upper), depth + 1, use);
    closedir(directory);
    return used;
}

bool interface_is_used(uint32_t index, char use[INTERFACE_USE_BYTES]) {
    char name[IF_NAMESIZE];
    if (if_indextoname(index, name) == NULL || !is_used(name, 0, use)) return false;
    wire_card_clean(use, INTERFACE_USE_BYTES);
    return true;
}
