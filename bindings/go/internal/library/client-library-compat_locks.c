#include "../../../../client/library/compat_locks.c"
