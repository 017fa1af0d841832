// OpenSSL 3 frees its state when the program exits, although other threads may still use it. If
// Conclave is OpenSSL's first user, it disables this cleanup. Otherwise it can only ask for notice.
#ifndef CONCLAVE_SECURITY_CLEANUP_H
#define CONCLAVE_SECURITY_CLEANUP_H

// OpenSSL calls `stop` before it cleans up. Nothing may use OpenSSL after `stop` has returned.
void openssl_before_cleanup(void (*stop)(void));

#endif
