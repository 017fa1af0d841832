// OpenSSL is loaded when it is first needed. So programs that use an open cluster need only libc,
// and start as fast as without OpenSSL. With -Dopenssl=link, the build has a hidden copy instead.
#ifndef CONCLAVE_SECURITY_LIBRARIES_H
#define CONCLAVE_SECURITY_LIBRARIES_H

// SHA256_Init() and its relatives are the only way to hash without allocating memory. And
// OpenSSL 3 has no successors for ASN1_STRING_length() and X509_check_host(), which 4.1 deprecates.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// This is the only place that tells the releases apart. OpenSSL 3 frees its state when the program
// exits (cleanup.h). OpenSSL 4 leaves it to the system, and has no OPENSSL_atexit().
#if OPENSSL_VERSION_MAJOR < 4
#define IF_OPENSSL_CLEANS_UP(...) __VA_ARGS__
#else
#define IF_OPENSSL_CLEANS_UP(...)
#endif

struct openssl {
#define FUNCTION(name) __typeof__(name) *(name);
#include "openssl.def"
#undef FUNCTION
};
__attribute__((visibility("hidden"))) extern struct openssl openssl;

// Fills `openssl`. Any thread may call it, any number of times. False: `error` says what to do.
bool openssl_load(char error[256]);
// The part of openssl_load() that depends on the build. Writes `problem` only if it fails.
void openssl_find(char problem[256]);

// ---------------------------------------------------------------- loader.c
// Queries the dynamic loader about libraries that are loaded at run time. The loader binds a
// library's calls to the program's functions first, even the calls within the library. So a library
// breaks in a program that exports another copy of it.

// A static program can dlopen() a library, but that gets a second libc, unaware of the threads.
bool loader_is_static(void);
// The function of this name that the program offers to all libraries. NULL: none.
void *loader_exported(const char *name);
// Whether the program exports this name, and from another place than the library `file`.
bool loader_is_shadowed(const char *file, const char *name);
// Whether the library that contains `member` has a reference that is bound to `function`.
bool loader_is_bound(const void *member, const void *function);

#endif
