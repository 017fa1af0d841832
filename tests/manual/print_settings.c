// Prints the tables of settings for scripts/reference. Each line has these fields, with tabs
// between them: program, section, key, default, allowed values. The default is empty if the table
// has none.
#include <stdio.h>

#include "config.h"
#include "program/configuration.h"

static void print_keys(const char *program, const struct config_key *keys, uint32_t count) {
    for (const struct config_key *key = keys; key < keys + count; key++) {
        char allowed[CONFIG_WHY_BYTES];
        const char *fallback = key->fallback != NULL ? key->fallback : "";
        config_describe_range(key, allowed, sizeof allowed);
        printf("%s\t%s\t%s\t%s%s\t%s\n", program, key->section, key->name,
               key->required ? "(required)" : fallback, key->kind == CONFIG_KIND_PERCENT ? "%" : "",
               allowed);
    }
}

int main(void) {
    uint32_t count;
    const struct config_key *keys = config_keys(&count);
    print_keys("node", keys, count);
    print_keys("gateway", configuration_table.keys, configuration_table.count);
    return 0;
}
