#include "../../../../client/engine/locks/fence.c"
