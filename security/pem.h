// Reads the PEM blocks of a text (RFC 7468). OpenSSL's reader leaves copies of a key on the heap.
// This one decodes each block where its text was, and allocates nothing.
#ifndef CONCLAVE_SECURITY_PEM_H
#define CONCLAVE_SECURITY_PEM_H

#include <stddef.h>
#include <stdint.h>

struct pem_text { // what is still to be read. pem_next() overwrites what it has read
    char *at, *end;
};

struct pem_block { // points into the text
    const char *name;
    const uint8_t *bytes;
    size_t length;
};

enum pem_result { PEM_BLOCK, PEM_END, PEM_DAMAGED };

// Skips the text between blocks, the headers in a block, blanks, CRs and byte order marks.
enum pem_result pem_next(struct pem_text *text, struct pem_block *block);

#endif
