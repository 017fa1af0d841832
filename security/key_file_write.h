// Writes the files of key_file.h. Private keys are in PKCS#8. False: see `error`.
#ifndef CONCLAVE_SECURITY_KEY_FILE_WRITE_H
#define CONCLAVE_SECURITY_KEY_FILE_WRITE_H

#include "key_file.h"

// Refuses a file that exists. The mode is 600, or 644 if nothing in it is secret. "-" is standard
// output.
bool key_file_create(const char *path, const struct key_file *file, char error[256]);
// Readers see the old content or the new one. Owner, group and mode stay, and so do links to it.
bool key_file_replace(const char *path, const struct key_file *file, char error[256]);

#endif
