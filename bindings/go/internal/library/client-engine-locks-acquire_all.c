#include "../../../../client/engine/locks/acquire_all.c"
