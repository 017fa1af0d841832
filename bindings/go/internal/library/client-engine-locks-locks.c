#include "../../../../client/engine/locks/locks.c"
