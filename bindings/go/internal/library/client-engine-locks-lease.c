#include "../../../../client/engine/locks/lease.c"
