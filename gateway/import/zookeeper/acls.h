// Checks whether ACLs from ZooKeeper mean the same at a gateway.
#ifndef CONCLAVE_IMPORT_ACLS_H
#define CONCLAVE_IMPORT_ACLS_H

#include "common/bytes.h"

struct acl_findings { // start with zeros
    uint64_t foreign; // ACLs with a scheme that gateways lack
    char *first_path, *first_scheme;
};

// Takes a well-formed ACL, and returns the one to import. Ends the program if ZooKeeper has hidden
// a digest.
struct bytes acls_accept(struct acl_findings *findings, struct bytes path, struct bytes acl);
void acls_conclude(struct acl_findings *findings); // warns, and frees its texts

#endif
