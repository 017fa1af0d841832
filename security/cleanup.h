// OpenSSL frees its state when the program exits, although other threads may still use it. If Conclave
// is its first user, it turns that off. Otherwise it can only ask to be told.
#ifndef CONCLAVE_SECURITY_CLEANUP_H
#define CONCLAVE_SECURITY_CLEANUP_H

// OpenSSL calls `stop` before it cleans up. Nothing may use it after `stop` has returned.
void openssl_before_cleanup(void (*stop)(void));

#endif
