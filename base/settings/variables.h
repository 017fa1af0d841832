// Variables in the name of a node's key file.
#ifndef CONCLAVE_SETTINGS_VARIABLES_H
#define CONCLAVE_SETTINGS_VARIABLES_H

#include "settings.h"

// Like config_resolve_path(), but first replaces ~ and $NAME, unless a file has the literal name.
void config_resolve_key_file(struct config_reader *reader, const char *section, const char *key,
                             char path[CONFIG_PATH_BYTES]);

#endif
