#include "../../../../client/engine/locks/local.c"
