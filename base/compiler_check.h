// Refuses a compiler that lacks the parts of C23 and its successor that the sources use. Every way
// to build reads this file: meson.build, scripts/setup, and bindings/c/prefix.h for the others.
// The first two print the sentence below, so keep it on one line.
#ifndef CONCLAVE_COMPILER_CHECK_H
#define CONCLAVE_COMPILER_CHECK_H

// Both compilers got this header after all the other features.
#if !__has_include(<stdcountof.h>)
#error "Conclave needs GCC 16 or clang 22, or later. Install one, and name it in the variable CC."
// A missing file stops the compiler, whose further errors would bury that sentence. GCC 12 does not
// stop at a file that __has_include has already missed.
#include <a newer compiler>
#endif

#endif
