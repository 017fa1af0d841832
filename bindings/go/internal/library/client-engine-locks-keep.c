#include "../../../../client/engine/locks/keep.c"
