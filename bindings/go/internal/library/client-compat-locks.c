#include "../../../../client/compat/locks.c"
