#include "../../../../client/library/locks.c"
