// A request passes through about thirty small functions. Each call costs 15 to 25 instructions, and
// hides constant arguments from the compiler. So the few functions at which the path of a request
// begins are FLATTENED: the compiler inlines everything that they call, with LTO also across files.
// It stops at functions that are OUT_OF_LINE. Give that mark to each large function that the usual
// path calls only in rare cases. Neither mark changes what the code does.
#ifndef CONCLAVE_CLIENT_INLINING_H
#define CONCLAVE_CLIENT_INLINING_H

#define FLATTENED   __attribute__((flatten))
#define OUT_OF_LINE __attribute__((noinline))

#endif
